package memstore

import (
	"cmp"
	"context"
	"slices"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/outbox"
)

// BlockedKeys returns the keys that have blocked messages. It implements admin.KeyReader.
func (a *Admin) BlockedKeys(_ context.Context, route string, only []string, limit int) (admin.BlockedKeys, error) {
	a.store.mu.Lock()
	defer a.store.mu.Unlock()
	keys, firsts := []admin.BlockedKey{}, map[[2]string]int64{}
	for at, c := range a.store.cursors {
		if route != "" && route != at.route {
			continue
		}
		heads := c.heads()
		for key, l := range c.keys {
			if len(l.blocked) == 0 || len(only) > 0 && !slices.Contains(only, key) {
				continue
			}
			k := admin.BlockedKey{Route: at.route, Key: key, Waiting: int64(len(l.blocked)), Since: l.blocked[0].message.CreatedAt}
			if head := heads[key]; head != nil {
				k.Head = &admin.Item{Ref: admin.Ref{Route: at.route, Place: admin.Place{Shard: at.shard, Seq: head.seq}}}
			}
			keys, firsts[[2]string{k.Route, key}] = append(keys, k), l.blocked[0].arrival
		}
	}
	slices.SortFunc(keys, func(x, y admin.BlockedKey) int {
		return cmp.Or(x.Since.Compare(y.Since), cmp.Compare(x.Route, y.Route),
			cmp.Compare(firsts[[2]string{x.Route, x.Key}], firsts[[2]string{y.Route, y.Key}]), cmp.Compare(x.Key, y.Key))
	})
	return admin.BlockedKeys{Keys: keys[:min(len(keys), limit)], Total: int64(len(keys))}, nil
}

// countHeld adds the keys that messages of a state hold, and the messages behind them, each up to upTo.
func (c *cursor) countHeld(r *admin.RouteStatus, state outbox.State, upTo int) {
	keys, messages := 0, 0
	for key, head := range c.heads() {
		if head.state == state && head.holds() {
			keys++
			messages += len(c.keys[key].blocked)
		}
	}
	r.HeldBy(state).Add(int64(min(keys, upTo)), int64(min(messages, upTo)), upTo)
}

// heads returns, by key, the first message for which blocked ones wait.
func (c *cursor) heads() map[string]*parked {
	heads := map[string]*parked{}
	for _, p := range c.parked {
		if first := heads[p.message.Key]; p.blocksParked() && (first == nil || p.arrival < first.arrival) {
			heads[p.message.Key] = p
		}
	}
	return heads
}
