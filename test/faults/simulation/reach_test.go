package simulation

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// A bug at a limit or in a fallback shows only in a plan that gets there. So the random plans count what they reach,
// and fail if a situation of this file is in none of them.

// situation is a limit or a fallback, as the store, a receiver or the log sees it.
type situation struct {
	name string
	in   func(*world) bool
}

// A limit has the name of its field in relay.Limits or contract.Sizes, if it has one.
var limits = []situation{
	{"InFlightMessages", noted("InFlightMessages")},
	{"InFlightBytes", noted("InFlightBytes")},
	{"ParkedPending", logged("stops reading")},
	{"BatchBytes", noted("BatchBytes")},
	{"RunBytes", noted("RunBytes")},
	{"ReloadBytes", noted("ReloadBytes")},
	{"SettleRows", noted("SettleRows")},
	{"ListPage", noted("ListPage")},
	{"Destinations", (*world).outnumbersDestinations},
	{"Fragments", noted("Fragments")},
	{"a full page", noted("Page")},
	{"a message larger than the memory", noted("Oversize")},
	{"a full batch of a handler", attempted(func(a *attempt, r route) bool { return a.batch > 0 && a.batch == r.BatchSize })},
	{"all calls of a destination", noted("Concurrency")},
	{"the rate limit", (*world).waitedForRate},
	{"the last attempt", settled("failed after retries")},
}

const leftCall = "a call that is left behind"

var fallbacks = []situation{
	{"deferred messages", noted("Reload")},
	{"a scheduled message behind deferred ones of its key", noted("Pinned")},
	{"a recall", noted("Recall")},
	{"a look that the store's polls replace", noted("AwaitChange")},
	{"parked for a turn", settled("waits for its turn")},
	{"parked for a slow destination", settled(", which is slow")},
	{"parked for an outage", settled("waits for destination a: ")},
	{"parked after a refusal", settled("pending: " + string(gateway))},
	{"parked after a cancelled call", settled("the relay cancelled the call")},
	{leftCall, left(func(*attempt, route) bool { return true })},
	{"a left call of a webhook", left(func(_ *attempt, r route) bool { return r.Mode == webhook })},
	{"a left batch", left(func(a *attempt, _ route) bool { return a.batch > 0 })},
	{"a left call in a stop", left(func(a *attempt, _ route) bool { return a.leftAt > a.by.serving.to })},
	{"a left call of a relay that goes on", left(func(a *attempt, _ route) bool { return a.to < a.by.serving.to })},
	{"a left call that spends an attempt", left(func(a *attempt, _ route) bool { return a.answer == retryable })},
	{"a left call that fails for good", left(func(a *attempt, _ route) bool { return a.answer == permanent })},
	{"a left call that snoozes", left(func(a *attempt, _ route) bool { return a.answer == snoozed })},
	{"a left call that is cancelled", left(func(a *attempt, _ route) bool { return a.cancelled })},
	{"an interrupted RenewCalls", interrupted("RenewCalls")},
	{"an interrupted EndCalls", interrupted("EndCalls")},
	{"parked for a relay with its topic", settled("pending for its topic")},
	{"a strike that costs an attempt", settled("retrying: " + string(gateway))},
	{"an expired message", settled(string(outbox.StateExpired))},
	{"a crash trial", settled("sent alone")},
	{"a split batch", attempted(func(a *attempt, _ route) bool { return a.batchFailed() })},
	{"a call that is given back", noted("GivenBack")},
	{"a panic", logged("publisher panicked")},
	{"a 429", attempted(func(a *attempt, _ route) bool { return a.answer == throttled })},
	{"an open circuit breaker", logged("destination unavailable")},
	{"an outage without messages", logged("no messages are left")},
	{"a yield", (*world).yielded},
	{"a lost lease", logged("lease lost")},
	{"a transaction that a failover has ended", noted("LostTransaction")},
	{"a revoked lease", (*world).hasRevokedLease},
	{"a lapsed lease under a call", logged("could not renew its lease in time")},
	{"a stop with unrecorded messages", logged("stopped before all results were recorded")},
	{"a failure to fire timers", noted("FireFailed")},
	{"a locked timer", (*world).hasLockedTimer},
	{"an interrupted statement", func(w *world) bool { return len(w.struck) > 0 }},
}

