package simulation

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/relay"
)

// horizon is the time in which the events of a random plan start.
const horizon = 40 * time.Second

var topics = []string{"a", "b", "c"}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

// rarely returns value in one of n cases, and otherwise the zero value.
func rarely[T any](r *rand.Rand, n int, value T) (zero T) {
	if r.IntN(n) == 0 {
		return value
	}
	return zero
}

func upTo(r *rand.Rand, limit time.Duration) time.Duration {
	const grain = 100 * time.Millisecond
	return time.Duration(1+r.Int64N(int64(limit/grain))) * grain
}

// generate returns the plan of a seed. Each plan has only a few kinds of events, because one fault
// often excuses what another would reveal.
func generate(seed int64) plan {
	r := testsize.Rand(seed, "plan")
	p := plan{Seed: seed, Shards: 1 + r.IntN(4), Relays: pick(r, 1, 2, 2, 3, 5)}
	r.IntN(12) // without this draw, firstSeedInCI would have to be chosen again
	p.Retention = relay.Retention{Sent: pick(r, 0, relay.Keep, time.Nanosecond, 20*time.Second), Failed: rarely(r, 5, 20*time.Second)}
	for i := range pick(r, 1, 1, 2, 3) {
		p.Routes = append(p.Routes, generateRoute(r, i))
	}
	// Steady traffic on the first route gives each event something to disturb. If it is sparse, relays
	// run out of messages.
	steady := generateLoad(r, "steady")
	steady.Count, steady.Over = pick(r, 5, 30, 100, 180), horizon
	steady.PerTransaction = min(steady.PerTransaction, steady.Count/5)
	p.Steps = []step{{Do: steady}}
	for i := range r.IntN(3) {
		p.Steps = append(p.Steps, step{upTo(r, horizon), generateLoad(r, fmt.Sprint("burst", i))})
	}
	if r.IntN(3) == 0 {
		extra := generateLoad(r, "extra")
		extra.Topics, extra.Count, extra.Over = []string{newTopic}, 30, horizon
		p.Steps = append(p.Steps, step{Do: extra})
	}
	kinds := eventKinds(r, &p)
	for range r.IntN(6) {
		kind := pick(r, kinds...)
		for range 1 + r.IntN(kind.most) {
			p.Steps = append(p.Steps, step{upTo(r, horizon), kind.draw()})
		}
	}
	p.Drain = rarely(r, 6, 35*time.Second)
	for i := range p.Routes {
		p.Routes[i].Receiver.Snooze, p.Routes[i].Settings.TotalRate = rarely(r, 3, pick(r, 2, 15)), rarely(r, 10, pick(r, 20.0, 200))
	}
	for i := range p.Routes {
		p.Routes[i].Settings.TenantHeader = rarely(r, 2, tenantHeader)
	}
	for i, s := range p.Steps {
		if l, ok := s.Do.(load); ok {
			l.Tenants = pick(r, 0, 1, 1, 3, 1000)
			p.Steps[i].Do = l
		}
	}
	p.Steps = append(p.Steps, generateNeighbour(r, len(p.Routes))...)
	for i := range p.Routes {
		p.Routes[i].BatchSize = pick(r, 0, 5, 5, 100)
	}
	p.Steps = append(p.Steps, generateBacklog(r, &p)...)
	p.Steps = append(p.Steps, generateTimers(r, p)...)
	if r.IntN(2) == 0 {
		p.Steps = append(p.Steps, step{upTo(r, horizon/4), oldSnapshot{For: horizon/2 + upTo(r, horizon)}})
	}
	drawSizes(r, &p)
	p.Steps = append(p.Steps, longCallsBeforePause(&p)...)
	if seed%10 == 0 { // none of the few seeds that CI runs in real time
		p.Steps = append(p.Steps, generateAwakening(r, &p)...)
	}
	p.Steps = append(p.Steps, generatePrefetch(r, &p)...)
	p.Steps = append(p.Steps, generateHandover(r, &p)...)
	p.Steps = append(p.Steps, generateFailover(r, &p)...)
	p.Steps = append(p.Steps, generateGiveUp(r, &p)...)
	p.Steps = append(p.Steps, generateAddedType(r, &p)...)
	if seed%10 == 3 || seed%10 == 9 { // their plans take minutes, so again none that CI runs in real time
		p.Steps = append(p.Steps, generateSchedules(r, &p)...)
	}
	slices.SortStableFunc(p.Steps, func(a, b step) int { return cmp.Compare(a.At, b.At) })
	return p
}

