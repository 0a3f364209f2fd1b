package pgstore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/db/pgtx"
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

// write runs fn in a transaction whose commit waits for the disk, whatever the server's
// setting is. So a crash cannot undo what an operator was told.
func (a *Admin) write(ctx context.Context, fn func(tx pgx.Tx) error) error {
	return a.schema.write(ctx, a.db, pgtx.Write, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, durableSQL); err != nil {
			return err
		}
		return fn(tx)
	})
}

// MayAct reports whether the role may write audit entries, which every operator action requires.
// Applications do not need it.
func (a *Admin) MayAct(ctx context.Context) (may bool, err error) {
	err = a.db.QueryRow(ctx, `SELECT has_any_column_privilege($1::text, 'INSERT')`, a.schema.Table("audit")).Scan(&may)
	return may, err
}

// Change applies an operator's action and writes its audit entry, in one transaction. It returns
// the sequence numbers of the messages that it changed. It implements admin.Changer.
func (a *Admin) Change(ctx context.Context, op admin.Operation, entry *admin.Entry) (changed []int64, err error) {
	written := *entry
	err = a.write(ctx, func(tx pgx.Tx) error {
		if changed, err = a.schema.Operate(ctx, tx, op); err != nil || len(changed) == 0 {
			return err
		}
		if err := a.recordEntry(ctx, tx, &written, int64(len(changed))); err != nil {
			return err
		}
		return a.recordPart(ctx, tx, written.ID, op, changed)
	})
	if err != nil {
		return nil, fmt.Errorf("%s messages of shard %d of route %s: %w", op.Action, op.Shard, op.Route, err)
	}
	*entry = written
	return changed, nil
}

// recordEntry adds the entry. If the entry has an ID already, it raises the count instead.
func (a *Admin) recordEntry(ctx context.Context, tx pgx.Tx, entry *admin.Entry, count int64) error {
	entry.Count += count
	if entry.ID != 0 {
		tag, err := tx.Exec(ctx, a.schema.sql(raiseAuditSQL), entry.ID, entry.Count, entry.At, entry.Count-count)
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
		return tx.QueryRow(ctx, a.schema.sql(addAuditSQL), errorText(entry.By), entry.Action, entry.Route, filter, count, errorText(entry.Note)).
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
	_, err = savepoint.Exec(ctx, a.schema.sql(skipTakenSQL), a.schema.Table("audit"))
	return errors.Join(err, savepoint.Rollback(ctx))
}

// Audit returns the audit log of operators' actions, newest entry first. It implements
// admin.Auditor.
func (a *Admin) Audit(ctx context.Context, before int64, limit int) ([]admin.Entry, error) {
	rows, err := a.db.Query(ctx, a.schema.sql(auditSQL), before, limit)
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
