package storage

import (
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/storage/schedules"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/outbox"
)

// PageBytes limits the size of one page, the result of one call of Receive. A store ends the
// page after the message that reaches this size. The limit matters when messages are suddenly
// larger than the ones before.
const PageBytes = 8 << 20

// Place is a delivery's position in the order of its key. It is unrelated to admin.Place, which
// is a message reference.
type Place int8

const (
	// PlaceNext means that the message follows all earlier messages of its key. It applies to new
	// messages, and to scheduled messages that have become due.
	PlaceNext Place = iota
	// PlaceKept means that the message was parked and closes its key. Either ClosedKeys
	// counts it, or this lease has settled it with an outcome that closes the key.
	PlaceKept
	// PlaceNone means that the message is outside its key's order. It waits for no other message,
	// and none waits for it. It applies to a replayed message, and to a failed or expired message
	// that an operator retries after later messages of its key have proceeded.
	PlaceNone
)

// Delivery is a message that Receive has returned.
type Delivery struct {
	// Message is the message as it was enqueued.
	Message outbox.Message
	// Seq is the message's sequence number in its shard.
	Seq int64
	// State is StatePending for a message to publish. Do not publish a message with any
	// other state, but settle it with that state:
	//   - StateScheduled or StateExpired, by the database's clock
	//   - StateFailed if the message cannot be read; Error says why
	//   - StateDiscarded, or StateFailed with Released, if an operator changed the message
	//   - StateSent if its call succeeded after an earlier lease was released
	State outbox.State
	// Parked means that the message comes from the parked messages, not from the message table.
	Parked bool
	// Again means that the message was due, or had been read, before this lease was taken.
	// If the previous lease ended in a crash, the message may have been in flight then.
	Again bool
	// Streamed means that the message was read from the write-ahead log, and no query has seen its
	// row yet. Settle needs to know this.
	Streamed bool
	// Released means that the message failed, and an operator has unblocked its key.
	Released bool
	// Retried means that an operator has retried the message, and it has used no attempt since.
	Retried bool
	// Place says for which messages this one waits, and which wait for it.
	Place Place
	// Arrival orders the parked messages of a key. It is 0 if the message is not parked.
	Arrival int64
	// Attempts is the number of attempts that the message has already used.
	Attempts int
	// Error says why the message failed, if State is StateFailed.
	Error string
	// Facts are zero unless the message was parked when it was received.
	waits.Facts
}

// SetParked fills in what follows from a parked row's state and facts. Attempts must be set.
func (d *Delivery) SetParked(state outbox.State, row *errortext.Row) {
	d.Facts = row.Read()
	d.Retried = state == outbox.StateRetrying && d.Attempts == 0
	d.Begun = d.Begun || showsBeginning(state, d.Attempts, d.Wait.Reason) // neither an operator nor an older relay sets the column
	if d.Attempts == 0 {                                                  // an operator has retried it
		d.GiveUp = nil
	}
}

// showsBeginning reports whether a message with this state must have waits.Facts.Begun.
func showsBeginning(state outbox.State, attempts int, reason waits.Reason) bool {
	return attempts > 0 || state == outbox.StateRetrying || reason.IsLeftCall()
}

// Changed reports whether an operator has already settled the message. In that case the
// lease only needs to learn of it.
func (d *Delivery) Changed() bool {
	return (d.Parked && d.State == outbox.StateDiscarded) || d.Released
}

// WasInterrupted reports whether a call with the message has outlived an earlier lease, and recorded no result.
func (d *Delivery) WasInterrupted() bool {
	return d.State != outbox.StateSent && d.Wait.Reason.IsLeftCall()
}

