package relay

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay/internal/admission"
	"github.com/postrider/postrider/relay/internal/incident"
)

const (
	// longPoolWait is the wait for a connection after which the relay logs a warning, unless a lease is shorter.
	longPoolWait = 10 * time.Second
	// reviewsPerLease is how often the relay looks at a handler's calls.
	reviewsPerLease = 8
)

// watchHandler deals with overdue calls, and logs why the route's handler waits or makes no progress, until ctx ends.
func (r *route) watchHandler(ctx context.Context) {
	lease := r.relay.config.Lease
	var warnedOfWait, warnedOfStall time.Time
	var last admission.Report
	for backoff.Pause(ctx, min(lease, longPoolWait)/reviewsPerLease) {
		if freed := r.reviewOverdue(time.Now()); freed > 0 {
			r.log.Error("calls that were cancelled have not returned, so they are abandoned and others take their slots; their keys still wait",
				"calls", freed, "fix", "give what the handler waits for a timeout of its own")
		}
		report := r.pool.admission.Review()
		if report.LongestWait >= min(lease, longPoolWait) && time.Since(warnedOfWait) >= incident.RemindEvery {
			warnedOfWait = time.Now()
			r.warnOfWait(report)
		}
		isStalled := report.Stall != admission.NotStalled
		if isStalled && time.Since(warnedOfStall) >= incident.RemindEvery {
			warnedOfStall = time.Now()
			reason, fix := explainStall(report)
			r.log.Error("the handler makes no progress, and its messages wait", "reason", reason, "fix", fix)
		}
		if !isStalled && last.Stall != admission.NotStalled {
			r.log.Info("the handler makes progress again")
		}
		if report.Limit == 0 && last.Limit > 0 {
			r.log.Info("the handler runs with its full concurrency again")
		}
		last = report
	}
}

func (r *route) warnOfWait(report admission.Report) {
	p := &r.pool
	switch {
	case report.Queued && report.Limit > 0:
		r.log.Warn("messages are waiting because fewer handlers run since a lease could not be renewed in time",
			"concurrency", report.Limit,
			"fix", "behind a pooler such as PgBouncer, give it more server connections")
	case report.Queued:
		r.log.Warn("messages are waiting because running calls fill this handler's share of the connection pool",
			"pool_connections", p.Connections, "pool_handlers", p.Handlers, "pool_routes", p.routes,
			"fix", "look for a slow handler, or enlarge the pool"+fixDeadConnection)
	default:
		r.log.Warn("messages are waiting for a database connection",
			"waiting", report.LongestWait.Round(time.Second),
			"fix", fixPoolWait)
	}
}

// stalled returns RouteStats.Stalled.
func (r *route) stalled() string {
	if r.pool.admission == nil {
		return ""
	}
	reason, fix := explainStall(r.pool.admission.Review())
	if reason == "" {
		return ""
	}
	return reason + "; " + fix
}

// fixDeadConnection is for the drivers and databases with which a worker cannot find such a connection itself.
const fixDeadConnection = "; if a database connection has stopped answering, as behind a stalled proxy, restart the process"

const fixPoolWait = "enlarge the pool or the pooler's, or look for what holds its connections" + fixDeadConnection

func explainStall(report admission.Report) (reason, fix string) {
	switch report.Stall {
	case admission.Starved:
		return fmt.Sprintf("the handler has got no database connection for %s", report.LongestWait.Round(time.Second)), fixPoolWait
	case admission.Overdue:
		return fmt.Sprintf("no other message can be handled, because calls that were cancelled have not returned (%d)", report.Stuck),
			"restart the process if this lasts longer than a lease; make the handler return when it is cancelled, or check whether its database connections stopped answering"
	case admission.Hung:
		return fmt.Sprintf("no other message can be handled, because calls without a timeout have not returned (%d)", report.Stuck),
			"give the handler a timeout" + fixDeadConnection
	}
	return "", ""
}

// Nothing can end a handler that has no transaction and ignores its timeout. Its key must wait, because it may
// still succeed. Two rules keep such calls from stopping the route:
//
//   - The attempt is recorded while the call runs, so it counts if the process ends first. The call's own
//     outcome replaces that record.
//   - Once all slots have been overdue for a lease, their calls are abandoned, and new calls take the slots.

// overduePerSlot bounds the running calls of a handler, abandoned ones included, in multiples of Route.Concurrency.
const overduePerSlot = 4

var errOverdue = outbox.Retryable(errors.New("the handler has not returned after its timeout"))

// overdueState is what the route has done about an overdue call. The route's mutex guards it.
type overdueState struct {
	recorded chan struct{} // closed once the attempt is committed; nil: it was not recorded
	replaced bool          // another call may have its slot
}

// reviewOverdue applies both rules. It returns how many slots it has freed.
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
			c.queue.w.recordOverdue(c)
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

// The following methods need the route's mutex.

// slots returns how many calls may run at the same time, including those that were replaced or wait in the publisher.
func (r *route) slots() int {
	slots := r.Concurrency + r.calls.replaced
	if r.pool.extraCalls != nil {
		slots += r.pool.extraCalls()
	}
	return slots
}

// recordOverdue records the attempt of a call once. That of a batch counts against no message.
func (w *worker) recordOverdue(c *call) {
	if c.overdue.recorded != nil || len(c.items) > 1 || w.ending {
		return
	}
	it := c.items[0]
	w.recordRunningAttempt(it, describe(errOverdue))
	c.overdue.recorded = make(chan struct{})
	w.ledger.closeAfterCommit(c.overdue.recorded)
	c.endTrial() // the other trials would wait for it
}

// awaitOverdueRecord waits until the attempt of a call is committed, because one settle takes only one outcome
// of a message. It releases the mutex meanwhile.
func (w *worker) awaitOverdueRecord(c *call) {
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
