package sqlitestore

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/erased"
	"github.com/postrider/postrider/internal/erasure"
	"github.com/postrider/postrider/internal/sqltx"
	"github.com/postrider/postrider/relay"
)

const (
	// erasableSQL leaves the topic to the caller. ?7 has the ids as JSON, and ?8 the numbers.
	erasableSQL = `(?2 IS NULL OR key = ?2) AND (?3 = '' OR type = ?3) AND coalesce(created_at, 0) BETWEEN ?4 AND ?5
	AND (NOT ?6 OR hex(id) IN (SELECT upper(replace(value, '-', '')) FROM json_each(?7)) OR seq IN (SELECT value FROM json_each(?8)))`
	selectErasableSQL = `SELECT seq, id, topic FROM {log} WHERE ` + erasableSQL + `
	UNION SELECT seq, id, coalesce(topic, '') FROM postrider_parked WHERE shard = ?1 AND seq NOT IN (SELECT seq FROM {log}) AND ` + erasableSQL + ` ORDER BY seq`

	// In the following statements, ?1 is the shard and ?2 has the numbers as JSON.
	erasedSeqsSQL = ` IN (SELECT value FROM json_each(?2))`

	eraseLogSQL = `UPDATE {log} SET payload = x'', headers = '{}', content_type = ?4, not_before = NULL, expires = ?5,
	key = CASE WHEN ?3 THEN '' ELSE key END WHERE seq` + erasedSeqsSQL
	// eraseParkedSQL opens the keys at once. The next lease makes their blocked messages due.
	eraseParkedSQL = `UPDATE postrider_parked SET payload = x'', headers = '{}', content_type = ?4, expires = ?5, error = '', error_class = '', history = '[]',
	key = CASE WHEN ?3 THEN '' ELSE key END, state = 'discarded', closes = 0, due = NULL, changed_at = ` + nowSQL + `
	WHERE shard = ?1 AND seq` + erasedSeqsSQL
	// fillErasedSQL is for rows that have only the number of their message.
	fillErasedSQL = `UPDATE postrider_parked AS p SET id = l.id, topic = l.topic, type = l.type, created_at = l.created_at
	FROM {log} AS l WHERE p.shard = ?1 AND p.id IS NULL AND l.seq = p.seq AND p.seq` + erasedSeqsSQL
	eraseReceiptsSQL = `DELETE FROM postrider_receipt WHERE ?3 AND shard = ?1 AND seq` + erasedSeqsSQL

	emptyAuditSQL = `UPDATE postrider_audit SET filter = NULL, note = '` + erasure.Note + `' WHERE action <> 'erase' AND filter IS NOT NULL AND `
	eraseAuditSQL = emptyAuditSQL + `id IN (SELECT audit_id FROM postrider_audit_part, json_each(seqs) AS s
	WHERE shard = ?1 AND last_seq >= json_extract(?2, '$[0]') AND s.value` + erasedSeqsSQL + `)`
	eraseKeySQL = emptyAuditSQL + `?1 <> '' AND json_valid(filter) AND (json_extract(filter, '$.key') = ?1 OR instr(?1, json_extract(filter, '$.key_prefix')) = 1)`

	leaseNameSQL = `route || '/' || shard || '/' || token`
	// fenceErasedSQL leaves a lease alone if its route has settled all of the messages, and has parked
	// none. expires stays, so no other relay takes the shard while the old one may still publish.
	fenceErasedSQL = `UPDATE postrider_cursor SET token = token + 1 WHERE shard = ?1 AND EXISTS (
	SELECT 1 FROM json_each(?2) AS o WHERE o.value > pos
		OR EXISTS (SELECT 1 FROM json_each(unsettled) AS u WHERE o.value BETWEEN json_extract(u.value, '$[0]') AND json_extract(u.value, '$[1]'))
		OR EXISTS (SELECT 1 FROM postrider_parked AS p WHERE p.route = postrider_cursor.route AND p.shard = ?1 AND p.seq = o.value))
	RETURNING ` + leaseNameSQL

	leasedSQL     = `SELECT EXISTS (SELECT 1 FROM postrider_cursor WHERE expires > ` + nowSQL + ` AND ` + leaseNameSQL + ` IN (SELECT value FROM json_each(?)))`
	hideErrorsSQL = `UPDATE postrider_member SET erased = ` + nowSQL
)

