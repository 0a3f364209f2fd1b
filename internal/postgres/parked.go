package postgres

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/postgres/pgtx"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/storage/inflight"
	"github.com/postrider/postrider/internal/storage/waits"
)

// maxErrorText is how many bytes of an error are stored with a message.
const maxErrorText = 4096

// errHidden means that a parked message may be in the message table, where this role may not see
// it.
var errHidden = errors.New("cannot read a parked message: row-level security hides rows of the message table from this role")

// goneFromLogText is the error of a message that cannot be read any more.
const goneFromLogText = "the message was deleted from the message table before it could be sent"

const (
	// The table parked is usually almost empty, and its statistics still say so when a replay or an outage has
	// filled it. The planner would then scan a whole shard in each statement. parkedPlansSQL rules that out for
	// the rest of its transaction. jit is off because a sort that remains now looks expensive.
	parkedPlansSQL = byIndexSQL + `, set_config('enable_sort', 'off', true)`
	// settlePlansSQL also keeps the plans. They do not depend on the values, but the planner would make them
	// again for each settle, which costs as much as running them.
	settlePlansSQL = parkedPlansSQL + `, set_config('plan_cache_mode', 'force_generic_plan', true)`
	// rowOfSQL looks up the row of the number u.seq, and numberedSQL selects the rows of the numbers $3. The
	// planner may use "seq = ANY" only as a filter, and ORDER BY leaves it only the primary key.
	// The rows do not move while the cursor's row is locked.
	rowOfSQL    = `(SELECT ctid FROM {s}.parked WHERE route = $1 AND shard = $2 AND seq BETWEEN u.seq AND u.seq ORDER BY seq)`
	numberedSQL = `ctid = ANY (ARRAY(SELECT ` + rowOfSQL + ` FROM unnest($3::bigint[]) AS u (seq)))`

	// attemptSQL is what the outcome o adds to a message's history: one attempt, or none.
	attemptSQL = `CASE WHEN o.class = '' THEN '[]'::jsonb
		ELSE jsonb_build_array(jsonb_build_object('number', o.attempts, 'at', clock_timestamp(), 'class', o.class, 'error', left(o.error, 400))) END`

	// copiesSQL is true if the outcome o copies the headers and the payload. A message that only waits for
	// its turn needs no copy, because retention keeps it in the message table.
	copiesSQL = `(o.state <> 'blocked' AND (o.state <> 'pending' OR o.class <> ''))`

	// outcomeColumnsSQL names parkedRows.seqs and parkedRows.columns. outcomesSQL has them as the parameters $3 to $16.
	outcomeColumnsSQL = `seq, state, closes, delay, attempts, class, heard, error, reason, waits_for, call_token, call_crashes, give_up_error, begun`
	outcomesSQL       = `$3::bigint[], $4::text[], $5::boolean[], $6::bigint[], $7::integer[], $8::text[], $9::boolean[],
		$10::text[], $11::text[], $12::text[], $13::text[], $14::integer[], $15::text[], $16::boolean[]`

	// parkFromLogSQL parks messages from the message table. Somebody may have deleted a message
	// there while it was in flight. Then the message fails, and its row has what the relay knows of
	// it. If the statement may not see all of the message table, the state is null. The table
	// parked refuses that, so the message stays as it was.
	parkFromLogSQL = `INSERT INTO {s}.parked AS p (route, shard, seq, state, closes, due_at, attempts, error, key, id, topic,
			created_at, not_before, expires, type, content_type, headers, payload, arrival, error_class, history,
			reason, waits_for, call_token, call_crashes, give_up_error, begun)
		SELECT $1, $2, o.seq, CASE WHEN l.seq IS NOT NULL THEN o.state WHEN ` + seesAllRowsSQL + ` THEN 'failed' END, o.closes,
			CASE WHEN l.seq IS NULL THEN CASE WHEN o.closes THEN '-infinity'::timestamptz END
				WHEN o.state IN ('retrying', 'pending') THEN clock_timestamp() + o.delay * interval '1 microsecond'
				WHEN o.state = 'scheduled' THEN coalesce(l.not_before, '-infinity')
				WHEN o.state = 'blocked' AND NOT o.closes THEN '-infinity' END,
			o.attempts, CASE WHEN l.seq IS NULL THEN '` + goneFromLogText + `' ELSE o.error END, o.key, o.id, o.topic,
			coalesce(l.created_at, clock_timestamp()), l.not_before, l.expires, coalesce(l.type, ''), coalesce(l.content_type, ''),
			CASE WHEN ` + copiesSQL + ` THEN l.headers END, CASE WHEN ` + copiesSQL + ` THEN l.payload END,
			greatest(nextval($17::text::regclass), $18::bigint + o.ord), o.class, ` + attemptSQL + `,
			CASE WHEN l.seq IS NULL THEN '' ELSE o.reason END, nullif(o.waits_for, ''), nullif(o.call_token, ''), nullif(o.call_crashes, 0), o.give_up_error, o.begun
		FROM unnest(` + outcomesSQL + `, $19::text[], $20::text[]::uuid[], $21::text[])
			WITH ORDINALITY AS o (` + outcomeColumnsSQL + `, key, id, topic, ord)
		LEFT JOIN LATERAL (SELECT * FROM {log} WHERE seq = o.seq OFFSET 0) AS l ON true
		ORDER BY o.ord
		ON CONFLICT (route, shard, seq) DO UPDATE SET state = excluded.state, closes = excluded.closes, due_at = excluded.due_at,
			attempts = excluded.attempts, error = excluded.error, error_class = excluded.error_class, changed_at = clock_timestamp(), headers = excluded.headers, payload = excluded.payload,
			reason = excluded.reason, waits_for = excluded.waits_for, call_token = excluded.call_token, call_crashes = excluded.call_crashes,
			give_up_error = excluded.give_up_error, begun = p.begun OR excluded.begun
		RETURNING xmax <> 0, arrival`

	// keepsErrorSQL is true if the row p keeps its error and its facts in spite of the outcome o; see storage.Outcome.
	keepsErrorSQL = `(o.heard OR o.state = 'blocked' AND o.error = '' OR p.state = 'discarded' AND o.class = '' AND o.reason NOT IN ` + waits.LeftCallSQL + `)`

	// parkAgainSQL changes messages that were parked already. A message keeps its place in its key.
	// Only a scheduled message that became due, and is blocked or pending, takes its place now. Every row draws a
	// number all the same, or the places would pass the sequence.
	//
	// An operator may have changed a message while it was in flight. Then that change stays. A
	// discarded message becomes due once more if the lease counts it. Some messages were handed out
	// only to tell the lease of the operator's change (heard). Their other columns stay, too.
	// A running call also gets its lease on a discarded message, whose key may have been erased.
	//
	// The state is null in the same case as in parkFromLogSQL. The history keeps 20 attempts.
	parkAgainSQL = `WITH o AS MATERIALIZED (
			SELECT u.*, ` + rowOfSQL + ` AS row_id, greatest(nextval($17::text::regclass), $18::bigint + u.ord) AS place
			FROM unnest(` + outcomesSQL + `) WITH ORDINALITY AS u (` + outcomeColumnsSQL + `, ord)
			ORDER BY u.ord)
		UPDATE {s}.parked AS p SET
			state = CASE WHEN o.heard OR p.state = 'discarded' THEN p.state
				WHEN NOT ` + copiesSQL + ` OR coalesce(p.payload, l.payload) IS NOT NULL OR ` + seesAllRowsSQL + ` THEN o.state END,
			closes = o.closes AND p.key <> '',
			due_at = CASE
				WHEN o.heard THEN CASE WHEN p.state NOT IN ('failed', 'discarded') THEN p.due_at END
				WHEN p.state = 'discarded' AND NOT (o.state = 'pending' AND o.reason IN ` + waits.LeftCallSQL + `)
					THEN CASE WHEN o.closes AND p.key <> '' THEN '-infinity'::timestamptz END
				WHEN o.state IN ('retrying', 'pending') THEN clock_timestamp() + o.delay * interval '1 microsecond'
				WHEN o.state = 'scheduled' THEN coalesce(p.not_before, '-infinity')
				WHEN o.state = 'blocked' AND NOT o.closes THEN '-infinity' END,
			attempts = CASE WHEN o.heard THEN p.attempts ELSE o.attempts END,
			(error, error_class, reason, waits_for, call_token, call_crashes, give_up_error) = (
				SELECT p.error, p.error_class, p.reason, p.waits_for, p.call_token, p.call_crashes, p.give_up_error WHERE ` + keepsErrorSQL + `
				UNION ALL SELECT o.error, CASE o.state WHEN 'blocked' THEN p.error_class ELSE o.class END,
					o.reason, nullif(o.waits_for, ''), nullif(o.call_token, ''), nullif(o.call_crashes, 0), o.give_up_error WHERE NOT ` + keepsErrorSQL + `),
			begun = p.begun OR o.begun,
			history = CASE WHEN o.class = '' THEN p.history ELSE (p.history - (-20)) || ` + attemptSQL + ` END,
			arrival = CASE WHEN p.state = 'scheduled' AND o.state IN ('blocked', 'pending') THEN o.place ELSE p.arrival END,
			changed_at = CASE WHEN o.heard THEN p.changed_at ELSE clock_timestamp() END,
			headers = CASE WHEN p.payload IS NULL THEN l.headers ELSE p.headers END,
			payload = coalesce(p.payload, l.payload)
		FROM o LEFT JOIN LATERAL (SELECT headers, payload FROM {log} WHERE seq = o.seq AND ` + copiesSQL + ` OFFSET 0) AS l ON true
		WHERE p.ctid = o.row_id
		RETURNING p.arrival`

	unparkSQL = `DELETE FROM {s}.parked WHERE ` + numberedSQL

	// keyClosedSQL returns 1 if a message that is not blocked itself keeps the key closed, otherwise
	// 0. A discarded message does so while it has the lease of a call.
	keyClosedSQL = `CROSS JOIN LATERAL (SELECT count(*) AS n FROM (
				SELECT FROM {s}.parked AS h WHERE h.route = $1 AND h.shard = $2 AND h.key = k.key AND h.closes AND h.state <> 'blocked'
					AND (h.state IN ('retrying', 'pending') OR h.state = 'failed' AND h.due_at IS NULL OR h.due_at > 'epoch') LIMIT 1) AS one) AS closing`

	// demoteSQL makes blocked messages that were due wait again, if an earlier message is in their
	// way. Those that are due are the first ones of their key, or almost. The statement finds rows
	// by their ctid, which no plan can make slow. The rows do not move meanwhile, because
	// everybody who changes some has locked the cursor's row.
	demoteSQL = `UPDATE {s}.parked SET due_at = NULL, changed_at = clock_timestamp() WHERE due_at IS NOT NULL AND ctid = ANY (ARRAY(
			SELECT b.place FROM unnest($3::text[]) AS k (key) ` + keyClosedSQL + `
			CROSS JOIN LATERAL (SELECT ctid AS place FROM {s}.parked
				WHERE route = $1 AND shard = $2 AND key = k.key AND state = 'blocked' AND closing.n > 0 ORDER BY arrival LIMIT $4) AS b))`

	// promoteSQL makes the first blocked messages of each key due at once, if nothing closes the
	// key any more.
	promoteSQL = `UPDATE {s}.parked SET due_at = '-infinity', changed_at = clock_timestamp() WHERE due_at IS NULL AND ctid = ANY (ARRAY(
			SELECT b.place FROM unnest($3::text[], $4::bigint[]) AS k (key, most) ` + keyClosedSQL + `
			CROSS JOIN LATERAL (SELECT ctid AS place FROM {s}.parked
				WHERE route = $1 AND shard = $2 AND key = k.key AND state = 'blocked' AND closing.n = 0 ORDER BY arrival LIMIT k.most) AS b))`

	// reorderSQL gives the messages $3 new places in their keys, in that order.
	reorderSQL = `WITH o AS MATERIALIZED (
			SELECT ` + rowOfSQL + ` AS row_id, greatest(nextval($4::text::regclass), $5::bigint + u.ord) AS place
			FROM unnest($3::bigint[]) WITH ORDINALITY AS u (seq, ord) ORDER BY u.ord)
		UPDATE {s}.parked AS p SET arrival = o.place FROM o WHERE p.ctid = o.row_id
		RETURNING p.arrival`
)

