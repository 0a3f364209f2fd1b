package relay

// A message whose turn has come in its line must still wait in two rare cases. The worker then postpones it, outside the send
// queues, and offers it again after each settle and when a left call ends.

// mustPostpone reports whether the message must wait for a retried one, or for its own earlier call. Requires route.mu.
//
// The call's row usually keeps the message from coming again. But a failover can lose that row, and the call learns so
// only by its next renewal.
func (w *worker) mustPostpone(it *item) bool {
	return w.order.followsRetried(it) || (len(w.r.inLeftCalls) > 0 && w.r.inLeftCalls[identityOf(it.delivery)])
}

// followsRetried reports whether an earlier retried message of the key leads the other line. Of two messages that an
// operator retries, only one may still have its place in the key's order: a discarded message keeps that until a lease
// has heard of the discard.
func (o *keyOrder) followsRetried(it *item) bool {
	isRetried := func(d *Delivery) bool { return d.Retried && d.Message.Replay == 0 }
	if !isRetried(it.delivery) {
		return false
	}
	other := o.free[it.key]
	if it.turn.free {
		other = o.heads[it.key]
	}
	return other != nil && isRetried(other.delivery) && other.delivery.Arrival < it.delivery.Arrival
}

// offerPostponed offers the postponed messages again. Requires route.mu.
func (w *worker) offerPostponed() {
	postponed := w.postponed
	w.postponed = nil
	for _, it := range postponed {
		w.offer(it)
	}
}
