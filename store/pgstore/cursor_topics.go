package pgstore

import (
	"context"
	"encoding/json"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/db/coverage"
	"github.com/postrider/postrider/internal/numset"
	"github.com/postrider/postrider/relay"
)

const (
	leaseTopicsSQL = `UPDATE {s}.cursor AS c SET (topics, topics_from, coverage) = (SELECT w.topics, w.topics_from, $1::jsonb -> c.route
			FROM jsonb_to_record($1::jsonb -> c.route) AS w (topics text[], topics_from bigint))
		WHERE ` + namedSQL + ` RETURNING route, ctid::text`

	recallWaitingSQL = `UPDATE {s}.parked SET due_at = ` + recalledSQL + `, changed_at = clock_timestamp()
		WHERE state = 'pending' AND route = $1 AND shard = $2 AND error = $3`
)

// setTopics gives the new leases their topics. Usually nothing has changed, and it sends no statement.
func (t taker) setTopics(ctx context.Context, tx pgx.Tx, taken map[string]*Cursor, wanted map[string]*request) error {
	records := map[string]json.RawMessage{}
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
		v.Unserved = wanted[route].unserved
		changed, err := v.Acquire(wanted[route].subscriber, c.claim.Topics)
		if err != nil {
			return &relay.ShardError{Err: err}
		}
		if changed {
			records[route] = json.RawMessage(v.Stored)
		}
		c.claim.Topics, c.lastState.topicsFrom = v.Topics, v.TopicsFrom
		c.notePassed(before)
		c.noteGaps(c.Gaps)
		if err := c.arrangeKeys(ctx, tx, wanted[route].subscriber); err != nil {
			return err
		}
		if c.AnyParked && (changed || len(v.Subscriptions()) > 1) {
			if _, err := tx.Exec(ctx, t.schema.sql(recallWaitingSQL), route, t.shard, coverage.WaitsError); err != nil {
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
