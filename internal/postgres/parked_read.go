package postgres

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/dueorder"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/storage/inflight"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/outbox"
)

const (
	// isScheduledSQL is true for a message that joins its key at its due time. CASE hides the state from
	// the planner, which might otherwise use that column's index and sort all scheduled messages.
	isScheduledSQL = `(CASE WHEN state = 'scheduled' THEN due_at > 'epoch' ELSE false END)`

	// availableSQL selects the rows that are not in flight. The subquery makes the server hash the list.
	availableSQL = `SELECT * FROM {s}.parked WHERE route = $1 AND shard = $2 AND seq NOT IN (SELECT unnest($3::bigint[]))`
	// finiteSQL leaves out the scheduled messages that became due after the lease was taken.
	finiteSQL        = ` AND (state <> 'scheduled' OR due_at <= $6)`
	scheduledRowsSQL = `SELECT *, 0 AS turn FROM (` + availableSQL + ` AND due_at > 'epoch' AND due_at <= $7::timestamptz AND ` + isScheduledSQL + `
		ORDER BY due_at, arrival LIMIT $4) AS scheduled`

	// dueSQL returns the first of {rows}. statement_timestamp() does not change within a
	// statement, so the server can use an index. Each row of the message table is looked up by its
	// number. Messages that an operator has settled come without their content. gone is null if the
	// message is not in the message table, but the statement may not see all of that table.
	//
	// The page ends with the message that brings it to $5 bytes. To tell the size of a payload that
	// is stored apart from its row, the server does not read the payload.
	dueSQL = `SELECT seq, arrival, state, closes, again, replay, attempts, gone, expired, id, topic, key, type, content_type,
			headers::text, payload, created_at, not_before, expires, CASE WHEN ` + isScheduledSQL + ` THEN due_at END, turn, ` + errortext.RowSQL + `
		FROM (SELECT p.seq, ` + errortext.NamesSQL + `, p.state, p.closes, p.again, p.replay, p.attempts, CASE WHEN NOT p.content OR coalesce(p.payload, l.payload) IS NOT NULL THEN false WHEN ` + seesAllRowsSQL + ` THEN true END AS gone,
				coalesce(p.expires <= statement_timestamp(), false) AS expired, p.id, p.topic, p.key, p.type, p.content_type,
				coalesce(p.headers, l.headers) AS headers, coalesce(p.payload, l.payload) AS payload,
				least(p.created_at, statement_timestamp()) AS created_at, p.not_before, p.expires, p.turn, p.due_at, p.arrival,
				sum(octet_length(coalesce(p.payload, l.payload))) OVER (ORDER BY p.turn, p.due_at, p.arrival ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING) AS bytes
			FROM (SELECT seq, state, closes, due_at <= $6 AND changed_at <= $6 AS again, replay, attempts, turn, arrival, due_at, id, topic, key, type, content_type, created_at, not_before, expires,
					` + errortext.NamesSQL + `,
					content, CASE WHEN content THEN headers END AS headers, CASE WHEN content THEN payload END AS payload
				FROM ({rows}) AS selected CROSS JOIN LATERAL (SELECT state NOT IN ('failed', 'discarded') OR ` + errortext.ReasonSQL + ` = 'succeeded' AS content) AS c
				ORDER BY turn, due_at, arrival LIMIT $4) AS p
			LEFT JOIN LATERAL (SELECT headers, payload FROM {log} WHERE p.content AND p.payload IS NULL AND seq = p.seq OFFSET 0) AS l ON true) AS page
		WHERE coalesce(bytes, 0) < $5
		ORDER BY turn, due_at, arrival`

	// nextDueSQL returns the server's time, when the next message becomes due, and whether it is a
	// scheduled one. nextScheduledSQL does the same for the first scheduled message after $3.
	nextDueSQL       = nextBeginSQL + `due_at > statement_timestamp()` + nextEndSQL
	nextScheduledSQL = nextBeginSQL + `due_at > $3::timestamptz AND ` + isScheduledSQL + nextEndSQL
	nextBeginSQL     = `SELECT statement_timestamp(), due_at, coalesce(state = 'scheduled', false) FROM (SELECT) AS one
		LEFT JOIN (SELECT due_at, state FROM {s}.parked WHERE route = $1 AND shard = $2 AND `
	nextEndSQL = ` AND due_at < 'infinity' ORDER BY due_at LIMIT 1) AS next ON true`
)