// generateHandover often returns slow calls, an event that moves their shards, and some that meet the calls then.
func generateHandover(r *rand.Rand, p *plan) []step {
	index := slices.IndexFunc(p.Routes, func(r route) bool { return r.Mode.perMessage() && !r.Off })
	if index < 0 || r.IntN(6) == 0 {
		return nil
	}
	slow := load{
		Name: "slow", Topics: topics[2:], Count: pick(r, 3, 6), Keys: pick(r, 3, 6), OwnKeys: r.IntN(4) > 0,
		Takes: 6*time.Second + upTo(r, 12*time.Second), Over: rarely(r, 2, time.Second),
	}
	for range 3 {
		slow.Answers = append(slow.Answers, pick(r, accepted, accepted, retryable, permanent, snoozed))
	}
	handovers := []event{
		deploy{Route: index, Change: "Receipts", Overlap: upTo(r, time.Second)},
		pause{Route: index, For: time.Second + upTo(r, 2*time.Second)},
	}
	if p.Relays == 2 {
		handovers = append(handovers, restart{Down: rarely(r, 2, upTo(r, 5*time.Second))})
	}
	if r.IntN(2) == 0 {
		p.Drain = 35 * time.Second
	}
	at := upTo(r, horizon/3)
	steps := []step{{at, slow}, {at + upTo(r, 2*time.Second), pick(r, handovers...)}}
	for range r.IntN(4) {
		steps = append(steps, step{at + upTo(r, slow.Takes), pick[event](r,
			act{Route: index, Action: admin.Discard, Percent: 30},
			act{Route: index, Action: admin.Retry, Percent: 100},
			interrupt{Statement: pick(r, ofLeftCalls...), By: pick(r, interruptions...), Committed: rarely(r, 2, true)},
			interrupt{Statement: pick[statement](r, "Receive", "Renew", "Settle"), By: cut, Committed: rarely(r, 2, true)},
		)})
	}
	return steps
}

// generateAwakening returns an event and a small load, which follow the other steps after a long silence.
func generateAwakening(r *rand.Rand, p *plan) []step {
	at := horizon + longSilence
	late := generateLoad(r, "awakening")
	late.Count = 5
	return []step{{at, pick(r, eventKinds(r, p)...).draw()}, {at + upTo(r, 3*time.Second), late}}
}

// drawSizes gives each size a value between tiny and ordinary. Zero is the ordinary one.
func drawSizes(r *rand.Rand, p *plan) {
	const tinyMemory = 2 << 10 // some messages are larger
	p.Limits = relay.Limits{
		InFlightMessages: pick(r, 0, 1, 16, 40, 200), InFlightBytes: pick[int64](r, 0, 0, 0, tinyMemory, 64<<10),
		ParkedPending: rarely(r, 5, 30),
	}
	if p.Limits.InFlightBytes == tinyMemory { // the relay measures memory in slots of at least a byte
		p.Limits.InFlightMessages = 40
	}
	p.Sizes = contract.Sizes{
		BatchBytes: pick[int64](r, 0, 100, 1000), RunBytes: pick[int64](r, 0, 300, 1000), ReloadBytes: pick[int64](r, 0, 100),
		SettleRows: pick(r, 0, 1, 5), ListPage: pick(r, 0, 1, 5), Destinations: pick(r, 0, 2, 10), Fragments: pick(r, 0, 1, 5),
	}
	p.Lease = pick(r, 0, 0, 3*time.Second, 6*time.Second)
	p.Latency = pick[time.Duration](r, 0, 0, 2, 20, 200) * time.Millisecond
	p.Page = pick(r, 0, 0, 1, 7)
	if p.Latency > 20*time.Millisecond { // in small portions, such a store could not keep up with a load
		p.Page, p.Sizes.SettleRows, p.Sizes.ListPage = 0, 0, 0
	}
	for i, s := range p.Steps {
		if l, ok := s.Do.(load); ok {
			l.Bytes = pick(r, 0, 200, 200, 4000)
			p.Steps[i].Do = l
		}
	}
}

