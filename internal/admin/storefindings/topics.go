package storefindings

import (
	"strings"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/internal/text/topics"
)

// Unchecked means that the search for unrouted messages has not reached the older ones.
func Unchecked() admin.Finding {
	f := admin.Finding{Kind: "unchecked", Title: "the search for unrouted messages is not finished"}
	f = withSteps(f, phrase.Say("Wait. A running relay checks the older messages in the background."))
	return withText(f, phrase.Fact("A message is unrouted if no route subscribes to its topic."), phrase.Fact("None of the newest messages is, but older ones have not been checked yet."))
}

// Unrecorded means that a route has messages in the state admin.Unknown.
func Unrecorded(route string) admin.Finding {
	f := admin.Finding{Kind: "unrecorded", Route: route, Title: "it is not known whether some older messages were sent"}
	f = withSteps(f, phrase.Say("If the route got a new topic back then, set retention.sent: keep, and check whether its consumers miss these messages."),
		phrase.Run("list "+cmdline.Flag("route", route)+" --state unknown", "shows them"),
		phrase.Say("To send them, run replay with the same flags and --topic. Those that were sent before then arrive twice."))
	return withText(f, phrase.Fact("An earlier version of Postrider changed the route's topics, and did not record which messages it had sent."),
		phrase.Fact("Retention deletes them like sent messages, so any unsent ones are then lost."))
}

// Printed is for a stdout: route whose topics no other route subscribes to.
func Printed(route string, patterns []string) admin.Finding {
	f := admin.Finding{Kind: "printed", Route: route, Title: "it only prints " + phrase.List(patterns) + ", so these messages are never deleted"}
	f = withSteps(f, phrase.Say("If printing is their delivery, add delete_printed: true to the route and restart its relay. Otherwise add a route that sends them."))
	return withText(f, phrase.Fact("Printing to stdout does not count as delivery, so retention keeps them and the outbox grows."))
}

// Scheduled is for scheduled messages of a topic that was removed from their route. heir is a route
// that subscribes to the topic now. It may be empty.
func Scheduled(route, topic, heir string, messages int64) admin.Finding {
	f := admin.Finding{Kind: "dropped", Bad: true, Route: route, Title: "scheduled messages of the removed topic " + phrase.Name(topic) + " will fail"}
	ofTopic := " " + cmdline.Flag("topic", topics.Escape(topic))
	discard := "discard " + cmdline.Flag("route", route) + " --state scheduled" + ofTopic
	if heir == "" {
		f = withSteps(f, phrase.Say("Add the topic to the route again, until these messages are sent."),
			phrase.Run(discard, "instead, if nobody needs them: they are never sent"))
	} else {
		f = withSteps(f,
			phrase.Say("Route "+heir+" now subscribes to the topic. Move the messages there with these two commands, in this order."),
			phrase.Run("replay "+cmdline.Flag("route", heir)+" --state skipped --dropped unsent"+ofTopic, "schedules those that no other route has yet"),
			phrase.Run(discard+" --dropped waiting", "only those that another route is going to send: route "+route+" never sends them"))
	}
	return withText(f, phrase.Figure("The route no longer subscribes to the topic, but still has at least "+phrase.Count(messages, "scheduled message")+" of it."),
		phrase.Fact("Each fails when it is due, and is then kept as failed."))
}

// Subscriber is a running relay with the topics that it has for a route.
type Subscriber struct {
	Relay  string
	Topics []string
}

// longestRollout is Kubernetes' default of progressDeadlineSeconds, as for the other settings.
const longestRollout = 10 * time.Minute

// Rollout is for a route whose running relays have different topics.
func Rollout(route string, relays []Subscriber, since, now time.Time) admin.Finding {
	age := admin.Age(since, now)
	f := admin.Finding{Kind: admin.KindMixed, Bad: age > longestRollout, Route: route, Since: since}
	f.Title = "its relays have subscribed to different topics for " + admin.Short(age)
	f = withSteps(f, phrase.Say("If a rollout is under way, finish it. Otherwise give all relays of the route the same topics."))
	var parts []string
	for _, r := range relays {
		parts = append(parts, r.Relay+" has "+strings.Join(r.Topics, ","))
	}
	return withText(f, phrase.Fact("No message is skipped, but some may wait for a relay that has their topic."), phrase.About(phrase.List(parts), "Now "+phrase.List(parts)+"."))
}

// GracePeriod is for topics that no running relay of the route has any more. Their messages fail after left.
func GracePeriod(route string, patterns []string, since time.Time, left time.Duration, blocksKeys bool) admin.Finding {
	f := admin.Finding{Kind: admin.KindMixed, Route: route, Since: since, Title: "its relays no longer subscribe to " + phrase.List(patterns)}
	f = withSteps(f, phrase.Say("If you removed the topics by mistake, roll back that deploy now. Otherwise wait."))
	keys := "Meanwhile, they do not block their keys."
	if blocksKeys {
		keys = "Meanwhile, they block their keys."
	}
	return withText(f, phrase.Figure("Unsent messages of these topics wait about "+admin.Short(left)+" more, in case you roll back the deploy."), phrase.Fact(keys),
		phrase.Fact("Afterwards they are kept as failed or unrouted, until you send or discard them."))
}
