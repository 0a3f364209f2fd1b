package pgstore

import (
	"context"
	"fmt"
	"slices"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/db/pgtx"
	"github.com/postrider/postrider/relay"
)

var _ admin.Historian = (*Admin)(nil)

const (
	// committedSQL ignores a row that came with a dump or a rewrite. Its xmin is then that of
	// the copy, which has committed at another time than its xid.
	committedSQL = `SELECT at FROM (SELECT CASE WHEN current_setting('track_commit_timestamp')::boolean THEN
			CASE WHEN pg_xact_commit_timestamp(xmin) = pg_xact_commit_timestamp(xid::xid) THEN pg_xact_commit_timestamp(xmin) END END AS at
		FROM {log} WHERE seq = $1) AS l WHERE at IS NOT NULL`

	attemptsSQL = `SELECT p.route, a.number, a.at, a.class, a.error
		FROM {s}.parked AS p CROSS JOIN jsonb_to_recordset(p.history) AS a (number integer, at timestamptz, class text, error text)
		WHERE p.route = ANY (ARRAY(SELECT route FROM {s}.cursor)) AND p.shard = $1 AND p.seq = $2 ORDER BY a.at`

	receiptsSQL = `SELECT route, sent_at, destination, broker_id FROM {s}.receipt WHERE shard = $1 AND seq = $2 AND slot = $3 AND id = $4::text::uuid ORDER BY sent_at`

	actionsSQL = `SELECT id, at, who, action, route, filter::text, count, note FROM {s}.audit WHERE id = ANY (ARRAY(
		SELECT audit_id FROM {s}.audit_part WHERE shard = $1 AND last_seq >= $2 AND first_seq <= $2 AND $2 = ANY (seqs))) ORDER BY id DESC LIMIT 20`

	changedMessagesSQL = `SELECT route, shard, seq FROM (SELECT route, shard, last_seq, seqs FROM {s}.audit_part
			WHERE audit_id = $1 AND (route, shard, last_seq) > ($2, $3, $4) ORDER BY route, shard, last_seq LIMIT $5) AS p CROSS JOIN unnest(seqs) AS seq
		WHERE (route, shard, seq) > ($2, $3, $4) ORDER BY route, shard, last_seq, seq LIMIT $5`

	addPartSQL = `INSERT INTO {s}.audit_part (audit_id, route, shard, first_seq, last_seq, seqs) VALUES ($1, $2, $3, $4, $5, $6) ON CONFLICT DO NOTHING`

	hasRightSQL = `SELECT has_table_privilege($1::text, $2::text)`
)

// History returns what is recorded about a message. It omits receipts and actions if the role may
// not read them. It implements admin.Historian.
func (a *Admin) History(ctx context.Context, at admin.Place, id uuid.UUID) (h admin.History, err error) {
	err = a.read(ctx, func(tx pgx.Tx) error {
		var batch pgx.Batch
		batch.Queue(a.schema.LogSQL(committedSQL, at.Shard), at.Seq).Query(forEachRow(func(row pgx.CollectableRow) error { return row.Scan(&h.CommittedAt) }))
		batch.Queue(a.schema.sql(attemptsSQL), at.Shard, at.Seq).Query(collect(&h.Attempts, pgx.RowToStructByPos))
		receipts, err := a.may(ctx, tx, "SELECT", "receipt")
		if err != nil {
			return err
		}
		if receipts {
			batch.Queue(a.schema.sql(receiptsSQL), at.Shard, at.Seq, at.Seq%relay.ReceiptSlots, id.String()).Query(collect(&h.Receipts, pgx.RowToStructByPos))
		}
		actions, err := a.may(ctx, tx, "SELECT", "audit", "audit_part")
		if err != nil {
			return err
		}
		if actions {
			batch.Queue(a.schema.sql(actionsSQL), at.Shard, at.Seq).Query(collect(&h.Actions, scanEntry))
		}
		return pgtx.SendEach(ctx, tx, &batch)
	})
	if err != nil {
		return admin.History{}, fmt.Errorf("read the history of message %s: %w", at, err)
	}
	return h, nil
}

// Changed returns the messages that were changed by the action with the given audit entry. It
// implements admin.Historian.
func (a *Admin) Changed(ctx context.Context, entry int64, after admin.Ref, limit int) (refs []admin.Ref, err error) {
	rows, err := a.db.Query(ctx, a.schema.sql(changedMessagesSQL), entry, after.Route, after.Shard, after.Seq, limit)
	if err == nil {
		refs, err = pgx.CollectRows(rows, pgx.RowToStructByPos[admin.Ref])
	}
	if err != nil {
		return nil, fmt.Errorf("read the messages of audit entry %d: %w", entry, err)
	}
	return refs, nil
}

// recordPart records which messages one transaction of an action has changed. A role whose rights
// are older than the table must still be able to act. For such a role it records nothing.
func (a *Admin) recordPart(ctx context.Context, tx pgx.Tx, entry int64, op admin.Operation, changed []int64) error {
	may, err := a.may(ctx, tx, "INSERT", "audit_part")
	if may {
		_, err = tx.Exec(ctx, a.schema.sql(addPartSQL), entry, op.Route, op.Shard, slices.Min(changed), slices.Max(changed), changed)
	}
	return err
}

// may reports whether the role has a right on all the tables.
func (a *Admin) may(ctx context.Context, tx pgx.Tx, right string, tables ...string) (may bool, err error) {
	for _, table := range tables {
		if err := tx.QueryRow(ctx, hasRightSQL, a.schema.Table(table), right).Scan(&may); err != nil || !may {
			return false, err
		}
	}
	return true, nil
}

// collect returns a function that reads all rows into a slice.
func collect[T any](into *[]T, scan pgx.RowToFunc[T]) func(pgx.Rows) error {
	return func(rows pgx.Rows) (err error) {
		*into, err = pgx.AppendRows(*into, rows, scan)
		return err
	}
}
