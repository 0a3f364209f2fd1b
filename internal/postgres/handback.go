package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/postgres/pgtx"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/internal/storage/handback"
	"github.com/postrider/postrider/internal/storage/stored"
)

const (
	// lastGrantedSQL finds the cursor's row while no later lease was granted. $3 is the token, which a revocation changes.
	// The owner, $4, then decides. The mark tells leases of one owner apart, unless a crash or a failover has emptied its table.
	lastGrantedSQL = ` WHERE route = $1 AND shard = $2 AND (token = $3 OR owner = $4 AND lease_until > '-infinity'
		AND NOT EXISTS (SELECT FROM {s}.mark WHERE route = $1 AND shard = $2 AND token <> $3))`

	lockLastGrantedSQL = `SELECT FROM {s}.cursor` + lastGrantedSQL + ` FOR NO KEY UPDATE`

	presentRowsSQL = `SELECT u.seq, coalesce(p.id, l.id), coalesce(p.key, l.key::text), coalesce(l.content_type = '` + stored.ErasedContentType + `', false),
			coalesce(p.state, ''), coalesce(p.replay, 0), coalesce(p.attempts, 0), coalesce(p.error_class, '')
		FROM unnest($3::bigint[]) AS u (seq)
		LEFT JOIN {s}.parked AS p ON p.ctid = ` + rowOfSQL + `
		LEFT JOIN LATERAL (SELECT id, key, content_type FROM {log} WHERE seq = u.seq OFFSET 0) AS l ON true
		WHERE coalesce(p.id, l.id) IS NOT NULL`

	// handBackSQL raises seen like settleDiscardedSQL.
	handBackSQL = `UPDATE {s}.cursor SET pos = $3, unsettled = $4::text::int8multirange, covered_to = $5, seen = pg_current_xact_id(),
			lease_until = clock_timestamp() + $6::bigint * interval '1 microsecond'
		WHERE route = $1 AND shard = $2`
)

// HandBack records outcomes after the lease was revoked or has failed, unless a later lease was granted. It needs no
// proof of the history, because it compares the messages' ids. also runs in its transaction, with the outcomes that
// it records.
func (c *Cursor) HandBack(ctx context.Context, outcomes []storage.Outcome, also func(pgx.Tx, []storage.Outcome) error) error {
	err := c.locking(ctx, func() error {
		// A settle that has failed may have left a stalled session with the lock.
		return c.schema.takeOver(ctx, c.pool, RouteShard{Route: c.claim.Route, Shard: c.claim.Shard}, c.claim.TTL, func(tx pgx.Tx) error {
			saved, err := c.lockProgress(ctx, tx)
			if err != nil {
				return err
			}
			rows, err := c.presentRows(ctx, tx, handback.Seqs(outcomes))
			if err != nil {
				return err
			}
			plan := handback.Select(outcomes, rows, saved)
			if err := also(tx, plan.Outcomes); err != nil {
				return err
			}
			return c.recordPlan(ctx, tx, &plan)
		})
	})
	if code := SQLState(err); code == lockNotAvailable || code == queryCanceled {
		err = fmt.Errorf("%w: %w", contract.ErrLocked, err)
	}
	if err != nil {
		return fmt.Errorf("record the results of shard %d of route %s: %w", c.claim.Shard, c.claim.Route, err)
	}
	return nil
}

// lockProgress locks the cursor's row, and returns the saved progress. The error is storage.ErrFenced
// if that must not change.
func (c *Cursor) lockProgress(ctx context.Context, tx pgx.Tx) (saved coverage.Progress, err error) {
	s, route, shard := c.schema, c.claim.Route, c.claim.Shard
	err = tx.QueryRow(ctx, s.SQL(lockLastGrantedSQL), route, shard, c.token, c.claim.Owner).Scan()
	if errors.Is(err, pgx.ErrNoRows) {
		return saved, storage.ErrFenced
	}
	if err != nil {
		return saved, err
	}
	problem, err := findReused(ctx, tx, s, route, shard, seenHereSQL)
	if err != nil {
		return saved, err
	}
	if problem != nil { // raising seen would hide it from the next lease
		return saved, storage.ErrFenced
	}
	cursor, err := coverage.ReadCursor(ctx, s.coverage(tx), shard, route)
	if err != nil {
		return saved, err
	}
	saved.Pos = cursor.Pos
	for _, r := range cursor.Unsettled {
		saved.Unsettled.Add(r[0], r[1])
	}
	return saved, nil
}

func (c *Cursor) presentRows(ctx context.Context, tx pgx.Tx, seqs []int64) (map[int64]handback.Row, error) {
	var seq int64
	var row handback.Row
	present := map[int64]handback.Row{}
	if _, err := tx.Exec(ctx, parkedPlansSQL); err != nil {
		return nil, err
	}
	rows, _ := tx.Query(ctx, c.schema.LogSQL(presentRowsSQL, c.claim.Shard), c.claim.Route, c.claim.Shard, seqs) // the rows have the error
	_, err := pgx.ForEachRow(rows, []any{&seq, &row.ID, &row.Key, &row.Erased, &row.State, &row.Replay, &row.Attempts, &row.Class}, func() error {
		present[seq] = row
		return nil
	})
	return present, err
}

func (c *Cursor) recordPlan(ctx context.Context, tx pgx.Tx, plan *handback.Plan) error {
	route, shard, at := c.claim.Route, c.claim.Shard, plan.Progress
	var batch pgx.Batch
	batch.Queue(c.schema.SQL(handBackSQL), route, shard, at.Pos, formatMultirange(at.Unsettled), coverage.SettledTo(at.Pos, at.Unsettled), c.claim.TTL.Microseconds())
	batch.Queue(c.schema.SQL(dropAllGapsSQL), route, shard)
	for _, outcomes := range [][]storage.Outcome{plan.Erased, plan.Outcomes} {
		if changes := parkedChangesOf(outcomes, c.claim.Hold); changes != nil {
			c.queueParkedChanges(&batch, changes, nil)
		}
	}
	return pgtx.SendEach(ctx, tx, &batch)
}
