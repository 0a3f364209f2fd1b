package postgres

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"math"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/storage/numset"
)

const (
	// These statements have the $1 of shared ones.
	markSQL = `INSERT INTO {s}.mark (route, shard, token) SELECT key, {shard}, (value ->> 2)::uuid FROM jsonb_each($1::jsonb)
		ON CONFLICT (route, shard) DO UPDATE SET token = excluded.token, outdated = false`
	loadGapsSQL   = `SELECT route, id, numbers::text FROM {s}.gap AS c WHERE ` + namedSQL
	withParkedSQL = `SELECT ARRAY(SELECT route FROM jsonb_object_keys($1::jsonb) AS c (route) WHERE ` + anyParkedSQL + `), ` + TailColumn + `, ` + finalRecordColumn + ` FROM {seq}`

	// anyParkedSQL has ORDER BY so that it uses the index, whatever the planner expects.
	anyParkedSQL  = `((SELECT seq FROM {s}.parked WHERE route = c.route AND shard = {shard} ORDER BY seq DESC LIMIT 1) IS NOT NULL)`
	closedKeysSQL = `SELECT key, count(*) FROM (
			SELECT key FROM {s}.parked WHERE route = $1 AND shard = $2 AND state = 'blocked' AND closes
			UNION ALL SELECT key FROM {s}.parked WHERE route = $1 AND shard = $2 AND state <> 'blocked' AND closes) AS p GROUP BY key`

	// openFailedKeysSQL lets the keys of failed messages go on. It is for a claim without Hold.
	openFailedKeysSQL = `UPDATE {s}.parked SET closes = false, due_at = NULL
		WHERE route = $1 AND shard = $2 AND closes AND state <> 'blocked' AND state = 'failed'`
)

// errNeedsRepair ends a batch, because a repair can take long.
var errNeedsRepair = errors.New("a route's position needs a repair")