var givingUp = []situation{
	{"a give-up after the last attempt", givenUp(func(a *attempt, r route) bool { return a.told.Number > r.maxAttempts() })},
	{"a give-up after an error", givenUp(func(a *attempt, _ route) bool { return a.gaveUp() && a.told.Failure.State == outbox.StateFailed })},
	{"a give-up after an expiry", givenUp(func(a *attempt, _ route) bool { return a.told.Failure.State == outbox.StateExpired })},
	{"a give-up of a batch handler", givenUp(func(_ *attempt, r route) bool { return r.BatchSize > 0 })},
	{"a give-up in a left call", givenUp(func(a *attempt, _ route) bool { return a.leftAt > 0 })},
	{"a give-up that the inbox skips", givenUp(func(a *attempt, _ route) bool { return a.skipped })},
	{"a give-up that is cancelled", givenUp(func(a *attempt, _ route) bool { return a.cancelled })},
	{"a give-up function that fails", settled(bothErrors)},
	{"a give-up function that snoozes", givenUp(func(a *attempt, _ route) bool { return a.answer == snoozed })},
	{"a give-up function that is unavailable", givenUp(func(a *attempt, _ route) bool { return a.answer == unavailable })},
	{"a give-up function that crashes", givenUp(func(a *attempt, _ route) bool { return a.answer == crashed })},
	{"a handler that the inbox skips after a give-up", attempted(func(a *attempt, _ route) bool { return a.skipped && !a.isGiveUp() })},
	{"a type without a function", settled(contract.ErrNoFunction.Error())},
}

var scheduling = []situation{
	{"a superseded run", settled(supersededError)},
	{"a failed run", ran(func(a *attempt, _ *delivery) bool { return a.answer == permanent })},
	{"a retried run", ran(func(a *attempt, d *delivery) bool { return d.did(admin.Retry, span{0, a.from}) })},
	{"a replayed run", ran(func(a *attempt, _ *delivery) bool { return a.replay != 0 })},
	{"a run in a left call", ran(func(a *attempt, _ *delivery) bool { return a.leftAt > 0 })},
	{"a run in a batch", ran(func(a *attempt, _ *delivery) bool { return a.batch > 0 })},
	{"a run that is given up", ran(func(a *attempt, _ *delivery) bool { return a.isGiveUp() })},
	{"a run that another relay has enqueued first", askedFor(func(r *cronRun) bool { return !r.won && !r.lost })},
	{"a run of relay --once", askedFor(func(r *cronRun) bool { return r.won && r.by.once })},
	{"a run that a failover has lost", askedFor(func(r *cronRun) bool { return r.lost && r.message.committed() })},
	{"an interrupted EnqueueRuns", interrupted("EnqueueRuns")},
	{"a changed expression", func(w *world) bool {
		return slices.ContainsFunc(w.declarations, func(d declaration) bool { return !d.isNew })
	}},
}

// onPostgres are the situations that need its server.
var onPostgres = []situation{
	{"an overdue timer under an old snapshot", (*world).hasOverdueTimerInSnapshot},
}

// reach counts the plans that have reached each situation.
type reach map[string]int

func situationsOn(b backend) []situation {
	switch b.name {
	case inMemory.name:
		return slices.Concat(limits, fallbacks, givingUp, scheduling)
	case postgres.name:
		return onPostgres
	}
	return nil
}

func (r reach) add(w *world) {
	for _, s := range situationsOn(w.backend) {
		if s.in(w) {
			r[s.name]++
		}
	}
}

// require fails the test if no plan has reached a situation, or if less than a third of them leave a call behind.
func (r reach) require(t *testing.T, b backend, plans int) {
	if b.name == inMemory.name && r[leftCall] < plans/3 {
		t.Errorf("only %d of %d plans reach %s: change generateHandover", r[leftCall], plans, leftCall)
	}
	for _, s := range situationsOn(b) {
		t.Logf("%4d plans reach %s", r[s.name], s.name)
		if r[s.name] == 0 {
			t.Errorf("no plan reaches %s: change generate", s.name)
		}
	}
}

