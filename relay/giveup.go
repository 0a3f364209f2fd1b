package relay

import (
	"errors"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay/internal/schedule"
)

// A message whose handler has a give-up function neither fails nor expires at first. It gets one more attempt, which calls
// that function. Both functions have the same inbox record, so only one of them commits.
//
// After an error, the function runs only once the store has waits.Facts.GiveUp. So the handler gets no further call,
// whatever interrupts the function. An expiry needs no such record, because the message stays expired.

// errUnknown is for a last attempt that has recorded no result.
var errUnknown = errors.New("its last attempt ended in a crash, or outlasted a stop")

// givesUp reports whether the message has a give-up function. An erased message expires too, but has no content.
func (r *route) givesUp(m *outbox.Message) bool {
	return r.hasGiveUp != nil && m.ContentType != stored.ErasedContentType && r.hasGiveUp(contract.EventOf(m))
}

// endsInGiveUp reports whether the message's last attempt is that of a give-up function, which another worker may have.
func (r *route) endsInGiveUp(d *storage.Delivery) bool {
	return d.GiveUp != nil || r.givesUp(&d.Message)
}

// maxAttempts returns the attempts of a message, including that of its give-up function.
func (w *worker) maxAttempts(d *storage.Delivery) int {
	r := w.r
	switch {
	case r.endsInGiveUp(d):
		return r.Retry.MaxAttempts + 1
	case d.Again && w.trials != nil && w.trials.crashes >= r.Retry.MaxAttempts:
		return r.Retry.MaxAttempts // a long retry is for outages. More crashes would only keep the process down
	}
	return r.retryPolicyOf(d).MaxAttempts
}

// takeFailure returns why a message that has come in is to be given up, or nil. It makes an expired one pending, so that
// it waits for its turn in its key.
func (r *route) takeFailure(d *storage.Delivery) *contract.Failure {
	if !r.givesUp(&d.Message) {
		return nil
	}
	isExpired := d.State == outbox.StateExpired
	if isExpired {
		d.State = outbox.StatePending
	}
	switch {
	case d.GiveUp != nil:
		return contract.NewFailure(*d.GiveUp)
	case isExpired:
		return contract.NewExpiry()
	}
	return nil
}

// mayGiveUp reports whether the give-up function gets the next attempt of a message that would fail with err.
// Requires route.mu.
func (w *worker) mayGiveUp(it *item, err error) bool {
	return it.failure == nil && w.r.givesUp(&it.delivery.Message) && !contract.IsIncomplete(err)
}

// hasLostLastAttempt reports whether the handler's last attempt has no result, and the give-up function is to follow it.
// Requires route.mu.
func (w *worker) hasLostLastAttempt(it *item) bool {
	d := it.delivery
	return w.mayLackResult(d) && d.Attempts >= w.r.Retry.MaxAttempts && w.mayGiveUp(it, errUnknown)
}

// giveUp records that a message's give-up function is next. o has the handler's attempts and its error. The message is
// pending, because no retry is to come. Requires route.mu.
func (w *worker) giveUp(it *item, o storage.Outcome) {
	it.delivery.GiveUp = new(o.Error)
	o.State, o.RetryAfter = outbox.StatePending, time.Millisecond
	if w.isEnding() {
		w.recordUnsent(it, o)
		return
	}
	// The message stays in flight, or it would wait for room behind a backlog. Unlike in recordKept, its key's line does
	// not learn of the row: the followers wait as behind a running call, and need not be parked.
	next := nextGiveUp{it, w.r.flowOf(it)}
	o.Kept = true
	it.complete(&o)
	it.parked()
	it.delivery.Attempts, it.delivery.Begun = o.Attempts, true
	it.failure = contract.NewFailure(o.Error)
	w.ledger.addGiveUp(&o, next)
	w.endTrial(it)
}

// nextGiveUp is a message that waits for the commit of giveUp's outcome. It then goes to the front of the flow of its
// handler's attempt, so that flow cannot fail messages faster than they are given up.
type nextGiveUp struct {
	item *item
	flow schedule.Flow
}

// queueGiveUp lets a message wait for the call of its give-up function. Requires route.mu.
func (w *worker) queueGiveUp(next nextGiveUp) {
	it := next.item
	if w.isEnding() || w.dropIfDiscarded(it) { // after an end, the next lease has it
		return
	}
	w.spill.noteReturned(it) // only a watch notices the discard of a parked message
	if !w.awaitsTrial(it) {
		w.queueFor(&it.delivery.Message).requeueTo(next.flow, it)
	}
}

// failWithoutGiveUp fails a message whose give-up function is next, in a worker that lacks it. The handler must not run
// again, because that function may have begun. Requires route.mu.
func (w *worker) failWithoutGiveUp(it *item) {
	d := it.delivery
	w.recordFailed(it, storage.Outcome{Attempts: d.Attempts, Error: *d.GiveUp + "; then a worker without its give-up function got it"})
}

// noteGivenUp counts and logs a message whose call has succeeded, if its give-up function has run. Unlike other lines,
// these are not summarized, because no store shows which messages they were.
func (r *route) noteGivenUp(m *outbox.Message, failure *contract.Failure) {
	if !failure.Reached() {
		return
	}
	r.counters.givenUpAt.Store(new(time.Now()))
	r.counters.givenUp.Add(1)
	r.log.Warn("a message was given up; it counts as sent, and cannot be retried",
		"id", m.ID, "topic", m.Topic, "state", string(failure.State), "error", failure.Error,
		"fix", "nothing, unless the cause is an outage: the handler should report that as unavailable")
}
