package admin

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/storage/numset"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/outbox"
)

func (messageSource) takes(action Action) ([]outbox.State, error) { return action.Takes(), nil }

// messageChange is the change of messages.
type messageChange struct {
	*actionRun
	admin     *Admin
	freed     freedKeys
	revoked   revocations
	cancelled discarded   // nil unless the action is a discard on several routes
	at        foundIn     // the current shard
	order     *orderCheck // nil until a retry needs it
	postponed
}

func (a messageSource) begin(run *actionRun) change {
	c := &messageChange{actionRun: run, admin: a.Admin, freed: freedKeys{}, revoked: revocations{}}
	if r := run.request; r.Action == Discard && r.Filter.Route == "" && len(run.layout.Routes) > 1 {
		c.cancelled = discarded{}
	}
	return c
}

func (c *messageChange) apply(ctx context.Context, end Ref, items []Item) error {
	a, r, result, layout := c.admin, c.request, c.result, &c.layout
	if at := (foundIn{end.Route, end.Shard}); at != c.at {
		if err := c.discardBlockers(ctx); err != nil {
			return err
		}
		c.at = at
	}
	op := Operation{Action: r.Action, Route: end.Route, Shard: end.Shard}
	touched := make([]Touched, 0, len(items))
	unread, err := a.cannotDiscardUnread(ctx, op, items)
	if err != nil {
		return err
	}
	for i := range items {
		left := r.Action.refuses(&items[i], layout.Now)
		if left == "" && unread && pendingUnparked(items[i]) {
			left = "no relay has read this shard for the route yet; until one has, its messages cannot be discarded"
		}
		if left == "" && !r.IncludeExpired && r.Action.revives(&items[i], layout.Now) {
			left = "it expired " + Short(Age(items[i].Expires, layout.Now)) + " ago"
			result.SkippedExpired++
		}
		neverSent := items[i].State == NoRoute || items[i].Dropped == FateUnsent
		if left == "" && r.Action == Replay && !r.Force && !neverSent {
			if left = layout.forgotten(&items[i]); left != "" {
				result.Forgotten++
			}
		}
		if left == "" && r.Among != nil && !r.Among.has(r.Among.messages, &items[i]) {
			if !r.Among.has(r.Among.givenUp, &items[i]) {
				continue
			}
			if !isGivenUp(&items[i]) {
				left = "it was retried after the messages were counted"
			}
		}
		if left == "" {
			op.Seqs = append(op.Seqs, items[i].Seq)
			if r.DryRun {
				result.Found.add(r.Action, &items[i])
			}
		}
		touched = append(touched, Touched{Item: items[i], Left: left})
	}
	result.Matched += int64(len(op.Seqs))
	if err := c.freed.read(ctx, a.store, op, touched); err != nil {
		return err
	}
	if err := c.checkOrder(ctx, touched); err != nil {
		return err
	}
	var page []*Touched
	for i := range touched {
		switch t := &touched[i]; {
		case t.Left != "":
		case r.Action == Discard && !r.DryRun && isBlocker(&t.Item):
			c.blockers = append(c.blockers, t)
		default:
			page = append(page, t)
		}
	}
	if r.Each != nil {
		c.unreported = append(c.unreported, touched)
	}
	err = c.change(ctx, page)
	if c.blockers == nil {
		c.reportWindows()
	}
	return err
}

// change does the action on messages of the current shard, and counts them.
func (c *messageChange) change(ctx context.Context, page []*Touched) (err error) {
	r, result := c.request, c.result
	op := Operation{Action: r.Action, Route: c.at.route, Shard: c.at.shard, KeepNotBefore: !r.SendEarly, KeepExpires: !r.IncludeExpired}
	unrouted := map[int64]bool{}
	for _, t := range page {
		op.Seqs, op.IDs = append(op.Seqs, t.Seq), append(op.IDs, t.ID)
		unrouted[t.Seq] = t.State == NoRoute || endedUnrouted(&t.Item)
	}
	var changed []int64
	if !r.DryRun && len(op.Seqs) > 0 {
		changed, err = c.admin.changeStore(ctx, op, unrouted, c.entry)
		if result.Changed += int64(len(changed)); err != nil {
			return err
		}
	}
	result.Counts.detach()
	for _, t := range page {
		if r.Action == Discard && len(changed) > 0 && pendingUnparked(t.Item) {
			c.revoked[c.at] = time.Time{}
		}
		if t.Changed = slices.Contains(changed, t.Seq); !r.DryRun && !t.Changed {
			t.Left = "it is in flight, or its state has just changed"
			continue
		}
		result.Counts.add(r, t, c.layout.Now)
		result.Counts.addRoute(r.Action, &t.Item)
		result.Behind += c.freed.add(&t.Item)
		if c.cancelled != nil {
			c.cancelled.add(&t.Item)
		}
	}
	return nil
}

