package pgstore

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/db/coverage"
)

const (
	waitsForTopicSQL   = ` WHERE state = 'pending' AND route = $1 AND shard = $2 AND error = '` + coverage.WaitsError + `' AND key <> '' AND replay = 0`
	overtakenTopicsSQL = `SELECT DISTINCT topic::text FROM {s}.parked` + waitsForTopicSQL + ` AND NOT closes`
	rejoinSQL          = `UPDATE {s}.parked SET state = 'blocked', closes = true, due_at = NULL, error = '', changed_at = clock_timestamp()` + waitsForTopicSQL
	demoteAllSQL       = `UPDATE {s}.parked SET due_at = NULL WHERE state = 'blocked' AND route = $1 AND shard = $2 AND closes AND due_at IS NOT NULL`

	closesUntilDueSQL = ` WHERE route = $1 AND shard = $2 AND closes AND state <> 'blocked' AND state IN ('pending', 'retrying')`
	closingTopicsSQL  = `SELECT DISTINCT topic::text FROM {s}.parked` + closesUntilDueSQL
	recallTopicSQL    = `UPDATE {s}.parked SET due_at = '-infinity', changed_at = clock_timestamp()` + closesUntilDueSQL + ` AND topic = $3::text`
)

// parkedKeys implements coverage.Keys.
type parkedKeys struct {
	cursor *Cursor
	tx     pgx.Tx
}

func (k parkedKeys) topics(ctx context.Context, statement string) ([]string, error) {
	c := k.cursor
	rows, err := k.tx.Query(ctx, c.schema.sql(statement), c.claim.Route, c.claim.Shard)
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(rows, pgx.RowTo[string])
}

func (k parkedKeys) exec(ctx context.Context, statement string, args ...any) error {
	c := k.cursor
	_, err := k.tx.Exec(ctx, c.schema.sql(statement), append([]any{c.claim.Route, c.claim.Shard}, args...)...)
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
