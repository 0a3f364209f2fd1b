package relay

import (
	"time"

	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay/internal/spill"
)

// callEnded notes that the messages of the call are no longer being published.
func (r *route) callEnded(c *call) {
	if c.left != nil {
		c.left.end(c, c.queue.w.ledger.take().outcomes) // the settler has ended, so these are the call's
	}
	for _, it := range c.items {
		it.accompanies = false
	}
	r.calls.add(c, r.weight(len(c.queue.to.calls)-1), -1)
	c.queue.to.callEnded(c)
	c.queue.w.callEnded(c)
}

// putBack ends a call that was not made.
func (r *route) putBack(c *call) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.awaitHandover(c)
	c.queue.to.putBack(c)
	r.callEnded(c)
	r.dispatch(c.queue.w)
}

// withdraw parks the message of a call that the relay has cancelled, so that an operator can see
// and discard it. The cancellation says nothing about the message or the destination.
func (d *destination) withdraw(c *call, err error) {
	w, it := c.queue.w, c.items[0]
	if !outbox.IsUnsent(err) && it.noAnswer() {
		d.r.counters.duplicatesPossible.Add(1)
	}
	d.health.ProbeCancelled(c.probe)
	if w.dropIfDiscarded(it) || c.chargeOverrun(err) {
		return
	}
	if c.overdue.recorded != nil { // it had used its attempt before
		w.retry(it, errOverdue)
		return
	}
	if w.ending && it.mayHaveArrived() {
		w.cancelled++
	}
	why := "the relay cancelled the call: it was still running after a pause, a stop or a handover"
	if c.lapsed {
		why = lapsedError
	}
	w.parkFor(it, c.queue.reason(spill.Refusal, spill.AnyFlow), why, time.Millisecond) // the next owner of the shard need not wait
}