// finish ends the last shard, and waits for the relays whose leases a discard has revoked.
func (c *messageChange) finish(ctx context.Context, err error) error {
	if err == nil {
		err = c.discardBlockers(ctx)
	}
	c.reportWindows()
	c.cancelled.report(c.result)
	if err != nil {
		return err
	}
	return c.revoked.await(ctx, c.admin.store)
}

// cannotDiscardUnread reports whether a discard has pending messages on a shard that the route has never
// read. The store records a discard in the route's position, and only a relay knows where that begins.
func (a *Admin) cannotDiscardUnread(ctx context.Context, op Operation, items []Item) (bool, error) {
	if op.Action != Discard || op.Route == "" || !slices.ContainsFunc(items, pendingUnparked) {
		return false, nil
	}
	status, err := a.store.Status(ctx, StatusOptions{RoutesOnly: true})
	if err != nil {
		return false, err
	}
	route := status.Route(op.Route)
	return route != nil && !slices.ContainsFunc(route.Shards, func(s ShardStatus) bool { return s.Shard == op.Shard }), nil
}

// refuses says why the action does not accept the message in its present state. It returns
// an empty string if the action accepts it.
func (a Action) refuses(item *Item, now time.Time) string {
	all := a.Takes()
	switch {
	case item.Expires.Equal(stored.ErasedExpires):
		return "it is erased"
	case item.Route == "" && a != Discard:
		return "it was never routed: add its topic to a route and replay it"
	case !slices.Contains(all, item.State):
		return fmt.Sprintf("its state is %s, and %s works only on these states: %s", item.State, a, join(all))
	case item.Error != "" && (a == Replay || item.Route == ""):
		return item.Error // the store says why it is out of reach
	case item.Wait.Reason == waits.Succeeded:
		return "its call has succeeded"
	case a == Retry && item.Wait.Reason.IsLeftCall() && item.DueAt.After(now):
		return "its call may still be running, so a retry could run it twice at once"
	case a == Retry && item.Wait.Reason == waits.Incomplete:
		return "its handler has committed only a part of its work, and the inbox keeps it from running again: complete the work by hand, and discard the message"
	case a == Retry && pendingUnparked(*item):
		return "it is pending, so a relay will send it without a retry"
	case a == Retry && endedUnrouted(item):
		return "it was never routed: add its topic to a route and replay it"
	case a == Release && !item.Holds && item.State == outbox.StateRetrying && item.Key != "":
		return "it is still retried, and release takes only a message that blocks its key after a failure or in a long retry"
	case a == Release && !item.Holds:
		return "it does not block its key"
	}
	return ""
}

// endedUnrouted reports whether the message expired or was discarded while it was unrouted.
func endedUnrouted(item *Item) bool {
	return (item.State == outbox.StateExpired || item.State == outbox.StateDiscarded) && item.ChangedAt.IsZero()
}

// forgotten says why the message may have its effect again if it is replayed. It returns an
// empty string if the consumers of its route still remember it.
func (l *Layout) forgotten(item *Item) string {
	remember, ends := l.InboxRetention[item.Route]
	due := stored.EarliestSend(item.CreatedAt, item.NotBefore)
	switch {
	case !ends || !stored.MayBeForgotten(due, l.Now, remember):
		return ""
	case remember <= stored.NoInbox:
		return "not all consumers of the route have an inbox: they may handle it twice"
	}
	return fmt.Sprintf("it is %s old, but the route's consumers remember messages for %s: they may handle it twice", Short(Age(due, l.Now)), Short(remember))
}

// pendingUnparked reports whether the message is unread or in a relay's memory. Discarding it revokes the
// lease on its shard.
func pendingUnparked(item Item) bool {
	return item.State == outbox.StatePending && item.ChangedAt.IsZero()
}

// revocations has the leases that a discard has revoked, each with its end once that is known.
type revocations map[foundIn]time.Time

// await waits until each lease has expired or been replaced.
func (all revocations) await(ctx context.Context, store Store) error {
	for len(all) > 0 {
		for at, known := range all {
			end, err := store.RevokedUntil(ctx, at.route, at.shard)
			if err != nil {
				return fmt.Errorf("wait until the relays have dropped the discarded messages: %w", err)
			}
			if all[at] = end; end.IsZero() || !known.IsZero() && !end.Equal(known) {
				delete(all, at)
			}
		}
		if len(all) > 0 && !backoff.Pause(ctx, 100*time.Millisecond) {
			return fmt.Errorf("wait until the relays have dropped the discarded messages: %w", ctx.Err())
		}
	}
	return nil
}

