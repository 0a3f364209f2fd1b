package postgres

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/storage/numset"
)

const (
	leaseTopicsSQL = `UPDATE {s}.cursor AS c SET (topics, topics_from, coverage) = (SELECT w.topics, w.topics_from, $1::jsonb -> c.route
			FROM jsonb_to_record($1::jsonb -> c.route) AS w (topics text[], topics_from bigint))
		WHERE ` + namedSQL + ` RETURNING route, ctid::text`

	recallWaitingSQL = `UPDATE {s}.parked SET due_at = ` + recalledSQL + `, changed_at = clock_timestamp()
		WHERE state = 'pending' AND route = $1 AND shard = $2 AND ` + errortext.ReasonSQL + ` = 'topic'`
)

// setTopics gives the new leases their topics. Usually nothing has changed, and it sends no statement.
func (t taker) setTopics(ctx context.Context, tx pgx.Tx, taken map[string]*Cursor, wanted map[string]*request) error {
	records := map[string]json.RawMessage{}
	discards := &coverage.Discards{Writer: t.schema.coverage(tx)}
	for route, c := range taken {
		if c.repaired != nil {
			continue // its state is out of date, and it reads nothing
		}
		v, before := &c.coverage, c.coverage.Topics
		v.Route, v.Shard, v.To, v.Now = route, t.shard, c.claim.To, c.takenAt.UnixMicro()
		v.Started, v.TopicsFrom, v.Pos, v.Unsettled = c.lastState.started, c.lastState.topicsFrom, c.Pos, coverage.SetOf(c.Unsettled)
		for _, numbers := range c.Gaps {
			v.Unsettled = v.Unsettled.Union(coverage.SetOf(numbers))
		}
		v.Unserved, v.New = wanted[route].unserved, !wanted[route].exists
		changed, err := v.Acquire(wanted[route].claim.Request, c.claim.Topics)
		if err != nil {
			return &storage.ShardError{Err: err}
		}
		inherited, err := v.InheritDiscards(ctx, wanted[route].claim.Request, discards)
		if err != nil {
			return err
		}
		if changed || inherited {
			records[route] = json.RawMessage(v.Stored)
		}
		c.claim.Topics, c.lastState.topicsFrom = v.Topics, v.TopicsFrom
		c.notePassed(before)
		c.noteGaps(c.Gaps)
		if err := c.arrangeKeys(ctx, tx, wanted[route].claim.Request); err != nil {
			return err
		}
		if c.AnyParked {
			if _, err := tx.Exec(ctx, t.schema.SQL(recallWaitingSQL), route, t.shard); err != nil {
				return err
			}
		}
		c.coverage = coverage.Cursor{}
	}
	object, err := json.Marshal(records)
	if err != nil || len(records) == 0 {
		return err
	}
	rows, err := tx.Query(ctx, t.schema.LogSQL(leaseTopicsSQL, t.shard), string(object))
	if err != nil {
		return err
	}
	var route, ctid string
	_, err = pgx.ForEachRow(rows, []any{&route, &ctid}, func() error { taken[route].ctid = ctid; return nil })
	return err
}

// noteGaps notes where changed groups of missing numbers begin.
func (c *Cursor) noteGaps(gaps map[int64]numset.Set) {
	for id, numbers := range gaps {
		if delete(c.gapStarts, id); !numbers.Empty() {
			c.gapStarts[id] = numbers.Ranges()[0].First
		}
	}
}

// settledTo returns the number up to which all have an outcome once p is saved.
func (c *Cursor) settledTo(p Progress) int64 {
	c.noteGaps(p.Gaps)
	last := coverage.SettledTo(p.Pos, p.Unsettled)
	for _, first := range c.gapStarts {
		last = min(last, first-1)
	}
	return last
}