func (c *Cursor) queueParkedChanges(batch *pgx.Batch, p *parkedChanges, pages inflight.Pages) {
	queue := func(sql string, args ...any) *pgx.QueuedQuery {
		return batch.Queue(c.schema.LogSQL(sql, c.claim.Shard), append([]any{c.claim.Route, c.claim.Shard}, args...)...)
	}
	batch.Queue(settlePlansSQL)
	sequence := c.schema.Table("parked_arrival_seq")
	if r := &p.fromLog; r.seqs != nil {
		queue(parkFromLogSQL, r.arguments(sequence, c.lastState.lastArrival, r.keys, r.ids, r.topics)...).
			Query(func(rows pgx.Rows) error {
				var parkedTwice bool
				var arrival int64
				_, err := pgx.ForEachRow(rows, []any{&parkedTwice, &arrival}, func() error {
					p.parkedTwice = p.parkedTwice || parkedTwice
					c.noteArrival(arrival)
					return nil
				})
				return err
			})
	}
	noteArrivals := func(rows pgx.Rows) error {
		var arrival int64
		_, err := pgx.ForEachRow(rows, []any{&arrival}, func() error { c.noteArrival(arrival); return nil })
		return err
	}
	if r := &p.fromParked; r.seqs != nil {
		lastArrival := c.lastState.lastArrival + int64(len(p.fromLog.seqs))
		queue(parkAgainSQL, r.arguments(sequence, lastArrival)...).Query(noteArrivals)
	}
	if p.fromLog.seqs != nil && p.scheduledBlocked { // two statements have numbered them separately
		lastArrival := c.lastState.lastArrival + int64(len(p.fromLog.seqs)+len(p.fromParked.seqs))
		queue(reorderSQL, p.newlyBlocked, sequence, lastArrival).Query(noteArrivals)
	}
	if p.sent != nil {
		queue(unparkSQL, p.sent)
	}
	if p.refusedKeys != nil {
		c.schema.queueDemote(batch, c.claim.Route, c.claim.Shard, p.refusedKeys)
	}
	if p.touchedKeys != nil {
		c.schema.queuePromote(batch, c.claim.Route, c.claim.Shard, p.touchedKeys, pages)
	}
}