// freedKeys counts the blocked messages that one release or discard lets go.
type freedKeys map[routeKey]*freedKey

type routeKey struct{ route, key string }

// freedKey is a key that was blocked when the action reached it.
type freedKey struct {
	head    Place
	waiting int64 // without those that the action has discarded
	free    bool  // the action has released or discarded the head
}

// read looks up the keys of an operation's messages. It must precede the change, after which a relay
// sends the blocked messages.
func (f freedKeys) read(ctx context.Context, reader KeyReader, op Operation, touched []Touched) error {
	if (op.Action != Release && op.Action != Discard) || op.Route == "" {
		return nil
	}
	var keys []string
	for i := range touched {
		if m := &touched[i]; m.Left == "" && mayBlock(&m.Item) && f[routeKey{op.Route, m.Key}] == nil {
			keys = append(keys, m.Key)
		}
	}
	if len(keys) == 0 {
		return nil
	}
	slices.Sort(keys)
	found, err := reader.BlockedKeys(ctx, op.Route, slices.Compact(keys), MaxLimit)
	for _, k := range found.Keys {
		at := routeKey{k.Route, k.Key}
		if f[at] == nil && k.Head != nil {
			f[at] = &freedKey{head: k.Head.Place, waiting: k.Waiting}
		}
	}
	return err
}

// add notes a changed message, and returns by how much it changes the number of freed messages.
func (f freedKeys) add(m *Item) int64 {
	k := f[routeKey{m.Route, m.Key}]
	switch {
	case k == nil:
	case m.Place == k.head:
		k.free = true
		return k.waiting
	case m.State == outbox.StateBlocked && k.waiting > 0:
		k.waiting--
		if k.free {
			return -1
		}
	}
	return 0
}

// mayBlock reports whether blocked messages can be waiting behind the message.
func mayBlock(m *Item) bool {
	switch m.State {
	case outbox.StateRetrying, outbox.StateBlocked, outbox.StatePending:
		return m.Key != "" && !pendingUnparked(*m)
	}
	return m.Holds
}

// discarded remembers the messages of a discard on each route. A message has one state on each route, so a
// discard without a route may be meant for a failure on one, and also cancel the message on another.
type discarded map[int]map[string]*discardedOn // by shard and route

// discardedOn has the numbers of one shard and route. A retrying message can be in two of the sets.
type discardedOn struct {
	failed   numset.Set
	rejected numset.Set // retrying after a failed attempt
	sendable numset.Set // the route would send it without an operator
}

func (d discarded) add(m *Item) {
	if d[m.Shard] == nil {
		d[m.Shard] = map[string]*discardedOn{}
	}
	on := d[m.Shard][m.Route]
	if on == nil {
		on = &discardedOn{}
		d[m.Shard][m.Route] = on
	}
	switch m.State {
	case outbox.StateFailed:
		on.failed.Add(m.Seq, m.Seq)
	case outbox.StateRetrying:
		on.sendable.Add(m.Seq, m.Seq)
		if m.Attempts > 0 {
			on.rejected.Add(m.Seq, m.Seq)
		}
	case outbox.StatePending, outbox.StateBlocked, outbox.StateScheduled:
		on.sendable.Add(m.Seq, m.Seq)
	}
}

// report sets Counts.FailedElsewhere and FailedOn of the result.
func (d discarded) report(result *Result) {
	counts, failedOn := map[string]int64{}, map[string][]outbox.State{}
	for _, routes := range d {
		failing := failingRoutes(routes)
		for route, on := range routes {
			for seq := range on.sendable.All() {
				found := false
				for _, other := range failing {
					state := routes[other].failure(seq)
					if other == route || state == "" {
						continue
					}
					found = true
					if !slices.Contains(failedOn[other], state) {
						failedOn[other] = append(failedOn[other], state)
						slices.Sort(failedOn[other])
					}
				}
				if found {
					counts[route]++
				}
			}
		}
	}
	if len(counts) > 0 {
		result.Counts.FailedElsewhere, result.FailedOn = counts, failedOn
	}
}

// failingRoutes returns the routes on which any message has failed or was rejected.
func failingRoutes(routes map[string]*discardedOn) []string {
	return slices.DeleteFunc(slices.Collect(maps.Keys(routes)), func(name string) bool {
		return routes[name].failed.Empty() && routes[name].rejected.Empty()
	})
}

// failure returns the state of a message that has failed or was rejected. It is empty for any other.
func (on *discardedOn) failure(seq int64) outbox.State {
	switch {
	case on.failed.Has(seq):
		return outbox.StateFailed
	case on.rejected.Has(seq):
		return outbox.StateRetrying
	}
	return ""
}
