package sqlstore

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/db/sqltx"
	"github.com/postrider/postrider/relay"
)

var _ admin.Historian = (*Admin)(nil)

const (
	attemptsSQL = `SELECT route, history FROM postrider_parked WHERE route IN (SELECT route FROM postrider_cursor) AND shard = ? AND seq = ?`

	receiptsSQL = `SELECT route, sent_at, destination, broker_id FROM postrider_receipt WHERE shard = ? AND seq = ? AND slot = ? AND id = ? ORDER BY sent_at`

	actionsSQL = `SELECT id, at, who, action, route, filter, count, note FROM postrider_audit WHERE id IN (
	SELECT audit_id FROM postrider_audit_part WHERE shard = ?1 AND last_seq >= ?2 AND first_seq <= ?2
	AND {sqlite}?2 IN (SELECT value FROM json_each(seqs)){mysql}json_contains({utf8 seqs}, {utf8 ?2}){end}) ORDER BY id DESC LIMIT 20`

	changedSQL = `SELECT route, shard, value FROM postrider_audit_part AS p, {numbers p.seqs} AS j
	WHERE audit_id = ?1 AND (route, shard, last_seq) > (?2, ?3, ?4) AND (route, shard, value) > (?2, ?3, ?4) ORDER BY route, shard, last_seq, value LIMIT ?5`

	addPartSQL = `REPLACE INTO postrider_audit_part (audit_id, route, shard, first_seq, last_seq, seqs) VALUES (?, ?, ?, ?, ?, ?)`
)

// History returns what is recorded about a message. The time of a commit is not recorded.
// It implements admin.Historian.
func (a *Admin) History(ctx context.Context, at admin.Place, id uuid.UUID) (h admin.History, err error) {
	err = a.read(ctx, func(tx *transaction) error {
		var errs [3]error
		h.Attempts, errs[0] = readAttempts(ctx, tx, at)
		h.Receipts, errs[1] = collect(ctx, tx, scanReceipt, receiptsSQL, at.Shard, at.Seq, at.Seq%relay.ReceiptSlots, id[:])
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
