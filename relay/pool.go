package relay

import (
	"cmp"
	"context"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/relay/internal/admission"
)

// handlerPool is the connection pool of a route's handler. The relay reserves a connection before the
// call begins, so the wait counts against no timeout and no message.
type handlerPool struct {
	contract.HandlerPool
	admission *admission.Handler                                // nil: the route has no handler
	reserve   func(context.Context) (release func(), err error) // shared with other relays of the process; may be nil
	routes    []string                                          // of this relay that use the pool

	fixedSlots bool       // see contract.Inbox.FixedSlots
	extraCalls func() int // see contract.Inbox.ExtraCalls; may be nil
}

// reservation is what a handler's call holds until the handler returns. The zero value is none.
type reservation struct {
	ticket  *admission.Ticket
	release func() // of handlerPool.reserve; may be nil
}

// sharePools gives the routes whose handlers use the same pool one gate, also with other relays of the
// process. This relay's routes whose pool is unknown share another. Call leave when the routes have ended.
func sharePools(routes []*route, lease time.Duration) (leave func()) {
	users := map[any][]string{}
	unknownPool := any(new(int))
	var leaves []func()
	for _, r := range routes {
		inbox, isHandler := r.can.inbox()
		if !isHandler || !r.rules.perMessage {
			continue
		}
		p := &r.pool
		p.reserve = inbox.Reserve
		p.fixedSlots = inbox.FixedSlots
		p.extraCalls = inbox.ExtraCalls
		if inbox.Pool != nil {
			p.HandlerPool = inbox.Pool()
		}
		handler, leave := admission.Join(cmp.Or(p.ID, unknownPool), p.Handlers, lease, r.Concurrency)
		p.admission = handler
		leaves = append(leaves, leave)
		users[p.ID] = append(users[p.ID], r.Name)
	}
	for _, r := range routes {
		r.pool.routes = users[r.pool.ID]
	}
	return func() {
		for _, leave := range leaves {
			leave()
		}
	}
}

// take reserves a connection. If that fails although ctx goes on, the publisher tries again and
// reports the error.
func (p *handlerPool) take(ctx context.Context) (taken reservation) {
	if p.admission == nil {
		return taken
	}
	taken.ticket = p.admission.Enter(ctx)
	if taken.ticket == nil {
		return taken
	}
	if p.reserve != nil {
		release, err := p.reserve(ctx)
		if err != nil {
			return taken
		}
		taken.release = release
	}
	taken.ticket.Progress.SetWaiting(false)
	return taken
}

// progress returns what takes the reports of the handler's call, or nil. ctx is that call's.
func (res reservation) progress(ctx context.Context) *contract.Progress {
	if res.ticket == nil {
		return nil
	}
	if deadline, ok := ctx.Deadline(); ok {
		res.ticket.Progress.SetDeadline(deadline)
	}
	return &res.ticket.Progress
}

// cancelled notes that the handler should return now.
func (res reservation) cancelled() {
	if res.ticket != nil {
		res.ticket.Cancel()
	}
}

// late returns for how long the handler should have returned, and whether that is because of its timeout.
func (res reservation) late(now time.Time) (by time.Duration, timedOut bool) {
	if res.ticket == nil {
		return 0, false
	}
	return res.ticket.Late(now)
}

// withinTimeout reports whether the handler has begun, has a timeout, and may still run. deadline is the timeout's end.
func (res reservation) withinTimeout(now time.Time) (deadline time.Time, ok bool) {
	if res.ticket == nil || res.ticket.Progress.Waiting() {
		return deadline, false
	}
	deadline, ok = res.ticket.Progress.Deadline()
	return deadline, ok && now.Sub(deadline) < admission.OverdueAfter
}

// abandoned notes that the handler no longer holds one of the route's slots.
func (res reservation) abandoned() {
	if res.ticket != nil {
		res.ticket.Abandon()
		res.ticket.Progress.Abandon()
	}
}

// end frees the connection and the place at the gate.
func (res reservation) end() {
	if res.release != nil {
		res.release()
	}
	if res.ticket != nil {
		res.ticket.Leave()
	}
}

// throttle lowers the handlers' concurrency if they may have kept the call's lease from being renewed.
func (r *route) throttle(c *call) {
	if c.reserved.ticket == nil || r.pool.Connections == 1 { // see chargeOverrun
		return
	}
	if limit := c.reserved.ticket.Lapsed(); limit > 0 {
		r.log.Warn("a lease could not be renewed while slow handlers held their connections, so fewer of them run for a while",
			"concurrency", limit, "fix", "behind a pooler such as PgBouncer, give it more server connections than all processes run handlers")
	}
}
