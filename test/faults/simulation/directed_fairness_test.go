package simulation

import (
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/relay"
)

// These plans need large backlogs, or minutes of probes. So they run in fake time, and on one store.
var onMemory, onSQLite = []string{inMemory.name}, []string{sqliteFakeTime.name}

var (
	plainWebhook  = oneRoute(relay.Route{}, webhook, receiver{})
	tenantWebhook = oneRoute(relay.Route{TenantHeader: tenantHeader}, webhook, receiver{Latency: 20 * time.Millisecond})
)

// burst returns a load of one tenant, in one transaction, with keys of its own.
func burst(name string, count, keys int) load {
	return load{Name: name, Topics: onlyA, Count: count, PerTransaction: count, Keys: keys, OwnKeys: true, Tenants: 1}
}

// trickle returns a load of one tenant in which each message has its own key.
func trickle(name string, count int, over time.Duration) load {
	return load{Name: name, Topics: onlyA, Count: count, Keys: count, OwnKeys: true, Tenants: 1, Over: over}
}

// refusedAfter has a short outage, in which messages come that are always refused, and then good ones.
func refusedAfter(first answer) plan {
	return plan{Routes: plainWebhook, Steps: []step{
		{Do: outage{Answer: first, For: 5 * time.Second}},
		{Do: outage{Load: "bad", Answer: forbidden, Until: "good", For: 3 * time.Minute}},
		{time.Second, burst("bad", 60, 60)},
		{2 * time.Second, burst("good", 10, 10)},
	}}
}

// amongRefused has one message of a tenant in the middle of another's refused backlog, on a route with a placeholder.
func amongRefused(refusal answer, backlog, memory int) plan {
	return plan{
		Limits: relay.Limits{InFlightMessages: memory},
		Routes: oneRoute(relay.Route{TenantHeader: tenantHeader}, webhook, receiver{Placeholder: perTopic, Latency: 20 * time.Millisecond}),
		Steps: []step{
			{Do: outage{Load: "older", Answer: refusal, Until: "good", For: 20 * time.Minute}},
			{Do: outage{Load: "newer", Answer: refusal, Until: "good", For: 20 * time.Minute}},
			{time.Second, burst("older", backlog, backlog)},
			{time.Second + time.Millisecond, burst("good", 1, 1)},
			{time.Second + 2*time.Millisecond, burst("newer", memory, memory)},
		},
	}
}

// parkedForTheirTurn has a tenant's scheduled messages parked, and then ends the lease.
func parkedForTheirTurn(count int, end step) plan {
	scheduled := burst("scheduled", count, count)
	scheduled.Scheduled, scheduled.Delay = 100, 5*time.Second
	return plan{Limits: relay.Limits{InFlightMessages: 400}, Routes: tenantWebhook, Steps: []step{{Do: scheduled}, end}}
}

// retriedTogether has many messages of each key retried at once, in little memory.
func retriedTogether(settings relay.Route, giveUp ...step) plan {
	settings.TenantHeader, settings.Concurrency = tenantHeader, 2
	return plan{
		Limits: relay.Limits{InFlightMessages: 200}, Routes: oneRoute(settings, webhook, receiver{Latency: 50 * time.Millisecond}),
		Steps: append(giveUp, step{time.Second, burst("m", 400, 80)}, step{25 * time.Second, act{Action: admin.Retry, Percent: 100}}),
	}
}

