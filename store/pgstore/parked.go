package pgstore

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// firstPromotePage is how many blocked messages of a key become due at a time. The number doubles,
// up to maxPromotePage, whenever some of them were settled and none was refused. There is a limit
// because one refused message makes all others that are due wait again. That writes each of them
// twice.
const firstPromotePage, maxPromotePage = 16, 512

// maxRememberedKeys is the largest number of keys for which a cursor remembers that number.
const maxRememberedKeys = 10_000

// maxErrorText is how many bytes of an error are stored with a message.
const maxErrorText = 4096

// errHidden means that a parked message may be in the message table, where this role may not see
// it.
var errHidden = errors.New("cannot read a parked message: this role may not see all rows of the message table")

// goneFromLogText is the error of a message that cannot be read any more.
const goneFromLogText = "the message was deleted from the message table before it could be sent"

const (
	// attemptSQL is what the outcome o adds to a message's history: one attempt, or none.
	attemptSQL = `CASE WHEN o.class = '' THEN '[]'::jsonb
		ELSE jsonb_build_array(jsonb_build_object('number', o.attempts, 'at', clock_timestamp(), 'class', o.class, 'error', left(o.error, 400))) END`

	// parkFromLogSQL parks messages from the message table. Somebody may have deleted a message
	// there while it was in flight. Then the message fails, and its row has what the relay knows of
	// it. If the statement may not see all of the message table, the state is null. The table
	// parked refuses that, so the message stays as it was.
	parkFromLogSQL = `INSERT INTO {s}.parked AS p (route, shard, seq, state, closes, due_at, attempts, error, key, id, topic,
			created_at, not_before, expires, type, content_type, headers, payload, arrival, error_class, history)
		SELECT $1, $2, o.seq, CASE WHEN l.seq IS NOT NULL THEN o.state WHEN ` + seesAllRowsSQL + ` THEN 'failed' END, o.closes,
			CASE WHEN l.seq IS NULL THEN CASE WHEN o.closes THEN '-infinity'::timestamptz END
				WHEN o.state IN ('retrying', 'pending') THEN clock_timestamp() + o.delay * interval '1 microsecond'
				WHEN o.state = 'scheduled' THEN coalesce(l.not_before, '-infinity')
				WHEN o.state = 'blocked' AND NOT o.closes THEN '-infinity' END,
			o.attempts, CASE WHEN l.seq IS NULL THEN $10 ELSE o.error END, o.key, o.id, o.topic,
			coalesce(l.created_at, clock_timestamp()), l.not_before, l.expires, coalesce(l.type, ''), coalesce(l.content_type, ''),
			CASE WHEN o.state <> 'blocked' THEN l.headers END, CASE WHEN o.state <> 'blocked' THEN l.payload END,
			greatest(nextval($14::text::regclass), $15::bigint + o.ord), o.class, ` + attemptSQL + `
		FROM unnest($3::bigint[], $4::text[], $5::boolean[], $6::bigint[], $7::integer[], $8::text[], $9::boolean[], $11::text[], $12::text[]::uuid[], $13::text[], $16::text[])
			WITH ORDINALITY AS o (seq, state, closes, delay, attempts, error, heard, key, id, topic, class, ord)
		LEFT JOIN LATERAL (SELECT * FROM {log} WHERE seq = o.seq OFFSET 0) AS l ON true
		ORDER BY o.ord
		ON CONFLICT (route, shard, seq) DO UPDATE SET state = excluded.state, closes = excluded.closes, due_at = excluded.due_at,
			attempts = excluded.attempts, error = excluded.error, error_class = excluded.error_class, changed_at = clock_timestamp(), headers = excluded.headers, payload = excluded.payload
		RETURNING xmax <> 0, arrival`

	// parkAgainSQL changes messages that were parked already. A message keeps its place in its key.
	// Only a scheduled message that became due and found its key closed takes its place now.
	//
	// An operator may have changed a message while it was in flight. Then that change stays. A
	// discarded message becomes due once more if the lease counts it. Some messages were handed out
	// only to tell the lease of the operator's change (heard). Their other columns stay, too.
	//
	// The state is null in the same case as in parkFromLogSQL. The history keeps 20 attempts.
	parkAgainSQL = `WITH o AS MATERIALIZED (
			SELECT u.*, CASE WHEN u.state = 'blocked' THEN greatest(nextval($10::text::regclass), $11::bigint + u.ord) END AS place
			FROM unnest($3::bigint[], $4::text[], $5::boolean[], $6::bigint[], $7::integer[], $8::text[], $9::boolean[], $12::text[])
				WITH ORDINALITY AS u (seq, state, closes, delay, attempts, error, heard, class, ord)
			ORDER BY u.ord)
		UPDATE {s}.parked AS p SET
			state = CASE WHEN o.heard OR p.state = 'discarded' THEN p.state
				WHEN o.state = 'blocked' OR coalesce(p.payload, l.payload) IS NOT NULL OR ` + seesAllRowsSQL + ` THEN o.state END,
			closes = o.closes,
			due_at = CASE
				WHEN o.heard THEN CASE WHEN p.state NOT IN ('failed', 'discarded') THEN p.due_at END
				WHEN p.state = 'discarded' THEN CASE WHEN o.closes THEN '-infinity'::timestamptz END
				WHEN o.state IN ('retrying', 'pending') THEN clock_timestamp() + o.delay * interval '1 microsecond'
				WHEN o.state = 'scheduled' THEN coalesce(p.not_before, '-infinity')
				WHEN o.state = 'blocked' AND NOT o.closes THEN '-infinity' END,
			attempts = CASE WHEN o.heard THEN p.attempts ELSE o.attempts END,
			error = CASE WHEN o.heard OR o.state = 'blocked' THEN p.error ELSE o.error END,
			error_class = CASE WHEN o.heard OR o.state = 'blocked' THEN p.error_class ELSE o.class END,
			history = CASE WHEN o.class = '' THEN p.history ELSE (p.history - (-20)) || ` + attemptSQL + ` END,
			arrival = CASE WHEN p.state = 'scheduled' AND o.state = 'blocked' THEN o.place ELSE p.arrival END,
			changed_at = CASE WHEN o.heard THEN p.changed_at ELSE clock_timestamp() END,
			headers = CASE WHEN p.payload IS NULL THEN l.headers ELSE p.headers END,
			payload = coalesce(p.payload, l.payload)
		FROM o LEFT JOIN LATERAL (SELECT headers, payload FROM {log} WHERE seq = o.seq AND o.state <> 'blocked' OFFSET 0) AS l ON true
		WHERE p.route = $1 AND p.shard = $2 AND p.seq = o.seq
		RETURNING p.arrival`

	unparkSQL = `DELETE FROM {s}.parked WHERE route = $1 AND shard = $2 AND seq = ANY ($3::bigint[])`

	// keyClosedSQL returns 1 if a message that is not blocked itself keeps the key closed, otherwise
	// 0.
	keyClosedSQL = `CROSS JOIN LATERAL (SELECT count(*) AS n FROM (
				SELECT FROM {s}.parked AS h WHERE h.route = $1 AND h.shard = $2 AND h.key = k.key AND h.closes AND h.state <> 'blocked'
					AND (h.state IN ('retrying', 'pending') OR h.state = 'failed' AND h.due_at IS NULL) LIMIT 1) AS one) AS closing`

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

	// dueSQL returns the messages that are due. statement_timestamp() does not change within a
	// statement, so the server can use an index. Each row of the message table is looked up by its
	// number. Messages that an operator has settled come without their content. gone is null if the
	// message is not in the message table, but the statement may not see all of that table.
	//
	// The page ends with the message that brings it to $5 bytes. To tell the size of a payload that
	// is stored apart from its row, the server does not read the payload.
	dueSQL = `SELECT seq, arrival, state, closes, again, replay, attempts, gone, expired, id, topic, key, type, content_type,
			headers::text, payload, created_at, not_before, expires
		FROM (SELECT p.seq, p.state, p.closes, p.again, p.replay, p.attempts, CASE WHEN NOT p.content OR coalesce(p.payload, l.payload) IS NOT NULL THEN false WHEN ` + seesAllRowsSQL + ` THEN true END AS gone,
				coalesce(p.expires <= statement_timestamp(), false) AS expired, p.id, p.topic, p.key, p.type, p.content_type,
				coalesce(p.headers, l.headers) AS headers, coalesce(p.payload, l.payload) AS payload,
				least(p.created_at, statement_timestamp()) AS created_at, p.not_before, p.expires, p.due_at, p.arrival,
				sum(octet_length(coalesce(p.payload, l.payload))) OVER (ORDER BY p.due_at, p.arrival ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING) AS bytes
			FROM (SELECT seq, state, closes, due_at <= $6 AND changed_at <= $6 AS again, replay, attempts, arrival, due_at, id, topic, key, type, content_type, created_at, not_before, expires,
					content, CASE WHEN content THEN headers END AS headers, CASE WHEN content THEN payload END AS payload
				FROM {s}.parked CROSS JOIN LATERAL (SELECT state NOT IN ('failed', 'discarded') AS content) AS c
				WHERE route = $1 AND shard = $2 AND due_at >= $7::timestamptz AND due_at <= statement_timestamp() AND seq <> ALL ($3::bigint[])
				ORDER BY due_at, arrival LIMIT $4) AS p
			LEFT JOIN LATERAL (SELECT headers, payload FROM {log} WHERE p.content AND p.payload IS NULL AND seq = p.seq OFFSET 0) AS l ON true) AS page
		WHERE coalesce(bytes, 0) < $5
		ORDER BY due_at, arrival`

	// nextDueSQL returns in how many seconds the next message becomes due.
	nextDueSQL = `SELECT extract(epoch FROM due_at - statement_timestamp())::float8 FROM {s}.parked
		WHERE route = $1 AND shard = $2 AND due_at > statement_timestamp() AND due_at < 'infinity' ORDER BY due_at LIMIT 1`
)

