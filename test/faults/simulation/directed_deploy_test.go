package simulation

import (
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/contract"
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

// renamedInTheEnd returns a plan in which a rename lacks Continue twice, and then has it.
func renamedInTheEnd(settings relay.Route, m mode) plan {
	return plan{Shards: 2, Relays: 2, Routes: oneRoute(settings, m, receiver{}), Steps: []step{
		{Do: load{Name: "m", Topics: onlyA, Count: 40, Keys: 10, Over: 40 * time.Second}},
		{10 * time.Second, forgetContinue{For: 5 * time.Second}},
		{20 * time.Second, forgetContinue{For: 5 * time.Second}},
		{30 * time.Second, deploy{Change: "Continue", Overlap: 3 * time.Second}},
	}}
}

// throughLongOutage returns a plan in which a route without retry options gets ordinary errors for 11 minutes, and its
// relays are deployed and killed meanwhile.
func throughLongOutage(m mode) plan {
	routes := oneRoute(relay.Route{}, m, receiver{})
	routes[0].LongRetries = true
	return plan{Shards: 2, Relays: 2, Routes: routes, Steps: []step{
		{Do: outage{Load: "m", Answer: retryable, For: 11 * time.Minute}},
		{time.Second, load{Name: "m", Topics: onlyA, Count: 6, Keys: 3}},
		{10 * time.Minute, deploy{Change: "To", Overlap: 3 * time.Second}},
		{12 * time.Minute, kill{}},
		{22 * time.Minute, load{Name: "later", Topics: onlyA, Count: 3, Keys: 3}},
	}}
}

var deployPlans = []directed{
	{name: "renamed-handler-lacks-continue", on: onMemory, plan: renamedInTheEnd(relay.Route{}, handler)},
	{name: "renamed-route-lacks-continue", on: onMemory, plan: renamedInTheEnd(relay.Route{To: "sqs://orders"}, batches)},
	{name: "a-handler-outlasts-a-long-outage", on: onMemory, plan: throughLongOutage(handler)},
	{name: "a-webhook-outlasts-a-long-outage", on: onMemory, plan: throughLongOutage(webhook)},
	{name: "long-handlers-outlast-the-only-relays-stop", on: onMemory, plan: amongLongCalls(handler, 1, 0, step{10 * time.Second, restart{Down: time.Second}})},
	{name: "long-handlers-outlast-a-deploy", long: true, plan: amongLongCalls(handler, 2, 35*time.Second, rollOut("To"))},
	{name: "long-handlers-outlast-a-change-of-topics", long: true, plan: amongLongCalls(handler, 2, 35*time.Second, rollOut("Topics"))},
	{name: "long-handlers-outlast-the-drain", on: onMemory, plan: amongLongCalls(handler, 2, 12*time.Second, rollOut("To"))},
	{name: "long-handlers-end-within-the-default-drain", on: onMemory, plan: amongLongCalls(handler, 2, 0, rollOut("To"))},
	{name: "long-handlers-meet-a-joining-relay", on: onMemory, plan: amongLongCalls(handler, 2, 0, step{Do: restart{Relay: 1, Down: 20 * time.Second}})},
	{name: "long-handlers-block-their-process", on: onMemory, plan: amongLongCalls(handler, 2, 0, step{10 * time.Second, block{For: 40 * time.Second}})},
	{name: "long-webhooks-outlast-a-deploy", on: onMemory, plan: amongLongCalls(webhook, 2, 0, rollOut("To"))},
	{name: "batch-outlives-a-discard-and-a-deploy", long: true, plan: plan{
		Drain: 35 * time.Second, Routes: batchHandler(5, relay.Route{}, receiver{}), Steps: []step{
			{6 * time.Second, load{Name: "slow", Topics: onlyA, Count: 3, PerTransaction: 3, Takes: 16 * time.Second}},
			{7 * time.Second, load{Name: "other", Topics: onlyA, Count: 1}},
			{8 * time.Second, actOnLoads{Action: admin.Discard, Loads: []string{"other"}}},
			rollOut("To"),
		},
	}},
	{name: "parking-calls-outlasts-a-lease", on: onMemory, plan: plan{
		Lease: 2 * time.Second, Drain: time.Minute, Latency: 35 * time.Millisecond, Sizes: contract.Sizes{SettleRows: 1},
		Routes: oneRoute(relay.Route{Concurrency: 60}, handler, receiver{}), Steps: []step{
			{6 * time.Second, load{Name: "slow", Topics: onlyA, Count: 60, PerTransaction: 60, Keys: 100_000, Takes: 20 * time.Second}},
			rollOut("To"),
		},
	}},
	{name: "undone-discard-keeps-the-key-closed", on: onMemory, plan: plan{
		Drain: 35 * time.Second, Routes: oneRoute(relay.Route{}, handler, receiver{}), Steps: []step{
			{6 * time.Second, load{Name: "slow", Topics: onlyA, Count: 1, Takes: 16 * time.Second}},
			{7 * time.Second, load{Name: "follower", Topics: onlyA, Count: 1}},
			onSlowCalls(8*time.Second, admin.Discard),
			onSlowCalls(8*time.Second+time.Millisecond, admin.Retry),
			rollOut("To"),
		},
	}},
	// The resume leaves the first call behind. Its follower then takes the room that reading the call's result needs.
	{name: "follower-of-a-left-call-fills-the-memory", on: onMemory, plan: plan{
		Limits: relay.Limits{InFlightMessages: 1}, Routes: oneRoute(relay.Route{}, webhook, receiver{}), Steps: []step{
			{1300 * time.Millisecond, load{Name: "slow", Topics: onlyA, Count: 3, Takes: 16400 * time.Millisecond}},
			{2400 * time.Millisecond, pause{For: 2800 * time.Millisecond}},
		},
	}},
	{name: "discard-meets-a-release", on: onMemory, plan: plan{
		Routes: oneRoute(relay.Route{Concurrency: 1}, handler, receiver{Latency: time.Second}), Steps: []step{
			{Do: burst("m", 20, 20)},
			{3 * time.Second, interrupt{Statement: "Close", By: revocation}},
		},
	}},
	{name: "relay-freezes-while-it-waits-for-a-lease", on: onMemory, plan: plan{Routes: plain, Steps: []step{
		{Do: burst("m", 1, 1)},
		{time.Second, interrupt{Statement: "Close", By: cut}},
		{6 * time.Second, freeze{For: 3 * time.Minute}},
	}}},
}

// duringSlowCalls returns a plan in which calls with each kind of answer run on both shards from 8 s to 25 s. Their
// keys have followers, and quick messages of other keys keep coming.
func duringSlowCalls(m mode, relays int, events ...step) plan {
	slow := load{Name: "slow", Topics: onlyA, Count: 8, Keys: 30, Takes: 17 * time.Second, Answers: []answer{accepted, retryable, permanent, snoozed}}
	quick := load{Name: "quick", Topics: onlyA, Count: 60, Keys: 30, Over: 10 * time.Second}
	return plan{
		Shards: 2, Relays: relays, Drain: 35 * time.Second, Routes: oneRoute(relay.Route{Concurrency: 16}, m, receiver{}),
		Steps: append([]step{{8 * time.Second, slow}, {9 * time.Second, quick}}, events...),
	}
}

func onSlowCalls(at time.Duration, action admin.Action) step {
	return step{at, actOnLoads{Action: action, Loads: []string{"slow"}}}
}

var (
	stopOfFirst  = step{11 * time.Second, restart{}}
	joinOfSecond = step{Do: restart{Relay: 1, Down: 11 * time.Second}}
)

// leftCallPlans returns each plan for a handler and for a webhook.
func leftCallPlans() (all []directed) {
	for _, m := range []mode{handler, webhook} {
		add := func(name string, relays int, events ...step) {
			all = append(all, directed{name: "slow-" + string(m) + "s-meet-" + name, long: true, plan: duringSlowCalls(m, relays, events...)})
		}
		add("a-stop", 2, stopOfFirst)
		add("a-join", 2, joinOfSecond)
		add("a-resume", 2, step{9 * time.Second, pause{For: 3 * time.Second}})
		add("a-lost-connection", 1, step{10 * time.Second, interrupt{Statement: "Receive", By: cut}})
		add("a-stop-and-a-discard", 2, stopOfFirst, onSlowCalls(15*time.Second, admin.Discard))
		add("a-stop-and-a-retry", 2, stopOfFirst, onSlowCalls(15*time.Second, admin.Retry))
		add("a-stop-and-a-lost-commit", 2, step{18 * time.Second, restart{}}, step{17 * time.Second, interrupt{Statement: "ParkCalls", By: cut, Committed: true}})
		add("the-last-stop-and-a-discard", 1, stopOfFirst, onSlowCalls(15*time.Second, admin.Discard))
	}
	return all
}
