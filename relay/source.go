package relay

import (
	"context"
	"errors"
	"time"

	"github.com/postrider/postrider/outbox"
)

// PageBytes limits the size of what Receive returns at once. A store ends a page after the
// message with which the page reaches this size. The limit matters when messages are
// suddenly larger than the ones before.
const PageBytes = 8 << 20

// ErrHeld means that another relay holds the lease on this shard of the route.
var ErrHeld = errors.New("another relay holds this shard of the route")

// ErrFenced means that another relay has taken the lease, perhaps after it expired. The
// call changed nothing, and no later call on this Lease will change anything.
var ErrFenced = errors.New("the lease was lost: another relay took this shard of the route, or messages in it were erased or discarded")

// ShardError is an error about one shard of a route, from a store that works. An operator
// must fix the cause. The relay logs each ShardError. It logs other errors once for all
// shards, because a store that is away fails every shard.
type ShardError struct{ Err error }

func (e *ShardError) Error() string { return e.Err.Error() }

// Unwrap returns Err.
func (e *ShardError) Unwrap() error { return e.Err }

// UnreachableError is the error of a store without a connection to its database. The relay
// logs that the database cannot be reached, and tries again.
type UnreachableError struct{ Err error }

func (e *UnreachableError) Error() string { return e.Err.Error() }

// Unwrap returns Err.
func (e *UnreachableError) Unwrap() error { return e.Err }

// Store holds the messages. A key always belongs to the same shard. Only one relay at a
// time reads a shard of a route. This keeps the order of each key. source/poll
// (PostgreSQL), sqlitestore and memstore implement Store. It is safe for concurrent use.
//
// A Store may also implement Sharer, Cleaner, Continuer and Reporter. A Store that wraps
// another one needs a method Unwrap() Store. Through it the relay finds the optional
// interfaces of the inner Store.
type Store interface {
	// Shards returns the number of shards. It is fixed when the store is created.
	Shards(ctx context.Context) (int, error)
	// Acquire takes the lease on one shard of one route and loads its state. The error is
	// ErrHeld while the lease of another owner has not expired. If the same owner asks
	// again, it gets a new lease at once, and its old lease is fenced.
	Acquire(ctx context.Context, claim Claim) (Lease, error)
}

// Source hands out messages and records their outcomes. Receive and Settle may run at the
// same time, each in one goroutine.
//
// After an error other than the end of the context, the Lease must not be used any more.
// Wait until nothing is being published, close it, and acquire a new one. The new lease
// hands out again what was not settled.
type Source interface {
	// Receive waits until there are messages to hand out, or ctx ends. It returns at most
	// max deliveries. The caller may keep and change the slice.
	//
	// New messages come in the order of their numbers. A message can be late, because its
	// transaction committed after later numbers were handed out. It comes before every
	// newer message that its key could have.
	//
	// Parked messages come when they are due, in the order of their key. When a message is
	// settled with an outcome that closes its key (see Outcome.Closes), the blocked
	// messages behind it are no longer due. Scheduled messages and messages of PlaceNone
	// come when they are due, even if other messages of their key are parked.
	//
	// A scheduled message comes after the messages of its key that were committed before its
	// NotBefore, and before those that were enqueued after it. To keep this order, Receive may
	// hand it out as Scheduled after that time, and may wait until that outcome is settled.
	//
	// A Lease hands out a message again in two cases only. Either it was settled as
	// Retrying, Pending, Blocked or Scheduled, and is due now. Or an operator has changed
	// it: every lease learns of that within about a second.
	Receive(ctx context.Context, max int) ([]Delivery, error)
	// Settle records the outcomes in one transaction and extends the lease. Without
	// outcomes it only extends the lease. Settle the outcomes of one key in the key's
	// order, in one call or in several. Settle does not keep the slice.
	//
	// After an error nothing is recorded, with one exception: if the connection broke, it
	// is unknown whether the outcomes are recorded. The error is ErrFenced if another relay
	// has taken the lease.
	Settle(ctx context.Context, outcomes []Outcome) error
}

// Lease gives one relay the right to work on one shard of one route.
//
// A Lease may also implement Recaller, DeathCounter and PassedCounter. A Lease that wraps another one
// needs a method Unwrap() Lease. Through it the relay finds the optional interfaces of the
// inner Lease.
type Lease interface {
	Source
	// ClosedKeys returns the message keys that parked messages closed when the lease was
	// taken. Each value of the map is the number of those messages. Receive will hand out
	// as many messages of PlaceKept. Do not change the map.
	ClosedKeys() map[string]int
	// Deadline returns the end of the lease, by the clock of this process. It counts from
	// the moment before the last successful renewal was sent. Publish nothing after it.
	Deadline() time.Time
	// Close gives the lease up durably, and another relay can take it at once. Close also
	// frees the resources of the lease. After ErrFenced it only frees them.
	Close(ctx context.Context) error
}

