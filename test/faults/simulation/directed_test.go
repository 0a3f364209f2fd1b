package simulation

import (
	"slices"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/relay"
)

// directed is a small plan for one situation.
type directed struct {
	name string
	plan plan
	on   []string // the backends that run it; nil: all
	long bool     // it waits for the relay's built-in times, so in real time only `make soak` runs it
}

// allDirected returns the plans of all files.
func allDirected() []directed {
	return slices.Concat(directedPlans, fairnessPlans, batchPlans, prefetchPlans, deployPlans, unservedPlans, leftCallPlans(), failoverPlans(), giveUpPlans(), timerPlans, schedulePlans, idlePlans)
}

// runsOn reports whether the plan is for a backend.
func (d directed) runsOn(b backend) bool {
	return (d.on == nil || slices.Contains(d.on, b.name)) && (!d.long || optionsFor(b).timed)
}

var onlyA = []string{"a"}

// oneRoute returns a route for the topic a.
func oneRoute(settings relay.Route, m mode, to receiver) []route {
	settings.Name, settings.Topics = "r", onlyA
	return []route{{Settings: settings, Mode: m, Receiver: to}}
}

var plain = oneRoute(relay.Route{}, batches, receiver{})

var releasing = relay.Route{OnFailure: relay.Release}

var directedPlans = []directed{
	{name: "topic-rollout-skips", plan: plan{Shards: 4, Routes: plain, Steps: []step{
		{Do: deploy{Change: "Topics", Overlap: 30 * time.Second}},
		{Do: load{Name: "old", Topics: onlyA, Count: 40, Keys: 40, Over: 25 * time.Second}},
		{Do: load{Name: "new", Topics: []string{newTopic}, Count: 100, Keys: 100, Over: 25 * time.Second}},
	}}},
	{name: "topic-rollout-on-a-slow-link", on: onMemory, plan: plan{Shards: 32, Latency: 800 * time.Millisecond, Routes: plain, Steps: []step{
		{Do: deploy{Change: "Topics", Overlap: 40 * time.Second}},
		{Do: load{Name: "new", Topics: []string{newTopic}, Count: 200, Keys: 200, Over: 35 * time.Second}},
	}}},
	{name: "topic-change-hides-unrouted", plan: plan{Retention: relay.Retention{Sent: time.Second}, Routes: plain, Steps: []step{
		{Do: load{Name: "m", Topics: []string{"a", newTopic}, Count: 20}},
		{10 * time.Second, deploy{Change: "Topics"}},
	}}},
	{name: "topic-change-forgets-sent", plan: plan{Routes: plain, Steps: []step{
		{Do: load{Name: "m", Topics: onlyA, Count: 5}},
		{10 * time.Second, deploy{Change: "Topics"}},
	}}},
	{name: "rename-recreates-old-route", plan: plan{Relays: 2, Routes: plain, Steps: []step{
		{Do: load{Name: "m", Topics: onlyA, Count: 5}},
		{time.Second, deploy{Change: "Continue", Overlap: 5 * time.Second}},
		{3 * time.Second, restart{Relay: 1, Down: 15 * time.Second}},
	}}},
	{name: "scheduled-is-overtaken", plan: plan{Routes: plain, Steps: []step{
		{Do: load{Name: "scheduled", Topics: onlyA, Count: 10, PerTransaction: 10, Scheduled: 100, Delay: 10 * time.Second}},
		{5 * time.Second, shutdown{For: 30 * time.Second, Runs: 1}},
		{15 * time.Second, load{Name: "plain", Topics: onlyA, Count: 1}},
	}}},
	// The open transaction gets new numbers when it commits. No relay runs, so only numbers order the messages.
	{name: "late-commit-follows-its-key", on: []string{"postgres"}, plan: plan{Routes: plain, Steps: []step{
		{Do: shutdown{For: 15 * time.Second}},
		{2 * time.Second, load{Name: "open", Topics: onlyA, Count: 10, Keys: 2, PerTransaction: 10, Open: 8 * time.Second}},
		{4 * time.Second, load{Name: "prompt", Topics: onlyA, Count: 10, Keys: 2}},
	}}},
	{name: "undone-discard-keeps-schedule", plan: plan{Routes: plain, Steps: []step{
		{Do: load{Name: "scheduled", Topics: onlyA, Count: 10, Keys: 2, Scheduled: 100, Delay: 30 * time.Second}},
		{3 * time.Second, act{Action: admin.Discard, Percent: 100}},
		{8 * time.Second, act{Action: admin.Retry, Percent: 100}},
	}}},
	// The blocked message keeps its place behind the failed one, and the unread ones lose theirs.
	{name: "discard-is-undone-in-a-pause", on: onMemory, plan: plan{Routes: oneRoute(relay.Route{}, batches, receiver{}), Steps: []step{
		{Do: outage{Load: "bad", Answer: permanent, For: 20 * time.Second}},
		{time.Second, load{Name: "bad", Topics: onlyA, Count: 1}},
		{2 * time.Second, load{Name: "blocked", Topics: onlyA, Count: 1}},
		{3 * time.Second, pause{For: 10 * time.Second}},
		{6 * time.Second, load{Name: "unread", Topics: onlyA, Count: 1}},
		{7 * time.Second, actOnLoads{admin.Discard, []string{"blocked", "unread"}}},
		{11 * time.Second, act{Action: admin.Retry, Percent: 100}},
	}}},
	{name: "discard-precedes-an-earlier-failure", on: onMemory, plan: plan{Routes: oneRoute(releasing, handler, receiver{Latency: 2 * time.Second}), Steps: []step{
		{Do: outage{Load: "bad", Answer: permanent, For: 10 * time.Second}},
		{time.Second, load{Name: "slow", Topics: onlyA, Count: 2}},
		{1500 * time.Millisecond, load{Name: "bad", Topics: onlyA, Count: 1}},
		{2 * time.Second, load{Name: "last", Topics: onlyA, Count: 1}},
		{2500 * time.Millisecond, actOnLoads{admin.Discard, []string{"last"}}},
		{15 * time.Second, act{Action: admin.Retry, Percent: 100}},
	}}},
	{name: "scheduled-overtakes-backlog", plan: plan{Routes: plain, Steps: []step{
		{Do: load{Name: "scheduled", Topics: onlyA, Count: 1, Scheduled: 100, Delay: 15 * time.Second}},
		{5 * time.Second, shutdown{For: 15 * time.Second}},
		{10 * time.Second, load{Name: "plain", Topics: onlyA, Count: 10, PerTransaction: 10}},
	}}},
	{name: "scheduled-inside-a-backlog", plan: plan{Routes: oneRoute(relay.Route{}, batches, receiver{Retry: 5}), Steps: []step{
		{Do: load{Name: "m", Topics: onlyA, Count: 120, PerTransaction: 3, Keys: 4, Over: 20 * time.Second, Scheduled: 50, Delay: 3 * time.Second}},
		{5 * time.Second, shutdown{For: 10 * time.Second}},
	}}},
	{name: "rate-wait-ignores-expiry", plan: plan{Routes: oneRoute(relay.Route{Rate: 0.5}, webhook, receiver{}), Steps: []step{
		{Do: load{Name: "m", Topics: onlyA, Count: 30, PerTransaction: 30, Keyless: 100, Expiring: 100, Lifetime: 10 * time.Second}},
	}}},
	{name: "backlog-delays-expiry", plan: plan{Routes: oneRoute(relay.Route{}, webhook, receiver{Latency: time.Second}), Steps: []step{
		{Do: shutdown{For: 20 * time.Second}},
		{5 * time.Second, load{Name: "m", Topics: onlyA, Count: 30, PerTransaction: 30, Expiring: 100, Lifetime: 25 * time.Second}},
	}}},
	{name: "lost-commit-swallows-replay", plan: plan{Routes: plain, Steps: []step{
		{Do: interrupt{Statement: "Settle", By: cut, Committed: true}},
		{Do: load{Name: "m", Topics: onlyA, Count: 1}},
		{5 * time.Second, act{Action: admin.Replay, Percent: 100}},
	}}},
	{name: "status-omits-late-commits", plan: plan{Routes: plain, Steps: []step{
		{Do: load{Name: "late", Topics: onlyA, Count: 500, PerTransaction: 500, Keyless: 100, Open: 40 * time.Second}},
		{time.Second, load{Name: "m", Topics: onlyA, Count: 30, Over: 30 * time.Second}},
		{35 * time.Second, shutdown{For: 15 * time.Second}},
	}}},
	{name: "status-counts-gaps", plan: plan{Routes: plain, Steps: []step{
		{Do: load{Name: "other", Topics: []string{"b"}, Count: 5, PerTransaction: 5, Open: 10 * time.Second}},
		{time.Second, load{Name: "m", Topics: onlyA, Count: 1}},
		{4 * time.Second, shutdown{For: 10 * time.Second}},
	}}},
	{name: "hot-key-fills-memory", plan: plan{
		Limits: relay.Limits{InFlightMessages: 20}, Routes: oneRoute(relay.Route{}, webhook, receiver{Latency: 200 * time.Millisecond}),
		Steps: []step{
			{Do: load{Name: "hot", Topics: onlyA, Count: 200, PerTransaction: 200}},
			{3 * time.Second, load{Name: "quiet", Topics: onlyA, Count: 5, Keys: 1000}},
		},
	}},
	{name: "refusals-open-breaker", long: true, plan: plan{Routes: oneRoute(relay.Route{Order: relay.OrderNone}, webhook, receiver{}), Steps: []step{
		{Do: outage{Key: "k0", Answer: forbidden, For: time.Minute}},
		{time.Second, load{Name: "refused", Topics: onlyA, Count: 200, PerTransaction: 200}},
		{5 * time.Second, load{Name: "good", Topics: onlyA, Count: 10, Keyless: 100}},
	}}},
	{name: "outage-verdict-never-expires", long: true, plan: plan{Relays: 2, Routes: oneRoute(relay.Route{}, webhook, receiver{}), Steps: []step{
		{Do: outage{Answer: unavailable, For: 250 * time.Second}},
		{time.Second, load{Name: "m", Topics: onlyA, Count: 1}},
	}}},
	{name: "stale-verdict-prevents-takeover", long: true, plan: plan{Routes: oneRoute(relay.Route{}, webhook, receiver{}), Steps: []step{
		{Do: misconfigured{Answer: forbidden}},
		{Do: outage{Answer: unavailable, For: 250 * time.Second}},
		{5 * time.Second, restart{}}, // the oldest relay gets the shard
		{10 * time.Second, load{Name: "m", Topics: onlyA, Count: 1}},
	}}},
	{name: "idle-destination-prevents-yield", long: true, plan: plan{
		Shards: 2, Routes: []route{{Settings: relay.Route{Name: "r", Topics: topics}, Mode: webhook, Receiver: receiver{Placeholder: perTopic, Latency: 3 * time.Second}}},
		Steps: []step{
			{Do: misconfigured{Answer: forbidden}},
			{15 * time.Second, load{Name: "brief", Topics: []string{"b"}, Count: 8, PerTransaction: 8, Keys: 100, Expiring: 100, Lifetime: 2 * time.Second}},
			{20 * time.Second, load{Name: "m", Topics: onlyA, Count: 20, Keys: 100}},
		},
	}},
	// The messages for the other destinations are parked behind the refused one, so they cannot show anything.
	{name: "retried-followers-prevent-yield", on: onMemory, plan: plan{
		Routes: []route{{Settings: relay.Route{Name: "r", Topics: topics, OnFailure: relay.Release}, Mode: webhook, Receiver: receiver{Placeholder: perTopic}}},
		Steps: []step{
			{Do: outage{Load: "m", Answer: permanent, For: 5 * time.Second}},
			{time.Second, load{Name: "m", Topics: topics, Count: 12}},
			{6 * time.Second, misconfigured{Answer: forbidden}},
			{10 * time.Second, restart{}}, // the oldest relay gets the shard
			{20 * time.Second, act{Action: admin.Retry, Percent: 100}},
		},
	}},
	// Messages expire while a slow store hands them out.
	{name: "expiry-during-a-read", on: []string{inMemory.name}, plan: plan{
		Latency: 200 * time.Millisecond, Limits: relay.Limits{InFlightMessages: 16},
		Routes: oneRoute(relay.Route{Concurrency: 1}, webhook, receiver{Latency: time.Second}),
		Steps: []step{
			{Do: load{Name: "m", Topics: onlyA, Count: 400, Keys: 1, PerTransaction: 1, Over: 20 * time.Second, Expiring: 100, Lifetime: 5 * time.Second}},
		},
	}},
	{name: "suspects-take-all-turns", long: true, plan: plan{Routes: oneRoute(relay.Route{Concurrency: 1}, webhook, receiver{Latency: 2 * time.Second}), Steps: []step{
		{Do: misconfigured{Answer: forbidden}},
		{5 * time.Second, restart{}}, // the oldest relay gets the shard
		{15 * time.Second, load{Name: "m", Topics: onlyA, Count: 20, PerTransaction: 20, Keyless: 100}},
	}}},
	{name: "crashes-serialize-backlog", long: true, plan: plan{Routes: oneRoute(relay.Route{}, webhook, receiver{Latency: 2 * time.Second}), Steps: []step{
		{Do: load{Name: "m", Topics: onlyA, Count: 250, PerTransaction: 250, Keyless: 100}},
		{3 * time.Second, kill{}},
		{25 * time.Second, kill{}},
	}}},
	{name: "crash-trials-fill-a-small-memory", on: onMemory, plan: plan{
		Limits: relay.Limits{InFlightMessages: 12}, Routes: oneRoute(relay.Route{TenantHeader: "tenant"}, webhook, receiver{Latency: 6 * time.Second}), Steps: []step{
			{Do: load{Name: "m", Topics: onlyA, Count: 18, PerTransaction: 18, Keys: 18, Tenants: 6, OwnKeys: true}},
			{3 * time.Second, kill{}},
			{20 * time.Second, kill{}},
			{25 * time.Second, load{Name: "late", Topics: onlyA, Count: 1}},
		},
	}},

	// These reach what random plans rarely do.
	{name: "poison-message", long: true, plan: plan{Routes: oneRoute(relay.Route{Retry: relay.RetryPolicy{MaxAttempts: 1}}, batches, receiver{Crash: 30}), Steps: []step{
		{Do: load{Name: "m", Topics: onlyA, Count: 20, PerTransaction: 20, Keys: 5}},
	}}},
	{name: "poison-message-beside-a-long-handler", long: true, plan: plan{
		Routes: []route{
			{Settings: relay.Route{Name: "long", Topics: []string{"b"}}, Mode: handler, Receiver: receiver{Latency: 20 * time.Second}},
			{Settings: relay.Route{Name: "poisoned", Topics: onlyA, Retry: relay.RetryPolicy{MaxAttempts: 1}}, Mode: handler, Receiver: receiver{Crash: 30}},
		},
		Steps: []step{
			{Do: load{Name: "slow", Topics: []string{"b"}, Count: 1, Keys: 1}}, // only one, because a route's trials do not overlap
			{Do: load{Name: "m", Topics: onlyA, Count: 10, PerTransaction: 10, Keys: 5}},
		},
	}},
	{name: "lease-lapses-under-long-handlers", long: true, plan: plan{Routes: oneRoute(relay.Route{}, handler, receiver{Long: 60}), Steps: []step{
		{Do: load{Name: "m", Topics: onlyA, Count: 30, PerTransaction: 30, Keys: 15}},
		{2 * time.Second, partition{All: true, For: 20 * time.Second}},
	}}},
	// A renewal that hangs, unlike one that fails, makes the relay lower the handlers' concurrency.
	{name: "renewal-hangs-under-long-handlers", long: true, plan: plan{Routes: oneRoute(relay.Route{}, handler, receiver{Long: 60}), Steps: []step{
		{Do: burst("m", 20, 20)},
		{2 * time.Second, freeze{For: 20 * time.Second}},
		{50 * time.Second, burst("at-a-lower-limit", 20, 20)},
		{4 * time.Minute, burst("later", 20, 20)},
	}}},
	{name: "slow-destination", long: true, plan: plan{
		Limits: relay.Limits{InFlightMessages: 100, ParkedPending: 100},
		Routes: []route{{Settings: relay.Route{Name: "r", Topics: topics}, Mode: webhook, Receiver: receiver{Placeholder: perTopic, SlowTopic: "a"}}},
		Steps: []step{
			{Do: load{Name: "m", Topics: topics, Count: 900, PerTransaction: 10, Keys: 1000, Over: 10 * time.Second}},
			{4 * time.Second, outage{Topic: "b", Answer: unavailable, For: 30 * time.Second}},
			{20 * time.Second, act{Action: admin.Discard, Percent: 20}},
		},
	}},
	{name: "long-outages", long: true, plan: plan{Shards: 2, Relays: 2, Routes: plain, Steps: []step{
		{Do: load{Name: "m", Topics: onlyA, Count: 60, Keys: 5, Over: 6 * time.Minute}},
		{time.Second, partition{All: true, For: 150 * time.Second}},
		{3 * time.Minute, outage{Answer: unreachable, For: 150 * time.Second}},
	}}},
	{name: "long-calls-delay-only-their-keys", plan: plan{Routes: oneRoute(relay.Route{}, handler, receiver{Long: 5}), Steps: []step{
		{Do: load{Name: "m", Topics: onlyA, Count: 60, Keys: 30, Over: 20 * time.Second}},
	}}},
	{name: "snoozes-in-a-rolling-deploy", plan: plan{
		Shards: 2, Relays: 2, Routes: oneRoute(relay.Route{Retry: relay.RetryPolicy{MaxAttempts: 1}}, handler, receiver{Snooze: 30}),
		Steps: []step{
			{Do: load{Name: "m", Topics: onlyA, Count: 40, Keys: 20, Over: 10 * time.Second, Expiring: 20, Lifetime: 8 * time.Second}},
			{4 * time.Second, deploy{Change: "TotalRate", Overlap: 2 * time.Second}},
		},
	}},
	{name: "deferred-tenant-in-a-rolling-deploy", plan: plan{
		Shards: 2, Relays: 2, Limits: relay.Limits{InFlightMessages: 60}, Retention: relay.Retention{Sent: time.Nanosecond},
		Routes: oneRoute(relay.Route{TenantHeader: tenantHeader, Concurrency: 2}, webhook, receiver{Latency: 300 * time.Millisecond, Retry: 2}),
		Steps: []step{
			{Do: load{Name: "import", Topics: onlyA, Count: 250, PerTransaction: 250, Keys: 100, Hot: 20, Tenants: 1}},
			{Do: load{Name: "quiet", Topics: onlyA, Count: 30, Keys: 300, Over: 15 * time.Second, Tenants: 5, Scheduled: 30, Delay: time.Second}},
			{6 * time.Second, erase{Key: "k1"}},
			{10 * time.Second, deploy{Change: "Receipts", Overlap: 2 * time.Second}},
		},
	}},
	{name: "retention-and-erasure-in-a-backlog", plan: plan{
		Retention: relay.Retention{Sent: time.Nanosecond}, Routes: oneRoute(relay.Route{Receipts: true}, webhook, receiver{Latency: time.Second, Retry: 15, Fail: 15}),
		Steps: []step{
			{Do: load{Name: "m", Topics: onlyA, Count: 45, PerTransaction: 45, Keys: 3}},
			{5 * time.Second, erase{Key: "k1"}},
			{10 * time.Second, kill{}},
		},
	}},
	{name: "printed-messages-stay", plan: plan{Shards: 2, Retention: relay.Retention{Sent: time.Nanosecond}, Routes: besidePrinter(false), Steps: []step{
		{Do: load{Name: "m", Topics: []string{"a", "b", newTopic}, Count: 30, Keys: 10, Over: 6 * time.Second}},
		{3 * time.Second, restart{}},
	}}},
	{name: "printed-messages-count-as-sent", plan: plan{Retention: relay.Retention{Sent: 20 * time.Second}, Routes: besidePrinter(true), Steps: []step{
		{Do: load{Name: "m", Topics: []string{"a", "b", newTopic}, Count: 30, Keys: 10, Over: 6 * time.Second}},
		{3 * time.Second, restart{}},
	}}},
	{name: "delete-printed-in-a-rolling-deploy", plan: plan{
		Shards: 2, Relays: 2, Retention: relay.Retention{Sent: time.Nanosecond}, Routes: besidePrinter(false),
		Steps: []step{
			{Do: load{Name: "m", Topics: []string{"a", "b", newTopic}, Count: 60, Keys: 10, Over: 10 * time.Second}},
			{2 * time.Second, deploy{Route: 1, Change: "DeletePrinted", Overlap: 2 * time.Second, RollbackAfter: 1}},
		},
	}},
	{name: "ambiguous-outage-after-a-success", long: true, plan: plan{
		Routes: oneRoute(relay.Route{Retry: relay.RetryPolicy{MaxAttempts: 1}}, webhook, receiver{}),
		Steps: []step{
			{Do: burst("before", 1, 1)},
			{time.Second, outage{Answer: gateway, For: 3 * time.Minute}},
			{2 * time.Second, burst("m", 2, 2)},
		},
	}},
	// The paused route reads the messages only after its grace period, without their topic.
	{name: "owed-by-one-route-and-sent-by-another", long: true, plan: plan{
		Retention: relay.Retention{Sent: time.Nanosecond},
		Routes:    []route{plain[0], {Settings: relay.Route{Name: "owing", Topics: topics}}},
		Steps: []step{
			{Do: pause{Route: 1, For: 100 * time.Second}},
			{4 * time.Second, burst("m", 5, 5)},
			{6 * time.Second, deploy{Route: 1, Change: "Topics/remove"}},
			{110 * time.Second, restart{}}, // retention gets time
		},
	}},
	{name: "retention-begins-after-an-outage", on: onSQLite, plan: plan{Retention: relay.Retention{Sent: 20 * time.Second}, Routes: plain, Steps: []step{
		{Do: outage{Answer: unavailable, For: 25 * time.Second}},
		{time.Second, burst("late", 5, 5)},
		{40 * time.Second, shutdown{For: time.Second}}, // for a look at the store
	}}},
	{name: "deferred-keys-of-several-tenants", plan: plan{
		Limits: relay.Limits{InFlightMessages: 60},
		Routes: oneRoute(relay.Route{TenantHeader: tenantHeader, Concurrency: 2}, webhook, receiver{Latency: 100 * time.Millisecond}),
		Steps: []step{
			{Do: load{Name: "m", Topics: onlyA, Count: 400, PerTransaction: 10, Keys: 40, Hot: 20, Tenants: 3, Over: 5 * time.Second}},
		},
	}},
	{name: "failing-cron", plan: plan{Retention: relay.Retention{Sent: time.Nanosecond}, Routes: plain, Steps: []step{
		{Do: shutdown{For: 6 * time.Second, Runs: 2}},
		{Do: load{Name: "m", Topics: onlyA, Count: 30, Keys: 5, Over: 5 * time.Second}},
		{time.Second, outage{Answer: unreachable, For: 45 * time.Second}},
	}}},
}
