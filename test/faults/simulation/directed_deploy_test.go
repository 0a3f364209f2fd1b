package simulation

import (
	"time"

	"github.com/postrider/postrider/relay"
)

// amongLongCalls returns a plan in which some calls are always long, while short messages keep coming.
func amongLongCalls(m mode, relays int, drain time.Duration, events ...step) plan {
	steady := step{Do: load{Name: "m", Topics: onlyA, Count: 150, Keys: 150, Over: 60 * time.Second}}
	return plan{
		Shards: 3, Relays: relays, Drain: drain, Steps: append([]step{steady}, events...),
		Routes: oneRoute(relay.Route{Concurrency: 16}, m, receiver{Long: 10}),
	}
}

func rollOut(change string) step {
	return step{10 * time.Second, deploy{Change: change, Overlap: 3 * time.Second}}
}

var deployPlans = []directed{
	{name: "long-handlers-outlast-a-deploy", long: true, plan: amongLongCalls(handler, 2, 35*time.Second, rollOut("To"))},
	{name: "long-handlers-outlast-a-change-of-topics", long: true, plan: amongLongCalls(handler, 2, 35*time.Second, rollOut("Topics"))},
	{name: "long-handlers-outlast-the-drain", on: onMemory, plan: amongLongCalls(handler, 2, 0, rollOut("To"))},
	{name: "long-handlers-meet-a-joining-relay", on: onMemory, plan: amongLongCalls(handler, 2, 0, step{Do: restart{Relay: 1, Down: 20 * time.Second}})},
	{name: "long-webhooks-outlast-a-deploy", on: onMemory, plan: amongLongCalls(webhook, 2, 0, rollOut("To"))},
}
