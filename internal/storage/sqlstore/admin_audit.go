package sqlstore

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/auditroutes"
	"github.com/postrider/postrider/internal/storage/sqltx"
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
	err = a.audited(ctx, entry, func(tx *transaction, written *admin.Entry) error {
		if changed, err = operate(ctx, tx, op); err != nil || len(changed) == 0 {
			return err
		}
		if err := recordEntry(ctx, tx, written, int64(len(changed))); err != nil {
			return err
		}
		return recordPart(ctx, tx, written.ID, op, changed)
	})
	if err != nil {
		return nil, a.db.errorf("%s messages of shard %d of route %q: %w", op.Action, op.Shard, op.Route, err)
	}
	return changed, nil
}

// audited runs one transaction of an operator's action. fn records written, which is a copy of the entry.
// The copy replaces the entry after the commit, so a transaction that fails leaves the entry as it was.
func (a *Admin) audited(ctx context.Context, entry *admin.Entry, fn func(tx *transaction, written *admin.Entry) error) error {
	written := *entry
	err := a.db.inTx(ctx, func(tx *transaction) error { return fn(tx, &written) })
	if err == nil {
		*entry = written
	}
	return err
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

const auditRoutesSQL = `SELECT audit_id, route, sum({sqlite}json_array_length(seqs){mysql}json_length({utf8 seqs}){end})
	FROM postrider_audit_part WHERE audit_id BETWEEN ? AND ? GROUP BY audit_id, route`

// countRoutes sets the Counts of a page of audit entries.
func (a *Admin) countRoutes(ctx context.Context, entries []admin.Entry) error {
	scanCount := func(scan func(...any) error, c *auditroutes.Count) error {
		return scan(&c.Entry, &c.Route, &c.Messages)
	}
	return auditroutes.Fill(entries, func(first, last int64) ([]auditroutes.Count, error) {
		return collect(ctx, a.db, scanCount, auditRoutesSQL, first, last)
	})
}

const (
	attemptsSQL = `SELECT route, history FROM postrider_parked WHERE route IN (SELECT route FROM postrider_cursor) AND shard = ? AND seq = ?`

	receiptsSQL = `SELECT route, sent_at, destination, broker_id FROM postrider_receipt WHERE shard = ? AND seq = ? AND slot = ? AND id = ? ORDER BY sent_at`

	actionsSQL = `SELECT id, at, who, action, route, filter, count, note FROM postrider_audit WHERE id IN (
	SELECT audit_id FROM postrider_audit_part WHERE shard = ?1 AND last_seq >= ?2 AND first_seq <= ?2
	AND {sqlite}?2 IN (SELECT value FROM json_each(seqs)){mysql}json_contains({utf8 seqs}, {utf8 ?2}){end}) ORDER BY id DESC LIMIT 20`

	// Parts can overlap. A page of n messages lies in those that span its start, and the n that begin next.
	changedSQL = `SELECT route, shard, value FROM (
		SELECT route, shard, seqs FROM postrider_audit_part WHERE audit_id = ?1 AND route = ?2 AND shard = ?3 AND first_seq <= ?4 AND last_seq > ?4
		UNION ALL SELECT * FROM (SELECT route, shard, seqs FROM postrider_audit_part
			WHERE audit_id = ?1 AND (route, shard, first_seq) > (?2, ?3, ?4) ORDER BY route, shard, first_seq LIMIT ?5) AS later
	) AS p, {numbers p.seqs} AS j
	WHERE (route, shard, value) > (?2, ?3, ?4) ORDER BY route, shard, value LIMIT ?5`

	addPartSQL = `REPLACE INTO postrider_audit_part (audit_id, route, shard, first_seq, last_seq, seqs) VALUES (?, ?, ?, ?, ?, ?)`
)

// History returns what is recorded about a message. The time of a commit is not recorded.
// It implements admin.Historian.
func (a *Admin) History(ctx context.Context, at admin.Place, id uuid.UUID) (h admin.History, err error) {
	err = a.read(ctx, func(tx *transaction) error {
		var errs [3]error
		h.Attempts, errs[0] = readAttempts(ctx, tx, at)
		h.Receipts, errs[1] = collect(ctx, tx, scanReceipt, receiptsSQL, at.Shard, at.Seq, at.Seq%storage.ReceiptSlots, id[:])
		h.Actions, errs[2] = collect(ctx, tx, scanEntry, actionsSQL, at.Shard, at.Seq)
		return errors.Join(errs[:]...)
	})
	if err != nil {
		return admin.History{}, a.db.errorf("read the history of message %s: %w", at, err)
	}
	return h, nil
}

// readAttempts returns the refused attempts of all routes, the oldest first.
func readAttempts(ctx context.Context, q querier, at admin.Place) ([]admin.Attempt, error) {
	all := []admin.Attempt{}
	err := sqltx.EachRow(ctx, q, attemptsSQL, []any{at.Shard, at.Seq}, func(scan func(...any) error) error {
		var route string
		var history []byte
		if err := scan(&route, &history); err != nil {
			return err
		}
		var attempts []admin.Attempt
		err := json.Unmarshal(history, &attempts)
		for _, a := range attempts {
			a.Route = route
			all = append(all, a)
		}
		return err
	})
	slices.SortStableFunc(all, func(a, b admin.Attempt) int { return a.At.Compare(b.At) })
	return all, err
}

func scanReceipt(scan func(...any) error, r *admin.Receipt) error {
	var at int64
	err := scan(&r.Route, &at, &r.Destination, &r.BrokerID)
	r.At = time.UnixMicro(at).UTC()
	return err
}

// Changed returns the messages that an action has changed. It implements admin.Historian.
func (a *Admin) Changed(ctx context.Context, entry int64, after admin.Ref, limit int) ([]admin.Ref, error) {
	scanRef := func(scan func(...any) error, r *admin.Ref) error { return scan(&r.Route, &r.Shard, &r.Seq) }
	refs, err := collect(ctx, a.db, scanRef, changedSQL, entry, after.Route, after.Shard, after.Seq, limit)
	if err != nil {
		return nil, a.db.errorf("read the messages of audit entry %d: %w", entry, err)
	}
	return refs, nil
}

// recordPart records which messages one transaction of an action has changed.
func recordPart(ctx context.Context, tx *transaction, entry int64, op admin.Operation, changed []int64) error {
	_, err := tx.ExecContext(ctx, addPartSQL, entry, op.Route, op.Shard, slices.Min(changed), slices.Max(changed), jsonList(changed))
	return err
}
