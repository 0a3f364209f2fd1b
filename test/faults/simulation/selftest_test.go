package simulation

import (
	"go/parser"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// Each case falsifies the record of a healthy run. The checker must notice.
func TestCheckerNotices(t *testing.T) {
	list := func(o *observation, m *message, s outbox.State) {
		o.listed[listing{"r", m.id}] = admin.Standing{State: s}
	}
	for want, falsify := range map[rule]func(m *message, d *delivery, o *observation){
		ruleAtomic: func(m *message, _ *delivery, _ *observation) { m.tx.rollback = true },
		ruleLost:   func(m *message, d *delivery, o *observation) { *d = delivery{}; list(o, m, "") },
		ruleOwed:   func(m *message, d *delivery, o *observation) { *d = delivery{}; list(o, m, admin.Skipped) },
		ruleAttempts: func(_ *message, d *delivery, _ *observation) {
			for i := range 2 * freeStrikes {
				at := time.Duration(i) * time.Millisecond
				d.attempts = slices.Insert(d.attempts, i, &attempt{span: span{at, at}, by: d.first.by, answer: gateway})
			}
			d.charges = []charge{{at: time.Second, attempts: 1}}
		},
		ruleRelayCount: func(_ *message, _ *delivery, o *observation) {
			o.replicas[0].Routes[0].Destinations = []relay.DestinationStats{{Parked: 1}}
		},
		ruleRepeated:   func(_ *message, d *delivery, _ *observation) { d.attempts = append(d.attempts, d.first) },
		ruleOrder:      func(_ *message, d *delivery, _ *observation) { d.first.arrival += 10 },
		ruleEarly:      func(m *message, d *delivery, _ *observation) { m.notBefore = d.first.from + time.Second },
		ruleLate:       func(m *message, d *delivery, _ *observation) { m.expires = d.first.from; d.first.from += time.Second },
		ruleOperator:   func(m *message, _ *delivery, _ *observation) { m.erased = &span{} },
		ruleReplay:     func(_ *message, d *delivery, _ *observation) { d.actions = []*action{{kind: admin.Replay}} },
		ruleRetention:  func(m *message, _ *delivery, o *observation) { list(o, m, "") },
		ruleStalled:    func(m *message, _ *delivery, o *observation) { list(o, m, outbox.StateBlocked) },
		ruleIdle:       func(_ *message, d *delivery, _ *observation) { d.first.from += 2 * longestIdle },
		ruleShares:     func(_ *message, _ *delivery, o *observation) { o.replicas[0].Routes[0].ShardsHeld = 0 },
		ruleState:      func(_ *message, d *delivery, _ *observation) { d.first.answer = retryable },
		ruleCount:      func(_ *message, _ *delivery, o *observation) { o.status.Routes[0].Pending++ },
		ruleUnreported: func(m *message, _ *delivery, o *observation) { list(o, m, outbox.StateFailed) },
		ruleFalseAlarm: func(_ *message, _ *delivery, o *observation) { o.replicas[0].Routes[0].Stuck = true },
	} {
		t.Run(string(want), func(t *testing.T) {
			w := verify(t, inMemory, plan{Routes: plain, Steps: []step{{Do: load{Name: "m", Topics: onlyA, Count: 2, Over: time.Minute}}}}, options{timed: true})
			falsify(w.messages[0], &w.messages[0].on[0], w.observed)
			mustNotice(t, w, want)
		})
	}
	for name, change := range map[string]backlogChange{"backlog shrinks": {before: 2, after: 1}, "backlog catches up": {catchingUp: true}} {
		t.Run(name, func(t *testing.T) {
			w := verify(t, inMemory, plan{Routes: plain, Steps: []step{
				{Do: outage{Answer: unavailable, For: time.Minute}},
				{time.Second, burst("m", 2, 1)},
			}}, options{timed: true})
			duringOutage := &w.routes[0].backlog[5]
			change.span = duringOutage.span
			*duringOutage = change
			mustNotice(t, w, ruleBacklog)
		})
	}
	for _, c := range slices.Concat(falsifiedBacklogs, falsifiedGiveUps) {
		t.Run(c.name, func(t *testing.T) {
			w := verify(t, inMemory, c.plan, options{timed: true})
			c.falsify(w.messages[0], w.messages[len(w.messages)-1])
			mustNotice(t, w, c.want)
		})
	}
}

func mustNotice(t *testing.T, w *world, want rule) {
	t.Helper()
	got := w.check(w.observed, func(c *checker) { c.history(); c.atRest() })
	if !slices.ContainsFunc(got, func(v violation) bool { return v.rule == want }) {
		t.Errorf("got only %v", got)
	}
}

// falsification is a case with a plan of its own. falsify gets the first and the last message.
type falsification struct {
	name    string
	want    rule
	plan    plan
	falsify func(first, last *message)
}

// falsifiedBacklogs are the cases for rules that compare messages.
var falsifiedBacklogs = []falsification{
	{"turns of keys", ruleTurns, behindABacklog(relay.Route{}, burst("hot", 30, 1)), enqueuedTogether},
	{"turns of tenants", ruleTurns, behindABacklog(relay.Route{TenantHeader: tenantHeader}, burst("busy", 30, 30)), enqueuedTogether},
	{"probes", ruleProbes, plan{Routes: plainWebhook, Steps: []step{
		{Do: outage{Load: "bad", Answer: unavailable, For: 2 * time.Minute}},
		{time.Second, burst("bad", 1, 1)},
		{3 * time.Minute, burst("good", 1, 1)},
	}}, func(first, last *message) { last.tx.span = first.tx.plus(time.Second); last.tx.from = last.tx.to }},
	{"rate", ruleLimit, plan{Routes: plain, Steps: []step{{Do: burst("m", 20, 20)}}}, func(first, _ *message) {
		first.on[0].first.by.routes = oneRoute(relay.Route{Rate: 1}, batches, receiver{})
	}},
	{"batch size", ruleBatch, twoInABatch, func(first, _ *message) { first.on[0].first.batch++ }},
	{"attempt after a batch", ruleAttempts, twoInABatch, func(first, _ *message) {
		d := &first.on[0]
		d.first.answer, d.charges = lostAck, []charge{{at: time.Minute, attempts: 1}}
	}},
	{"cancelled call", ruleRunning, twoInABatch, func(first, _ *message) { first.on[0].first.cancelled = true }},
	{"overlapping calls", ruleRunning, twoInABatch, func(first, _ *message) {
		d := &first.on[0]
		d.attempts = append(d.attempts, &attempt{span: d.first.span, by: d.first.by})
	}},
	{"unrecorded result", ruleResult, oneLeftCall, func(first, _ *message) { first.on[0].first.recorded = false }},
	{"ignored discard", ruleDiscard, oneLeftCall, func(first, _ *message) {
		d := &first.on[0]
		d.actions = []*action{{span: span{d.first.leftAt, d.first.leftAt}, kind: admin.Discard}}
	}},
	{"ignored failover", ruleFailover, plan{Routes: []route{{Settings: plain[0].Settings, Mode: handler, Transactions: true}}, Steps: []step{
		{Do: load{Name: "m", Topics: onlyA, Count: 1, Takes: 20 * time.Second}},
		{5 * time.Second, failover{}},
	}}, func(first, _ *message) { first.on[0].attempts[0].to += time.Minute }},
	{"open key", ruleKey, oneLeftCall, func(first, last *message) { last.on[0].first.from = first.on[0].first.leftAt }},
	{"late handover", ruleJoin, oneLeftCall, func(first, last *message) {
		first.on[0].first.by.serving.to = time.Second
		joined := last.on[0].first.by
		joined.span, joined.serving = always, always
	}},
	{"lease lost without a fault", ruleLease, twoInABatch, func(first, _ *message) {
		first.on[0].first.by.losses = []lostLease{{at: time.Second, err: storage.ErrFenced}}
	}},
	{"repeat by a relay that exits with an error", ruleRepeated, twoInABatch, func(first, _ *message) {
		d := &first.on[0]
		d.attempts, d.first.by.exitErr = append(d.attempts, d.first), storage.ErrFenced
	}},
	{"idle below the rate limit", ruleIdle, plan{Routes: oneRoute(relay.Route{Rate: 10}, webhook, receiver{}), Steps: []step{
		{Do: burst("early", 1, 1)},
		{time.Minute, burst("late", 1, 1)},
	}}, enqueuedTogether},
	{"idle beside a misconfigured relay", ruleIdle, plan{Routes: plain, Steps: []step{
		{Do: misconfigured{Answer: unreachable, For: 3 * time.Minute}},
		{time.Minute, burst("early", 1, 1)},
		{2 * time.Minute, burst("late", 1, 1)},
	}}, enqueuedTogether},
	{"told attempt", ruleTold, twoInABatch, func(first, _ *message) { first.on[0].first.told.Last = true }},
	{"retry order", ruleRetryOrder, plan{Routes: oneRoute(releasing, batches, receiver{}), Steps: []step{
		{Do: outage{Load: "m", Answer: permanent, For: 5 * time.Second}},
		{time.Second, burst("m", 2, 1)},
	}}, func(first, _ *message) { first.on[0].first.arrival += 10 }},
}

// oneLeftCall has a relay replaced during the first of a key's two calls.
var oneLeftCall = plan{Drain: time.Minute, Routes: oneRoute(relay.Route{}, handler, receiver{}), Steps: []step{
	{Do: load{Name: "m", Topics: onlyA, Count: 2, Takes: 20 * time.Second}},
	rollOut("To"),
}}

var twoInABatch = plan{Routes: batchHandler(2, relay.Route{Concurrency: 1}, receiver{}), Steps: []step{{Do: burst("m", 2, 2)}}}

// behindABacklog has a message come after a backlog has been sent, one call at a time.
func behindABacklog(settings relay.Route, backlog load) plan {
	settings.Concurrency = 1
	return plan{Routes: oneRoute(settings, webhook, receiver{Latency: 500 * time.Millisecond}), Steps: []step{
		{Do: backlog},
		{15 * time.Second, burst("quiet", 1, 1)},
	}}
}

func enqueuedTogether(first, last *message) { last.tx.span = first.tx.span }

func TestEachRouteSettingHasAChange(t *testing.T) {
	for field := range reflect.TypeFor[relay.Route]().Fields() {
		if field.IsExported() && changes[field.Name] == nil {
			t.Errorf("add relay.Route.%s to changes", field.Name)
		}
	}
}

func TestSeedFixesThePlan(t *testing.T) {
	for seed := range int64(20) {
		text := literal(generate(seed))
		if again := literal(generate(seed)); again != text {
			t.Errorf("first %s\nthen %s", text, again)
		}
		if _, err := parser.ParseExpr(text); err != nil {
			t.Errorf("%v in %s", err, text)
		}
	}
}

// A receiver that never accepts a message stands for a relay that stalls.
func TestFailurePrintsAShrunkPlanAndItsLog(t *testing.T) {
	w := simulate(t, inMemory, plan{Shards: 2, Routes: plain, Steps: []step{
		{Do: refuseForever{load{Name: "m", Topics: onlyA, Count: 4}}},
		{time.Second, kill{}},
	}}, options{})
	if len(w.errors) == 0 {
		t.Fatal("the stall was not noticed")
	}
	got := diagnose(t, w)
	for text, want := range map[string]bool{"stalled: ": true, "Count: 1}": true, "relay0 sends m.0": true, "kill{}": false, "Shards: 2": false} {
		if strings.Contains(got, text) != want {
			t.Errorf("contains %q: want %t\n%s", text, want, got)
		}
	}
}

type refuseForever struct{ Load load }

func (r refuseForever) run(w *world) {
	w.locked(func() { w.beginOutage(outage{Answer: unavailable}, forever) })
	r.Load.run(w)
}
