package advice_test

import (
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/test/internal/programs"
)

// In these incidents, the route shop loses the topic sms, and the route texts may take it over.

// shortLease shortens the grace period of a removed topic, which is four to five leases.
const shortLease = time.Second

// removeTopic restarts the route shop without sms.
func removeTopic(f *fixture) {
	f.lease = shortLease
	f.serve("shop", "mail")
	f.lease = 0
}

func addTopicAgain(f *fixture) {
	f.answer("shop", nil)
	f.serve("shop", "mail", "sms")
}

// serveShop starts the route with both topics.
func serveShop(f *fixture) {
	f.lease = shortLease
	f.serve("shop", "mail", "sms")
	f.lease = 0
}

// dropRetrying lets bad-1 fail on the route shop because its topic is removed.
func dropRetrying(f *fixture) {
	f.answer("shop", errRetryable)
	serveShop(f)
	f.enqueue("sms", "bad-1")
	f.await(states{"shop/bad-1": retrying})
	removeTopic(f)
	f.await(states{"shop/bad-1": failed})
}

// dropUnread removes the topic before the route shop has read good-1.
func dropUnread(f *fixture) {
	serveShop(f)
	f.stop("shop")
	f.mustRun("pause", "shop")
	f.enqueue("sms", "good-1")
	removeTopic(f)
	f.awaitProblem(problem{admin.KindUnrouted, "shop", "sms"})
	f.mustRun("resume", "shop")
}

// dropScheduled removes the topic of later-1. later-2 keeps its topic.
func dropScheduled(f *fixture) {
	serveShop(f)
	f.write(outbox.Message{Topic: "sms", Key: "later-1", NotBefore: time.Now().Add(time.Hour)})
	f.write(outbox.Message{Topic: "mail", Key: "later-2", NotBefore: time.Now().Add(time.Hour)})
	f.await(states{"shop/later-1": scheduled, "shop/later-2": scheduled})
	removeTopic(f)
}

// addTopicLate lets a route read past all messages, and only then subscribe to the topic.
func addTopicLate(f *fixture, route, topic string) {
	f.serve(route, "push")
	f.enqueue("push", "push-1")
	f.await(states{route + "/push-1": sent})
	f.serve(route, "push", topic)
}

// settled waits until no rollout is reported any more.
func settled(stage func(*fixture)) func(*fixture) {
	return func(f *fixture) {
		stage(f)
		f.eventually("the rollout ends", func() error {
			problems := f.snapshot().Problems
			return programs.Unless(!problems[problem{kind: admin.KindMixed, route: "shop"}.String()], "there are %v", problems)
		})
	}
}

