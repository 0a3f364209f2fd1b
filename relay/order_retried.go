package relay

// An operator can retry two messages of a key of which only one still has its place in the key's order. A discarded
// message keeps that until a lease has heard of the discard. The two are then in different lines of keyOrder, so the
// later one waits here for the earlier.

// followsRetried reports whether an earlier retried message of the key leads the other line.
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

// offerBehindRetried offers the waiting messages again. Requires route.mu.
func (w *worker) offerBehindRetried() {
	waiting := w.behindRetried
	w.behindRetried = nil
	for _, it := range waiting {
		w.offer(it)
	}
}
