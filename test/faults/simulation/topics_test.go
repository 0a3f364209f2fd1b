package simulation

import (
	"slices"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/relay"
)

var bothTopics = []string{"a", "b"}

// twoTopics returns a route from which the change "Topics/remove" takes the topic a.
func twoTopics(settings relay.Route, to receiver) []route {
	settings.Name, settings.Topics = "r", bothTopics
	return []route{{Settings: settings, Receiver: to}}
}

// sharedKeys enqueues topics on the same few keys.
func sharedKeys(over time.Duration, topics ...string) load {
	return load{Name: "m", Topics: topics, Count: 120, Keys: 3, Over: over}
}

// movePlan moves the topic a to the second route in one deploy. The first route has a backlog then.
func movePlan(heir route) plan {
	return plan{Relays: 2, Shards: 2, Routes: append(twoTopics(relay.Route{}, receiver{Latency: time.Second}), heir), Steps: []step{
		{Do: load{Name: "backlog", Topics: bothTopics, Count: 40, PerTransaction: 40}},
		{Do: sharedKeys(20*time.Second, bothTopics...)},
		{8 * time.Second, moveTopic{}},
		{130 * time.Second, auditDropped{}},
	}}
}

var laterRoute = route{Settings: relay.Route{Name: "later", Topics: []string{newTopic}}, Off: true}

var topicPlans = []directed{
	{name: "removed-topic-blocks-keys", plan: plan{Routes: twoTopics(releasing, receiver{}), Steps: []step{
		{Do: sharedKeys(30*time.Second, bothTopics...)},
		{5 * time.Second, deploy{Change: "Topics/remove"}},
		{45 * time.Second, auditArrived{Topic: "b"}},
	}}},
	{name: "removed-topic-after-a-crash", plan: plan{Routes: twoTopics(releasing, receiver{}), Steps: []step{
		{Do: sharedKeys(30*time.Second, bothTopics...)},
		{time.Second, deploy{Change: "Topics/remove"}},
		{3 * time.Second, kill{}},
		{45 * time.Second, auditArrived{Topic: "b"}},
	}}},
	// The old relays park the new topic, which closes its keys. Then its only relay is rolled back.
	{name: "rolled-back-topic-has-closed-keys", plan: plan{Relays: 2, Routes: twoTopics(releasing, receiver{}), Steps: []step{
		{Do: sharedKeys(30*time.Second, "b", newTopic)},
		{time.Second, deploy{Change: "Topics/swap", Overlap: 2 * time.Second, RollbackAfter: 1}},
		{45 * time.Second, auditArrived{Topic: "b"}},
	}}},
	{name: "rollback-keeps-a-topics-order", plan: plan{Routes: twoTopics(releasing, receiver{Retry: 20}), Steps: []step{
		{Do: sharedKeys(40*time.Second, bothTopics...)},
		{Do: load{Name: "scheduled", Topics: onlyA, Count: 10, Keys: 3, Scheduled: 100, Delay: 18 * time.Second}},
		{time.Second, deploy{Change: "Topics/remove", Overlap: 10 * time.Second, RollbackAfter: 1}},
	}}},
	{name: "removed-topic-holds-keys", plan: plan{Routes: twoTopics(relay.Route{}, receiver{}), Steps: []step{
		{Do: sharedKeys(40*time.Second, bothTopics...)},
		{time.Second, deploy{Change: "Topics/remove", Overlap: 10 * time.Second, RollbackAfter: 1}},
	}}},
	{name: "added-topic-outlives-its-relay", plan: plan{Relays: 2, Shards: 2, Routes: plain, Steps: []step{
		{Do: sharedKeys(30*time.Second, "a", newTopic)},
		{time.Second, deploy{Change: "Topics", Overlap: 10 * time.Second}},
		{13 * time.Second, restart{Down: 10 * time.Second}},
	}}},
	{name: "new-route-meets-a-discard", plan: plan{Relays: 2, Shards: 2, Routes: append(twoTopics(relay.Route{}, receiver{}), laterRoute), Steps: []step{
		{Do: sharedKeys(10*time.Second, "a", newTopic)},
		{6 * time.Second, discardUnrouted{Key: "k1"}},
		{8 * time.Second, deploy{Route: 1, Change: "Name", Overlap: time.Second}},
		{8 * time.Second, interrupt{Statement: "Settle", By: cut}},
	}}},
	{name: "added-topic-meets-a-discard", plan: plan{Relays: 2, Shards: 2, Routes: plain, Steps: []step{
		{time.Second, pause{For: 20 * time.Second}},
		{5 * time.Second, sharedKeys(5*time.Second, "a", newTopic)},
		{11 * time.Second, discardUnrouted{Key: "k1"}},
		{12 * time.Second, deploy{Change: "Topics", Overlap: 6 * time.Second}},
		{22 * time.Second, kill{}},
	}}},
	{name: "new-route-meets-a-discarded-debt", plan: plan{Relays: 2, Shards: 2, Routes: append(twoTopics(relay.Route{}, receiver{}),
		route{Settings: relay.Route{Name: "heir", Topics: []string{"a"}}},
		route{Settings: relay.Route{Name: "later", Topics: []string{"a"}}, Off: true},
	), Steps: []step{
		{time.Second, pause{For: 130 * time.Second}},
		{5 * time.Second, sharedKeys(5*time.Second, bothTopics...)},
		{12 * time.Second, deploy{Change: "Topics/remove"}},
		{140 * time.Second, discardUnrouted{Key: "k1"}},
		{145 * time.Second, deploy{Route: 2, Change: "Name", Overlap: time.Second}},
	}}},
	{name: "topic-moves", plan: movePlan(route{Settings: relay.Route{Name: "heir", Topics: []string{"c"}}})},
	{name: "topic-moves-to-a-new-route", plan: movePlan(route{Settings: relay.Route{Name: "heir", Topics: []string{"c"}, Start: relay.StartNow}, Off: true})},
}

