package sqlstore

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"time"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/db/sqltx"
)

const (
	addAuditSQL   = `INSERT INTO postrider_audit (at, who, action, route, filter, count, note) VALUES ({now}, ?, ?, ?, ?, ?, ?)`
	addedAuditSQL = `SELECT id, at FROM postrider_audit WHERE id = {sqlite}last_insert_rowid(){mysql}(SELECT last_insert_id()){end}`
	// raiseAuditSQL also proves that this server has all earlier transactions of the action. After a
	// failover the entry may have a lower count, or its number may belong to another action.
	raiseAuditSQL = `UPDATE postrider_audit SET count = ? WHERE id = ? AND at = ? AND count = ?`
	auditSQL      = `SELECT id, at, who, action, route, filter, count, note FROM postrider_audit WHERE ?1 = 0 OR id < ?1 ORDER BY id DESC LIMIT ?2`
)

// Change does the operation and records it, in one transaction. It returns the numbers of the
// messages that it changed. It implements admin.Changer.
func (a *Admin) Change(ctx context.Context, op admin.Operation, entry *admin.Entry) (changed []int64, err error) {
	written := *entry
	err = a.db.inTx(ctx, func(tx *transaction) error {
		if changed, err = operate(ctx, tx, op); err != nil || len(changed) == 0 {
			return err
		}
		if err := recordEntry(ctx, tx, &written, int64(len(changed))); err != nil {
			return err
		}
		return recordPart(ctx, tx, written.ID, op, changed)
	})
	if err != nil {
		return nil, a.db.errorf("%s messages of shard %d of route %q: %w", op.Action, op.Shard, op.Route, err)
	}
	*entry = written
	return changed, nil
}

// recordEntry adds the entry. If the entry has an ID already, it raises the count instead.
func recordEntry(ctx context.Context, tx *transaction, entry *admin.Entry, count int64) error {
	entry.Count += count
	if entry.ID != 0 {
		n, err := sqltx.Affected(tx.ExecContext(ctx, raiseAuditSQL, entry.Count, entry.ID, entry.At.UnixMicro(), entry.Count-count))
		if err == nil && n == 0 {
			err = errors.New("the audit entry of this action was deleted, or the database failed over and lost a part of the action: run it again")
		}
		return err
	}
	var filter sql.NullString
	if entry.Filter != nil {
		text, err := json.Marshal(entry.Filter)
		if err != nil {
			return err
		}
		filter = sql.NullString{String: string(text), Valid: true}
	}
	if _, err := tx.ExecContext(ctx, addAuditSQL, entry.By, entry.Action, entry.Route, filter, count, entry.Note); err != nil {
		return err
	}
	var at int64
	err := tx.QueryRowContext(ctx, addedAuditSQL).Scan(&entry.ID, &at)
	entry.At = time.UnixMicro(at).UTC()
	return err
}

// Audit returns what operators did, the newest entry first. It implements admin.Auditor.
func (a *Admin) Audit(ctx context.Context, before int64, limit int) ([]admin.Entry, error) {
	entries, err := collect(ctx, a.db, scanEntry, auditSQL, before, limit)
	if err == nil {
		err = a.countRoutes(ctx, entries)
	}
	if err != nil {
		return nil, a.db.errorf("read the audit entries: %w", err)
	}
	return entries, nil
}

func scanEntry(scan func(...any) error, e *admin.Entry) error {
	var at int64
	var filter sql.NullString
	if err := scan(&e.ID, &at, &e.By, &e.Action, &e.Route, &filter, &e.Count, &e.Note); err != nil {
		return err
	}
	e.At = time.UnixMicro(at).UTC()
	if filter.Valid {
		e.Filter = new(admin.Filter)
		// A later version may have written a filter that this version does not know.
		if json.Unmarshal([]byte(filter.String), e.Filter) != nil {
			e.Filter = nil
		}
	}
	return nil
}
