package aside

// State says where a message waits that is set aside. A message without one is unread, has been in memory
// since it was read, waits in the store for a time of its own, or is done.
//
//	         ┌─ Backlog.Pop ── Deferred
//	         ▼                    ▲
//	     in memory ───────────────┘ Backlog.Prepend, Backlog.Append
//	      │     │
//	Block │     │ Park
//	      ▼     ▼          Recall
//	 Blocked   Parked ──────────────► Recalled
//	      │     │                        │
//	      ▼     ▼ Return                 │ Return
//	      Returned ◄─────────────────────┘
//	         │ Discard
//	         ▼
//	     Discarded
//
// Park, Block and End apply in every state but Deferred. An audit ends Parked and Recalled messages.
type State int8

// The states. From Parked on, the message has a row among the store's parked messages.
const (
	None      State = iota
	Deferred        // unsettled in its lease, and not in memory
	Parked          // pending in the store, until it is recalled or its time comes
	Blocked         // in the store, behind another message of its key
	Recalled        // the store was asked to hand it out
	Returned        // in memory again
	Discarded       // in memory, although an operator has discarded it
	states
)

func (s State) pending() bool  { return s == Parked || s == Recalled }
func (s State) inMemory() bool { return s == Returned || s == Discarded }

// Origin says why a message has come into memory.
type Origin int8

// The origins.
const (
	Due        Origin = iota // it is new, its time has come, or it was reloaded for its turn
	OnRequest                // it was recalled
	ForParking               // it was reloaded only to be parked
	AsSample                 // it was reloaded at random, and stands for the deferred messages of its flow
)
