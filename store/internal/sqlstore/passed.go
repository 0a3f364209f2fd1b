package sqlstore

import (
	"context"

	"github.com/postrider/postrider/internal/db/sqltx"
	"github.com/postrider/postrider/internal/numset"
	"github.com/postrider/postrider/relay"
)

const readTopicsSQL = `SELECT seq, topic FROM {log} WHERE seq > ? AND seq <= ? ORDER BY seq DESC LIMIT ?`

// passed is what Passed needs to know about the time when the lease was taken.
type passed struct {
	topics       string // of the lease before, in JSON; empty if they are the same, or if there was none
	started, pos int64
	unsettled    numset.Set
}

// Passed counts the messages that the route had passed when this lease changed its topics. It may
// run at the same time as every other method. It implements relay.PassedCounter.
func (l *lease) Passed(ctx context.Context) (relay.Passed, error) {
	at := &l.passed
	if at.topics == "" {
		return relay.Passed{}, nil
	}
	topics, err := decodeTopics(at.topics)
	passed := relay.Passed{Topics: topics, Messages: map[string]int64{}}
	looked := 0
	if err == nil {
		err = sqltx.EachRow(ctx, l.reads, logSQL(readTopicsSQL, l.claim.Shard), []any{at.started, at.pos, relay.MostBefore}, func(scan func(...any) error) error {
			var seq int64
			var topic string
			if err := scan(&seq, &topic); err != nil {
				return err
			}
			looked++
			if !at.unsettled.Has(seq) {
				passed.Messages[topic]++
			}
			return nil
		})
	}
	if err != nil {
		return relay.Passed{}, l.store.dialect.errorf("count the messages that route %q skipped in shard %d: %w", l.claim.Route, l.claim.Shard, err)
	}
	passed.More = looked == relay.MostBefore
	return passed, nil
}
