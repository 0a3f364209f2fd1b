package sqlstore

import (
	"context"
	"database/sql"
	"errors"
	"slices"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/internal/storage/handback"
	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/outbox"
)

const (
	// lastGrantedSQL finds the cursor's row while no later lease was granted; see revokeSQL. ?3 is the owner, and ?4 the token.
	lastGrantedSQL = ` WHERE route = ?1 AND shard = ?2 AND (token = ?4 OR (outdated AND owner = ?3 AND token > ?4 AND expires > 0))`

	lockLastGrantedSQL = `SELECT pos, unsettled FROM postrider_cursor` + lastGrantedSQL + forUpdate

	presentRowsSQL = `SELECT j.value, coalesce(p.id, l.id), coalesce(p.key, l.key, ''), coalesce(l.content_type, '') = '` + stored.ErasedContentType + `',
		coalesce(p.state, ''), coalesce(p.replay, 0), coalesce(p.attempts, 0), coalesce(p.error_class, '')
	FROM {numbers ?3} AS j
	LEFT JOIN postrider_parked AS p {index PRIMARY} ON p.route = ?1 AND p.shard = ?2 AND p.seq = j.value
	LEFT JOIN {log} AS l ON l.seq = j.value`

	handBackSQL = `UPDATE postrider_cursor SET pos = ?3, unsettled = ?4, covered_to = ?5, expires = {now} + ?6 WHERE route = ?1 AND shard = ?2`
)

// HandBack implements storage.Lease. Any origin will do, because it compares the messages' ids.
func (l *lease) HandBack(ctx context.Context, outcomes []storage.Outcome) error {
	err := l.store.write(ctx, AnyOrigin, false, func(ctx context.Context, tx *transaction) error {
		saved, err := l.lockProgress(ctx, tx)
		if err != nil {
			return err
		}
		rows, err := l.presentRows(ctx, tx, handback.Seqs(outcomes))
		if err != nil {
			return err
		}
		return l.recordPlan(ctx, tx, handback.Select(outcomes, rows, saved))
	})
	if err != nil {
		return l.store.dialect.errorf("record the results of %d messages in shard %d of route %q: %w", len(outcomes), l.claim.Shard, l.claim.Route, err)
	}
	return nil
}

// lockProgress locks the cursor's row, and returns the saved progress.
func (l *lease) lockProgress(ctx context.Context, tx *transaction) (saved coverage.Progress, err error) {
	var unsettled string
	err = tx.QueryRowContext(ctx, lockLastGrantedSQL, l.claim.Route, l.claim.Shard, l.claim.Owner, l.token).Scan(&saved.Pos, &unsettled)
	if errors.Is(err, sql.ErrNoRows) {
		return saved, storage.ErrFenced
	}
	if err == nil {
		saved.Unsettled, err = decodeNumbers(unsettled)
	}
	return saved, err
}

// presentRows returns a row without an id for a number that has no message.
func (l *lease) presentRows(ctx context.Context, tx *transaction, seqs []int64) (map[int64]handback.Row, error) {
	present := map[int64]handback.Row{}
	args := []any{l.claim.Route, l.claim.Shard, jsonList(seqs)}
	err := sqltx.EachRow(ctx, tx, logSQL(presentRowsSQL, l.claim.Shard), args, func(scan func(...any) error) error {
		var seq int64
		var id []byte
		var row handback.Row
		err := scan(&seq, &id, &row.Key, &row.Erased, &row.State, &row.Replay, &row.Attempts, &row.Class)
		copy(row.ID[:], id)
		present[seq] = row
		return err
	})
	return present, err
}

// recordPlan does not order the keys, because the next lease does.
func (l *lease) recordPlan(ctx context.Context, tx *transaction, plan handback.Plan) error {
	each, at := tx.batch(), plan.Progress
	for _, o := range slices.Concat(plan.Erased, plan.Outcomes) {
		if o.Delivery.Parked {
			l.recordOutcome(ctx, each, &o, inParked)
		} else if o.State != outbox.StateSent {
			l.recordOutcome(ctx, each, &o, inLog)
		}
	}
	each.exec(ctx, handBackSQL, l.claim.Route, l.claim.Shard, at.Pos, encodeNumbers(at.Unsettled), coverage.SettledTo(at.Pos, at.Unsettled), leaseMicros(l.claim.TTL))
	return each.flush(ctx)
}
