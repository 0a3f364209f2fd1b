package simulation

import (
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/relay"
)

// amongExtraCalls returns a plan whose handler works through a backlog, and keeps giving calls back.
func amongExtraCalls(relays int, to receiver, events ...step) plan {
	to.Latency = 300 * time.Millisecond
	routes := oneRoute(relay.Route{Concurrency: 2, Retry: relay.RetryPolicy{MaxAttempts: 2}}, handler, to)
	routes[0].ExtraCalls = 4
	backlog := step{Do: load{Name: "m", Topics: onlyA, Count: 150, PerTransaction: 150, Keys: 50, OwnKeys: true}}
	return plan{Shards: 2, Relays: relays, Routes: routes, Steps: append([]step{backlog}, events...)}
}

// firstWait is when the first extra calls of amongExtraCalls are waiting.
const firstWait = prefetchWait / 2

var prefetchPlans = []directed{
	{name: "extra-calls-meet-a-deploy", on: onMemory, plan: amongExtraCalls(2, receiver{Retry: 5, Long: 2},
		step{firstWait, restart{}},
		step{3 * time.Second, deploy{Change: "Topics", Overlap: time.Second}},
	)},
	{name: "extra-calls-meet-a-pause", on: onMemory, plan: amongExtraCalls(1, receiver{Retry: 5},
		step{firstWait, pause{For: 5 * time.Second}},
		step{9 * time.Second, pause{For: 5 * time.Second}},
	)},
	{name: "extra-calls-meet-a-discard", on: onMemory, plan: amongExtraCalls(1, receiver{Retry: 5},
		step{firstWait, act{Action: admin.Discard, Percent: 30}},
		step{4 * time.Second, act{Action: admin.Discard, Percent: 30}},
		step{8 * time.Second, act{Action: admin.Retry, Percent: 50}},
	)},
	{name: "extra-calls-are-given-back-late", on: onMemory, plan: amongExtraCalls(1, receiver{},
		step{firstWait, freeze{For: 3 * time.Second}},
		step{time.Second, act{Action: admin.Discard, Percent: 30}},
		step{2 * time.Second, restart{}},
	)},
	{name: "extra-calls-meet-crash-trials", on: onMemory, plan: amongExtraCalls(1, receiver{Crash: 2})},
}
