package sqlitestore

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/relay"
)

var _ admin.Historian = (*Admin)(nil)

const (
	attemptsSQL = `SELECT p.route, a.value FROM postrider_parked AS p, json_each(p.history) AS a
	WHERE p.route IN (SELECT route FROM postrider_cursor) AND p.shard = ? AND p.seq = ? ORDER BY json_extract(a.value, '$.at'), a.key`

	receiptsSQL = `SELECT route, sent_at, destination, broker_id FROM postrider_receipt WHERE shard = ? AND seq = ? AND slot = ? AND id = ? ORDER BY sent_at`

	actionsSQL = `SELECT id, at, who, action, route, filter, count, note FROM postrider_audit WHERE id IN (
	SELECT audit_id FROM postrider_audit_part WHERE shard = ?1 AND last_seq >= ?2 AND first_seq <= ?2 AND ?2 IN (SELECT value FROM json_each(seqs))) ORDER BY id DESC LIMIT 20`

	changedSQL = `SELECT route, shard, value FROM postrider_audit_part, json_each(seqs)
	WHERE audit_id = ?1 AND (route, shard, last_seq) > (?2, ?3, ?4) AND (route, shard, value) > (?2, ?3, ?4) ORDER BY route, shard, last_seq, value LIMIT ?5`

	addPartSQL = `REPLACE INTO postrider_audit_part (audit_id, route, shard, first_seq, last_seq, seqs) VALUES (?, ?, ?, ?, ?, ?)`
)

// History returns what is recorded about a message. SQLite does not record the time of a commit.
// It implements admin.Historian.
func (a *Admin) History(ctx context.Context, at admin.Place, id uuid.UUID) (h admin.History, err error) {
	err = a.read(ctx, func(tx *sql.Tx) error {
		var errs [3]error
		h.Attempts, errs[0] = collect(ctx, tx, scanAttempt, attemptsSQL, at.Shard, at.Seq)
		h.Receipts, errs[1] = collect(ctx, tx, scanReceipt, receiptsSQL, at.Shard, at.Seq, at.Seq%relay.ReceiptSlots, id[:])
		h.Actions, errs[2] = collect(ctx, tx, scanEntry, actionsSQL, at.Shard, at.Seq)
		return errors.Join(errs[:]...)
	})
	if err != nil {
		return admin.History{}, fmt.Errorf("sqlitestore: read the history of message %s: %w", at, err)
	}
	return h, nil
}

func scanAttempt(scan func(...any) error, a *admin.Attempt) error {
	var text []byte
	if err := scan(&a.Route, &text); err != nil {
		return err
	}
	return json.Unmarshal(text, a)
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
		return nil, fmt.Errorf("sqlitestore: read the messages of audit entry %d: %w", entry, err)
	}
	return refs, nil
}

// recordPart records which messages one transaction of an action has changed.
func recordPart(ctx context.Context, tx *sql.Tx, entry int64, op admin.Operation, changed []int64) error {
	seqs, err := json.Marshal(changed)
	if err == nil {
		_, err = tx.ExecContext(ctx, addPartSQL, entry, op.Route, op.Shard, slices.Min(changed), slices.Max(changed), string(seqs))
	}
	return err
}