// DueQuery selects parked messages for Cursor.ReadDue.
type DueQuery struct {
	// Limit is the maximum number of messages.
	Limit int
	// Except lists sequence numbers to exclude.
	Except []int64
	// Room is the maximum number of messages from each band (kind of due message): retried by an
	// operator, unblocked, replayed, and timed. First is the index of the band that is read first.
	Room  [inflight.Bands]int
	First int
	// SkipScheduled excludes scheduled messages. The search stops after skipping a few thousand of
	// them.
	SkipScheduled bool
	// ScheduledUpTo, unless zero, selects only messages that are scheduled up to that time.
	ScheduledUpTo time.Time
}

// DuePage is the result of Cursor.ReadDue. Its times are by the server's clock, and a zero time
// means none.
type DuePage struct {
	// Rows are ordered by band, due time and arrival.
	Rows []storage.Delivery
	// Bands has, for each row, its index in DueQuery.Room.
	Bands []int
	// Scheduled has, for each row that is a scheduled message, its due time.
	Scheduled []time.Time
	// Full means that the page has reached the limit or storage.PageBytes.
	Full bool
	// Now is the time of the read.
	Now time.Time
	// Next is the time until another message becomes due. It is negative if none will.
	Next time.Duration
	// NextScheduled is the due time of that message if it is a scheduled one. With ScheduledUpTo, it is
	// a lower bound for all scheduled messages after Rows.
	NextScheduled time.Time
}

// TakenAt returns when the lease was acquired, by the server's clock.
func (c *Cursor) TakenAt() time.Time { return c.takenAt }

// Due returns up to max parked messages that are due, and stops early once they total
// storage.PageBytes bytes. Messages of one key are in order. The sequence numbers in except are
// excluded. If timed is true, it returns only messages that were waiting for a point in time.
//
// next is the time until another message becomes due, by the server's clock. It is negative if none
// is scheduled.
func (c *Cursor) Due(ctx context.Context, max int, timed bool, except []int64) (due []storage.Delivery, next time.Duration, err error) {
	q := DueQuery{Limit: max, Except: except}
	for band := range q.Room {
		if !timed || band == inflight.Timed {
			q.Room[band] = max
		}
	}
	page, err := c.ReadDue(ctx, q)
	return page.Rows, page.Next, err
}

// rows returns the SQL for {rows} in dueSQL, and the arguments from $7 on.
func (q *DueQuery) rows(singleRun bool) (string, []any) {
	if !q.ScheduledUpTo.IsZero() {
		return scheduledRowsSQL, []any{q.ScheduledUpTo}
	}
	args := []any{q.First}
	for _, room := range q.Room {
		args = append(args, min(room, q.Limit))
	}
	return bandRowsSQL(singleRun, q.SkipScheduled), args
}

// ReadDue is like Due, but distinguishes scheduled messages from the others.
func (c *Cursor) ReadDue(ctx context.Context, q DueQuery) (DuePage, error) {
	var (
		batch         pgx.Batch
		page          = DuePage{Next: -1}
		next          pgtype.Timestamptz
		nextScheduled bool
	)
	q.ScheduledUpTo = q.ScheduledUpTo.Truncate(time.Microsecond)
	selected, bounds := q.rows(contract.IsSingleRun(ctx))
	statement := c.schema.LogSQL(strings.Replace(dueSQL, "{rows}", selected, 1), c.claim.Shard)
	batch.Queue(parkedPlansSQL)
	batch.Queue(statement, append([]any{c.claim.Route, c.claim.Shard, q.Except, q.Limit, storage.PageBytes, c.takenAt}, bounds...)...).Query(func(rows pgx.Rows) error {
		return page.scan(rows, &q)
	})
	onlyScheduled := !q.ScheduledUpTo.IsZero()
	nextSQL, args := nextDueSQL, []any{c.claim.Route, c.claim.Shard}
	if onlyScheduled {
		nextSQL, args = nextScheduledSQL, append(args, q.ScheduledUpTo)
	}
	batch.Queue(c.schema.SQL(nextSQL), args...).QueryRow(func(row pgx.Row) error { return row.Scan(&page.Now, &next, &nextScheduled) })
	if err := c.DB().SendBatch(ctx, &batch).Close(); err != nil {
		return DuePage{}, fmt.Errorf("read due messages of shard %d of route %s: %w", c.claim.Shard, c.claim.Route, err)
	}
	if next.Valid {
		page.Next = min(max(next.Time.Sub(page.Now), 0), 1e6*time.Second)
	}
	if onlyScheduled && page.Full {
		page.NextScheduled = page.Scheduled[len(page.Rows)-1]
	} else if nextScheduled {
		page.NextScheduled = next.Time
	}
	return page, nil
}

