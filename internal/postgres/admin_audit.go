package postgres

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/postgres/pgtx"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/auditroutes"
)

const (
	addAuditSQL = `INSERT INTO {s}.audit (who, action, route, filter, count, note) VALUES ($1, $2, $3, $4::text::json, $5, $6) ON CONFLICT DO NOTHING RETURNING id, at`
	// skipTakenSQL moves the identity past the numbers that are taken. The identity stays there
	// when the rows are rolled back. The statement needs no more rights than an operator has.
	skipTakenSQL = `INSERT INTO {s}.audit (who, action, route, count) SELECT '', '', '', 0
		FROM generate_series(1, (SELECT max(id) FROM {s}.audit) - coalesce(pg_sequence_last_value(pg_get_serial_sequence($1, 'id')::regclass), 0)) ON CONFLICT DO NOTHING`
	// raiseAuditSQL also proves that this server has all earlier transactions of the action. A failover
	// may have lost some, and another action may have the entry's number now.
	raiseAuditSQL = `UPDATE {s}.audit SET count = $2 WHERE id = $1 AND at = $3 AND count = $4`
	auditSQL      = `SELECT id, at, who, action, route, filter::text, count, note FROM {s}.audit WHERE $1::bigint = 0 OR id < $1 ORDER BY id DESC LIMIT $2`
)

// audited runs one transaction of an operator's action. fn records written, which is a copy of the entry.
// The copy replaces the entry after the commit, so a transaction that fails leaves the entry as it was.
//
// The commit waits for the disk, whatever the server's setting is. So a crash cannot undo what an
// operator was told.
func (a *Admin) audited(ctx context.Context, entry *admin.Entry, fn func(tx pgx.Tx, written *admin.Entry) error) error {
	written := *entry
	err := a.schema.write(ctx, a.db, pgtx.Write, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, durableSQL); err != nil {
			return err
		}
		return fn(tx, &written)
	})
	if err == nil {
		*entry = written
	}
	return err
}

// MayAct reports whether the role may write audit entries, which every operator action requires.
func (a *Admin) MayAct(ctx context.Context) (may bool, err error) {
	err = a.db.QueryRow(ctx, `SELECT has_any_column_privilege($1::text, 'INSERT')`, a.schema.Table("audit")).Scan(&may)
	return may, err
}

// Change applies an operator's action and writes its audit entry, in one transaction. It returns
// the sequence numbers of the messages that it changed. It implements admin.Changer.
func (a *Admin) Change(ctx context.Context, op admin.Operation, entry *admin.Entry) (changed []int64, err error) {
	err = a.audited(ctx, entry, func(tx pgx.Tx, written *admin.Entry) error {
		if changed, err = a.schema.Operate(ctx, tx, op); err != nil || len(changed) == 0 {
			return err
		}
		if err := a.recordEntry(ctx, tx, written, int64(len(changed))); err != nil {
			return err
		}
		return a.recordPart(ctx, tx, written.ID, op, changed)
	})
	if err != nil {
		return nil, fmt.Errorf("%s messages of shard %d of route %s: %w", op.Action, op.Shard, op.Route, err)
	}
	return changed, nil
}

// recordEntry adds the entry. If the entry has an ID already, it raises the count instead.
func (a *Admin) recordEntry(ctx context.Context, tx pgx.Tx, entry *admin.Entry, count int64) error {
	entry.Count += count
	if entry.ID != 0 {
		tag, err := tx.Exec(ctx, a.schema.SQL(raiseAuditSQL), entry.ID, entry.Count, entry.At, entry.Count-count)
		if err == nil && tag.RowsAffected() == 0 {
			err = errors.New("the audit entry of this action was deleted, or the database failed over and lost a part of the action: run it again")
		}
		return err
	}
	var filter *string
	if entry.Filter != nil {
		text, err := json.Marshal(entry.Filter)
		if err != nil {
			return err
		}
		filter = new(string(text))
	}
	add := func() error {
		return tx.QueryRow(ctx, a.schema.SQL(addAuditSQL), errorText(entry.By), entry.Action, entry.Route, filter, count, errorText(entry.Note)).
			Scan(&entry.ID, &entry.At)
	}
	err := add()
	if !errors.Is(err, pgx.ErrNoRows) {
		return err
	}
	// The identity has given out a number that is taken. This happens after a logical copy.
	if err := a.skipTaken(ctx, tx); err != nil {
		return err
	}
	if err = add(); errors.Is(err, pgx.ErrNoRows) {
		err = fmt.Errorf("the next number for an audit entry in %s is already used", a.schema.Table("audit"))
	}
	return err
}

func (a *Admin) skipTaken(ctx context.Context, tx pgx.Tx) error {
	savepoint, err := tx.Begin(ctx)
	if err != nil {
		return err
	}
	_, err = savepoint.Exec(ctx, a.schema.SQL(skipTakenSQL), a.schema.Table("audit"))
	return errors.Join(err, savepoint.Rollback(ctx))
}

