package relay

// A message may be published again if it has reached its destination, or may have, and the store does not know. Each
// shard's last worker counts those that it leaves, and leftCalls counts its own. Their sum is UnsettledError.Messages.
// So Run also returns that error if the relay has cancelled a call, even though it has parked the message, and if the
// last lease was lost long before the stop. A message that the relay knows to be discarded does not count.

// unsettled has the messages of an ended worker that may be published again.
type unsettled struct {
	acknowledged acknowledgements // the destination has accepted them, but no settle has recorded that
	unanswered   int              // their calls have ended without an answer: worker.cancelled, and those in send queues
	publishing   int              // their calls are still running
}

func (u unsettled) total() int { return len(u.acknowledged) + u.unanswered + u.publishing }

// unsettled returns the messages that may be published again. Call it after run.
func (w *worker) unsettled() unsettled {
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	acknowledged := w.ledger.allAcknowledged()
	if left := w.handover.left; left != nil { // it counts the messages of its calls itself
		return unsettled{acknowledged: acknowledged, unanswered: left.unanswered}
	}
	return unsettled{acknowledged: acknowledged, unanswered: w.unanswered(), publishing: w.publishing}
}

// unanswered counts the messages that may have arrived although no answer came. Requires route.mu.
func (w *worker) unanswered() int {
	n := w.cancelled
	for _, q := range w.queues {
		n += q.unanswered()
	}
	return n
}

// countUnanswered calls markUnanswered for each message of a call. Requires route.mu.
func (r *route) countUnanswered(c *call) {
	for _, it := range c.items {
		r.markUnanswered(it)
	}
}

// markUnanswered records that a message may have arrived although no answer came, and counts it once as a possible duplicate.
// Requires route.mu.
func (r *route) markUnanswered(it *item) {
	isFirst := it.markUnanswered()
	if isFirst {
		r.counters.duplicatesPossible.Add(1)
	}
}
