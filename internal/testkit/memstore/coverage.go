package memstore

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/internal/text/topics"
	"github.com/postrider/postrider/outbox"
)

// Coverage gives the relay access to the record of which topics each route has read. The result has
// an internal type.
func (s *Store) Coverage() coverage.Tables { return coverageTables{s, false} }

// coverageTables implements coverage.Tables, and coverage.Writer while the Store is locked.
type coverageTables struct {
	store  *Store
	locked bool
}

// coverage is for a caller that holds mu.
func (s *Store) coverage() coverageTables { return coverageTables{s, true} }

func (t coverageTables) lock() (unlock func()) {
	if t.locked {
		return func() {}
	}
	t.store.mu.Lock()
	return t.store.mu.Unlock
}

func (t coverageTables) Write(_ context.Context, fn func(coverage.Writer) error) error {
	defer t.lock()()
	return fn(t.store.coverage())
}

func (t coverageTables) Cursors(_ context.Context, shard int, routes []string) (all []*coverage.Cursor, _ error) {
	defer t.lock()()
	for at, c := range t.store.cursors {
		if (at.shard == shard || shard == coverage.AllShards) && (routes == nil || slices.Contains(routes, at.route)) {
			all = append(all, c.covered(at))
		}
	}
	slices.SortFunc(all, func(a, b *coverage.Cursor) int {
		return cmp.Or(cmp.Compare(a.Route, b.Route), cmp.Compare(a.Shard, b.Shard))
	})
	return all, nil
}

func (c *cursor) covered(at cursorKey) *coverage.Cursor {
	now := time.Now()
	return &coverage.Cursor{Route: at.route, Shard: at.shard, Topics: c.topics, TopicsFrom: c.topicsFrom, Started: c.started, Pos: c.pos, To: c.to,
		Unsettled: coverage.SetOf(c.unsettled), Held: c.owner != "" && now.Before(c.expires), Now: now.UnixMicro(), Stored: c.coverage}
}

// takesTopic reports whether the last lease read the topic.
func (c *cursor) takesTopic(topic string) bool { return topics.Match(c.topics, topic) }

func (t coverageTables) Shard(_ context.Context, shard int) (coverage.ShardRow, error) {
	defer t.lock()()
	return coverage.ShardRow{Stored: t.store.shardCoverage[shard], Tail: int64(len(t.store.shards[shard])), Now: time.Now().UnixMicro()}, nil
}

// committed yields the messages in the range, with their topics.
func (t coverageTables) committed(shard int, in coverage.Range) iter.Seq2[string, coverage.Message] {
	return func(yield func(string, coverage.Message) bool) {
		defer t.lock()()
		log, now := t.store.shards[shard], time.Now()
		for n := max(in[0], 1); n <= min(in[1], int64(len(log))); n++ {
			m := &log[n-1].message
			if log[n-1].tx.state == txCommitted && !yield(m.Topic, coverage.Message{Seq: n, CreatedAt: m.CreatedAt.UnixMicro(), Expired: expired(m, now)}) {
				return
			}
		}
	}
}

func (t coverageTables) Topics(_ context.Context, shard int, in coverage.Range, limit int) ([]coverage.Group, error) {
	groups := map[string]coverage.Group{}
	for topic, m := range t.committed(shard, in) {
		g := groups[topic]
		g.Topic, g.Range, g.All, g.Newest = topic, coverage.Range{cmp.Or(g.Range[0], m.Seq), m.Seq}, g.All+1, max(g.Newest, m.CreatedAt)
		if !m.Expired {
			g.Unexpired++
		}
		if groups[topic], limit = g, limit-1; limit == 0 {
			break
		}
	}
	return slices.Collect(maps.Values(groups)), nil
}

func (t coverageTables) Messages(_ context.Context, shard int, in coverage.Range, topic string, each func(coverage.Message)) error {
	for of, m := range t.committed(shard, in) {
		if of == topic {
			each(m)
		}
	}
	return nil
}

func (t coverageTables) Scheduled(_ context.Context, shard int, route string, limit int) (groups []coverage.Group, _ error) {
	defer t.lock()()
	for _, p := range cmp.Or(t.store.cursors[cursorKey{route, shard}], &cursor{}).parked {
		if p.state == outbox.StateScheduled && len(groups) < limit {
			groups = append(groups, coverage.Group{Topic: p.message.Topic, All: 1})
		}
	}
	return groups, nil
}

// eachParked calls each for a route's parked messages in the order of their numbers, until it returns false.
func (t coverageTables) eachParked(shard int, route string, each func(coverage.Parked) bool) {
	defer t.lock()()
	rows := cmp.Or(t.store.cursors[cursorKey{route, shard}], &cursor{}).parked
	for _, seq := range slices.Sorted(maps.Keys(rows)) {
		p := rows[seq]
		dropped := p.state == outbox.StateFailed && p.err.Reason == waits.TopicDropped
		if !each(coverage.Parked{Seq: seq, Topic: p.message.Topic, State: p.state, Dropped: dropped, Replay: p.message.Replay != 0}) {
			return
		}
	}
}

func (t coverageTables) Parked(_ context.Context, shard int, route string, in coverage.Range, each func(coverage.Parked)) error {
	t.eachParked(shard, route, func(p coverage.Parked) bool {
		if in[0] <= p.Seq && p.Seq <= in[1] {
			each(p)
		}
		return p.Seq < in[1]
	})
	return nil
}

func (t coverageTables) Failed(_ context.Context, shard int, route string, limit int, each func(coverage.Parked)) error {
	t.eachParked(shard, route, func(p coverage.Parked) bool {
		if p.State == outbox.StateFailed {
			each(p)
			limit--
		}
		return limit > 0
	})
	return nil
}

func (t coverageTables) Names(context.Context) (string, error) {
	defer t.lock()()
	return t.store.names, nil
}

func (t coverageTables) SaveNames(_ context.Context, names string) error {
	t.store.names = names
	return nil
}

func (coverageTables) LockNames(context.Context) error                  { return nil }
func (coverageTables) LockCursors(context.Context, int, []string) error { return nil }
func (coverageTables) LockShard(context.Context, int) error             { return nil }

func (t coverageTables) SaveCursor(_ context.Context, v *coverage.Cursor) error {
	t.store.cursors[cursorKey{v.Route, v.Shard}].coverage = v.Stored
	return nil
}

func (t coverageTables) SaveTopics(_ context.Context, v *coverage.Cursor) error {
	c := t.store.cursors[cursorKey{v.Route, v.Shard}]
	c.topics, c.topicsFrom, c.token = v.Topics, v.TopicsFrom, c.token+1
	return nil
}

func (t coverageTables) Outdate(_ context.Context, v *coverage.Cursor) error {
	t.store.cursors[cursorKey{v.Route, v.Shard}].outdated = true
	return nil
}

func (t coverageTables) SaveShard(_ context.Context, shard int, stored string) error {
	t.store.shardCoverage[shard] = stored
	return nil
}

// TopicHistory lets package dashboard hide the payloads of a route's former topics.
func (a *Admin) TopicHistory(ctx context.Context, route string) (contract.TopicHistory, error) {
	a.store.mu.Lock()
	defer a.store.mu.Unlock()
	return coverage.ReadTopicHistory(ctx, a.store.coverage(), route)
}