// Audit returns the audit log of operators' actions, newest entry first. It implements
// admin.Auditor.
func (a *Admin) Audit(ctx context.Context, before int64, limit int) ([]admin.Entry, error) {
	rows, err := a.db.Query(ctx, a.schema.SQL(auditSQL), before, limit)
	if err == nil {
		var entries []admin.Entry
		if entries, err = pgx.CollectRows(rows, scanEntry); err == nil {
			err = a.countRoutes(ctx, entries)
		}
		if err == nil {
			return entries, nil
		}
	}
	return nil, fmt.Errorf("read the audit entries: %w", err)
}

func scanEntry(row pgx.CollectableRow) (e admin.Entry, err error) {
	var filter *string
	if err = row.Scan(&e.ID, &e.At, &e.By, &e.Action, &e.Route, &filter, &e.Count, &e.Note); err != nil || filter == nil {
		return e, err
	}
	e.Filter = new(admin.Filter)
	// A later version may have written a filter that this version does not know.
	if json.Unmarshal([]byte(*filter), e.Filter) != nil {
		e.Filter = nil
	}
	return e, nil
}

const (
	// mayReadPartsSQL is false if the role's privileges are older than the table.
	mayReadPartsSQL = `SELECT has_table_privilege($1::text, 'SELECT')`
	auditRoutesSQL  = `SELECT audit_id, route, sum(cardinality(seqs))::bigint FROM {s}.audit_part WHERE audit_id BETWEEN $1 AND $2 GROUP BY audit_id, route`
)

// countRoutes sets the Counts of a page of audit entries, if the role may read them.
func (a *Admin) countRoutes(ctx context.Context, entries []admin.Entry) error {
	return auditroutes.Fill(entries, func(first, last int64) ([]auditroutes.Count, error) {
		var may bool
		if err := a.db.QueryRow(ctx, mayReadPartsSQL, a.schema.Table("audit_part")).Scan(&may); err != nil || !may {
			return nil, err
		}
		rows, err := a.db.Query(ctx, a.schema.SQL(auditRoutesSQL), first, last)
		if err != nil {
			return nil, err
		}
		return pgx.CollectRows(rows, pgx.RowToStructByPos[auditroutes.Count])
	})
}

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

	// Parts can overlap. A page of n messages lies in those that span its start, and the n that begin next.
	changedMessagesSQL = `SELECT route, shard, seq FROM (
			SELECT route, shard, seqs FROM {s}.audit_part WHERE audit_id = $1 AND route = $2 AND shard = $3 AND first_seq <= $4 AND last_seq > $4
			UNION ALL (SELECT route, shard, seqs FROM {s}.audit_part
				WHERE audit_id = $1 AND (route, shard, first_seq) > ($2, $3, $4) ORDER BY route, shard, first_seq LIMIT $5)
		) AS p CROSS JOIN unnest(seqs) AS seq
		WHERE (route, shard, seq) > ($2, $3, $4) ORDER BY route, shard, seq LIMIT $5`

	addPartSQL = `INSERT INTO {s}.audit_part (audit_id, route, shard, first_seq, last_seq, seqs) VALUES ($1, $2, $3, $4, $5, $6) ON CONFLICT DO NOTHING`

	hasRightSQL = `SELECT has_table_privilege($1::text, $2::text)`
)

// History returns what is recorded about a message. It omits receipts and actions if the role may
// not read them. It implements admin.Historian.
func (a *Admin) History(ctx context.Context, at admin.Place, id uuid.UUID) (h admin.History, err error) {
	err = a.read(ctx, func(tx pgx.Tx) error {
		var batch pgx.Batch
		batch.Queue(a.schema.LogSQL(committedSQL, at.Shard), at.Seq).Query(forEachRow(func(row pgx.CollectableRow) error { return row.Scan(&h.CommittedAt) }))
		batch.Queue(a.schema.SQL(attemptsSQL), at.Shard, at.Seq).Query(collect(&h.Attempts, pgx.RowToStructByPos))
		receipts, err := a.may(ctx, tx, "SELECT", "receipt")
		if err != nil {
			return err
		}
		if receipts {
			batch.Queue(a.schema.SQL(receiptsSQL), at.Shard, at.Seq, at.Seq%storage.ReceiptSlots, id.String()).Query(collect(&h.Receipts, pgx.RowToStructByPos))
		}
		actions, err := a.may(ctx, tx, "SELECT", "audit", "audit_part")
		if err != nil {
			return err
		}
		if actions {
			batch.Queue(a.schema.SQL(actionsSQL), at.Shard, at.Seq).Query(collect(&h.Actions, scanEntry))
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
	rows, err := a.db.Query(ctx, a.schema.SQL(changedMessagesSQL), entry, after.Route, after.Shard, after.Seq, limit)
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
		_, err = tx.Exec(ctx, a.schema.SQL(addPartSQL), entry, op.Route, op.Shard, slices.Min(changed), slices.Max(changed), changed)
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
