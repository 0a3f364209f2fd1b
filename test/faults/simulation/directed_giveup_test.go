package simulation

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// givingUpHandler returns a route for the topic a whose handler has two attempts and a give-up function.
func givingUpHandler(to receiver, answers ...answer) []route {
	routes := oneRoute(relay.Route{Retry: relay.RetryPolicy{MaxAttempts: 2}}, handler, to)
	routes[0].GiveUp = giveUpFunction{Topics: onlyA, Answers: answers}
	return routes
}

// doomed has messages that fail for good, expire in a snooze or behind one, or succeed.
var doomed = load{
	Name: "doomed", Topics: onlyA, Count: 24, PerTransaction: 24, Keys: 6, OwnKeys: true,
	Answers: []answer{permanent, accepted, snoozed, retryable, lostAck}, Expiring: 40, Lifetime: 2 * time.Second,
}

func giveUpPlans() []directed {
	mixed := []answer{accepted, retryable, accepted, snoozed, unavailable, permanent, lostAck}
	batch := givingUpHandler(receiver{Retry: 30}, mixed...)
	batch[0].BatchSize = 5
	crashing := givingUpHandler(receiver{}, crashed)
	crashing[0].GiveUp.Repeats = 1000
	twoCalls := givingUpHandler(receiver{Latency: 6 * time.Second})
	twoCalls[0].Settings.Concurrency = 2
	slow := func(events ...step) plan {
		p := duringSlowCalls(handler, 2, events...)
		p.Routes[0].GiveUp = giveUpFunction{Topics: onlyA}
		return p
	}
	one := load{Name: "m", Topics: onlyA, Count: 1}
	expiring := load{Name: "m", Topics: onlyA, Count: 1, Expiring: 100, Lifetime: time.Second, Answers: []answer{snoozed}}
	return []directed{
		{name: "give-up-meets-retry-and-replay", plan: plan{Routes: givingUpHandler(receiver{}, accepted, accepted, retryable), Steps: []step{
			{Do: doomed},
			{6 * time.Second, act{Action: admin.Retry, Percent: 100}},
			{8 * time.Second, act{Action: admin.Replay, Percent: 100}},
		}}},
		{name: "give-up-of-a-batch-handler", on: onMemory, plan: plan{Routes: batch, Steps: []step{{Do: doomed}}}},
		{name: "give-up-after-a-shutdown", on: onSQLite, plan: plan{Routes: givingUpHandler(receiver{}), Steps: []step{
			{Do: shutdown{For: 10 * time.Second}},
			{2 * time.Second, doomed},
			{6 * time.Second, erase{Key: "doomed-k1"}},
			{7 * time.Second, act{Action: admin.Discard, Percent: 20}},
		}}},
		{name: "give-up-of-a-scheduled-message", plan: plan{Routes: givingUpHandler(receiver{}), Steps: []step{
			{Do: shutdown{For: 15 * time.Second}},
			{2 * time.Second, load{Name: "scheduled", Topics: onlyA, Count: 1, Scheduled: 100, Delay: 5 * time.Second, Expiring: 100, Lifetime: time.Second}},
			{4 * time.Second, one},
		}}},
		{name: "give-up-after-timeouts", on: onMemory, plan: plan{Routes: givingUpHandler(receiver{}), Steps: []step{
			{Do: outage{Load: "m", Answer: hang, For: 4 * time.Minute}},
			{time.Second, one},
			{Do: trickle("healthy", 60, 5*time.Minute)},
		}}},
		{name: "give-up-after-crashes", on: onMemory, plan: plan{Routes: givingUpHandler(receiver{Crash: 100}), Steps: []step{{Do: burst("m", 4, 2)}}}},
		{name: "give-up-prolongs-a-crash-trial", on: onMemory, plan: plan{Routes: twoCalls, Steps: []step{
			{Do: one},
			{time.Second, load{Name: "next", Topics: onlyA, Count: 2, Keys: 2, OwnKeys: true}},
			{3 * time.Second, kill{}},
			{20 * time.Second, kill{}},
			{25 * time.Second, outage{Load: "m", Answer: permanent, For: time.Minute}},
		}}},
		{name: "give-up-function-keeps-crashing", on: onMemory, plan: plan{Routes: crashing, Steps: []step{
			{Do: expiring},
			{Do: load{Name: "other", Topics: onlyA, Count: 1, OwnKeys: true, Answers: []answer{permanent}}},
		}}},
		// The handler's second call begins after about 3 s, and the give-up function's lasts from about 5 s to 7 s.
		{name: "give-up-is-unavailable-in-a-stop", on: onMemory, plan: plan{Routes: givingUpHandler(receiver{Latency: 2 * time.Second}, unavailable), Steps: []step{
			{Do: outage{Load: "m", Answer: retryable, For: 4 * time.Second}},
			{time.Millisecond, one},
			{6 * time.Second, restart{}},
		}}},
		{name: "give-up-in-a-left-call", long: true, plan: slow(stopOfFirst)},
		{name: "give-up-meets-a-stop-and-a-discard", on: onMemory, plan: slow(stopOfFirst, onSlowCalls(15*time.Second, admin.Discard))},
		{name: "give-up-meets-a-stop-and-an-erasure", on: onSQLite, plan: slow(stopOfFirst, step{24 * time.Second, erase{Key: "k1"}})},
		{name: "give-up-ends-undecided-in-a-left-call", on: onMemory, plan: plan{Seed: 958, Shards: 2, Relays: 2, Lease: 3 * time.Second, Routes: []route{
			{Settings: relay.Route{Name: "r0", Topics: []string{"**"}}},
			{
				Settings: relay.Route{Name: "r1", Topics: []string{"b", "c"}}, Mode: handler, Receiver: receiver{SlowTopic: "c"},
				GiveUp: giveUpFunction{Topics: []string{"c"}, Answers: []answer{accepted, gateway, permanent, crashed, accepted}, Repeats: 1},
			},
		}, Steps: []step{
			{Do: load{Name: "doomed-r1", Topics: []string{"b", "c"}, Count: 12, Keys: 2, Answers: []answer{permanent}}},
		}}},
		{name: "deploy-adds-a-function", long: true, plan: addedFunction(5*time.Second, 2)},
		{name: "deploy-adds-a-function-for-a-backlog", on: onMemory, plan: backlogWithoutFunction()},
	}
}

