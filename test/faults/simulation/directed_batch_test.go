package simulation

import (
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/relay"
)

// batchHandler returns a route for the topic a whose handler takes batches.
func batchHandler(size int, settings relay.Route, to receiver) []route {
	routes := oneRoute(settings, handler, to)
	routes[0].BatchSize = size
	return routes
}

// batchPlans have backlogs, because only those fill batches.
var batchPlans = []directed{
	{name: "batches-isolate-faults", on: onMemory, plan: plan{
		Routes: batchHandler(20, relay.Route{Concurrency: 2, Retry: relay.RetryPolicy{MaxAttempts: 2}},
			receiver{Retry: 5, Fail: 2, Snooze: 5, Hang: 2, Panic: 2, LostAck: 2, Gateway: 2}),
		Steps: []step{{Do: load{Name: "m", Topics: onlyA, Count: 150, PerTransaction: 150, Keys: 15, Keyless: 10}}},
	}},
	{name: "batches-isolate-a-crash", on: onMemory, plan: plan{
		Routes: batchHandler(20, relay.Route{Concurrency: 2, Retry: relay.RetryPolicy{MaxAttempts: 1}}, receiver{Crash: 10}),
		Steps:  []step{{Do: burst("m", 40, 5)}},
	}},
	{name: "batches-in-a-full-memory", on: onMemory, plan: plan{
		Limits: relay.Limits{InFlightMessages: 120},
		Routes: batchHandler(40, relay.Route{TenantHeader: tenantHeader, Concurrency: 4}, receiver{Latency: time.Second, Retry: 2}),
		Steps: []step{
			{Do: burst("hot", 300, 3)},
			{Do: trickle("quiet", 20, 10*time.Second)},
			{2 * time.Second, load{Name: "brief", Topics: onlyA, Count: 60, PerTransaction: 60, Keys: 3, Expiring: 50, Lifetime: 3 * time.Second}},
		},
	}},
	{name: "operators-meet-running-batches", on: onSQLite, plan: plan{
		Routes: batchHandler(10, relay.Route{Concurrency: 2}, receiver{Latency: 2 * time.Second}),
		Steps: []step{
			{Do: load{Name: "m", Topics: onlyA, Count: 80, PerTransaction: 80, Keys: 4}},
			{time.Second, act{Action: admin.Discard, Percent: 10}},
			{4 * time.Second, erase{Key: "k1"}},
			{8 * time.Second, act{Action: admin.Replay, Percent: 50}},
			{10 * time.Second, act{Action: admin.Retry, Percent: 100}},
		},
	}},
	{name: "refused-replays-run-alone", on: onMemory, plan: plan{
		Routes: batchHandler(10, relay.Route{Concurrency: 1}, receiver{Latency: 200 * time.Millisecond}),
		Steps: []step{
			{Do: burst("m", 20, 20)},
			{4 * time.Second, outage{Answer: retryable, Load: "m", For: 7 * time.Second}},
			{5 * time.Second, act{Action: admin.Replay, Percent: 100}},
		},
	}},
	{name: "batches-outlast-handovers", on: onMemory, plan: plan{
		Shards: 2, Relays: 2, Routes: batchHandler(10, relay.Route{Concurrency: 2}, receiver{Long: 10}),
		Steps: []step{
			{Do: load{Name: "m", Topics: onlyA, Count: 100, PerTransaction: 20, Keys: 10, Over: 40 * time.Second}},
			{2 * time.Second, restart{}},
			{20 * time.Second, pause{For: 10 * time.Second}},
			{40 * time.Second, deploy{Change: "Publisher", Overlap: 2 * time.Second, RollbackAfter: 1}},
		},
	}},
}