// Place says where a message stands in the order of its key.
type Place int8

const (
	// PlaceNext means that the message comes after everything that its key has had so far.
	// New messages have it, and scheduled messages that have become due.
	PlaceNext Place = iota
	// PlaceKept means that the message was parked and closes its key. Either ClosedKeys
	// counts it, or this lease has settled it with an outcome that closes the key.
	PlaceKept
	// PlaceNone means that the message has lost its place. It waits for no message of its
	// key, and no message waits for it. A message that is replayed has it. So has a message
	// that an operator retries after it failed or expired and its key went on.
	PlaceNone
)

// Delivery is a message that Receive has handed out.
type Delivery struct {
	// Message is the message as it was enqueued.
	Message outbox.Message
	// Seq is the message's number in its shard.
	Seq int64
	// State is StatePending for a message to publish. Do not publish a message with any
	// other state, but settle it with that state:
	//   - StateScheduled or StateExpired, by the database's clock
	//   - StateFailed if the message cannot be read; Error says why
	//   - StateDiscarded, or StateFailed with Released, if an operator changed the message
	State outbox.State
	// Parked means that the message comes from the parked messages, not from the message table.
	Parked bool
	// Again means that the message was due, or had been read, before this lease was taken.
	// If the previous lease ended in a crash, the message may have been in flight then.
	Again bool
	// Streamed means that the message came from a stream, and no statement has shown it
	// yet. Settle needs to know this.
	Streamed bool
	// Released means that the message failed, and an operator lets its key go on.
	Released bool
	// Retried means that an operator has retried the message, and it has spent no attempt since.
	Retried bool
	// Place says for which messages this one waits, and which wait for it.
	Place Place
	// Arrival orders the parked messages of a key. It is 0 if the message is not parked.
	Arrival int64
	// Attempts is the number of attempts that the message has already spent.
	Attempts int
	// Error says why the message failed, if State is StateFailed.
	Error string
}

// Changed reports whether an operator has already settled the message. In that case the
// lease only needs to learn of it.
func (d *Delivery) Changed() bool { return d.State == outbox.StateDiscarded || d.Released }

// Outcome is the outcome of a delivery.
type Outcome struct {
	// Delivery is the message that the outcome is about.
	Delivery Delivery
	// State is the new state of the message:
	//   - Sent: the broker has acknowledged it.
	//   - Retrying: it is due again after RetryAfter.
	//   - Failed: it is given up.
	//   - Blocked: an earlier message of its key is parked, or was in this same call.
	//   - Scheduled: it is parked until its NotBefore.
	//   - Expired: its Expires has passed.
	//   - Discarded: only for a delivery that had this state.
	//   - Pending with a RetryAfter: the message is parked until its destination may be back.
	//   - Pending without a RetryAfter: the message is returned. Nothing is recorded, and
	//     this lease does not hand it out again.
	//
	// If an operator discarded the message while it was in flight, it stays discarded,
	// unless State is Sent.
	State outbox.State
	// Kept means that the message stays in flight and that another outcome follows. The
	// Delivery of that outcome is Parked. If the lease ends before it, this outcome counts.
	// Kept is allowed with Retrying, and with Pending that has a RetryAfter.
	Kept bool
	// Attempts is the number of attempts spent by now, this one included.
	Attempts int
	// RetryAfter is the wait until the message is due again. It counts from the settling,
	// by the database's clock.
	RetryAfter time.Duration
	// Error is the reason, for people. It is empty for Sent.
	Error string
	// Class is the text of the error's outbox.Class, if the outcome comes from an attempt that the
	// broker refused. Otherwise it is empty.
	Class string
	// BrokerID is the ID that the broker gave the message, for Sent.
	BrokerID string

	overtaken bool // it is parked as pending, and its key goes on
}

// Returned reports whether the outcome only gives the message back. In that case nothing is
// recorded.
func (o *Outcome) Returned() bool { return o.State == outbox.StatePending && o.RetryAfter <= 0 }

// Parks reports whether the outcome parks a message that came from the message table.
func (o *Outcome) Parks() bool {
	return !o.Delivery.Parked && o.State != outbox.StateSent && !o.Returned()
}

// Closes reports whether the message closes its key once the outcome is recorded. Later
// messages of the key then have to wait. hold is Claim.Hold. Implementations of Store use
// it.
func (o *Outcome) Closes(hold bool) bool {
	d := &o.Delivery
	if d.Message.Key == "" || d.Place == PlaceNone {
		return false
	}
	switch o.State {
	case outbox.StateRetrying, outbox.StateBlocked:
		return true
	case outbox.StatePending:
		return !o.Returned() && !o.overtaken
	case outbox.StateFailed:
		return hold && !d.Released
	default:
		return false
	}
}