// finiteDueSQL leaves out the scheduled messages that became due after the lease was taken.
var finiteDueSQL = strings.Replace(dueSQL, `AND seq <> ALL`, `AND (state <> 'scheduled' OR due_at <= $6) AND seq <> ALL`, 1)

func (c *Cursor) queueParkedChanges(batch *pgx.Batch, p *parkedChanges) {
	queue := func(sql string, args ...any) *pgx.QueuedQuery {
		return batch.Queue(c.schema.LogSQL(sql, c.claim.Shard), append([]any{c.claim.Route, c.claim.Shard}, args...)...)
	}
	sequence := c.schema.Table("parked_arrival_seq")
	if r := &p.fromLog; r.seqs != nil {
		queue(parkFromLogSQL, r.seqs, r.states, r.closesKey, r.delays, r.attempts, r.errors, r.operatorSettled, goneFromLogText, r.keys, r.ids, r.topics, sequence, c.lastState.lastArrival, r.classes).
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
	if r := &p.fromParked; r.seqs != nil {
		lastArrival := c.lastState.lastArrival + int64(len(p.fromLog.seqs))
		queue(parkAgainSQL, r.seqs, r.states, r.closesKey, r.delays, r.attempts, r.errors, r.operatorSettled, sequence, lastArrival, r.classes).
			Query(func(rows pgx.Rows) error {
				var arrival int64
				_, err := pgx.ForEachRow(rows, []any{&arrival}, func() error { c.noteArrival(arrival); return nil })
				return err
			})
	}
	if p.sent != nil {
		queue(unparkSQL, p.sent)
	}
	if p.refusedKeys != nil {
		c.schema.queueDemote(batch, c.claim.Route, c.claim.Shard, p.refusedKeys)
	}
	if p.touchedKeys != nil {
		c.schema.queuePromote(batch, c.claim.Route, c.claim.Shard, p.touchedKeys, c.nextPromotePages(p))
	}
}

// nextPromotePages returns, for each key in p.touchedKeys, how many blocked messages may be due.
func (c *Cursor) nextPromotePages(p *parkedChanges) []int64 {
	if c.promotePages == nil || len(c.promotePages) > maxRememberedKeys {
		c.promotePages = map[string]int64{}
	}
	for _, key := range p.refusedKeys {
		delete(c.promotePages, key)
	}
	pages := make([]int64, len(p.touchedKeys))
	for i, key := range p.touchedKeys {
		pages[i] = max(c.promotePages[key], firstPromotePage)
		if p.unblockedKeys[key] {
			c.promotePages[key] = min(2*pages[i], maxPromotePage)
		}
	}
	return pages
}

// queueKeyOrder decides for each key which of its blocked messages are due.
func (s Schema) queueKeyOrder(batch *pgx.Batch, route string, shard int, keys []string) {
	pages := make([]int64, len(keys))
	for i := range pages {
		pages[i] = firstPromotePage
	}
	s.queueDemote(batch, route, shard, keys)
	s.queuePromote(batch, route, shard, keys, pages)
}

func (s Schema) queueDemote(batch *pgx.Batch, route string, shard int, keys []string) {
	batch.Queue(s.sql(demoteSQL), route, shard, keys, 2*maxPromotePage)
}

func (s Schema) queuePromote(batch *pgx.Batch, route string, shard int, keys []string, pages []int64) {
	batch.Queue(s.sql(promoteSQL), route, shard, keys, pages)
}

// Due returns parked messages that are due. It returns up to max of them, and no more once they
// have relay.PageBytes bytes. Messages of one key come in their order. The numbers in except are
// left out. If timed is true, only messages that waited for a time are returned.
//
// next is how long it takes until another message becomes due, by the server's clock. It is negative
// if none is scheduled.
func (c *Cursor) Due(ctx context.Context, max int, timed bool, except []int64) (due []relay.Delivery, next time.Duration, err error) {
	from := pgtype.Timestamptz{InfinityModifier: pgtype.NegativeInfinity, Valid: true}
	if timed {
		from = pgtype.Timestamptz{Time: time.Unix(0, 0), Valid: true}
	}
	if except == nil {
		except = []int64{}
	}
	var batch pgx.Batch
	statement := dueSQL
	if contract.IsSingleRun(ctx) {
		statement = finiteDueSQL
	}
	batch.Queue(c.schema.LogSQL(statement, c.claim.Shard), c.claim.Route, c.claim.Shard, except, max, relay.PageBytes, c.takenAt, from).Query(func(rows pgx.Rows) error {
		due, err = pgx.CollectRows(rows, scanParked)
		return err
	})
	next = -1
	batch.Queue(c.schema.sql(nextDueSQL), c.claim.Route, c.claim.Shard).Query(func(rows pgx.Rows) error {
		var seconds float64
		_, err := pgx.ForEachRow(rows, []any{&seconds}, func() error {
			next = time.Duration(min(seconds, 1e6) * float64(time.Second))
			return nil
		})
		return err
	})
	err = c.DB().SendBatch(ctx, &batch).Close()
	if err != nil {
		return nil, 0, fmt.Errorf("read due messages of shard %d of route %s: %w", c.claim.Shard, c.claim.Route, err)
	}
	return due, next, nil
}

func scanParked(row pgx.CollectableRow) (relay.Delivery, error) {
	d := relay.Delivery{Parked: true, State: outbox.StatePending}
	m := &d.Message
	var state outbox.State
	var closes, expired bool
	var gone *bool
	var n Nullables
	err := row.Scan(&d.Seq, &d.Arrival, &state, &closes, &d.Again, &m.Replay, &d.Attempts, &gone, &expired, &m.ID, &m.Topic, &m.Key, &m.Type, &m.ContentType,
		&n.Headers, &m.Payload, &m.CreatedAt, &n.NotBefore, &n.Expires)
	if err != nil {
		return d, err
	}
	if gone == nil {
		return d, errHidden
	}
	n.Into(m)
	d.Retried = state == outbox.StateRetrying && d.Attempts == 0
	switch {
	case closes:
		d.Place = relay.PlaceKept
	case state != outbox.StateScheduled:
		d.Place = relay.PlaceNone
	}
	switch {
	case state == outbox.StateDiscarded || state == outbox.StateFailed:
		d.State, d.Released = state, state == outbox.StateFailed
	case *gone:
		d.State, d.Error = outbox.StateFailed, goneFromLogText
	case expired:
		d.State = outbox.StateExpired
	}
	return d, nil
}

// errorText turns the text of any error into one that PostgreSQL accepts, of limited length.
func errorText(s string) string {
	s = strings.ReplaceAll(strings.ToValidUTF8(s, "\uFFFD"), "\x00", "\uFFFD")
	if len(s) > maxErrorText {
		s = strings.ToValidUTF8(s[:maxErrorText], "") + "…"
	}
	return s
}