func (p *DuePage) scan(rows pgx.Rows, q *DueQuery) error {
	var turn int
	var scheduled pgtype.Timestamptz
	for bytes := 0; rows.Next(); {
		d, err := scanParked(rows, &scheduled, &turn)
		if err != nil {
			return err
		}
		p.Rows, p.Scheduled = append(p.Rows, d), append(p.Scheduled, scheduled.Time)
		p.Bands = append(p.Bands, (q.First+turn)%inflight.Bands)
		bytes += len(d.Message.Payload)
		p.Full = len(p.Rows) == q.Limit || bytes >= storage.PageBytes
	}
	return rows.Err()
}

func scanParked(row pgx.Row, scheduled *pgtype.Timestamptz, turn *int) (storage.Delivery, error) {
	d := storage.Delivery{Parked: true, State: outbox.StatePending}
	m := &d.Message
	var state outbox.State
	var closes, expired bool
	var gone *bool
	var n Nullables
	var facts errortext.Row
	err := row.Scan(append([]any{&d.Seq, &d.Arrival, &state, &closes, &d.Again, &m.Replay, &d.Attempts, &gone, &expired, &m.ID, &m.Topic, &m.Key, &m.Type, &m.ContentType,
		&n.Headers, &m.Payload, &m.CreatedAt, &n.NotBefore, &n.Expires, scheduled, turn}, facts.Targets()...)...)
	if err != nil {
		return d, err
	}
	if gone == nil {
		return d, errHidden
	}
	n.Into(m)
	if d.Arrival < 0 && m.Replay != 0 {
		d.Arrival += replayOffset
	}
	d.SetParked(state, &facts)
	switch {
	case closes:
		d.Place = storage.PlaceKept
	case state != outbox.StateScheduled:
		d.Place = storage.PlaceNone
	}
	switch {
	case d.Wait.Reason == waits.Succeeded:
		d.State = outbox.StateSent
	case state == outbox.StateDiscarded || state == outbox.StateFailed:
		d.State, d.Released = state, state == outbox.StateFailed
	case *gone:
		d.State, d.Error = outbox.StateFailed, goneFromLogText
	case expired:
		d.State = outbox.StateExpired
	}
	return d, nil
}

const (
	// byOperatorSQL is the due time of messages that an operator has retried or replayed. It is Go's zero
	// time, which status does not report as overdue. The two
	// bands share it, and replays have negative arrivals. They have no place in their key's order.
	byOperatorSQL = `'0001-01-01 00:00:00+00'::timestamptz`
	// replayOffset is subtracted from the arrival of a replay.
	replayOffset, replayOffsetSQL = 1 << 62, ` - (1::bigint << 62)`
	// recalledSQL is the due time of a recalled message.
	recalledSQL = `CASE WHEN replay = 0 THEN '-infinity' ELSE ` + byOperatorSQL + ` END`
)

// bandSQL has each band's range of the index parked_due.
var bandSQL = [inflight.Bands]string{
	inflight.Unblocked: `due_at < ` + byOperatorSQL,
	inflight.Replayed:  `due_at = ` + byOperatorSQL + ` AND arrival < 0`,
	inflight.Retried:   `due_at = ` + byOperatorSQL + ` AND arrival >= 0`,
	inflight.Timed:     `due_at > ` + byOperatorSQL + ` AND due_at <= statement_timestamp()`,
}