// queueKeyOrder decides for each key which of its blocked messages are due.
func (s Schema) queueKeyOrder(batch *pgx.Batch, route string, shard int, keys []string) {
	s.queueDemote(batch, route, shard, keys)
	s.queuePromote(batch, route, shard, keys, nil)
}

func (s Schema) queueDemote(batch *pgx.Batch, route string, shard int, keys []string) {
	batch.Queue(s.SQL(demoteSQL), route, shard, keys, inflight.DemotePage)
}

func (s Schema) queuePromote(batch *pgx.Batch, route string, shard int, keys []string, pages inflight.Pages) {
	limits := make([]int64, len(keys))
	for i, key := range keys {
		limits[i] = int64(pages.Of(key))
	}
	batch.Queue(s.SQL(promoteSQL), route, shard, keys, limits)
}

// errorText turns the text of any error into one that PostgreSQL accepts, of limited length.
func errorText(s string) string {
	s = strings.ReplaceAll(strings.ToValidUTF8(s, "\uFFFD"), "\x00", "\uFFFD")
	if len(s) > maxErrorText {
		s = strings.ToValidUTF8(s[:maxErrorText], "") + "…"
	}
	return s
}

const (
	// holdLeaseSQL locks the cursor's row, which a takeover updates. So a relay that was replaced changes nothing.
	holdLeaseSQL = `SELECT count(*) FROM (SELECT FROM {s}.cursor WHERE route = $1 AND shard = $2 AND token = $3 FOR UPDATE) AS held`
	// recallSQL is storage.Lease.Recall. The concatenation hides the index of the state from the planner.
	recallSQL = `UPDATE {s}.parked SET due_at = CASE WHEN state = 'pending' THEN ` + recalledSQL + ` ELSE clock_timestamp() END,
		changed_at = clock_timestamp(), ` + errortext.SetRecalledSQL + ` WHERE ` + numberedSQL + `
		AND (state || '' = 'pending' OR state || '' = 'retrying' AND due_at > clock_timestamp() AND ` + errortext.ReasonSQL + ` = 'no_function')
		AND EXISTS (SELECT FROM {s}.cursor WHERE route = $1 AND shard = $2 AND token = $4)`
)

