package relay

import (
	"time"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
)

// A message whose turn has come in its line may still have to wait: for a left call of this relay, or for a retried message
// or a schedule's run in its key's other line. The worker then postpones it outside the send queues, and offers it again after each settle.

// mustPostpone reports whether the message must wait like that. Requires route.mu.
func (w *worker) mustPostpone(it *item) bool {
	return (!it.turn.free && w.order.awaitsCall(it.key)) || w.order.followsRetried(it) || w.wouldOverlapRun(it) || w.r.left.delays(it)
}

// offerPostponed offers the postponed messages again. It blocks those whose key is still closed, and awaits no call any more.
// Requires route.mu.
func (w *worker) offerPostponed() {
	postponed := w.postponed
	w.postponed = nil
	for _, it := range postponed {
		if it.delivery.Place == storage.PlaceNext && w.order.isClosed(it.key) {
			w.recordUnsent(it, storage.Outcome{State: outbox.StateBlocked, Attempts: it.delivery.Attempts})
		} else {
			w.offer(it)
		}
	}
}

// The row of a left call closes its key, so the next lease would park the key's whole backlog, after each discard. If the call
// is this relay's own, or has succeeded, the key awaits it instead: its messages stay in line, as behind a running call. They
// are blocked only if the row does not open the key soon after the call.

// awaitCall lets a key await a left call, if it is closed. Call it before the first message comes in.
func (o *keyOrder) awaitCall(key string) {
	if o.closed[key] != nil {
		o.awaiting[key] = time.Time{}
	}
}

// awaitsCall reports whether the key does so.
func (o *keyOrder) awaitsCall(key string) bool {
	_, awaits := o.awaiting[key]
	return awaits
}

// stopAwaiting blocks the line of a key that awaits a call, because a parked message must come first. Requires route.mu.
func (w *worker) stopAwaiting(key string) {
	if w.order.awaitsCall(key) {
		delete(w.order.awaiting, key)
		w.offerPostponed()
	}
}

// reviewPostponed follows each settle. Requires route.mu.
func (w *worker) reviewPostponed(now time.Time) {
	hasEnded := false
	for key, ended := range w.order.awaiting {
		switch {
		case w.r.left.lines[lineOfKey{key: key}] > 0:
		case ended.IsZero():
			w.order.awaiting[key], hasEnded = now, true
		case now.Sub(ended) >= w.r.relay.shortCall():
			delete(w.order.awaiting, key)
		}
	}
	if hasEnded {
		time.AfterFunc(w.r.relay.shortCall(), w.settleIfAwaiting)
	}
	w.offerPostponed()
}

// settleIfAwaiting causes a review if a key still awaits a call. If its messages fill the memory, the worker cannot read
// the call's row, and nothing else is settled before the next renewal.
func (w *worker) settleIfAwaiting() {
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	if len(w.order.awaiting) > 0 {
		signal(w.settler.renewNow)
	}
}

// followsRetried reports whether an earlier retried message of the key leads the other line. Of two messages that an
// operator retries, only one may still have its place in the key's order: a discarded message keeps that until a lease
// has heard of the discard.
func (o *keyOrder) followsRetried(it *item) bool {
	isRetried := func(d *storage.Delivery) bool { return d.Retried && d.Message.Replay == 0 }
	if !isRetried(it.delivery) {
		return false
	}
	other := o.otherHead(it)
	return other != nil && isRetried(other.delivery) && other.delivery.Arrival < it.delivery.Arrival
}

// otherHead returns the head of the other line of the message's key, or nil.
func (o *keyOrder) otherHead(it *item) *item {
	if it.turn.free {
		return o.heads[it.key]
	}
	return o.free[it.key]
}
