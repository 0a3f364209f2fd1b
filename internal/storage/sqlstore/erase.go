package sqlstore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/erasure"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/internal/text/topics"
)

const (
	// erasableSQL leaves the topic to the caller. ?7 has the ids as JSON, ?8 the numbers, and ?9 the key prefix.
	erasableSQL = `(?2 IS NULL OR key = ?2) AND (?3 = '' OR type = ?3) AND coalesce(created_at, 0) BETWEEN ?4 AND ?5
	AND (NOT ?6 OR id IN (SELECT unhex(replace(value, '-', '')) FROM {texts ?7} AS j) OR seq {in ?8}) AND substr(key, 1, length(?9)) = ?9`
	selectErasableSQL = `SELECT seq, id, topic FROM {log} WHERE ` + erasableSQL + `
	UNION SELECT seq, id, coalesce(topic, '') FROM postrider_parked WHERE shard = ?1 AND seq NOT IN (SELECT seq FROM {log}) AND ` + erasableSQL + ` ORDER BY seq`

	// nextParkedRouteSQL does not ask the cursors, because parked messages remain if somebody deletes one.
	nextParkedRouteSQL = `SELECT route FROM postrider_parked {index PRIMARY} WHERE route > ? ORDER BY route LIMIT 1`
	// settleSucceededSQL lets the message of a left call that has succeeded count as sent. Its shard's lease must be
	// revoked first, because it counts the row.
	settleSucceededSQL = `DELETE FROM postrider_parked` + oneParkedSQL

	// In the following statements, ?1 is the shard and ?2 has the numbers.
	erasedIDsSQL = `SELECT seq, id FROM {log} {index PRIMARY} WHERE seq {in ?2}`
	// erasedParkedSQL returns the rows of the route ?3.
	erasedParkedSQL = `SELECT seq, id IS NOT NULL, ` + errortext.ReasonSQL + ` = 'succeeded' FROM postrider_parked {index PRIMARY}
	WHERE route = ?3 AND shard = ?1 AND seq {in ?2}`
	eraseLogSQL = `UPDATE {log} {index PRIMARY} SET payload = x'', headers = '{}', content_type = ?4, not_before = NULL, expires = ?5,
	key = CASE WHEN ?3 THEN '' ELSE key END WHERE seq {in ?2}`
	// eraseParkedSQL opens the keys at once, unless a call holds a lease on the row. The next lease on the shard
	// makes their blocked messages due.
	eraseParkedSQL = `UPDATE postrider_parked {index PRIMARY} SET payload = x'', headers = '{}', content_type = ?4, expires = ?5, error_class = '', history = '[]',
	key = CASE WHEN ?3 THEN '' ELSE key END, state = 'discarded', changed_at = {now},
	closes = (closes AND NOT ?3 AND ` + inCallSQL + `),
	due = CASE WHEN {sqlite}NOT ?3 AND {mysql}{end}` + keepsLeaseSQL + ` THEN due END,
	error = CASE WHEN ` + inCallSQL + ` THEN error ELSE '' END,
	reason = CASE WHEN ` + inCallSQL + ` THEN reason ELSE '' END,
	call_token = CASE WHEN ` + inCallSQL + ` THEN call_token END,
	call_crashes = NULL, waits_for = NULL, give_up_error = NULL
	WHERE route = ?6 AND shard = ?1 AND seq {in ?2}`
	// eraseReceiptsSQL finds the rows by their slots ?3.
	eraseReceiptsSQL = `DELETE {sqlite}{mysql}r {end}FROM postrider_receipt AS r {index PRIMARY} WHERE shard = ?1 AND slot {in ?3} AND seq {in ?2}`

	emptyAuditSQL  = `UPDATE postrider_audit SET filter = NULL, note = '` + erasure.Note + `'` + filledAuditSQL
	findAuditSQL   = `SELECT id FROM postrider_audit` + filledAuditSQL
	filledAuditSQL = ` WHERE action <> 'erase' AND filter IS NOT NULL AND `
	// erasedAuditSQL unpacks only the parts that overlap the numbers from ?3 to ?4, and whose entry is not yet empty.
	erasedAuditSQL = `SELECT DISTINCT a.id FROM postrider_audit_part AS p {index by_seq} {then} postrider_audit AS a {then} {numbers p.seqs} AS s` +
		filledAuditSQL + `a.id = audit_id AND shard = ?1 AND last_seq >= ?3 AND first_seq <= ?4 AND s.value {in ?2}`
	eraseAuditSQL = emptyAuditSQL + `id {in ?}`
	aboutKeySQL   = `?1 <> '' AND json_valid({utf8 filter}) AND ({sqlite}filter ->> 'key' = ?1 OR instr(?1, filter ->> 'key_prefix') = 1
	{mysql}json_unquote(json_extract({utf8 filter}, '$.key')) = CAST(?1 AS BINARY) OR instr(CAST(?1 AS BINARY), json_unquote(json_extract({utf8 filter}, '$.key_prefix'))) = 1{end})`

	erasedCursorsSQL = `SELECT route, token, pos, unsettled FROM postrider_cursor WHERE shard = ?`
	leasesSQL        = `SELECT concat(route, '/', shard, '/', token) FROM postrider_cursor WHERE expires > {now}`

	// hideErrorsSQL fires a trigger on SQLite. On MySQL, the next report goes through hideErased.
	hideErrorsSQL   = `UPDATE postrider_member SET erased = {now}{sqlite}{mysql}, report = NULL{end}`
	sinceErasureSQL = `SELECT {now} - erased FROM postrider_member WHERE owner = ?` + forUpdate
)