// longCallsBeforePause returns a load for the first pause of a handler to cancel. Hardly anything else cancels a call.
func longCallsBeforePause(p *plan) []step {
	for _, s := range p.Steps {
		if e, ok := s.Do.(pause); ok && p.Routes[e.Route].Mode == handler {
			p.Routes[e.Route].Receiver.Long = 40
			p.Routes[e.Route].BatchSize, p.Drain = 0, 0 // a batch would be split, and a long drain would wait
			return []step{{max(s.At-time.Second, 0), load{Name: "paused", Topics: topics[2:], Count: 20, Keys: 20, OwnKeys: true}}}
		}
	}
	return nil
}

// generateBacklog sometimes returns a load that comes faster than the first route sends it, so that keys have long
// lines of followers. Some of its messages are scheduled, and join those lines.
func generateBacklog(r *rand.Rand, p *plan) []step {
	if r.IntN(3) > 0 {
		return nil
	}
	p.Routes[0].Receiver.Latency = pick[time.Duration](r, 100, 300) * time.Millisecond
	return []step{{upTo(r, horizon), load{
		Name: "backlog", Topics: pick(r, topics, topics[:1], topics[:1]), Count: 150, Over: upTo(r, 4*time.Second),
		Keys: pick(r, 1, 2, 6), Tenants: pick(r, 0, 1, 3), PerTransaction: pick(r, 1, 10), Scheduled: pick(r, 0, 5, 20), Delay: upTo(r, 2*time.Second),
	}}}
}

// generateNeighbour sometimes returns a tenant with keys of its own that could take the others' turns: it has a
// backlog, or a route refuses it for a while.
func generateNeighbour(r *rand.Rand, routes int) []step {
	at, route, length := upTo(r, horizon), r.IntN(routes), 2*upTo(r, horizon)
	neighbour := load{
		Name: "neighbour", Topics: pick(r, topics, topics[2:]), Count: pick(r, 30, 150), PerTransaction: pick(r, 1, 50),
		Over: rarely(r, 2, upTo(r, horizon)), Keys: pick(r, 12, 150), OwnKeys: true, Tenants: pick(r, 1, 12),
	}
	refusal := outage{Route: route, Load: neighbour.Name, For: length}
	switch r.IntN(12) {
	case 0:
		return []step{{at, neighbour}}
	case 1, 2:
		refusal.Answer, refusal.Crashes = pick(r, forbidden, gateway), rarely(r, 4, time.Second)
		return []step{{at, refusal}, {at, neighbour}}
	case 3:
		refusal.Answer = permanent
		return []step{{at, refusal}, {at, neighbour}, {at + length, act{Route: route, Action: admin.Retry, Percent: 100}}}
	}
	return nil
}

func generateRoute(r *rand.Rand, i int) route {
	percent := func() int { return rarely(r, 3, pick(r, 2, 15)) }
	out := route{
		Settings: relay.Route{
			Name: fmt.Sprint("r", i), Topics: pick(r, topics, topics, []string{"**"}),
			Order: rarely(r, 8, relay.OrderNone), OnFailure: rarely(r, 3, relay.Release),
			Retry: relay.RetryPolicy{MaxAttempts: rarely(r, 2, 3)}, Rate: rarely(r, 6, pick(r, 10.0, 100)),
			Concurrency: pick(r, 0, 0, 1, 3), Receipts: rarely(r, 4, true),
		},
		Mode: pick(r, batches, runs, runs, fenced, webhook, webhook, handler, handler, handler),
		Receiver: receiver{
			Placeholder: pick(r, "", "", perTopic, perTopic, perKey), Latency: pick[time.Duration](r, 1, 20, 100) * time.Millisecond,
			SlowTopic: rarely(r, 6, pick(r, topics...)), Limit: rarely(r, 6, 20),
			Retry: percent(), Fail: percent(), LostAck: percent(), Gateway: percent(),
			Hang: rarely(r, 6, 1), Long: rarely(r, 4, 1), Panic: rarely(r, 12, 1), Crash: rarely(r, 12, 1),
		},
	}
	if i > 0 {
		out.Settings.Topics, out.Settings.Start, out.Off = topics[r.IntN(len(topics)):], rarely(r, 4, relay.StartNow), rarely(r, 5, true)
	}
	return out
}

