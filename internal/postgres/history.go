package postgres

import (
	"cmp"
	"context"
	"errors"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/postrider/postrider/internal/storage"
)

// A position belongs to one history. After a failover, two servers can have the same cursor with
// the same token, but other messages under the same numbers. A pool may have connections to both,
// and a pooler may switch between two statements. So each statement of a lease proves that it runs
// where the lease was loaded.

const (
	// sameHistorySQL is the proof. $1 to $3 are route, shard and token. The lease's origin must follow.
	// Both halves are needed. A crash empties the unlogged table mark, but the start time may stay the
	// same. A dump may contain the mark.
	sameHistorySQL = `EXISTS (SELECT FROM {s}.mark WHERE route = $1 AND shard = $2 AND token = $3) AND {origin} = `

	// proveHistorySQL divides by zero if the proof fails. The server then skips the rest of the batch.
	proveHistorySQL = `SELECT 1 / coalesce(` + sameHistorySQL + `$4, false)::integer`

	// whyLostSQL tells whether the cursor's row has the token, whether somebody has deleted that
	// row, and whether the lease is revoked. The removal of a route would have deleted the mark, too.
	whyLostSQL = `SELECT EXISTS (SELECT FROM {s}.cursor WHERE route = $1 AND shard = $2 AND token = $3),
		NOT EXISTS (SELECT FROM {s}.cursor WHERE route = $1 AND shard = $2) AND EXISTS (SELECT FROM {s}.mark WHERE route = $1 AND shard = $2 AND token = $3), ` + isRevokedSQL
)

var errOtherHistory = errors.New("the database failed over, restarted or lost recent commits, or a sequence was altered: the relay reloads its state")

// DB returns a DB for the reads and writes of this lease. Its statements fail, and change nothing,
// if the lease is lost or if they reach a server other than the one that granted it. It is safe for
// concurrent use. Statement arguments must not include pgx query options.
func (c *Cursor) DB() DB { return leaseDB{c} }

// whyLost returns the reason why a statement did not find the lease. The error wraps
// storage.ErrFenced if another relay has the lease.
func (c *Cursor) whyLost(ctx context.Context) (rowDeleted bool, err error) {
	var ours, revoked bool
	err = c.pool.QueryRow(ctx, c.schema.SQL(whyLostSQL), c.claim.Route, c.claim.Shard, c.token).Scan(&ours, &rowDeleted, &revoked)
	if err != nil && ctx.Err() != nil { // the lease may only be revoked
		return false, ctx.Err()
	}
	if err == nil && ours {
		return false, errOtherHistory
	}
	if revoked {
		return false, errRevoked
	}
	return rowDeleted, storage.ErrFenced
}

// leaseDB sends the proof before each statement, in the same batch. That takes no further round
// trip. A batch is one transaction, so a pooler cannot divide it among servers.
type leaseDB struct{ c *Cursor }

// proof returns a batch with the statement that proves the history.
func (d leaseDB) proof() *pgx.Batch {
	var batch pgx.Batch
	batch.Queue(d.c.schema.LogSQL(proveHistorySQL, d.c.claim.Shard), d.c.claim.Route, d.c.claim.Shard, d.c.token, d.c.Origin)
	return &batch
}

// explain replaces the error of a failed proof with its reason.
func (d leaseDB) explain(ctx context.Context, err error) error {
	if SQLState(err) == divisionByZero {
		_, err = d.c.whyLost(ctx)
	}
	return err
}

func (d leaseDB) SendBatch(ctx context.Context, batch *pgx.Batch) pgx.BatchResults {
	proven := d.proof()
	proven.QueuedQueries = append(proven.QueuedQueries, batch.QueuedQueries...)
	results := d.c.pool.SendBatch(ctx, proven)
	if _, err := results.Exec(); err != nil {
		_ = results.Close() // it returns the same error
		return failedBatch{results, d.explain(ctx, err)}
	}
	return results
}

func (d leaseDB) send(ctx context.Context, sql string, args []any) pgx.BatchResults {
	var batch pgx.Batch
	batch.Queue(sql, args...)
	return d.SendBatch(ctx, &batch)
}

func (d leaseDB) Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error) {
	results := d.send(ctx, sql, args)
	tag, err := results.Exec()
	return tag, cmp.Or(results.Close(), err)
}

func (d leaseDB) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	results := d.send(ctx, sql, args)
	found, err := results.Query()
	rows := &batchRows{Rows: found, results: results}
	if err != nil {
		rows.Close()
	}
	return rows, rows.Err()
}

func (d leaseDB) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	return batchRow{d.send(ctx, sql, args)}
}

func (d leaseDB) Begin(ctx context.Context) (pgx.Tx, error) { return d.BeginTx(ctx, pgx.TxOptions{}) }

func (d leaseDB) BeginTx(ctx context.Context, options pgx.TxOptions) (pgx.Tx, error) {
	tx, err := d.c.pool.BeginTx(ctx, options)
	if err != nil {
		return nil, err
	}
	if err := tx.SendBatch(ctx, d.proof()).Close(); err != nil {
		_ = tx.Rollback(ctx) // if this fails, pgx closes the connection
		return nil, d.explain(ctx, err)
	}
	return tx, nil
}

// failedBatch is a closed batch whose proof has failed. Close returns the reason.
type failedBatch struct {
	pgx.BatchResults
	reason error
}

func (b failedBatch) Close() error { return b.reason }

// batchRow is the last result of a batch. Scan closes the batch.
type batchRow struct{ results pgx.BatchResults }

func (r batchRow) Scan(dest ...any) error {
	err := r.results.QueryRow().Scan(dest...)
	return cmp.Or(r.results.Close(), err)
}

// batchRows are the last result of a batch. They close the batch when they end.
type batchRows struct {
	pgx.Rows
	results pgx.BatchResults
	err     error // of the batch
}

func (r *batchRows) Next() bool {
	more := r.Rows.Next()
	if !more {
		r.Close()
	}
	return more
}

func (r *batchRows) Close() {
	r.Rows.Close()
	r.err = cmp.Or(r.err, r.results.Close())
}

func (r *batchRows) Err() error { return cmp.Or(r.err, r.Rows.Err()) }