// addedFunction has messages of the added type among others of their keys, and deploys their function at the given time.
func addedFunction(at time.Duration, relays int) plan {
	routes := givingUpHandler(receiver{})
	routes[0].LacksAddedType = true
	return plan{Shards: relays, Relays: relays, Routes: routes, Steps: []step{
		{Do: load{Name: "added", Type: addedType, Topics: onlyA, Count: 3 * relays, Keys: 3, Over: 10 * time.Second}},
		{Do: load{Name: "known", Topics: onlyA, Count: 6 * relays, Keys: 3, Over: 12 * time.Second}},
		{at, deploy{Change: "Function", Overlap: 3 * time.Second}},
	}}
}

// backlogWithoutFunction has so many messages wait that most would come back by themselves only minutes after the deploy.
// A restart that brings no function comes first.
func backlogWithoutFunction() plan {
	p := addedFunction(30*time.Second, 2)
	backlog := load{Name: "backlog", Type: addedType, Topics: onlyA, Count: 400, Keys: 400}
	p.Steps = slices.Insert(p.Steps, len(p.Steps)-1, step{Do: backlog}, step{15 * time.Second, restart{}})
	return p
}

// The checker rules out an attempt within the hour, and a give-up. After the deploy, an operator retries the messages.
func TestTypeWithoutFunctionFailsAfterAnHour(t *testing.T) {
	w := verify(t, inMemory, addedFunction(rolloutTime+time.Minute, 1), options{timed: true})
	for _, m := range w.messages {
		if m.name != "added.0" {
			continue
		}
		d := &m.on[0]
		if len(d.endings) != 1 || d.endings[0].state != outbox.StateFailed || !strings.Contains(d.endings[0].error, contract.ErrNoFunction.Error()) {
			t.Errorf("%s has ended as %+v", m, d.endings)
		}
		if d.first == nil || d.first.isGiveUp() {
			t.Errorf("%s was not handled in the end", m)
		}
	}
}