func TestEachSizeIsCounted(t *testing.T) {
	for _, sizes := range []reflect.Type{reflect.TypeFor[relay.Limits](), reflect.TypeFor[contract.Sizes]()} {
		for field := range sizes.Fields() {
			if !slices.ContainsFunc(limits, func(s situation) bool { return s.name == field.Name }) {
				t.Errorf("add %s.%s to limits, and draw it in drawSizes", sizes, field.Name)
			}
		}
	}
}

// note records a situation if it holds.
func (w *world) note(name string, holds bool) {
	if holds {
		w.notes.Store(name, true)
	}
}

func noted(name string) func(*world) bool {
	return func(w *world) bool {
		_, holds := w.notes.Load(name)
		return holds
	}
}

func logged(text string) func(*world) bool {
	contains := func(line string) bool { return strings.Contains(line, text) }
	return func(w *world) bool { return slices.ContainsFunc(w.lines, contains) }
}

// settled looks for an outcome, as watchSettle describes it.
func settled(text string) func(*world) bool {
	contains := func(outcome string) bool { return strings.Contains(outcome, text) }
	return func(w *world) bool { return slices.ContainsFunc(slices.Collect(maps.Keys(w.outcomes)), contains) }
}

func attempted(is func(*attempt, route) bool) func(*world) bool {
	return func(w *world) bool {
		for _, m := range w.messages {
			for i, d := range m.on {
				if slices.ContainsFunc(d.attempts, func(a *attempt) bool { return is(a, a.by.routes[i]) }) {
					return true
				}
			}
		}
		return false
	}
}

func left(is func(*attempt, route) bool) func(*world) bool {
	return attempted(func(a *attempt, r route) bool { return a.leftAt > 0 && is(a, r) })
}

func givenUp(is func(*attempt, route) bool) func(*world) bool {
	return attempted(func(a *attempt, r route) bool { return a.isGiveUp() && is(a, r) })
}

func ran(is func(*attempt, *delivery) bool) func(*world) bool {
	return askedFor(func(r *cronRun) bool {
		return slices.ContainsFunc(r.message.on, func(d delivery) bool {
			return slices.ContainsFunc(d.attempts, func(a *attempt) bool { return is(a, &d) })
		})
	})
}

func askedFor(is func(*cronRun) bool) func(*world) bool {
	return func(w *world) bool { return slices.ContainsFunc(w.cronRuns, is) }
}

func interrupted(kind statement) func(*world) bool {
	return func(w *world) bool {
		return slices.ContainsFunc(w.struck, func(i interrupt) bool { return i.Statement == kind })
	}
}

// outnumbersDestinations reports whether a relay has sent to twice as many destinations as it remembers.
func (w *world) outnumbersDestinations() bool {
	c := &checker{past: &w.history, plan: w.plan}
	for i := range w.plan.Routes {
		known := map[*lifetime]map[string]bool{}
		for _, a := range c.calls(i) {
			if known[a.by] == nil {
				known[a.by] = map[string]bool{}
			}
			known[a.by][c.destination(i, a.message)] = true
			if len(known[a.by]) > 2*cmp.Or(w.plan.Sizes.Destinations, 1000) {
				return true
			}
		}
	}
	return false
}

func (w *world) anyStats(has func(relay.RouteStats) bool) bool {
	for _, p := range w.processes {
		for _, r := range p.relays {
			if slices.ContainsFunc(r.Stats().Routes, has) {
				return true
			}
		}
	}
	return false
}

func (w *world) waitedForRate() bool {
	return w.anyStats(func(s relay.RouteStats) bool { return s.RateWait > 0 })
}

func (w *world) yielded() bool { return w.anyStats(func(s relay.RouteStats) bool { return s.Yielded }) }

func (w *world) hasRevokedLease() bool {
	return slices.ContainsFunc(w.relays, func(l *lifetime) bool { return l.wasRevoked })
}

func (w *world) hasLockedTimer() bool {
	return slices.ContainsFunc(w.timers, func(t *timer) bool {
		return slices.ContainsFunc(t.locked, func(s span) bool { return s.contains(t.due) })
	})
}

func (w *world) hasOverdueTimerInSnapshot() bool {
	lastStart := w.relays[len(w.relays)-1].from // a new relay begins with a full scan
	return slices.ContainsFunc(w.timers, func(t *timer) bool {
		return t.fate == timerFired && t.committed > lastStart && w.needsFullScan(t)
	})
}
