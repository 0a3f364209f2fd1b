package unrouted

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/db/coverage"
	"github.com/postrider/postrider/internal/text/shellword"
	"github.com/postrider/postrider/internal/text/topics"
)

// AddStatus adds the unrouted messages, the stored retention, and rollouts of topics. s has its routes
// and relays already.
func AddStatus(ctx context.Context, r coverage.Reader, o admin.StatusOptions, s *admin.Status) error {
	byTopic, unknown, rollouts, complete := map[string]admin.Unrouted{}, map[string]bool{}, map[string]*coverage.Cursor{}, true
	scheduled := dropped{}
	printed := map[string][]string{} // topics by route
	for number := range s.Shards {
		shard, err := coverage.ReadShard(ctx, r, number)
		if err != nil {
			return err
		}
		all, err := count(ctx, r, o, shard, byTopic)
		if err != nil {
			return err
		}
		complete = complete && all
		maps.Copy(printed, shard.OnlyPrinted())
		for _, c := range shard.Cursors {
			if err := describe(ctx, r, s.Route(c.Route), c); err != nil {
				return err
			}
			if err := scheduled.count(ctx, r, shard, c, o.CountUpTo); err != nil {
				return err
			}
			if err := countFates(ctx, r, s.Route(c.Route), shard, c, o.CountUpTo); err != nil {
				return err
			}
			if len(c.Subscriptions()) > 1 {
				rollouts[c.Route] = c
			}
			if !unknown[c.Route] {
				if unknown[c.Route], err = shard.HasUnknown(ctx, r, c); err != nil {
					return err
				}
			}
		}
	}
	for _, topic := range slices.Sorted(maps.Keys(byTopic)) {
		u := byTopic[topic]
		u.AtLeast = !complete
		s.Unrouted = append(s.Unrouted, u)
	}
	if !complete && len(byTopic) == 0 {
		s.Found = append(s.Found, admin.Finding{Kind: "unchecked", Text: "only the newest messages have been checked for a route so far",
			Next: "wait: a running relay checks the others"})
	}
	for i := range s.Routes {
		name := s.Routes[i].Name
		s.Found = append(s.Found, scheduled.findings(name)...)
		if patterns := printed[name]; patterns != nil {
			s.Found = append(s.Found, printedNote(name, patterns))
		}
		if unknown[name] {
			s.Found = append(s.Found, admin.Finding{Kind: "unrecorded", Route: name,
				Text: "an earlier version changed its topics and did not record which messages it had sent; retention deletes them as before",
				Next: "postrider list --route " + shellword.Quote(name) + " --state unknown"})
		}
		if c := rollouts[name]; c != nil {
			s.Found = append(s.Found, rollout(s, c)...)
		}
	}
	return nil
}

// count adds the unrouted messages of one shard.
func count(ctx context.Context, r coverage.Reader, o admin.StatusOptions, shard *coverage.Shard, byTopic map[string]admin.Unrouted) (complete bool, err error) {
	routes := map[string]string{} // by topic
	return shard.FindUnrouted(ctx, r, o.CountUpTo, o.LookBack, func(g coverage.Group) {
		u := byTopic[g.Topic]
		if _, known := routes[g.Topic]; !known && u.Route == "" {
			routes[g.Topic] = shard.Debtor(g.Topic, g.Range)
			u.Route = routes[g.Topic]
		}
		u.Topic, u.Messages = g.Topic, u.Messages+g.Unexpired
		if newest := time.UnixMicro(g.Newest).UTC(); newest.After(u.Newest) {
			u.Newest = newest
		}
		byTopic[g.Topic] = u
	})
}

// longestRollout is Kubernetes' default of progressDeadlineSeconds, as for the other settings.
const longestRollout = 10 * time.Minute

// rollout describes a route with several subscriptions, unless its running relays agree and take all.
func rollout(s *admin.Status, c *coverage.Cursor) []admin.Finding {
	var parts, served []string
	var since, until int64
	for _, sub := range c.Subscriptions() {
		running := slices.DeleteFunc(slices.Sorted(maps.Keys(sub.Relays)), func(owner string) bool {
			return !slices.ContainsFunc(s.Relays, func(r admin.RelayStatus) bool { return r.Owner == owner })
		})
		if since = max(since, sub.Since); len(running) == 0 {
			until = max(until, sub.Until)
			continue
		}
		parts, served = append(parts, running[0]+" takes "+strings.Join(sub.Topics, ",")), append(served, sub.Topics...)
	}
	f := admin.Finding{Kind: admin.KindMixed, Route: c.Route, Since: time.UnixMicro(since).UTC()}
	dropped := slices.DeleteFunc(slices.Clone(c.Wanted()), func(p string) bool { return topics.Covers(served, []string{p}) })
	switch age := admin.Age(f.Since, s.At); {
	case len(parts) > 1:
		f.Text = fmt.Sprintf("for %s its relays take different topics, so messages may wait for the right one: %s", admin.Short(age), strings.Join(parts, ", "))
		f.Bad, f.Next = age > longestRollout, "finish the rollout, or give all its relays the same topics"
	case len(parts) == 1 && len(dropped) > 0:
		f.Text = fmt.Sprintf("its relays no longer take %s: such messages wait for a rollback, %s, and fail in about %s",
			strings.Join(dropped, ","), effectOnKeys(s, c, dropped), admin.Short(admin.Age(s.At, time.UnixMicro(until))))
		f.Next = "wait, if you removed the topics on purpose"
	default:
		return nil
	}
	return []admin.Finding{f}
}

// effectOnKeys says whether the messages of topics that no running relay takes block their keys.
func effectOnKeys(s *admin.Status, c *coverage.Cursor, patterns []string) string {
	live := coverage.Live{}
	for _, r := range s.Relays {
		live[r.Owner] = slices.Contains(r.Routes, c.Route)
	}
	route := s.Route(c.Route)
	holds := route != nil && route.OnFailure == "hold"
	if holds || topics.Covers(c.Ordered(live), patterns) {
		return "block their keys"
	}
	return "let their keys go on"
}