// Eraser returns what 'postrider erase' needs. It is not for other programs.
func (a *Admin) Eraser() erasure.Store { return eraser{Admin: a} }

type eraser struct {
	*Admin
	erasure.NoFile
}

func (e eraser) Select(ctx context.Context, s *erasure.Selection, shard int) (p erasure.Page, err error) {
	takes, err := topics.Matcher(s.Patterns())
	if err == nil {
		err = e.database.Number(ctx)
	}
	if err != nil {
		return p, err
	}
	first, last := int64(math.MinInt64), int64(math.MaxInt64)
	if !s.Since.IsZero() {
		first = s.Since.UnixMicro()
	}
	if !s.Until.IsZero() {
		last = s.Until.UnixMicro() - 1
	}
	args := []any{shard, s.Key, s.Type, first, last, s.Named(), jsonList(s.IDs), numbers(s.Seqs(shard)), s.KeyPrefix}
	err = sqltx.EachRow(ctx, e.db, logSQL(selectErasableSQL, shard), args, func(scan func(...any) error) error {
		var seq int64
		var bytes []byte
		var topic string
		err := scan(&seq, &bytes, &topic)
		if err == nil && takes(topic) {
			var id uuid.UUID // a parked row has none if somebody has deleted its message
			copy(id[:], bytes)
			p.Add(seq, id, topic)
		}
		return err
	})
	return p, err
}

func (e eraser) Erase(ctx context.Context, p erasure.Page, keys bool, entry *admin.Entry, count int64) (tokens []string, err error) {
	err = e.audited(ctx, entry, func(tx *transaction, written *admin.Entry) error {
		if err := tx.lock(ctx, lockShardSQL, p.Shard); err != nil {
			return err
		}
		if err := checkSameMessages(ctx, tx, p); err != nil {
			return err
		}
		parked, err := findParked(ctx, tx, p)
		if err != nil {
			return err
		}
		if tokens, err = fenceErased(ctx, tx, p, parked); err != nil {
			return err
		}
		if err := eraseRows(ctx, tx, p, parked, keys); err != nil {
			return err
		}
		if err := recordEntry(ctx, tx, written, count); err != nil {
			return err
		}
		return recordPart(ctx, tx, written.ID, admin.Operation{Shard: p.Shard}, p.Seqs)
	})
	return tokens, err
}

// checkSameMessages returns an error if a number of the page belongs to another message now.
func checkSameMessages(ctx context.Context, tx *transaction, p erasure.Page) error {
	return sqltx.EachRow(ctx, tx, logSQL(erasedIDsSQL, p.Shard), []any{p.Shard, numbers(p.Seqs)}, func(scan func(...any) error) error {
		var seq int64
		var id []byte
		err := scan(&seq, &id)
		if err == nil && len(id) == len(uuid.Nil) && uuid.UUID(id) != p.IDs[slices.Index(p.Seqs, seq)] {
			err = errors.New("the database has failed over or was restored since the messages were counted: run the command again")
		}
		return err
	})
}

// erasedRow is a parked row of a message that is being erased.
type erasedRow struct {
	seq           int64
	hasCopy       bool // otherwise it has only the number of its message
	callSucceeded bool
}

// findParked returns the parked rows of a page, by route. It takes the routes one by one, because no index of
// postrider_parked begins with the shard.
func findParked(ctx context.Context, tx *transaction, p erasure.Page) (map[string][]erasedRow, error) {
	scanErased := func(scan func(...any) error, r *erasedRow) error { return scan(&r.seq, &r.hasCopy, &r.callSucceeded) }
	parked := map[string][]erasedRow{}
	for route := ""; ; {
		rows, err := collect(ctx, tx, scanErased, erasedParkedSQL, p.Shard, numbers(p.Seqs), route)
		if err != nil {
			return nil, err
		}
		if len(rows) > 0 {
			parked[route] = rows
		}
		if err := tx.QueryRowContext(ctx, nextParkedRouteSQL, route).Scan(&route); errors.Is(err, sql.ErrNoRows) {
			return parked, nil
		} else if err != nil {
			return nil, err
		}
	}
}

