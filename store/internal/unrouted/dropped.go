package unrouted

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/db/coverage"
	"github.com/postrider/postrider/internal/text/shellword"
	"github.com/postrider/postrider/internal/text/topics"
)

// dropped counts the scheduled messages whose topic their route no longer takes, by route and topic.
type dropped map[string]map[string]droppedTopic

type droppedTopic struct {
	messages int64
	heir     string // a route that takes the topic now; may be empty
}

// count adds one cursor. It runs a query only if the route has lost a topic.
func (d dropped) count(ctx context.Context, r coverage.Reader, shard *coverage.Shard, c *coverage.Cursor, limit int) error {
	if c.Former() == nil {
		return nil
	}
	if d[c.Route] == nil {
		d[c.Route] = map[string]droppedTopic{}
	}
	groups, err := r.Scheduled(ctx, c.Shard, c.Route, limit)
	for _, g := range groups {
		if !c.Takes(g.Topic) {
			d[c.Route][g.Topic] = droppedTopic{d[c.Route][g.Topic].messages + g.All, shard.Heir(g.Topic)}
		}
	}
	return err
}

func (d dropped) findings(route string) (all []admin.Finding) {
	for _, topic := range slices.Sorted(maps.Keys(d[route])) {
		all = append(all, admin.Finding{Kind: "dropped", Bad: true, Route: route,
			Text: fmt.Sprintf("it no longer takes topic %s, whose scheduled messages will fail at their time: at least %d", topic, d[route][topic].messages),
			Next: d[route][topic].steps(route, topic)})
	}
	return all
}

func (t droppedTopic) steps(route, topic string) string {
	ofTopic := " --topic " + shellword.Quote(topics.Escape(topic))
	discard := "postrider discard --route " + shellword.Quote(route) + " --state scheduled" + ofTopic
	if t.heir == "" {
		return "add the topic to the route again, until they are sent\n" + discard + "    # if nobody needs them: no route will send them"
	}
	return "postrider replay --route " + shellword.Quote(t.heir) + " --state skipped --dropped unsent" + ofTopic + "    # schedules those that no route has\n" +
		discard + " --dropped waiting    # only those that another route is going to send"
}
