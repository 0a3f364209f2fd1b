package relay

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay/internal/admission"
)

// handlerPool is the connection pool of a route's handler. The relay reserves a connection before the
// call begins, so the wait counts against no timeout and no message.
type handlerPool struct {
	contract.HandlerPool
	admission *admission.Handler                                // nil: the route has no handler
	reserve   func(context.Context) (release func(), err error) // shared with other relays of the process; may be nil
	routes    []string                                          // of this relay that use the pool

	fixedSlots bool       // see contract.Inbox
	extraCalls func() int // likewise; may be nil
}

// reservation is what a handler's call holds until the handler returns. The zero value is none.
type reservation struct {
	ticket  *admission.Ticket
	release func() // of handlerPool.reserve; may be nil
}

// sharePools gives the routes whose handlers use the same pool one gate, also with other relays of the
// process. This relay's routes whose pool is unknown share another. Call leave when the routes have ended.
func sharePools(routes []*route, lease time.Duration) (leave func()) {
	users, unknownPool := map[any][]string{}, any(new(int))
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
		p.admission, leaves = handler, append(leaves, leave)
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

// inContext returns the context of the handler's call.
func (res reservation) inContext(ctx context.Context) context.Context {
	if res.release != nil {
		ctx = contract.WithReservation(ctx)
	}
	if res.ticket == nil {
		return ctx
	}
	if deadline, ok := ctx.Deadline(); ok {
		res.ticket.Progress.SetDeadline(deadline)
	}
	return contract.WithProgress(ctx, &res.ticket.Progress)
}

// cancelled notes that the handler should return now.
func (res reservation) cancelled() {
	if res.ticket != nil {
		res.ticket.Cancel()
	}
}

// late is admission.Ticket.Late.
func (res reservation) late(now time.Time) (by time.Duration, timedOut bool) {
	if res.ticket == nil {
		return 0, false
	}
	return res.ticket.Late(now)
}

// abandoned notes that the handler no longer holds one of the route's slots.
func (res reservation) abandoned() {
	if res.ticket != nil {
		res.ticket.Abandon()
		res.ticket.Progress.Abandon()
	}
}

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

// A handler that holds SQLite's write lock, or the only connection of a pool, prevents the renewal of
// its own lease. It would be cancelled and restarted forever, so such an overrun spends an attempt. The
// lease may be lost by then. Therefore the route remembers the attempt until a lease has committed it.

var errOverrun = outbox.Retryable(errors.New(
	"the handler was cancelled because it held SQLite's write lock or the pool's only connection for longer than the lease: make it faster"))

// overrun identifies an attempt that may not be committed yet.
type overrun struct {
	shard   int
	message identity
	attempt int
}

// chargeOverrun spends an attempt and returns true if the cancelled call is an overrun. The caller holds
// the route's mutex.
func (w *worker) chargeOverrun(c *call, err error) bool {
	var unavailableStore interface{ Probe(context.Context) error } // someone else has the lock
	if w.r.pool.Connections != 1 || !c.lapsed && !w.deadline.IsZero() || time.Since(c.began) < w.r.relay.config.Lease/3 ||
		errors.As(err, &unavailableStore) {
		return false
	}
	it := c.items[0]
	w.r.overruns[w.nextAttempt(it.delivery)] = true
	w.retry(it, errOverrun)
	return true
}

// hasOverrun reports whether an earlier lease could not commit the message's overrun. The caller holds
// the route's mutex.
func (w *worker) hasOverrun(d *Delivery) bool {
	return len(w.r.overruns) > 0 && w.r.overruns[w.nextAttempt(d)]
}

func (w *worker) nextAttempt(d *Delivery) overrun {
	return overrun{w.shard, identityOf(d), d.Attempts + 1}
}

// forgetOverruns forgets the attempts among the committed outcomes.
func (s *settler) forgetOverruns(committed []Outcome) {
	w := s.w
	if w.r.pool.Connections != 1 {
		return
	}
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	for i := range committed {
		delete(w.r.overruns, overrun{w.shard, identityOf(&committed[i].Delivery), committed[i].Attempts})
	}
}
