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
type dropped map[string]map[string]int64

// count adds one cursor. It runs a query only if the route has lost a topic.
func (d dropped) count(ctx context.Context, r coverage.Reader, c *coverage.Cursor, limit int) error {
	if c.Former() == nil {
		return nil
	}
	if d[c.Route] == nil {
		d[c.Route] = map[string]int64{}
	}
	groups, err := r.Scheduled(ctx, c.Shard, c.Route, limit)
	for _, g := range groups {
		if !c.Takes(g.Topic) {
			d[c.Route][g.Topic] += g.All
		}
	}
	return err
}

func (d dropped) findings(route string) (all []admin.Finding) {
	for _, topic := range slices.Sorted(maps.Keys(d[route])) {
		all = append(all, admin.Finding{Kind: "dropped", Bad: true, Route: route,
			Text: fmt.Sprintf("it no longer takes topic %s, whose scheduled messages will fail at their time: at least %d", topic, d[route][topic]),
			Next: "add the topic to the route again, until they are sent\n" +
				"postrider discard --route " + shellword.Quote(route) + " --state scheduled --topic " + shellword.Quote(topics.Escape(topic)) + "    # if nobody needs them, or another route has them"})
	}
	return all
}
