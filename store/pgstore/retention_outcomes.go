package pgstore

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/db/coverage"
	"github.com/postrider/postrider/internal/numset"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/internal/sweep"
)

// errSentLate rolls a page back, because a relay has marked some of its messages meanwhile.
var errSentLate = errors.New("messages were sent late")

// cleanedPage is the result of cleanLogSQL.
type cleanedPage struct {
	rows                       int
	last, deleted, firstNeeded int64
}

// deletePage deletes those of the first messages of the page that have an outcome and are old enough.
func (c *Cleaner) deletePage(ctx context.Context, tx pgx.Tx, shard int, page sweep.Page, keep relay.Retention) (p cleanedPage, err error) {
	reader, limit := c.schema.coverage(tx), c.shards[shard].pageSize
	s, err := coverage.ReadShard(ctx, reader, shard)
	if err != nil {
		return p, err
	}
	in := coverage.Range{page.After + 1, min(page.UpTo, s.ReadByAll())}
	outcomes, err := deletable(ctx, reader, s, in, limit, keep.Sent)
	if err != nil {
		return p, err
	}
	failed, keepLate := keep.Failed.Microseconds(), keep.Sent >= coverage.MinRetention
	if keep.Failed < 0 {
		failed = -1
	}
	err = tx.QueryRow(ctx, c.schema.cleanSQL(cleanLogSQL, shard), shard, in[0]-1, in[1], limit, keep.Sent.Microseconds(), page.Again, outcomes, failed).
		Scan(&p.rows, &p.last, &p.deleted, &p.firstNeeded)
	if err != nil || p.deleted == 0 || !keepLate {
		return p, err
	}
	now, err := coverage.ReadShard(ctx, reader, shard)
	if err == nil && now.Late(keep.Sent).Minus(s.Late(keep.Sent)).Overlaps(coverage.Range{in[0], p.last}) {
		err = errSentLate
	}
	return p, err
}

// deletable returns the numbers of a page that have an outcome, as a JSON object of multiranges by topic.
// It has only coverage.EveryTopic if the topic makes no difference.
func deletable(ctx context.Context, r coverage.Reader, s *coverage.Shard, page coverage.Range, limit int, keep time.Duration) (string, error) {
	names, open := []string{coverage.EveryTopic}, s.Open()
	if page[0] <= page[1] && !s.Deletable(coverage.EveryTopic, keep).Contains(page) {
		groups, err := r.Topics(ctx, s.Number, page, limit)
		if err != nil {
			return "", err
		}
		for _, g := range groups {
			names = append(names, g.Topic)
		}
	}
	byTopic := map[string]string{}
	for _, topic := range names {
		var numbers numset.Set
		for _, r := range coverage.Between(page[0]-1, page[1]).Minus(open).Intersect(s.Deletable(topic, keep)) {
			numbers.Add(r[0], r[1])
		}
		byTopic[topic] = formatMultirange(numbers)
	}
	text, err := json.Marshal(byTopic)
	return string(text), err
}
