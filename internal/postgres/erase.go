package postgres

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/erasure"
	"github.com/postrider/postrider/internal/postgres/adopted"
	"github.com/postrider/postrider/internal/postgres/pgtx"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/storage/stored"
)

const (
	// noHiddenRowsSQL makes a statement fail if a policy would hide rows from it.
	noHiddenRowsSQL = `SELECT set_config('row_security', 'off', true)`

	erasableSQL = `($2::text IS NULL OR key = $2) AND starts_with(key, $10::text) AND ($3::text[] = ARRAY['**'] OR {s}.takes_topic($3::text[], topic)) AND ($4::text = '' OR type = $4)
		AND ($5::timestamptz IS NULL OR created_at >= $5) AND ($6::timestamptz IS NULL OR created_at < $6)
		AND (NOT $7::boolean OR id = ANY ($8::text[]::uuid[]) OR seq = ANY ($9::bigint[]))`
	selectErasableSQL = `SELECT DISTINCT ON (seq, id) seq, id, topic FROM (SELECT seq, id, topic FROM {log} WHERE ` + erasableSQL + `
		UNION ALL SELECT seq, id, topic FROM {s}.parked WHERE shard = $1 AND ` + erasableSQL + `) AS found ORDER BY seq, id`

	// lockAllCursorsSQL waits for settles and operators' actions. Unlike a lock on rows, it also keeps a
	// new route from reading a message before the erasure has committed.
	lockAllCursorsSQL = `LOCK TABLE {s}.cursor IN EXCLUSIVE MODE`

	// In the statements for a page, $1 has the numbers and $2 the ids. They compare both, because after a failover a
	// number may belong to another message. IS TRUE prevents a join, for which the planner may read the whole table.
	pageSQL = `unnest($1::bigint[], $2::text[]::uuid[])`
	// parkedOfPageSQL selects the rows p of the shard $3, on all routes. No index begins with the shard.
	parkedOfPageSQL = `p.id = ANY ($2::text[]::uuid[]) AND ((p.shard, p.seq, p.id) IN (SELECT $3::integer, * FROM ` + pageSQL + `)) IS TRUE`

	// eraseLogSQL gives the row a new xmin. A row that was copied from another cluster would then look
	// like a new one with a used number (reusedNumberSQL). So it loses its xid.
	eraseLogSQL = `UPDATE {log} AS l SET payload = '', headers = NULL, content_type = $4, not_before = NULL, expires = $5::timestamptz,
			key = CASE WHEN $3 THEN '' ELSE l.key::text END,
			xid = CASE WHEN l.xid < ` + nextXidSQL + ` AND (l.xmin::text::bigint - l.xid::xid::text::bigint)::bit(32)::integer >= 0 THEN l.xid ELSE '0' END
		WHERE l.seq = ANY ($1::bigint[]) AND ((l.seq, l.id) IN (SELECT * FROM ` + pageSQL + `)) IS TRUE`

	// eraseParkedSQL opens the keys at once, unless a call holds a lease on the row. The next lease on the shard
	// makes their blocked messages due.
	eraseParkedSQL = `UPDATE {s}.parked AS p SET payload = '', headers = NULL, content_type = $4, expires = $5::timestamptz, error_class = '', history = '[]',
			key = CASE WHEN $6 THEN '' ELSE p.key END, state = 'discarded', changed_at = clock_timestamp(),
			call_crashes = NULL, waits_for = NULL, give_up_error = NULL,
			(error, reason, call_token, closes, due_at) = (SELECT CASE WHEN leased THEN p.error ELSE '' END, CASE WHEN leased THEN p.reason ELSE '' END,
					CASE WHEN leased THEN p.call_token END, leased AND p.closes AND NOT $6, CASE WHEN leased THEN p.due_at END
				FROM (SELECT ` + inCallSQL + ` AS leased) AS lease)
		WHERE ` + parkedOfPageSQL

	// settleSucceededSQL lets the messages of left calls that have succeeded count as sent. Their shard's lease must be
	// revoked first, because it counts their rows.
	settleSucceededSQL = `DELETE FROM {s}.parked AS p WHERE ` + parkedOfPageSQL + ` AND ` + errortext.ReasonSQL + ` = 'succeeded'`

	// eraseReceiptsSQL gets a range of slots, because the planner may use a list only as a filter.
	eraseReceiptsSQL = `DELETE FROM {s}.receipt WHERE shard = $1 AND slot BETWEEN $3 AND $4 AND seq = ANY ($2::bigint[])`

	// One of the conditions completes emptyAuditSQL or findAuditSQL. INTERSECT hashes, where && would compare all pairs.
	emptyAuditSQL    = `UPDATE {s}.audit SET filter = NULL, note = '` + erasure.Note + `'` + filledAuditSQL
	findAuditSQL     = `SELECT id FROM {s}.audit` + filledAuditSQL
	filledAuditSQL   = ` WHERE action <> 'erase' AND filter IS NOT NULL AND `
	aboutMessagesSQL = `id = ANY (ARRAY(SELECT audit_id FROM {s}.audit_part
		WHERE shard = $1 AND last_seq >= ($2::bigint[])[1] AND first_seq <= ($2::bigint[])[cardinality($2::bigint[])]
			AND EXISTS (SELECT unnest(seqs) INTERSECT SELECT unnest($2::bigint[]))))`
	withIDsSQL  = `id = ANY ($1::bigint[])`
	aboutKeySQL = `$1::text <> '' AND (filter ->> 'key' = $1 OR starts_with($1, filter ->> 'key_prefix'))`

	// fenceErasedSQL leaves a lease alone if its route has settled all of the messages, and has parked none.
	fenceErasedSQL = `UPDATE {s}.cursor AS c SET ` + revokeSQL + ` WHERE shard = $3 AND (
			route = ANY (ARRAY(SELECT DISTINCT route FROM {s}.parked AS p WHERE ` + parkedOfPageSQL + `))
			OR EXISTS (SELECT FROM unnest($1::bigint[]) AS o (seq) WHERE o.seq > c.pos OR c.unsettled @> o.seq
				OR EXISTS (SELECT FROM {s}.gap AS g WHERE g.route = c.route AND g.shard = $3 AND g.numbers @> o.seq)))
		RETURNING token::text`

	leasedSQL     = `SELECT EXISTS (SELECT FROM {s}.cursor WHERE token = ANY ($1::text[]::uuid[]) AND lease_until > clock_timestamp())`
	hideErrorsSQL = `UPDATE {s}.member SET erased_at = clock_timestamp()`
)