// eraseRows empties the messages, their parked copies, and the audit entries about them.
func eraseRows(ctx context.Context, tx *transaction, p erasure.Page, parked map[string][]erasedRow, keys bool) error {
	entries, err := entriesAbout(ctx, tx, p)
	if err != nil {
		return err
	}
	args := []any{p.Shard, numbers(p.Seqs), keys, stored.ErasedContentType, stored.ErasedExpires.UnixMicro()}
	fillCopy := logSQL(fillCopySQL, p.Shard)
	each := tx.batch()
	each.exec(ctx, logSQL(eraseLogSQL, p.Shard), args...)
	for route, rows := range parked {
		for _, r := range rows {
			if r.callSucceeded {
				each.exec(ctx, settleSucceededSQL, route, p.Shard, r.seq)
			}
		}
		each.exec(ctx, eraseParkedSQL, append(args, route)...)
		for _, r := range rows {
			if !r.hasCopy {
				each.exec(ctx, fillCopy, route, p.Shard, r.seq)
			}
		}
	}
	if keys {
		each.exec(ctx, eraseReceiptsSQL, p.Shard, numbers(p.Seqs), numbers(p.ReceiptSlots()))
	}
	each.exec(ctx, eraseAuditSQL, numbers(entries))
	return each.flush(ctx)
}

// entriesAbout returns the IDs of the audit entries that an erasure of the page empties.
func entriesAbout(ctx context.Context, q querier, p erasure.Page) ([]int64, error) {
	return collect(ctx, q, scanValue[int64], erasedAuditSQL, p.Shard, numbers(p.Seqs), p.Seqs[0], p.Seqs[len(p.Seqs)-1])
}

// fenceErased gives new tokens to the leases of the shard, and returns them in the form of leasesSQL. It
// leaves a lease alone if its route has settled all of the messages, and has parked none.
func fenceErased(ctx context.Context, tx *transaction, p erasure.Page, parked map[string][]erasedRow) (tokens []string, err error) {
	var routes []string
	err = sqltx.EachRow(ctx, tx, erasedCursorsSQL, []any{p.Shard}, func(scan func(...any) error) error {
		var route string
		var c cursor
		if err := scan(&route, &c.token, &c.pos, &c.unsettled); err != nil {
			return err
		}
		unsettled, err := decodeNumbers(c.unsettled)
		if len(parked[route]) > 0 || slices.Max(p.Seqs) > c.pos || slices.ContainsFunc(p.Seqs, unsettled.Has) {
			routes, tokens = append(routes, route), append(tokens, fmt.Sprintf("%s/%d/%d", route, p.Shard, c.token+1))
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	each := tx.batch()
	for _, route := range routes {
		each.exec(ctx, revokeSQL, route, p.Shard)
	}
	return tokens, each.flush(ctx)
}

func (e eraser) Audited(ctx context.Context, p erasure.Page) ([]int64, error) {
	return entriesAbout(ctx, e.db, p)
}

func (e eraser) AuditedKey(ctx context.Context, key string) ([]int64, error) {
	return collect(ctx, e.db, scanValue[int64], findAuditSQL+aboutKeySQL, key)
}

func (e eraser) EmptyEntries(ctx context.Context, ids []int64, entry *admin.Entry) error {
	return e.audited(ctx, entry, func(tx *transaction, written *admin.Entry) error {
		if _, err := tx.ExecContext(ctx, eraseAuditSQL, numbers(ids)); err != nil {
			return err
		}
		return recordEntry(ctx, tx, written, 0)
	})
}

func (e eraser) Leased(ctx context.Context, tokens []string) (bool, error) {
	leases, err := collect(ctx, e.db, scanValue[string], leasesSQL)
	return slices.ContainsFunc(leases, func(token string) bool { return slices.Contains(tokens, token) }), err
}

func (e eraser) Finish(ctx context.Context, key string, entry *admin.Entry) error {
	return e.audited(ctx, entry, func(tx *transaction, written *admin.Entry) error {
		n, err := sqltx.Affected(tx.ExecContext(ctx, emptyAuditSQL+aboutKeySQL, key))
		if err != nil || n == 0 && written.ID == 0 {
			return err
		}
		if err := recordEntry(ctx, tx, written, 0); err != nil {
			return err
		}
		_, err = tx.ExecContext(ctx, hideErrorsSQL)
		return err
	})
}

func (eraser) Adopted(context.Context) ([]string, error) { return nil, nil }

// hideErased hides a report's errors from before the last erasure, because they may quote a message.
func hideErased(ctx context.Context, tx *transaction, owner string, r *storage.Report) error {
	if len(r.Troubles) == 0 {
		return nil
	}
	var ago sql.NullInt64
	if err := tx.QueryRowContext(ctx, sinceErasureSQL, owner).Scan(&ago); err != nil && !errors.Is(err, sql.ErrNoRows) {
		return err
	}
	const transit = 10 * time.Second // how long a report may take to arrive
	r.Troubles = slices.Clone(r.Troubles)
	for i, t := range r.Troubles {
		if ago.Valid && r.At.Add(transit).Sub(t.LastAt).Microseconds() > ago.Int64 {
			r.Troubles[i].Error = stored.ErasedError
		}
	}
	return nil
}