func generateLoad(r *rand.Rand, name string) load {
	return load{
		Name: name, Topics: pick(r, topics, topics, topics[:1]), Count: pick(r, 5, 50, 250), Over: rarely(r, 2, upTo(r, 5*time.Second)),
		Keys: pick(r, 1, 3, 20, 200), Hot: rarely(r, 3, 80), Keyless: rarely(r, 3, 10),
		PerTransaction: pick(r, 1, 5, 50), Open: rarely(r, 4, upTo(r, 3*time.Second)), Rollback: rarely(r, 2, 10),
		Scheduled: rarely(r, 2, 20), Delay: upTo(r, 20*time.Second), Expiring: rarely(r, 4, 20), Lifetime: upTo(r, 20*time.Second),
	}
}

type eventKind struct {
	most int // events of this kind at a time
	draw func() event
}

func eventKinds(r *rand.Rand, p *plan) []eventKind {
	anyRelay := func() int { return r.IntN(p.Relays) }
	anyRoute := func() int { return r.IntN(len(p.Routes)) }
	length := func() time.Duration { return upTo(r, pick(r, 5*time.Second, 40*time.Second)) }
	kinds := []eventKind{
		{6, func() event { return kill{Relay: anyRelay()} }},
		{4, func() event { return restart{Relay: anyRelay(), Down: rarely(r, 3, length())} }},
		{2, func() event { return freeze{Relay: anyRelay(), For: length()} }},
		{2, func() event { return partition{Relay: anyRelay(), All: rarely(r, 2, true), For: length()} }},
		{12, func() event { return interrupt{Statement: "Settle", By: cut, Committed: rarely(r, 2, true)} }},
		{6, func() event {
			return interrupt{Statement: pick(r, statements...), By: pick(r, interruptions...), Committed: rarely(r, 2, true)}
		}},
		{2, func() event {
			return outage{Route: anyRoute(), Topic: rarely(r, 2, pick(r, topics...)), For: length(), Answer: pick(r, unreachable, unavailable, gateway, hang)}
		}},
		{1, func() event {
			return outage{Route: anyRoute(), Key: "k0", For: 2 * length(), Answer: pick(r, forbidden, gateway, retryable)}
		}},
		{20, func() event {
			return act{Route: anyRoute(), Action: pick(r, admin.Retry, admin.Release, admin.Discard, admin.Replay), Percent: pick(r, 10, 50)}
		}},
		{2, func() event { return erase{Key: pick(r, "k1", "k2")} }},
	}
	// No route of a random plan prints. Directed plans cover those that do. Only generateAddedType adds a function.
	// Only generateSchedules changes an expression.
	special := []string{"DeletePrinted", "Function", "Cron"}
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(changes)), func(name string) bool { return slices.Contains(special, name) })
	deploys := eventKind{2, func() event {
		d := deploy{Route: anyRoute(), Change: pick(r, names...), Overlap: upTo(r, 5*time.Second), RollbackAfter: rarely(r, 2, 1+anyRelay())}
		if r.IntN(4) == 0 || d.Route == 0 && d.Change == "Name" { // a relay needs a route
			d.Change = pick(r, "Topics", "Topics/swap", "Topics/remove")
		}
		return d
	}}
	return append(kinds, deploys, deploys, deploys,
		eventKind{2, func() event { return pause{Route: anyRoute(), For: length()} }},
		eventKind{3, func() event { return runOnce{} }},
		eventKind{3, func() event { return discardUnrouted{Key: pick(r, "", "k0", "k1")} }},
		eventKind{1, func() event { return shutdown{For: length(), Runs: r.IntN(3)} }},
		eventKind{2, func() event {
			return misconfigured{Answer: pick(r, unreachable, forbidden), For: rarely(r, 2, length())}
		}},
	)
}