func topicIncidents() []incident {
	const (
		replayUnrouted  = "replay --route --state unrouted --topic"
		discardUnrouted = "discard --state unrouted --topic"
		discardSent     = "discard --route --state failed --dropped sent"
	)
	shopFailed := problem{kind: admin.KindFailed, route: "shop"}
	shopUnrouted := problem{admin.KindUnrouted, "shop", "sms"}
	shopDropped := problem{kind: "dropped", route: "shop"}
	return []incident{
		{
			name: "no route has the topic", problem: problem{kind: admin.KindUnrouted, topic: "sms"},
			stage: func(f *fixture) {
				f.placeholders = map[string]string{"NAME": "shop"}
				f.enqueue("sms", "good-1")
				f.serve("shop", "mail")
				f.enqueue("mail", "good-2")
				f.await(states{"shop/good-2": sent})
			},
			fixes: map[string]fix{
				replayUnrouted:  {before: addTopicAgain, changes: states{"shop/good-1": sent}},
				discardUnrouted: {},
			},
		},
		{
			name: "the topic looks like a pattern", problem: problem{kind: admin.KindUnrouted, topic: "**"},
			stage: func(f *fixture) { f.enqueue("**", "good-1") },
			fixes: map[string]fix{discardUnrouted: {}},
		},
		{
			name: "the topic looks like a command", problem: problem{kind: admin.KindUnrouted, topic: "-a' $(false)\npostrider pause bystander"},
			stage: func(f *fixture) { f.enqueue("-a' $(false)\npostrider pause bystander", "good-1") },
			fixes: map[string]fix{discardUnrouted: {}},
		},
		{
			name: "the topic was added late", problem: shopUnrouted,
			stage: func(f *fixture) {
				f.enqueue("sms", "good-1")
				addTopicLate(f, "shop", "sms")
			},
			fixes: map[string]fix{
				replayUnrouted:  {changes: states{"shop/good-1": sent}},
				discardUnrouted: {changes: states{"shop/good-1": admin.Skipped}},
			},
		},
		{
			name: "an earlier version has changed the topics", problem: problem{kind: "unrecorded", route: "shop"},
			stage: func(f *fixture) {
				f.serve("shop", "mail")
				f.enqueue("sms", "good-1")
				f.enqueue("mail", "good-2")
				f.await(states{"shop/good-2": sent})
				f.stop("shop")
				f.exec(`UPDATE postrider_cursor SET topics = '["mail","sms"]', topics_from = pos, coverage = '' WHERE route = 'shop'`)
				f.serve("shop", "mail", "sms")
			},
			shows: map[string][]string{"list --route --state unknown": {"good-1"}},
		},
		{
			name: "the topic has moved with unread messages", problem: shopUnrouted,
			stage: settled(func(f *fixture) {
				dropUnread(f)
				f.start = relay.StartNow
				f.serve("texts", "sms")
			}),
			fixes: map[string]fix{
				"replay --route --state skipped,unrouted --dropped unsent --topic": {
					between: states{"texts/good-1": sent}, then: "discard --state unrouted --topic --dropped sent",
					changes: states{"shop/good-1": admin.Skipped},
				},
			},
		},
		{
			name: "the topic was removed with unsent messages", stage: settled(dropRetrying), problem: shopFailed,
			fixes: map[string]fix{"retry --route --state failed --dropped unsent": {before: addTopicAgain, changes: states{"shop/bad-1": sent}}},
		},
		{
			name: "the topic has moved with unsent messages", problem: shopFailed,
			stage: settled(func(f *fixture) {
				dropRetrying(f)
				addTopicLate(f, "texts", "sms")
			}),
			fixes: map[string]fix{
				"replay --route --state skipped,unrouted --dropped unsent": {
					between: states{"texts/bad-1": sent}, then: discardSent, changes: states{"shop/bad-1": discarded},
				},
			},
		},
		{
			name: "another route has sent the messages", problem: shopFailed,
			stage: settled(func(f *fixture) {
				f.serve("texts", "sms")
				dropRetrying(f)
				f.await(states{"texts/bad-1": sent})
			}),
			fixes: map[string]fix{
				discardSent: {changes: states{"shop/bad-1": discarded}},
				"retry --route --state failed --dropped sent": {before: addTopicAgain, changes: states{"shop/bad-1": sent}},
			},
		},
		{
			name: "another route is going to send the messages", problem: shopFailed,
			stage: settled(func(f *fixture) {
				f.answer("texts", errRetryable)
				f.serve("texts", "sms")
				dropRetrying(f)
				f.answer("shop", errPermanent)
				f.enqueue("mail", "bad-2")
				f.await(states{"texts/bad-1": retrying, "shop/bad-2": failed})
			}),
			shows: map[string][]string{
				"list --route --state failed --dropped waiting": {"bad-1"},
				"list --route --state failed --group":           {"the order is invalid"},
			},
		},
		{
			name: "the topic was removed with scheduled messages", stage: settled(dropScheduled), problem: shopDropped,
			fixes: map[string]fix{"discard --route --state scheduled --topic": {changes: states{"shop/later-1": discarded}}},
		},
		{
			name: "the topic has moved with scheduled messages", problem: shopDropped,
			stage: settled(func(f *fixture) {
				dropScheduled(f)
				addTopicLate(f, "texts", "sms")
			}),
			fixes: map[string]fix{
				"replay --route --state skipped --dropped unsent --topic": {
					between: states{"texts/later-1": scheduled},
					then:    "discard --route --state scheduled --topic --dropped waiting", changes: states{"shop/later-1": discarded},
				},
			},
		},
	}
}