// eraseLockWait limits the wait for a lock, because all relays wait behind an erasure.
const eraseLockWait = 3 * time.Second

// Eraser returns the operations behind `postrider erase`.
func (a *Admin) Eraser() erasure.Store { return eraser{Admin: a} }

type eraser struct {
	*Admin
	erasure.NoFile
}

func (e eraser) Select(ctx context.Context, s *erasure.Selection, shard int) (p erasure.Page, err error) {
	err = pgtx.Run(ctx, e.db, pgtx.Read, pgtx.Patience, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, noHiddenRowsSQL); err != nil {
			return err
		}
		rows, _ := tx.Query(ctx, e.schema.LogSQL(selectErasableSQL, shard), shard, s.Key, s.Patterns(), s.Type, timeOrNull(s.Since), timeOrNull(s.Until),
			s.Named(), uuid.UUIDs(s.IDs).Strings(), s.Seqs(shard), s.KeyPrefix)
		var seq int64
		var id [16]byte
		var topic string
		_, err := pgx.ForEachRow(rows, []any{&seq, &id, &topic}, func() error {
			p.Add(seq, id, topic)
			return nil
		})
		return err
	})
	return p, err
}

func (e eraser) Erase(ctx context.Context, p erasure.Page, keys bool, entry *admin.Entry, count int64) (tokens []string, err error) {
	ids := uuid.UUIDs(p.IDs).Strings()
	var batch pgx.Batch
	queue := func(sql string, args ...any) *pgx.QueuedQuery {
		return batch.Queue(e.schema.LogSQL(sql, p.Shard), args...)
	}
	queue(noHiddenRowsSQL)
	queue(byIndexSQL)
	queue(keepUncleanedSQL, e.schema.Name(), p.Shard)
	queue(lockAllCursorsSQL)
	queue(fenceErasedSQL, p.Seqs, ids, p.Shard).Query(collect(&tokens, pgx.RowTo[string]))
	queue(settleSucceededSQL, p.Seqs, ids, p.Shard)
	queue(eraseLogSQL, p.Seqs, ids, keys, stored.ErasedContentType, stored.ErasedExpires)
	queue(eraseParkedSQL, p.Seqs, ids, p.Shard, stored.ErasedContentType, stored.ErasedExpires, keys)
	queue(emptyAuditSQL+aboutMessagesSQL, p.Shard, p.Seqs)
	if keys {
		slots := p.ReceiptSlots()
		queue(eraseReceiptsSQL, p.Shard, p.Seqs, slices.Min(slots), slices.Max(slots))
	}
	err = e.audited(ctx, entry, func(tx pgx.Tx, written *admin.Entry) error {
		if err := pgtx.LimitLockWait(ctx, tx, eraseLockWait); err != nil {
			return err
		}
		if err := pgtx.SendEach(ctx, tx, &batch); err != nil {
			return err
		}
		if err := e.recordEntry(ctx, tx, written, count); err != nil {
			return err
		}
		return e.recordPart(ctx, tx, written.ID, admin.Operation{Shard: p.Shard}, p.Seqs)
	})
	if errors.Is(asBusy(err), errBusy) {
		return nil, errors.Join(errors.New("another transaction has locked the tables for too long: run the command again"), err)
	}
	return tokens, err
}

