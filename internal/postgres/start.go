package postgres

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/numset"
)

const (
	startNowSQL = `UPDATE {s}.cursor SET pos = $4, started = $4, topics_from = $4, unsettled = $5::text::int8multirange,
			seen = pg_snapshot_xmax(pg_current_snapshot())
		WHERE route = $1 AND shard = $2 AND token = $3 RETURNING ctid::text`

	// missingSQL lists the numbers up to $1 that may still appear, as ranges. Up to the position of
	// the route that has read furthest, these are the numbers without an outcome on that route that
	// have no row. So the statement looks through the message table only from that position on.
	missingSQL = `WITH other AS MATERIALIZED (
			SELECT route, least(pos, $1) AS pos, unsettled FROM {s}.cursor WHERE shard = $2 AND route <> $3 ORDER BY pos DESC LIMIT 1),
		waiting AS MATERIALIZED (
			SELECT range_agg(numbers * int8range(NULL, $1, '(]')) AS numbers FROM (
				SELECT unnest(unsettled) FROM other UNION ALL
				SELECT unnest(numbers) FROM {s}.gap WHERE shard = $2 AND route = (SELECT route FROM other)) AS w (numbers)),
		there AS MATERIALIZED (
			SELECT range_agg(int8range(l.seq, l.seq, '[]')) AS numbers FROM waiting AS w CROSS JOIN LATERAL unnest(w.numbers) AS r
			CROSS JOIN LATERAL (SELECT seq FROM {log} WHERE seq >= lower(r) AND seq < upper(r) ORDER BY seq) AS l),
		known AS (SELECT greatest(coalesce((SELECT pos FROM other), 0),
			coalesce((SELECT low FROM {s}.retention WHERE shard = $2 AND low <= $1), 0)) AS upto)
		SELECT lower(r), upper(r) - 1 FROM waiting AS w CROSS JOIN there AS t
			CROSS JOIN LATERAL unnest(w.numbers - coalesce(t.numbers, '{}')) AS r
		UNION ALL SELECT before + 1, seq - 1 FROM (
			SELECT seq, lag(seq, 1, upto) OVER (ORDER BY seq) AS before FROM known
			CROSS JOIN LATERAL (SELECT seq FROM {log} WHERE seq > upto AND seq <= $1 UNION ALL SELECT $1 + 1) AS numbers) AS steps
		WHERE seq > before + 1`
)

// begin sets the position of new cursors, unless they begin with the oldest message.
func (t taker) begin(ctx context.Context, tx pgx.Tx, created map[string]*Cursor, wanted map[string]*request) error {
	if len(created) == 0 {
		return nil
	}
	var marked []string
	if err := tx.QueryRow(ctx, t.schema.SQL(markedSQL), slices.Collect(maps.Keys(created)), t.shard).Scan(&marked); err != nil {
		return err
	}
	var fresh []*Cursor
	for route, c := range created {
		if !slices.Contains(marked, route) {
			c.fresh, fresh = true, append(fresh, c)
		} else if err := c.resumeDeleted(ctx, tx, wanted[route].earlier); err != nil {
			return err
		}
	}
	if fresh == nil || t.start != storage.StartNow {
		return nil
	}
	return t.startNow(ctx, tx, fresh)
}

// startNow puts new cursors after everything that has committed. Some numbers were given out but
// have not committed. They stay unsettled, because they may commit later.
func (t taker) startNow(ctx context.Context, tx pgx.Tx, cursors []*Cursor) error {
	tails, err := Tails(ctx, tx, t.schema, []int{t.shard})
	if err != nil {
		return err
	}
	pos := tails[t.shard]
	rows, err := tx.Query(ctx, t.schema.LogSQL(missingSQL, t.shard), pos, t.shard, cursors[0].claim.Route)
	if err != nil {
		return err
	}
	var missing numset.Set
	var first, last int64
	if _, err := pgx.ForEachRow(rows, []any{&first, &last}, func() error { missing.Add(first, last); return nil }); err != nil {
		return err
	}
	var batch pgx.Batch
	for _, c := range cursors {
		c.Pos, c.Unsettled, c.lastState.started, c.lastState.topicsFrom = pos, missing.Clone(), pos, pos
		batch.Queue(t.schema.SQL(startNowSQL), c.claim.Route, t.shard, c.token, pos, formatMultirange(missing)).
			QueryRow(func(row pgx.Row) error { return row.Scan(&c.ctid) })
	}
	return tx.SendBatch(ctx, &batch).Close()
}