func TestRemovedTopics(t *testing.T) {
	var names []string
	for _, d := range topicPlans {
		names = append(names, d.name)
	}
	backends := inFakeTime // these plans wait for the grace period
	if testsize.Wide() {
		backends = onEachBackend
	}
	backends(t, func(t *testing.T, b backend) {
		if b.name != inMemory.name {
			testsize.Slow(t)
		}
		together(t, b, names, func(t *testing.T, i int) { verify(t, b, topicPlans[i].plan, optionsFor(b)) })
	})
}

// moveTopic moves the first route's first topic to the second route, in one rolling deploy.
type moveTopic struct{}

func (moveTopic) run(w *world) {
	w.deploying.do(func() {
		after := slices.Clone(w.config())
		from, to := &after[0].Settings, &after[1].Settings
		from.Topics, to.Topics = from.Topics[1:], append(slices.Clone(to.Topics), from.Topics[0])
		after[1].Off = false
		w.roll(after, w.replicas, time.Second)
		w.deployed.Store(&after)
	})
}

// auditArrived requires that the first route has sent all messages of a topic, before a grace period can
// have ended. The rules for waiting leave out keys with a message that an operator discards later.
type auditArrived struct{ Topic string }

func (a auditArrived) run(w *world) {
	violations := w.check(nil, func(c *checker) {
		for _, m := range c.past.messages {
			if c.timed && m.topic == a.Topic && m.on[0].first == nil {
				c.report(violation{rule: ruleIdle, message: m}, "waits for a removed topic")
			}
		}
	})
	w.locked(func() { w.errors = append(w.errors, violations...) })
}

// auditDropped checks what an operator learns about the first route's dropped messages, at rest.
type auditDropped struct{}

func (auditDropped) run(w *world) {
	seen := w.observe()
	byFate := map[admin.Fate][]admin.Item{}
	for _, fate := range []admin.Fate{admin.FateSent, admin.FateUnsent} {
		items, err := w.list(admin.Filter{Route: w.config()[0].Settings.Name, Dropped: fate})
		w.ok("list", err)
		byFate[fate] = items
	}
	violations := w.check(seen, func(c *checker) { c.fates(byFate[admin.FateSent], byFate[admin.FateUnsent]) })
	w.locked(func() { w.errors = append(w.errors, violations...) })
}