// Recall makes the messages with these sequence numbers due immediately, if they are parked as
// pending or wait for a function. If another relay has taken over, the error is storage.ErrFenced and nothing is changed.
// See storage.Lease.
func (c *Cursor) Recall(ctx context.Context, seqs []int64) error {
	var held int
	err := c.locking(ctx, func() error {
		var batch pgx.Batch
		batch.Queue(c.schema.SQL(holdLeaseSQL), c.claim.Route, c.claim.Shard, c.token).QueryRow(func(row pgx.Row) error { return row.Scan(&held) })
		batch.Queue(parkedPlansSQL)
		batch.Queue(c.schema.SQL(recallSQL), c.claim.Route, c.claim.Shard, seqs, c.token)
		return c.DB().SendBatch(ctx, &batch).Close()
	})
	if err != nil {
		return fmt.Errorf("make pending messages of shard %d of route %s due: %w", c.claim.Shard, c.claim.Route, err)
	}
	if held == 0 {
		_, err = c.whyLost(ctx)
	}
	return err
}

// blockedKeysSQL lists keys that have blocked messages. It jumps from one key to the next in the
// index.
const blockedKeysSQL = `WITH RECURSIVE k (key) AS (
		(SELECT key FROM {s}.parked WHERE route = $1 AND shard = $2 AND state = 'blocked' AND key > $3 ORDER BY key LIMIT 1)
		UNION ALL
		SELECT (SELECT key FROM {s}.parked WHERE route = $1 AND shard = $2 AND state = 'blocked' AND key > k.key ORDER BY key LIMIT 1)
		FROM k WHERE k.key IS NOT NULL)
	SELECT key FROM k WHERE key IS NOT NULL LIMIT $4`

