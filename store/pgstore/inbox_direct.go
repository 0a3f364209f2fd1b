package pgstore

import (
	"context"
	"errors"
	"strings"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/pgtx"
)

// A handler without a transaction needs one round trip before its call, and one after it.
//
// The check is an INSERT that is rolled back, because no read can see an uncommitted record: that of a batch,
// or of inbox_record. It also fails for every reason that would keep the record from being written.

// tryRecordAllSQL is like tryRecordBatchSQL. It only counts the new IDs, because a role would need to read the table for
// them. It waits less for a held record, because that delays the others. Its transaction ends with it.
const tryRecordAllSQL = `WITH try AS MATERIALIZED (
		SELECT pg_try_advisory_xact_lock(` + postgres.RecordLockKey + `) AS free, set_config('lock_timeout', '20ms', true)),
	added AS (` + insertRecordsSQL + ` RETURNING 1)
	SELECT free, (SELECT count(*) FROM added) FROM try`

// errRecordLocked is not contract.ErrRecordHeld, so that a transaction follows, which names the holder.
var errRecordLocked = errors.New("another session has the lock of an inbox record")

// AnyRecorded checks the inbox for handlers without a transaction. Applications do not need it.
func (i Inbox) AnyRecorded(ctx context.Context, consumer string, ids []uuid.UUID) (bool, error) {
	var added int
	var batch pgx.Batch
	batch.Queue(string(pgtx.Write))
	i.queueRecords(&batch, consumer, ids, &added)
	batch.Queue("ROLLBACK")
	err := i.onConnection(ctx, func(conn *pgx.Conn) error {
		err := conn.SendBatch(ctx, &batch).Close()
		if conn.PgConn().TxStatus() == txFailed { // the error has skipped the ROLLBACK
			_, _ = conn.Exec(ctx, "ROLLBACK") // otherwise the pool drops the connection
		}
		return err
	})
	return err == nil && added < len(ids), err
}

// RecordAll writes the inbox for handlers without a transaction. Applications do not need it.
func (i Inbox) RecordAll(ctx context.Context, consumer string, ids []uuid.UUID) error {
	var batch pgx.Batch
	i.queueRecords(&batch, consumer, ids, new(int))
	return i.onConnection(ctx, func(conn *pgx.Conn) error {
		defer pgtx.DisableCancel(conn.PgConn())() // the statement includes its commit
		return conn.SendBatch(ctx, &batch).Close()
	})
}

// queueRecords adds the statement that inserts the records. It counts the new ones in added.
func (i Inbox) queueRecords(batch *pgx.Batch, consumer string, ids []uuid.UUID, added *int) {
	texts := uuid.UUIDs(ids).Strings()
	query := batch.Queue(i.Schema.SQL(tryRecordAllSQL), consumer, texts[0], i.Schema.Name(), strings.Join(texts, ","))
	query.QueryRow(func(row pgx.Row) error {
		var free bool
		if err := row.Scan(&free, added); err != nil || free {
			return err
		}
		return errRecordLocked
	})
}

// onConnection calls use with a connection of the pool, within the deadline of a route.
func (i Inbox) onConnection(ctx context.Context, use func(*pgx.Conn) error) error {
	pool, isPool := i.DB.(*pgxpool.Pool)
	if !isPool {
		return errors.ErrUnsupported
	}
	return useBriefly(ctx, pool, use)
}
