package relay

import (
	"context"
	"fmt"
	"time"

	"github.com/postrider/postrider/internal/backoff"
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
		r.reviewCalls(time.Now())
		report := r.pool.admission.Review()
		if r.isBlocked() { // that is why its calls wait, and the publisher has logged it
			continue
		}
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
