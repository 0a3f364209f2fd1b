package coverage

import (
	"context"
	"slices"

	"github.com/postrider/postrider/internal/contract"
)

// ReadTopicHistory implements contract.TopicHistoryReader for all stores.
func ReadTopicHistory(ctx context.Context, r Reader, route string) (contract.TopicHistory, error) {
	cursors, err := ReadCursors(ctx, r, AllShards, []string{route})
	if err != nil {
		return nil, err
	}
	return func(shard int, seq int64, topic string) bool {
		return slices.ContainsFunc(cursors, func(c *Cursor) bool { return c.Shard == shard && c.tookSince(seq, topic) })
	}, nil
}

// tookSince reports whether the route took the topic at this number or a later one. Where its topics
// were not recorded, it may have taken any.
func (c *Cursor) tookSince(seq int64, topic string) bool {
	r := &c.record
	numbers := slices.Concat(r.Read, r.StartNow, r.Owed).of(topic).Union(r.Unknown.numbers())
	return numbers.Overlaps(Range{seq, End}) || c.Takes(topic)
}