// loadState marks the leases and reads their state. The transaction has locked the cursors' rows.
// It takes one round trip, unless messages are parked, the outbox was resharded, or something is wrong.
func (t taker) loadState(ctx context.Context, tx pgx.Tx, cursors map[string]*Cursor) error {
	leases, anyRead := map[string][]any{}, false
	for route, c := range cursors {
		leases[route], anyRead = c.leaseArgs(), anyRead || !c.fresh || c.Pos > 0
	}
	object, err := json.Marshal(leases)
	if err != nil {
		return err
	}
	var batch pgx.Batch
	queue := func(sql string) *pgx.QueuedQuery { return batch.Queue(t.schema.LogSQL(sql, t.shard), string(object)) }
	queue(markSQL)
	// A later version may have migrated the tables since they were checked. From here on, it waits
	// for this transaction, because it empties the table mark.
	batch.Queue(t.schema.SQL(compatibleFromSQL)).QueryRow(scanCompatible)
	queue(loadGapsSQL).Query(func(rows pgx.Rows) error { return scanGaps(rows, cursors) })
	var parked, sound []string
	var tail, log int64
	var finalRecord string
	queue(withParkedSQL).QueryRow(func(row pgx.Row) error { return row.Scan(&parked, &tail, &finalRecord) })
	if anyRead {
		queue(`SELECT ARRAY(` + noneReusedSQL(namedSQL) + `)`).QueryRow(func(row pgx.Row) error { return row.Scan(&sound) })
	}
	// No row may be hidden from these statements. They have locked the tables, so those stay the same.
	batch.Queue(serverSQL, t.schema.Quoted()).QueryRow(t.schema.scanServer)
	batch.Queue(`SELECT coalesce((`+soundTableSQL+`), 0)`, t.schema.Log(t.shard)).QueryRow(func(row pgx.Row) error { return row.Scan(&log) })
	if err := tx.SendBatch(ctx, &batch).Close(); err != nil {
		return err
	}
	if log == 0 {
		id, problems, err := inspectTable(ctx, tx, t.schema, t.shard)
		if err = cmp.Or(err, stoppingError(problems)); err != nil {
			return err
		}
		log = int64(id)
	}
	final, err := t.readFinal(ctx, tx, finalRecord, tail)
	if err != nil {
		return err
	}
	for route, c := range cursors {
		c.Tail, c.Final, c.Log, c.AnyParked = tail, final, uint32(log), slices.Contains(parked, route)
		if tail < c.Pos || anyRead && !slices.Contains(sound, route) {
			err = t.checkNumbers(ctx, tx, c)
		}
		if err == nil && c.AnyParked {
			err = c.loadParked(ctx, tx)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkNumbers repairs the cursor if the sequence does not fit its position.
func (t taker) checkNumbers(ctx context.Context, tx pgx.Tx, c *Cursor) error {
	switch problem, err := c.findWrongNumbers(ctx, tx); {
	case problem == nil:
		return err
	case t.shared:
		return errNeedsRepair
	default:
		return c.repairNumbers(ctx, tx, problem)
	}
}

func scanGaps(rows pgx.Rows, cursors map[string]*Cursor) error {
	var id int64
	var route, numbers string
	_, err := pgx.ForEachRow(rows, []any{&route, &id, &numbers}, func() error {
		set, err := parseMultirange(numbers)
		cursors[route].removeInvalid(&set)
		cursors[route].Gaps[id] = set
		return err
	})
	return err
}

// loadParked reads which keys the parked messages close.
func (c *Cursor) loadParked(ctx context.Context, tx pgx.Tx) error {
	if err := c.loadArrivals(ctx, tx); err != nil {
		return err
	}
	if !c.claim.Hold {
		if _, err := tx.Exec(ctx, c.schema.SQL(openFailedKeysSQL), c.claim.Route, c.claim.Shard); err != nil {
			return err
		}
	}
	rows, err := tx.Query(ctx, c.schema.SQL(closedKeysSQL), c.claim.Route, c.claim.Shard)
	if err != nil {
		return err
	}
	var key string
	var count int
	var keys []string
	_, err = pgx.ForEachRow(rows, []any{&key, &count}, func() error {
		c.Closed[key] = count
		keys = append(keys, key)
		return nil
	})
	if err != nil || keys == nil {
		return err
	}
	// The lease before may have had another Hold. Somebody may also have deleted the messages
	// that a key waited for.
	var batch pgx.Batch
	c.schema.queueKeyOrder(&batch, c.claim.Route, c.claim.Shard, keys)
	return tx.SendBatch(ctx, &batch).Close()
}

// removeInvalid removes numbers that are not positive or above Pos. They are there only if somebody
// has written them by hand. The relay reads those above Pos as new messages.
func (c *Cursor) removeInvalid(numbers *numset.Set) {
	numbers.Remove(math.MinInt64, 0)
	if c.Pos < math.MaxInt64 {
		numbers.Remove(c.Pos+1, math.MaxInt64)
	}
}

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
	// from "moves = 1", and so finds them by their index. Each draws a number, or the rows would pass the sequence.
	mendArrivalsSQL = `WITH stands AS MATERIALIZED (
			SELECT key, seq, not_before IS NULL AND arrival <= max(arrival) FILTER (WHERE not_before IS NULL) OVER earlier AS early,
				greatest(not_before, created_at, max(created_at) OVER earlier) AS joins
			FROM ` + keyClosersSQL + `
			WINDOW earlier AS (PARTITION BY key ORDER BY seq ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING)),
		n AS (SELECT seq, $3::bigint + row_number() OVER (ORDER BY joins, seq) AS arrival, nextval($4::text::regclass)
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
	sequence := c.schema.Table("parked_arrival_seq")
	err := tx.QueryRow(ctx, c.schema.SQL(lastArrivalSQL), c.claim.Route, c.claim.Shard, maxCheckedArrivals, sequence).Scan(&highest, &mustCheck)
	if err != nil {
		return err
	}
	c.noteArrival(highest)
	if !mustCheck {
		return nil
	}
	tag, err := tx.Exec(ctx, c.schema.SQL(mendArrivalsSQL), c.claim.Route, c.claim.Shard, c.lastState.lastArrival, sequence)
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
