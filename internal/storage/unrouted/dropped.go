package unrouted

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/storefindings"
	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/internal/storage/routenames"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/outbox"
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

func (d dropped) findings(route string, names routenames.Names) (all []admin.Finding) {
	for _, topic := range slices.Sorted(maps.Keys(d[route])) {
		t := d[route][topic]
		f := storefindings.Scheduled(names.Current(route), topic, names.Current(t.heir), t.messages)
		f.Route = route // package admin translates it, but not the advice
		all = append(all, f)
	}
	return all
}

var fateNames = map[coverage.Fate]admin.Fate{
	coverage.Unsent: admin.FateUnsent, coverage.Waiting: admin.FateWaiting, coverage.SentElsewhere: admin.FateSent,
}

// SetFates sets Item.Dropped in the result of a scan. Unless the filter asks for it, only failed messages
// get it, so other scans run no query.
func SetFates(ctx context.Context, r coverage.Reader, s admin.Scan, items []admin.Item) error {
	var asked []*admin.Item
	for i := range items {
		if mayBeDropped(&items[i], s.Filter.Dropped != "") {
			asked = append(asked, &items[i])
		}
	}
	if len(asked) == 0 {
		return nil
	}
	shard, err := coverage.ReadShard(ctx, r, s.Shard)
	if err != nil {
		return err
	}
	fates := shard.Fates(r, coverage.Range{asked[0].Seq, asked[len(asked)-1].Seq})
	for _, m := range asked {
		v, err := fates.Of(ctx, m.Route, m.Seq, m.Topic)
		if err != nil {
			return err
		}
		switch {
		case m.State == outbox.StateFailed: // its error says that it was dropped, even if the records no longer do
			m.Dropped = cmp.Or(fateNames[v.Fate], admin.FateUnsent)
		case m.State != outbox.StateScheduled || v.DroppedBy:
			m.Dropped = fateNames[v.Fate]
		}
	}
	return nil
}

func mayBeDropped(m *admin.Item, filtered bool) bool {
	switch m.State {
	case outbox.StateFailed:
		return m.Wait.Reason == waits.TopicDropped
	case outbox.StateScheduled, admin.Skipped, admin.NoRoute:
		return filtered
	}
	return false
}

// countFates adds one cursor to RouteStatus.Dropped. It runs a query only if the route has failed messages
// and has lost a topic.
func countFates(ctx context.Context, r coverage.Reader, route *admin.RouteStatus, shard *coverage.Shard, c *coverage.Cursor, limit int) error {
	if route == nil || !c.LostTopics() {
		return nil
	}
	if failed, _ := route.Count(outbox.StateFailed); failed == 0 {
		return nil
	}
	d := cmp.Or(route.Dropped, &admin.Dropped{})
	complete, err := shard.EachDropped(ctx, r, c, limit, func(v coverage.Verdict) {
		route.Dropped = d
		switch {
		case v.Fate == coverage.SentElsewhere:
			d.Sent, d.SentBy = d.Sent+1, withName(d.SentBy, v.Route)
		case v.Fate == coverage.Waiting:
			d.Waiting++
		case v.Route != "":
			d.Unsent, d.Skipped, d.SkippedBy = d.Unsent+1, d.Skipped+1, withName(d.SkippedBy, v.Route)
		default:
			d.Unsent++
		}
	})
	d.AtLeast = d.AtLeast || !complete
	return err
}

// withName adds a name to a sorted set.
func withName(names []string, name string) []string {
	i, found := slices.BinarySearch(names, name)
	if found {
		return names
	}
	return slices.Insert(names, i, name)
}