func (e eraser) Audited(ctx context.Context, p erasure.Page) ([]int64, error) {
	return e.findAudit(ctx, aboutMessagesSQL, p.Shard, p.Seqs)
}

func (e eraser) AuditedKey(ctx context.Context, key string) ([]int64, error) {
	return e.findAudit(ctx, aboutKeySQL, key)
}

func (e eraser) findAudit(ctx context.Context, condition string, args ...any) (ids []int64, err error) {
	err = e.db.QueryRow(ctx, e.schema.SQL(`SELECT ARRAY(`+findAuditSQL+condition+`)`), args...).Scan(&ids)
	return ids, err
}

func (e eraser) EmptyEntries(ctx context.Context, ids []int64, entry *admin.Entry) error {
	return e.audited(ctx, entry, func(tx pgx.Tx, written *admin.Entry) error {
		if _, err := tx.Exec(ctx, e.schema.SQL(emptyAuditSQL+withIDsSQL), ids); err != nil {
			return err
		}
		return e.recordEntry(ctx, tx, written, 0)
	})
}

func (e eraser) Leased(ctx context.Context, tokens []string) (leased bool, err error) {
	err = e.db.QueryRow(ctx, e.schema.SQL(leasedSQL), tokens).Scan(&leased)
	return leased, err
}

func (e eraser) Finish(ctx context.Context, key string, entry *admin.Entry) error {
	return e.audited(ctx, entry, func(tx pgx.Tx, written *admin.Entry) error {
		tag, err := tx.Exec(ctx, e.schema.SQL(emptyAuditSQL+aboutKeySQL), key)
		if err != nil || tag.RowsAffected() == 0 && written.ID == 0 {
			return err
		}
		if err := e.recordEntry(ctx, tx, written, 0); err != nil { // fails on a server that lacks the earlier steps
			return err
		}
		_, err = tx.Exec(ctx, e.schema.SQL(hideErrorsSQL))
		return err
	})
}

func (e eraser) Adopted(ctx context.Context) (names []string, err error) {
	tables, err := adopted.All(ctx, e.db, e.schema.Name())
	for _, t := range tables {
		if t.Source != "" {
			names = append(names, t.Source)
		}
	}
	return names, err
}
