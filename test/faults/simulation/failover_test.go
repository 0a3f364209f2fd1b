package simulation

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/backoff"
)

// failover replaces the database's server by one that has all its commits. No lease can be renewed afterwards.
// The handlers' open transactions are lost, and their connections go silent.
type failover struct{}

func (failover) run(w *world) {
	w.locked(func() {
		w.failovers = append(w.failovers, w.now())
		for _, p := range w.processes {
			if p.to == forever {
				p.cut()
			}
		}
	})
}

// failsOverIn reports whether a failover has happened in a span. It needs the world's mutex.
func (h *history) failsOverIn(s span) bool { return slices.ContainsFunc(h.failovers, s.contains) }

// hasNewServer reports whether the lease is older than the database's server.
func (l *lease) hasNewServer() (is bool) {
	w := l.store.p.w
	w.locked(func() { is = len(w.failovers) > l.failovers })
	return is
}

// silentFor is how long a handler waits on the connection of a lost transaction, unless it is cancelled.
const silentFor = 2 * time.Minute

// awaitLostTransaction reports whether a failover has ended the call's transaction, and lets such a call hang.
func (p *publisher) awaitLostTransaction(ctx context.Context, began time.Duration) (lost bool) {
	w := p.p.w
	w.locked(func() { lost = p.hasTransactions() && w.failsOverIn(span{began, w.now()}) })
	if lost {
		w.note("LostTransaction", true)
		backoff.Pause(ctx, w.scale(silentFor))
	}
	return lost
}

func (r route) hasTransactions() bool { return r.Mode == handler && r.Transactions }

// outlastsFailover reports whether a call with a transaction still runs a lease after it has lost it.
func (c *checker) outlastsFailover(route int, a *attempt) bool {
	lostBy := a.to - c.scale(c.plan.lease()) - actionDelay - c.slack() - 4*c.longestRoundTrip()
	return a.by.routes[route].hasTransactions() && a.from < lostBy && c.past.failsOverIn(span{a.from, lostBy})
}

// generateFailover gives some handlers transactions, and sometimes returns a failover during slow calls.
func generateFailover(r *rand.Rand, p *plan) []step {
	for i := range p.Routes {
		p.Routes[i].Transactions = r.IntN(3) > 0
	}
	if r.IntN(6) > 0 {
		return nil
	}
	at := upTo(r, horizon)
	slow := load{Name: "open", Topics: topics[2:], Count: 6, Keys: 3, OwnKeys: true, Takes: time.Second + upTo(r, 10*time.Second)}
	return []step{{at, slow}, {at + upTo(r, slow.Takes), failover{}}}
}

// failoverPlans returns plans with and without transactions.
func failoverPlans() (all []directed) {
	for name, events := range map[string][]step{
		"a-failover":            {{11 * time.Second, failover{}}},
		"a-stop-and-a-failover": {stopOfFirst, {16 * time.Second, failover{}}},
	} {
		without, with := duringSlowCalls(handler, 2, events...), duringSlowCalls(handler, 2, events...)
		with.Routes[0].Transactions = true
		all = append(all,
			directed{name: "slow-handlers-meet-" + name, long: true, plan: without},
			directed{name: "transactions-meet-" + name, long: true, plan: with})
	}
	return all
}