// Outcome is the outcome of a delivery.
type Outcome struct {
	// Delivery is the message that the outcome is about.
	Delivery Delivery
	// State is the new state of the message:
	//   - Sent: the broker has acknowledged it.
	//   - Retrying: it is due again after RetryAfter.
	//   - Failed: it gets no further attempt.
	//   - Blocked: an earlier message of its key is parked, or was in this same call.
	//   - Scheduled: it is parked until its NotBefore.
	//   - Expired: its Expires has passed.
	//   - Discarded: only for a delivery that had this state.
	//   - Pending with a RetryAfter: the message is parked until its destination may be back, or for its give-up function.
	//   - Pending without a RetryAfter: the message is returned. Nothing is recorded, and
	//     this lease does not deliver it again.
	//
	// If an operator discarded the message while it was in flight, it stays discarded,
	// unless State is Sent.
	State outbox.State
	// Kept marks an interim outcome: the message stays in flight, and another outcome follows. The
	// Delivery of that outcome is Parked. If the lease ends before it, this outcome counts. Kept
	// is allowed with Retrying, and with Pending that has a RetryAfter.
	Kept bool
	// Attempts is the number of attempts used so far, this one included.
	Attempts int
	// RetryAfter is the wait until the message is due again. It counts from the settling,
	// by the database's clock.
	RetryAfter time.Duration
	// Error is the text of the error, for people. For waits.Turn and waits.Outage it is the destination's last one. It is
	// empty for Sent, and if Wait says all.
	Error string
	// Facts replace those of the parked row, wherever Error does. Begun is only ever added. A blocked outcome without
	// an error and facts keeps the row's. So does a discarded row, except after an attempt or a left call.
	waits.Facts
	// Class is the text of the error's outbox.Class, if the outcome comes from an attempt that the
	// broker rejected. Otherwise it is empty.
	Class string
	// BrokerID is the ID that the broker gave the message, for Sent.
	BrokerID string

	Overtaken bool // it is parked as pending, and its key goes on
}

// Row returns the columns for the outcome's error and facts.
func (o *Outcome) Row() errortext.Row {
	facts := o.Facts
	facts.Begun = facts.Begun || o.Delivery.Begun || showsBeginning(o.State, o.Attempts, o.Wait.Reason)
	return errortext.Write(facts, o.Error)
}

// Text returns the error that operators see after the outcome.
func (o *Outcome) Text() string {
	row := o.Row()
	return row.Text()
}

// Returned reports whether the outcome only returns the message to the store. In that case
// nothing is recorded.
func (o *Outcome) Returned() bool { return o.State == outbox.StatePending && o.RetryAfter <= 0 }

// ComesAgain reports whether the message is delivered again without an operator, after an attempt or a wait.
func (o *Outcome) ComesAgain() bool {
	return o.State == outbox.StatePending || o.State == outbox.StateRetrying || o.State == outbox.StateBlocked
}

// Parks reports whether the outcome parks a message that came from the message table.
func (o *Outcome) Parks() bool {
	return !o.Delivery.Parked && o.State != outbox.StateSent && !o.Returned()
}

// Closes reports whether later messages of the key must wait once the outcome is recorded. hold
// is Claim.Hold. Implementations of Store use it.
func (o *Outcome) Closes(hold bool) bool {
	d := &o.Delivery
	if d.Message.Key == "" || d.Place == PlaceNone {
		return false
	}
	switch o.State {
	case outbox.StateRetrying, outbox.StateBlocked:
		return true
	case outbox.StatePending:
		return !o.Returned() && !o.Overtaken
	case outbox.StateFailed:
		return hold && !d.Released && !schedules.IsRun(&d.Message)
	default:
		return false
	}
}

// ParkedRow describes a parked message.
type ParkedRow struct {
	Seq, Arrival int64
	Key          string
	Closes       bool // later messages of its key wait for it
	Wait         waits.Wait
	Event        contract.Event // zero unless the reason is waits.NoFunction
}

// ScanParkedRow reads the number, the arrival, the key, closes, the topic and the type, and then the columns of errortext.RowSQL.
func ScanParkedRow(scan func(...any) error) (row ParkedRow, err error) {
	var facts errortext.Row
	var event contract.Event
	err = scan(append([]any{&row.Seq, &row.Arrival, &row.Key, &row.Closes, &event.Topic, &event.Type}, facts.Targets()...)...)
	if row.Wait = facts.Wait(); row.Wait.Reason == waits.NoFunction { // other rows may lack a copy of their message
		row.Event = event
	}
	return row, err
}
