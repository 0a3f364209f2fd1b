package pgstore

import (
	"context"

	"github.com/jackc/pgx/v5"
)

// The arrival numbers of parked messages order the messages of a key. New ones come from a sequence
// that all shards and all versions share. Somebody can set that sequence back, and a logical copy of
// the tables leaves it behind. So a lease remembers the highest arrival number of its shard, and
// gives each new message a higher one.

// maxCheckedArrivals is the largest number of messages whose arrival numbers every takeover checks.
// Sorting more of them takes seconds.
const maxCheckedArrivals = 100_000

const (
	// keyClosersSQL are the messages that keep their keys closed, each found by an index.
	keyClosersSQL = `(SELECT key, seq, arrival, not_before, created_at FROM {s}.parked WHERE route = $1 AND shard = $2 AND state = 'blocked' AND closes
		UNION ALL SELECT key, seq, arrival, not_before, created_at FROM {s}.parked WHERE route = $1 AND shard = $2 AND state <> 'blocked' AND closes) AS p`

	// lastArrivalSQL returns the highest arrival number, and whether all have to be checked.
	lastArrivalSQL = `SELECT coalesce(max(arrival), 0), count(*) > 1 AND (count(*) <= $3 OR max(arrival) > coalesce(pg_sequence_last_value($4::text::regclass), 0))
		FROM ` + keyClosersSQL

	// mendArrivalsSQL finds messages that have a lower arrival number than an earlier message of
	// their key. An older version gives such numbers while the sequence is behind, and a late commit
	// looks the same. From the first such message on, all messages of the key get new ones. They are
	// ordered by seq, except that a scheduled message goes before the first one that was created from
	// its time on. Another statement decides later which messages are due. The planner expects few rows
	// from "moves = 1", and so finds them by their index.
	mendArrivalsSQL = `WITH stands AS MATERIALIZED (
			SELECT key, seq, not_before IS NULL AND arrival <= max(arrival) FILTER (WHERE not_before IS NULL) OVER earlier AS early,
				greatest(not_before, created_at, max(created_at) OVER earlier) AS joins
			FROM ` + keyClosersSQL + `
			WINDOW earlier AS (PARTITION BY key ORDER BY seq ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING)),
		n AS (SELECT seq, $3::bigint + row_number() OVER (ORDER BY joins, seq) AS arrival
			FROM (SELECT seq, joins, max(early::int) OVER (PARTITION BY key ORDER BY joins, seq) AS moves
				FROM stands WHERE EXISTS (SELECT FROM stands WHERE early)) AS ordered WHERE moves = 1)
		UPDATE {s}.parked AS p SET arrival = n.arrival, due_at = CASE WHEN p.state <> 'blocked' THEN p.due_at END
		FROM n WHERE p.route = $1 AND p.shard = $2 AND p.seq = n.seq`
)

// loadArrivals reads the highest arrival number of the shard, and mends wrong ones. A new lease
// calls it before it loads what is parked.
func (c *Cursor) loadArrivals(ctx context.Context, tx pgx.Tx) error {
	var highest int64
	var mustCheck bool
	err := tx.QueryRow(ctx, c.schema.sql(lastArrivalSQL), c.claim.Route, c.claim.Shard, maxCheckedArrivals, c.schema.Table("parked_arrival_seq")).Scan(&highest, &mustCheck)
	if err != nil {
		return err
	}
	c.noteArrival(highest)
	if !mustCheck {
		return nil
	}
	tag, err := tx.Exec(ctx, c.schema.sql(mendArrivalsSQL), c.claim.Route, c.claim.Shard, c.lastState.lastArrival)
	if err != nil {
		return err
	}
	c.noteArrival(c.lastState.lastArrival + tag.RowsAffected())
	return nil
}

// noteArrival remembers the arrival number of a message. Somebody may have chosen one so high that
// none would be left above it. So FarNumber is the limit.
func (c *Cursor) noteArrival(arrival int64) {
	c.lastState.lastArrival = max(c.lastState.lastArrival, min(arrival, FarNumber))
}