// Eraser returns what 'postrider erase' needs. It is not for other programs.
func (a *Admin) Eraser() erasure.Store { return eraser{a} }

type eraser struct{ *Admin }

// jsonList returns a list of numbers, texts or ids as JSON.
func jsonList[T int64 | string | uuid.UUID](list []T) string {
	text, _ := json.Marshal(list) // these types cannot fail
	return string(text)
}

func (e eraser) Select(ctx context.Context, s *erasure.Selection, shard int) (p erasure.Page, err error) {
	takes, err := relay.Matcher([]string{cmp.Or(s.Topic, "**")})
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
	args := []any{shard, s.Key, s.Type, first, last, s.Named(), jsonList(s.IDs), jsonList(s.Seqs(shard))}
	err = eachRow(ctx, e.db, logSQL(selectErasableSQL, shard), args, func(scan func(...any) error) error {
		var seq int64
		var bytes []byte
		var topic string
		err := scan(&seq, &bytes, &topic)
		if err == nil && takes(topic) {
			var id uuid.UUID // a parked row has none if somebody has deleted its message
			copy(id[:], bytes)
			p.Seqs, p.IDs = append(p.Seqs, seq), append(p.IDs, id)
		}
		return err
	})
	return p, err
}

func (e eraser) Erase(ctx context.Context, p erasure.Page, keys bool, entry *admin.Entry, count int64) (tokens []string, err error) {
	written := *entry
	args := []any{p.Shard, jsonList(p.Seqs), keys, erased.ContentType, erased.Expires.UnixMicro()}
	err = inTx(ctx, e.db, func(tx *sql.Tx) error {
		for _, statement := range []string{eraseLogSQL, eraseParkedSQL, fillErasedSQL, eraseReceiptsSQL, eraseAuditSQL} {
			if _, err := tx.ExecContext(ctx, logSQL(statement, p.Shard), args...); err != nil {
				return err
			}
		}
		if tokens, err = collect(ctx, tx, func(scan func(...any) error, token *string) error { return scan(token) }, fenceErasedSQL, args[:2]...); err != nil {
			return err
		}
		if err := recordEntry(ctx, tx, &written, count); err != nil {
			return err
		}
		return recordPart(ctx, tx, written.ID, admin.Operation{Shard: p.Shard}, p.Seqs)
	})
	if err == nil {
		*entry = written
	}
	return tokens, err
}

func (e eraser) Leased(ctx context.Context, tokens []string) (leased bool, err error) {
	err = e.db.QueryRowContext(ctx, leasedSQL, jsonList(tokens)).Scan(&leased)
	return leased, err
}

func (e eraser) Finish(ctx context.Context, key string, entry *admin.Entry) error {
	written := *entry
	err := inTx(ctx, e.db, func(tx *sql.Tx) error {
		n, err := sqltx.Affected(tx.ExecContext(ctx, eraseKeySQL, key))
		if err != nil || n == 0 && written.ID == 0 {
			return err
		}
		if err := recordEntry(ctx, tx, &written, 0); err != nil {
			return err
		}
		_, err = tx.ExecContext(ctx, hideErrorsSQL)
		return err
	})
	if err == nil {
		*entry = written
	}
	return err
}

func (eraser) Adopted(context.Context) ([]string, error) { return nil, nil }

// Vacuum writes the file anew and empties its write-ahead log. Until then, both keep old versions of
// rows. The pragma secure_delete would miss those that other connections have left.
func (e eraser) Vacuum(ctx context.Context) error {
	if _, err := e.db.ExecContext(ctx, "VACUUM"); err != nil {
		return fmt.Errorf("vacuum the file: %w", err)
	}
	// A checkpoint waits for readers and writers, but not for another checkpoint.
	for range 5 {
		var busy bool
		if err := e.db.QueryRowContext(ctx, "PRAGMA wal_checkpoint(TRUNCATE)").Scan(&busy, new(int), new(int)); err != nil {
			return fmt.Errorf("empty the write-ahead log: %w", err)
		}
		if !busy {
			return nil
		}
		backoff.Pause(ctx, time.Second)
	}
	return errors.New("an open transaction of another program keeps old data in the file: end it")
}