// fairnessPlans have healthy messages beside others that are refused, parked or many.
var fairnessPlans = []directed{
	{name: "refused-messages-after-an-outage", on: onMemory, plan: refusedAfter(unreachable)},
	{name: "refused-messages-after-a-429", on: onMemory, plan: refusedAfter(throttled)},
	{name: "messages-that-crash-the-receiver", on: onMemory, plan: plan{Routes: plainWebhook, Steps: []step{
		{Do: outage{Load: "bad", Answer: gateway, Crashes: time.Second, Until: "good", For: 3 * time.Minute}},
		{time.Second, burst("bad", 60, 60)},
		{2 * time.Second, burst("good", 10, 10)},
	}}},
	// The good messages come between two timed probes, so none meets them while they are the newest.
	{name: "refused-messages-at-both-ends", on: onMemory, plan: plan{Limits: relay.Limits{InFlightMessages: 400}, Routes: plainWebhook, Steps: []step{
		{Do: outage{Load: "oldest", Answer: forbidden, Until: "good", For: 20 * time.Minute}},
		{Do: outage{Load: "older", Answer: forbidden, Until: "good", For: 20 * time.Minute}},
		{Do: outage{Load: "newest", Answer: forbidden, Until: "good", For: 20 * time.Minute}},
		{100 * time.Millisecond, burst("oldest", 400, 400)},
		{15500 * time.Millisecond, trickle("older", 20, 400*time.Millisecond)},
		{16000 * time.Millisecond, burst("good", 800, 800)},
		{16001 * time.Millisecond, burst("newest", 400, 400)},
	}}},
	{name: "one-tenant-gets-502", on: onMemory, plan: plan{Routes: tenantWebhook, Steps: []step{
		{Do: outage{Load: "bad", Answer: gateway, For: 40 * time.Second}},
		{Do: trickle("bad", 800, 40*time.Second)},
		{15 * time.Second, trickle("quiet", 6, 24*time.Second)},
	}}},
	{name: "tenants-crowd-a-tiny-memory", on: onMemory, plan: plan{
		Seed: 110, Limits: relay.Limits{InFlightMessages: 16},
		Routes: []route{{
			Settings: relay.Route{Name: "r0", Topics: []string{"c"}, TenantHeader: tenantHeader, Concurrency: 1},
			Mode:     handler, Receiver: receiver{Latency: 300 * time.Millisecond, LostAck: 7, Long: 5},
		}},
		Steps: []step{{Do: load{Name: "neighbour", Topics: []string{"c"}, Count: 150, Keys: 12, OwnKeys: true, Tenants: 12}}},
	}},
	{name: "one-tenant-gets-502-with-a-placeholder", on: onMemory, plan: amongRefused(gateway, 1100, 100)},
	{name: "one-tenant-gets-503-with-a-placeholder", on: onMemory, plan: amongRefused(unavailable, 1100, 100)},
	// Each tenant would keep one message for probes, which is more than the memory holds.
	{name: "large-messages-of-a-destination-in-doubt", on: onMemory, plan: plan{
		Limits: relay.Limits{InFlightMessages: 1000, InFlightBytes: 64 << 10},
		Routes: []route{{Settings: relay.Route{Name: "r", Topics: topics, TenantHeader: tenantHeader}, Mode: webhook, Receiver: receiver{Placeholder: perTopic}}},
		Steps: []step{
			{Do: outage{Topic: "a", Answer: gateway, For: time.Minute}},
			{time.Second, load{Name: "large", Topics: onlyA, Count: 200, PerTransaction: 200, Keys: 200, OwnKeys: true, Tenants: 40, Bytes: 16 << 10}},
			{2 * time.Second, load{Name: "other", Topics: []string{"b"}, Count: 20, Keys: 20, Over: 40 * time.Second}},
		},
	}},
	{name: "refusals-stop-crash-trials", on: onMemory, plan: plan{Routes: tenantWebhook, Steps: []step{
		{Do: outage{Answer: gateway, For: 25 * time.Second}},
		{Do: outage{Load: "older", Answer: gateway, Until: "good", For: 6 * time.Minute}},
		{Do: outage{Load: "newer", Answer: gateway, Until: "good", For: 6 * time.Minute}},
		{500 * time.Millisecond, burst("older", 30, 30)},
		{time.Second, burst("good", 2, 2)}, // a tenant's first two always get a trial
		{1500 * time.Millisecond, trickle("newer", 100, 5*time.Minute)},
		{2 * time.Second, kill{}},
		{19 * time.Second, kill{}},
	}}},
	{name: "good-messages-behind-slow-refusals", on: onMemory, plan: plan{
		Routes: oneRoute(relay.Route{}, webhook, receiver{Latency: 300 * time.Millisecond}),
		Steps: []step{
			{Do: outage{Load: "bad", Answer: gateway, Until: "good", For: time.Minute}},
			{time.Second, burst("bad", 200, 200)},
			{time.Second + time.Millisecond, burst("good", 5, 5)},
		},
	}},

	{name: "parked-turns-after-a-kill", on: onMemory, plan: parkedForTheirTurn(3500, step{7 * time.Second, kill{}})},
	{name: "parked-turns-after-a-cut", on: onMemory, plan: parkedForTheirTurn(3500, step{7 * time.Second, interrupt{Statement: "Settle", By: cut}})},
	{name: "parked-turns-after-an-erasure", on: onSQLite, plan: parkedForTheirTurn(1200, step{6500 * time.Millisecond, erase{Key: "scheduled-k1199"}})},

	{name: "hot-keys-outnumber-the-calls", on: onMemory, plan: plan{
		Limits: relay.Limits{InFlightMessages: 600}, Routes: oneRoute(relay.Route{}, webhook, receiver{Latency: 250 * time.Millisecond}),
		Steps: []step{
			{Do: burst("hot", 1600, 32)},
			{2 * time.Second, trickle("quiet", 5, 5*time.Second)},
		},
	}},
	{name: "tenants-outnumber-the-calls", on: onMemory, plan: plan{
		Limits: relay.Limits{InFlightMessages: 250}, Routes: oneRoute(relay.Route{TenantHeader: tenantHeader}, webhook, receiver{Latency: 500 * time.Millisecond}),
		Steps: []step{
			{Do: load{Name: "many", Topics: onlyA, Count: 1200, PerTransaction: 1200, Keys: 1200, OwnKeys: true, Tenants: 100}},
			{2 * time.Second, trickle("quiet", 5, 5*time.Second)},
		},
	}},

	{name: "retried-messages-of-a-tenant", on: onMemory, plan: retriedTogether(releasing,
		step{Do: outage{Load: "m", Answer: permanent, For: 20 * time.Second}},
	)},
	// A refused head has its followers parked, and they come back by themselves in any order.
	{name: "retried-messages-in-runs", on: onMemory, plan: plan{
		Routes: oneRoute(relay.Route{Concurrency: 1, OnFailure: relay.Release}, runs, receiver{Latency: 300 * time.Millisecond, Gateway: 15}),
		Steps: []step{
			{Do: outage{Load: "m", Answer: permanent, For: 45 * time.Second}},
			{time.Second, burst("m", 480, 12)},
			{50 * time.Second, act{Action: admin.Retry, Percent: 100}},
		},
	}},
	{name: "retried-messages-in-an-outage-of-a-small-memory", on: onMemory, plan: plan{
		Limits: relay.Limits{InFlightMessages: 40}, Routes: oneRoute(releasing, webhook, receiver{Placeholder: perTopic}),
		Steps: []step{
			{Do: outage{Load: "m", Answer: permanent, For: 5 * time.Second}},
			{time.Second, burst("m", 60, 15)},
			{9 * time.Second, outage{Answer: unreachable, For: 5 * time.Second}},
			{10 * time.Second, act{Action: admin.Retry, Percent: 100}},
		},
	}},
	{name: "undone-discards-of-a-tenant", on: onMemory, plan: retriedTogether(relay.Route{},
		step{Do: pause{For: 15 * time.Second}},
		step{5 * time.Second, act{Action: admin.Discard, Percent: 100}},
	)},

	{name: "discarding-a-destination-that-is-gone", on: onMemory, plan: plan{
		Limits: relay.Limits{InFlightMessages: 100},
		Routes: []route{{Settings: relay.Route{Name: "r", Topics: topics}, Mode: webhook, Receiver: receiver{Placeholder: perTopic}}},
		Steps: []step{
			{Do: gone{Topic: "a", DiscardAfter: 4 * time.Minute}},
			{time.Second, load{Name: "m", Topics: topics, Count: 900, PerTransaction: 100, Keyless: 100, Over: 5 * time.Second}},
		},
	}},
}
