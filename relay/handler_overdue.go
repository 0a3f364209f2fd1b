package relay

import (
	"errors"
	"time"

	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay/internal/admission"
)

// Nothing can end a handler that has no transaction and ignores its timeout. Its key must wait, because it may
// still succeed. Two rules keep such calls from stopping the route:
//
//   - The attempt is recorded while the call runs, so it counts if the process ends first. The call's own
//     result replaces that record, and is classified as usual. So a late timeout may spend no attempt after all. The
//     attempt stands if the call is withdrawn or cut off instead.
//   - Once all slots have been overdue for a lease, new calls take the slots. The old calls still hold their keys.
//     A call is overdue if it has not returned after its timeout, or after a cancellation.

// overduePerSlot bounds the running calls of a handler, abandoned ones included, in multiples of Route.Concurrency.
const overduePerSlot = 4

var errOverdue = outbox.Retryable(errors.New("the handler has not returned after its timeout"))

// overdueState is what the route has done about an overdue call. route.mu guards it.
type overdueState struct {
	recorded chan struct{} // closed once the attempt is committed; nil: it was not recorded
	replaced bool          // another call may have its slot
}

// reviewOverdue records the attempts of calls that have outlasted their timeout. If all slots have been overdue for a lease,
// it gives them to new calls. It returns how many slots it has freed.
func (r *route) reviewOverdue(now time.Time) (freed int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	d := r.destinations[""] // a handler has only one
	if d == nil {
		return 0
	}
	var hung []*call
	for _, c := range d.calls {
		late, timedOut := c.reserved.late(now)
		if late < admission.OverdueAfter {
			continue
		}
		if timedOut {
			c.recordOverdue()
		}
		if late >= r.relay.config.Lease && !c.overdue.replaced {
			hung = append(hung, c)
		}
	}
	if len(hung) < r.Concurrency || r.pool.fixedSlots {
		return 0
	}
	for _, c := range hung {
		if r.slots() >= overduePerSlot*r.Concurrency { // it keeps its slot, but the publisher may end the process
			c.reserved.ticket.Progress.Abandon()
			continue
		}
		c.overdue.replaced = true
		c.reserved.abandoned()
		r.calls.replaced++
		freed++
	}
	d.enqueue()
	r.wakePublisher()
	return freed
}

// recordOverdue records the attempt of a call that has outlasted its timeout, once. The message counts as retrying, even in
// its last attempt, and its followers are parked. A batch's timeout counts against no message. Requires route.mu.
func (c *call) recordOverdue() {
	w := c.queue.w
	if c.overdue.recorded != nil || len(c.items) > 1 || w.isEnding() {
		return
	}
	it := c.items[0]
	w.recordRunningAttempt(it, describe(errOverdue))
	c.overdue.recorded = make(chan struct{})
	w.ledger.closeAfterCommit(c.overdue.recorded)
	c.endTrial() // the other trials would wait for it
}

// awaitOverdueRecord waits until the attempt of a call is committed, because one settle takes only one outcome
// of a message. Requires route.mu, and releases it meanwhile.
func (c *call) awaitOverdueRecord() {
	w := c.queue.w
	recorded := c.overdue.recorded
	if recorded == nil {
		return
	}
	w.r.mu.Unlock()
	defer w.r.mu.Lock()
	for w.usable() {
		select {
		case <-recorded:
			return
		case <-w.ended:
			return
		case <-time.After(settleLater):
		}
	}
}
