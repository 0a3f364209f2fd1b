package relay

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/outbox"
)

// A message whose handler has a give-up function neither fails nor expires at first. It gets one more attempt, which calls
// that function. Both functions have the same inbox record, so only one of them commits, whatever the relay forgets.
//
// The function usually runs within the call of the last attempt. So a deploy treats the two as one call, and repeats
// neither. If the message is parked before the function has succeeded, its stored error says so, and has the handler's.

// errUnknown is for a last attempt that has recorded no result.
var errUnknown = errors.New("its last attempt ended in a crash, or outlasted a stop")

// givesUp reports whether the message has a give-up function. An erased message expires too, but has no content.
func (r *route) givesUp(m *outbox.Message) bool {
	return r.hasGiveUp != nil && m.ContentType != stored.ErasedContentType && r.hasGiveUp(contract.EventOf(m))
}

// maxAttempts returns the attempts of a message, including that of its give-up function.
func (r *route) maxAttempts(d *storage.Delivery) int {
	if r.givesUp(&d.Message) {
		return r.Retry.MaxAttempts + 1
	}
	return r.Retry.MaxAttempts
}

// takeFailure returns why a message that has come in is to be given up, or nil. It makes an expired one pending, so that
// it waits for its turn in its key. Requires route.mu.
func (w *worker) takeFailure(d *storage.Delivery) *contract.Failure {
	if !w.r.givesUp(&d.Message) {
		return nil
	}
	isExpired := d.State == outbox.StateExpired
	if isExpired {
		d.State = outbox.StatePending
	}
	first, hasFailed := stored.CutGivingUp(d.Error)
	switch {
	case hasFailed && d.Attempts > 0: // otherwise an operator has retried it
		return &contract.Failure{State: outbox.StateFailed, Error: first}
	case isExpired:
		return contract.NewExpiry()
	case w.mayLackResult(d) && d.Attempts >= w.r.Retry.MaxAttempts:
		return contract.NewFailure(errUnknown)
	}
	return nil
}

// keepFailure stores with an outcome that the message's give-up function is still to come. Requires route.mu.
func (it *item) keepFailure(o *storage.Outcome) {
	switch {
	case it.hasFailed() && o.ComesAgain():
		o.Error = stored.GivingUpAfter(it.failure.Error, o.Error)
	case o.ComesAgain() && strings.HasPrefix(o.Error, stored.GivingUp): // a handler's own words mean nothing
		o.Error = strconv.Quote(o.Error)
	}
}

// hasFailed reports whether the message is to be given up because of an error.
func (it *item) hasFailed() bool {
	return it.failure != nil && it.failure.State == outbox.StateFailed
}

// giveUp lets the give-up function have the next attempt of a message that would fail. It returns false if the message
// must fail. Requires route.mu.
func (w *worker) giveUp(it *item, err error) bool {
	if it.failure != nil || !w.r.givesUp(&it.delivery.Message) || contract.IsIncomplete(err) {
		return false
	}
	it.failure = contract.NewFailure(err)
	return true
}

// publishAndGiveUp runs a per-message call. If its error would fail the message, the give-up function runs too, and
// the result is that function's.
func (c *call) publishAndGiveUp(ctx context.Context, msgs []outbox.Message) []outbox.Result {
	w := c.queue.w
	if len(msgs) > 1 || w.r.hasGiveUp == nil {
		return w.r.callPublisher(ctx, w.publisher, msgs)
	}
	results := w.callAndLog(ctx, msgs)
	if results[0].Err == nil {
		return results
	}
	attempts := c.beginGivingUp(ctx, results[0].Err)
	if attempts == nil {
		return results
	}
	ctx = contract.WithAttempts(ctx, attempts)
	ctx = contract.WithStartCheck(ctx, func() error { return nil }) // the call has started, and is cancelled if it must end
	return w.callAndLog(ctx, msgs)
}

// callAndLog makes a call with one message, and logs if that is given up. Unlike other lines, these are not summarized,
// because no store shows which messages they were.
func (w *worker) callAndLog(ctx context.Context, msgs []outbox.Message) []outbox.Result {
	results := w.r.callPublisher(ctx, w.publisher, msgs)
	if failure := contract.AttemptOf(ctx, 0).Failure; results[0].Err == nil && failure != nil && failure.Reached() {
		w.r.log.Warn("a message was given up; it counts as sent, and cannot be retried",
			"id", msgs[0].ID, "topic", msgs[0].Topic, "state", string(failure.State), "error", failure.Error,
			"fix", "nothing, unless the cause is an outage: the handler should report that as unavailable")
	}
	return results
}

// beginGivingUp spends the attempt that has ended with err, and returns that of the give-up function. It returns nil if
// the function is not to run in this call.
func (c *call) beginGivingUp(ctx context.Context, err error) []contract.Attempt {
	w := c.queue.w
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	// While ctx goes on, nothing has ended the call, so its item is still its own.
	if ctx.Err() != nil || c.startDenied || c.overdue.recorded != nil || c.lostRow || w.hasDiscarded(c) {
		return nil
	}
	it := c.items[0]
	if !w.r.isFinal(it.delivery, err) || !w.giveUp(it, err) {
		return nil
	}
	w.r.counters.noteError(err, time.Now())
	it.delivery.Attempts++
	c.hasSpentAttempt = true
	return w.r.attemptsOf(c)
}

// mustRecordFailure reports whether the give-up function has been unavailable within the handler's call. Such a message could
// stay in memory, and the next lease would then repeat the handler's attempt. Requires route.mu.
func (c *call) mustRecordFailure(err error) bool {
	if err == nil || c.timing == withdrawn || c.overdue.recorded != nil {
		return false
	}
	return outbox.ClassOf(err) == outbox.ClassUnavailable && outbox.SnoozeDelay(err) == 0
}

// recordFailure records the handler's attempt. The message comes again at once, and the next call shows whether there is an
// outage. Requires route.mu.
func (c *call) recordFailure(err error) {
	w, it := c.queue.w, c.items[0]
	c.queue.to.health.ProbeCancelled(c.probe)
	if c.timedOut(err) && !outbox.IsUnsent(err) {
		w.r.markUnanswered(it)
	}
	if !w.dropIfDiscarded(it) {
		w.recordUnsent(it, storage.Outcome{State: outbox.StateRetrying, Attempts: it.delivery.Attempts, Error: it.failure.Error, RetryAfter: time.Millisecond})
	}
}

// isFinal reports whether the error of a message's present attempt fails it, whatever other calls return.
func (r *route) isFinal(d *storage.Delivery, err error) bool {
	switch outbox.ClassOf(err) {
	case outbox.ClassPermanent:
		return true
	case outbox.ClassRetryable:
		return outbox.SnoozeDelay(err) == 0 && d.Attempts+1 >= r.Retry.MaxAttempts
	}
	return false
}

// countGivenUp counts a message whose call has succeeded, if its give-up function has run. Requires route.mu.
func (r *route) countGivenUp(it *item) {
	if it.failure != nil && it.failure.Reached() {
		r.counters.givenUpAt.Store(new(time.Now()))
		r.counters.givenUp.Add(1)
	}
}
