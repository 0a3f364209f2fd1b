package relay

// mayBeRepeated returns the messages that may be published again. Call it after run.
// acknowledged are those that the broker acknowledged and no settle recorded. unanswered
// counts those that may have arrived although no answer came. publishing counts those that
// are still being published.
func (w *worker) mayBeRepeated() (acknowledged acknowledgements, unanswered, publishing int) {
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	if w.handover.left != nil { // its calls count themselves
		return w.ledger.allAcknowledged(), w.handover.left.unanswered, 0
	}
	return w.ledger.allAcknowledged(), w.unanswered(), w.publishing
}

// unanswered counts the messages that may have arrived although no answer came. The caller holds the route's mutex.
func (w *worker) unanswered() int {
	n := w.cancelled
	for _, q := range w.queues {
		n += q.unanswered()
	}
	return n
}

// countUnanswered counts each message of a call as a possible duplicate, once. The caller holds the route's mutex.
func (r *route) countUnanswered(c *call) {
	for _, it := range c.items {
		if it.noAnswer() {
			r.counters.duplicatesPossible.Add(1)
		}
	}
}