// bandRowsSQL selects the first rows of each band. $7 is the band that comes first, and the following
// parameters are the limits of the bands.
func bandRowsSQL(singleRun, skipScheduled bool) string {
	var parts []string
	for band, within := range bandSQL {
		rows := availableSQL + ` AND ` + within
		first := fmt.Sprintf(` ORDER BY due_at, arrival LIMIT $%d::bigint`, 8+band)
		if band == inflight.Timed && singleRun {
			rows += finiteSQL
		}
		if band == inflight.Timed && skipScheduled {
			rows = fmt.Sprintf(`SELECT * FROM (%s%s + %d) AS due WHERE NOT %s`, rows, first, dueorder.MaxSkipped, isScheduledSQL)
		}
		parts = append(parts, fmt.Sprintf(`SELECT *, (%d - $7::integer) %% %d AS turn FROM (%s%s) AS band`, band+inflight.Bands, inflight.Bands, rows, first))
	}
	return strings.Join(parts, ` UNION ALL `)
}

// dueSoonSQL jumps through the index, and reads only the first row of each route and shard. ORDER BY
// and LIMIT make sure of that, whatever number of rows the planner expects. Routes without such rows cost nothing.
const dueSoonSQL = `WITH RECURSIVE earliest AS (
		(SELECT route, shard, due_at FROM {s}.parked WHERE due_at IS NOT NULL ORDER BY route, shard, due_at LIMIT 1)
		UNION ALL SELECT next.* FROM earliest AS e CROSS JOIN LATERAL (SELECT route, shard, due_at FROM {s}.parked
			WHERE due_at IS NOT NULL AND (route, shard) > (e.route, e.shard) ORDER BY route, shard, due_at LIMIT 1) AS next)
	SELECT route, shard FROM earliest WHERE due_at <= statement_timestamp() + $1::bigint * interval '1 microsecond'`

// RouteShard names one shard of one route.
type RouteShard struct {
	Route string
	Shard int
}

// DueSoon reports, for each of the given shards, whether parked messages are due, or will be due
// within the given time. The server's clock decides. One statement reads one row of each shard.
func DueSoon(ctx context.Context, db Querier, schema Schema, of []RouteShard, within time.Duration) ([]bool, error) {
	rows, err := db.Query(ctx, schema.SQL(dueSoonSQL), within.Microseconds())
	if err != nil {
		return nil, fmt.Errorf("find parked messages that are due: %w", err)
	}
	found := map[RouteShard]bool{}
	var at RouteShard
	if _, err := pgx.ForEachRow(rows, []any{&at.Route, &at.Shard}, func() error { found[at] = true; return nil }); err != nil {
		return nil, fmt.Errorf("find parked messages that are due: %w", err)
	}
	due := make([]bool, len(of))
	for i, at := range of {
		due[i] = found[at]
	}
	return due, nil
}

// discardedSQL finds each row by its key. ORDER BY and OFFSET 0 keep that plan, whatever the statistics say.
const discardedSQL = `SELECT array_agg(n) FROM unnest($3::bigint[]) AS n,
	LATERAL (SELECT state FROM {s}.parked WHERE route = $1 AND shard = $2 AND seq BETWEEN n AND n ORDER BY seq OFFSET 0) AS p
	WHERE p.state = 'discarded'`

// Discarded returns which of the given messages are discarded. A relay
// calls it for parked messages that it has in flight. It is safe for concurrent use.
func (c *Cursor) Discarded(ctx context.Context, seqs []int64) (found []int64, err error) {
	if err := c.DB().QueryRow(ctx, c.schema.SQL(discardedSQL), c.claim.Route, c.claim.Shard, seqs).Scan(&found); err != nil {
		return nil, fmt.Errorf("find discarded messages of shard %d of route %s: %w", c.claim.Shard, c.claim.Route, err)
	}
	return found, nil
}