const (
	waitsForTopicSQL   = ` WHERE state = 'pending' AND route = $1 AND shard = $2 AND ` + errortext.ReasonSQL + ` = 'topic' AND key <> '' AND replay = 0`
	overtakenTopicsSQL = `SELECT DISTINCT topic::text FROM {s}.parked` + waitsForTopicSQL + ` AND NOT closes`
	rejoinSQL          = `UPDATE {s}.parked SET state = 'blocked', closes = true, due_at = NULL, ` + errortext.SetNoWaitSQL + `, changed_at = clock_timestamp()` + waitsForTopicSQL
	demoteAllSQL       = `UPDATE {s}.parked SET due_at = NULL WHERE state = 'blocked' AND route = $1 AND shard = $2 AND closes AND due_at IS NOT NULL`

	closesUntilDueSQL = ` WHERE route = $1 AND shard = $2 AND closes AND state <> 'blocked' AND state IN ('pending', 'retrying')`
	closingTopicsSQL  = `SELECT DISTINCT topic::text FROM {s}.parked` + closesUntilDueSQL
	recallTopicSQL    = `UPDATE {s}.parked AS p SET due_at = '-infinity', changed_at = clock_timestamp()` + closesUntilDueSQL + ` AND topic = $3::text AND NOT ` + inCallSQL
)

// parkedKeys implements coverage.Keys.
type parkedKeys struct {
	cursor *Cursor
	tx     pgx.Tx
}

func (k parkedKeys) topics(ctx context.Context, statement string) ([]string, error) {
	c := k.cursor
	rows, err := k.tx.Query(ctx, c.schema.SQL(statement), c.claim.Route, c.claim.Shard)
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(rows, pgx.RowTo[string])
}

func (k parkedKeys) exec(ctx context.Context, statement string, args ...any) error {
	c := k.cursor
	_, err := k.tx.Exec(ctx, c.schema.SQL(statement), append([]any{c.claim.Route, c.claim.Shard}, args...)...)
	return err
}

func (k parkedKeys) OvertakenTopics(ctx context.Context) ([]string, error) {
	return k.topics(ctx, overtakenTopicsSQL)
}

func (k parkedKeys) Rejoin(ctx context.Context) error {
	if err := k.exec(ctx, demoteAllSQL); err != nil {
		return err
	}
	return k.exec(ctx, rejoinSQL)
}

func (k parkedKeys) ClosingTopics(ctx context.Context) ([]string, error) {
	return k.topics(ctx, closingTopicsSQL)
}

func (k parkedKeys) Recall(ctx context.Context, topic string) error {
	return k.exec(ctx, recallTopicSQL, topic)
}

// arrangeKeys follows the choice of the lease's topics.
func (c *Cursor) arrangeKeys(ctx context.Context, tx pgx.Tx, r *coverage.Request) error {
	if !c.AnyParked {
		return nil
	}
	rejoined, err := c.coverage.ArrangeKeys(ctx, r, parkedKeys{c, tx})
	if err != nil || !rejoined {
		return err
	}
	return c.loadParked(ctx, tx)
}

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
// topics. It may run concurrently with any other method. See storage.Lease.
func (c *Cursor) Passed(ctx context.Context) (storage.Passed, error) {
	if c.passed.topics == nil {
		return storage.Passed{}, nil
	}
	passed := storage.Passed{Topics: c.passed.topics, Messages: map[string]int64{}}
	rows, err := c.DB().Query(ctx, c.schema.LogSQL(passedSQL, c.claim.Shard), c.passed.started, c.passed.pos, c.passed.waiting, storage.MostBefore)
	if err == nil {
		var topic string
		var n, total int64
		_, err = pgx.ForEachRow(rows, []any{&topic, &n}, func() error {
			passed.Messages[topic] = n
			total += n
			passed.More = total >= storage.MostBefore
			return nil
		})
	}
	if err != nil {
		return storage.Passed{}, fmt.Errorf("count the messages that route %s skipped in shard %d: %w", c.claim.Route, c.claim.Shard, err)
	}
	return passed, nil
}
