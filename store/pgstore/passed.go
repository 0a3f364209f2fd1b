package pgstore

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/relay"
)

// passedSQL counts the newest messages behind a position by topic.
const passedSQL = `SELECT topic, count(*) FROM (
		SELECT topic FROM {log} WHERE seq > $1 AND seq <= $2 AND NOT $3::text::int8multirange @> seq ORDER BY seq DESC LIMIT $4) AS l GROUP BY topic`

// passed is what Passed needs to know about the time when the lease was taken.
type passed struct {
	topics       []string // of the lease before; nil if they are the same, or if there was none
	started, pos int64
	waiting      string // the numbers up to pos that had no outcome
}

func (c *Cursor) notePassed(topics []string) {
	if topics == nil || slices.Equal(topics, c.claim.Topics) {
		return
	}
	waiting := c.Unsettled.Clone()
	for _, numbers := range c.Gaps {
		for _, r := range numbers.Ranges() {
			waiting.Add(r.First, r.Last)
		}
	}
	c.passed = passed{topics, c.lastState.started, c.Pos, formatMultirange(waiting)}
}

// Passed counts the messages that the route had already read past when this lease changed its
// topics. It may run concurrently with any other method. See relay.PassedCounter.
// Applications do not need it.
func (c *Cursor) Passed(ctx context.Context) (relay.Passed, error) {
	if c.passed.topics == nil {
		return relay.Passed{}, nil
	}
	passed := relay.Passed{Topics: c.passed.topics, Messages: map[string]int64{}}
	rows, err := c.DB().Query(ctx, c.schema.LogSQL(passedSQL, c.claim.Shard), c.passed.started, c.passed.pos, c.passed.waiting, relay.MostBefore)
	if err == nil {
		var topic string
		var n, total int64
		_, err = pgx.ForEachRow(rows, []any{&topic, &n}, func() error {
			passed.Messages[topic] = n
			total += n
			passed.More = total >= relay.MostBefore
			return nil
		})
	}
	if err != nil {
		return relay.Passed{}, fmt.Errorf("count the messages that route %s skipped in shard %d: %w", c.claim.Route, c.claim.Shard, err)
	}
	return passed, nil
}