// sharedNoneBlocked lists the routes without such keys.
var sharedNoneBlocked = &shared{sql: `SELECT route FROM {s}.cursor AS c WHERE ` + namedSQL + ` AND ` + provenSQL + `
	AND (SELECT key FROM {s}.parked WHERE route = c.route AND shard = c.shard AND state = 'blocked' ORDER BY key LIMIT 1) IS NULL`}

// lockLeaseSQL locks the cursor's row if the row still has the token.
const lockLeaseSQL = `SELECT true FROM {s}.cursor WHERE route = $1 AND shard = $2 AND token = $3 FOR UPDATE`

// healPage is how many keys one call of Heal looks at.
const healPage = 1000

// Heal unblocks keys whose blocked messages have nothing left to wait for. Such keys exist only
// after parked rows were deleted or changed by hand. Heal checks up to 1000 keys that sort after
// the given one. Pass next to the following call; it is empty after the last key. The error wraps
// storage.ErrFenced if the lease is lost.
func (c *Cursor) Heal(ctx context.Context, after string) (next string, err error) {
	var keys []string
	err = c.shareOr(ctx, sharedNoneBlocked, func() (err error) {
		keys, err = c.blockedKeys(ctx, after)
		return err
	})
	if err == nil && len(keys) > 0 {
		err = c.locking(ctx, func() error { return c.orderKeys(ctx, keys) })
	}
	if err != nil {
		return "", fmt.Errorf("check the blocked keys of shard %d of route %s: %w", c.claim.Shard, c.claim.Route, err)
	}
	if len(keys) == healPage {
		next = keys[healPage-1]
	}
	return next, nil
}

// blockedKeys takes no lock. A lock would cost a transaction id even if there are no such keys.
func (c *Cursor) blockedKeys(ctx context.Context, after string) ([]string, error) {
	rows, err := c.DB().Query(ctx, c.schema.SQL(blockedKeysSQL), c.claim.Route, c.claim.Shard, after, healPage)
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(rows, pgx.RowTo[string])
}

// orderKeys decides again which blocked messages of the keys are due.
func (c *Cursor) orderKeys(ctx context.Context, keys []string) error {
	err := pgtx.Run(ctx, c.DB(), pgtx.Bookkeeping, c.claim.TTL, func(tx pgx.Tx) error {
		var held bool
		err := tx.QueryRow(ctx, c.schema.SQL(lockLeaseSQL), c.claim.Route, c.claim.Shard, c.token).Scan(&held)
		if errors.Is(err, pgx.ErrNoRows) {
			return storage.ErrFenced
		}
		if err != nil {
			return err
		}
		var batch pgx.Batch
		c.schema.queueKeyOrder(&batch, c.claim.Route, c.claim.Shard, keys)
		return tx.SendBatch(ctx, &batch).Close()
	})
	if errors.Is(err, storage.ErrFenced) {
		_, err = c.whyLost(ctx)
	}
	return err
}