const (
	// markedSQL lists the routes that had a cursor before. A crash empties only the table of marks.
	markedSQL = `SELECT ARRAY(SELECT route FROM unnest($1::text[]) AS c (route) WHERE coalesce(
		(SELECT true FROM {s}.mark WHERE route = c.route AND shard = $2),
		(SELECT true FROM {s}.gap WHERE route = c.route AND shard = $2 ORDER BY id LIMIT 1),
		(SELECT true FROM {s}.parked WHERE route = c.route AND shard = $2 ORDER BY seq LIMIT 1)))`

	// resumeDeletedSQL can set seen to its own snapshot, because everything settled was read
	// before.
	resumeDeletedSQL = `UPDATE {s}.cursor SET pos = $4, started = $5, topics_from = $6, unsettled = $7::text::int8multirange,
			seen = pg_snapshot_xmax(pg_current_snapshot())
		WHERE route = $1 AND shard = $2 AND token = $3 RETURNING ctid::text`
)

// Stood is the last known position of a lease whose cursor row was deleted. The next lease in the
// same process resumes from it. Starting from the route's Start instead would, with storage.StartNow,
// skip unsent messages.
type Stood struct {
	pos, started, topicsFrom int64
	unsettled                numset.Set
	lastArrival              int64 // the highest arrival number of the shard's parked messages
}

// Stood returns the lease's last position if its cursor row is known to have been deleted, and
// otherwise nil. Call it after Close.
func (c *Cursor) Stood() *Stood {
	if !c.rowDeleted {
		return nil
	}
	return &c.lastState
}

// fencedError returns the error for an update that did not find the lease. If the row is missing
// although nobody removed the route, the error says so.
func (c *Cursor) fencedError(ctx context.Context) (err error) {
	if c.rowDeleted, err = c.whyLost(ctx); !c.rowDeleted {
		return err // Close asks again
	}
	return fmt.Errorf("shard %d of route %s: its row in %s was deleted; the relay creates a new one and continues from %d "+
		"(to start a route from the beginning, use 'postrider route remove'): %w", c.claim.Shard, c.claim.Route, c.schema.Table("cursor"), c.lastState.pos, storage.ErrFenced)
}

// resumeDeleted is for a cursor whose earlier row was deleted; see markedSQL. If this process had
// the lease then, earlier is where it stood, and the cursor goes on there. Otherwise resumeDeleted
// returns an error for storage.StartNow.
func (c *Cursor) resumeDeleted(ctx context.Context, tx pgx.Tx, earlier *Stood) error {
	switch {
	case earlier != nil:
		c.Pos, c.Unsettled = earlier.pos, earlier.unsettled.Clone()
		c.lastState.started, c.lastState.topicsFrom = earlier.started, earlier.topicsFrom
		return tx.QueryRow(ctx, c.schema.SQL(resumeDeletedSQL), c.claim.Route, c.claim.Shard, c.token, earlier.pos, earlier.started, earlier.topicsFrom, formatMultirange(earlier.unsettled)).Scan(&c.ctid)
	case c.claim.Start != storage.StartNow:
		return nil // the route begins at the beginning, which loses nothing
	}
	return fmt.Errorf("its row in %s was deleted, so start: now could skip unsent messages. "+
		"If a running relay had the lease, it continues automatically. If not, set start: beginning to send all stored messages, "+
		"or run 'postrider route remove --force' while this relay runs to skip them", c.schema.Table("cursor"))
}
