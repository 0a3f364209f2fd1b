package postgres

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/prove/planted"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/numset"
)

// A settle that saves only progress commits asynchronously. One that parks messages commits as the server's
// synchronous_commit says. Takeovers and stops always wait for the disk.

// Every transaction that settles begins with an update of the cursor's row, if the row still has
// the lease's token. A takeover updates the same row. So one of the two waits for the other, and a
// relay that was replaced changes nothing. (A subquery that looks for the token would not wait.)
// A standby has the token, too. So the update also proves that it runs on the lease's history.
const (
	setProgressSQL = `UPDATE {s}.cursor AS c SET pos = $4::bigint, covered_to = $12::bigint, unsettled = $5::text::int8multirange, seen = greatest(seen, least($10::text::xid8, pg_current_xact_id())),
		lease_until = clock_timestamp() + $6::bigint * interval '1 microsecond', deaths = CASE WHEN $7::boolean THEN 0 ELSE deaths END,
		checked = CASE WHEN $9::text = '0' THEN checked ELSE $8::bigint END, checked_xid = CASE WHEN $9::text = '0' THEN checked_xid ELSE $9::text::xid8 END`
	updateCursorSQL = setProgressSQL + ` WHERE route = $1 AND shard = $2 AND token = $3 AND ` + sameHistorySQL + `$11`

	// settleCursorSQL also returns the id of its own transaction. The server gives that id out
	// after everything that was read before the call.
	settleCursorSQL = updateCursorSQL + ` RETURNING ctid::text, pg_current_xact_id()::text`

	// settleCursorByCTIDSQL finds the row by its ctid. That stays fast while a long snapshot keeps
	// the row's dead versions. A search by key would visit all of them. The commit does not wait
	// for the disk. If a crash undoes it, messages are repeated, but none is lost.
	settleCursorByCTIDSQL = updateCursorSQL + ` AND ctid = $13::text::tid RETURNING ` + writtenLazilySQL
	writtenLazilySQL      = `ctid::text, pg_current_xact_id()::text, set_config('synchronous_commit', 'off', true)`

	// settleOrFailSQL makes the whole transaction fail if the update finds no row. It does so by
	// dividing by zero. So a settle takes only one round trip.
	orFailBeginSQL = `WITH f AS (` + updateCursorSQL
	orFailEndSQL   = ` RETURNING ctid::text AS place, pg_current_xact_id()::text AS xid)
		SELECT f.place, f.xid, 1 / n.n FROM (SELECT count(*) AS n FROM f) AS n LEFT JOIN f ON true`
	settleOrFailSQL       = orFailBeginSQL + orFailEndSQL
	settleOrFailByCTIDSQL = orFailBeginSQL + ` AND ctid = $13::text::tid` + orFailEndSQL // see settleCursorByCTIDSQL

	setGapSQL = `INSERT INTO {s}.gap (route, shard, id, numbers) VALUES ($1, $2, $3, $4::text::int8multirange)
		ON CONFLICT (route, shard, id) DO UPDATE SET numbers = excluded.numbers`
	dropGapSQL = `DELETE FROM {s}.gap WHERE route = $1 AND shard = $2 AND id = $3`
)

// sharedSettle is settleCursorByCTIDSQL for many leases.
var sharedSettle = &shared{sql: forEachRoute(setProgressSQL) + ` WHERE ctid = ANY (ARRAY(
		SELECT ctid FROM {s}.cursor AS c WHERE ctid = ANY (ARRAY(SELECT (value ->> 12)::tid FROM jsonb_each($1::jsonb))) AND ` + provenSQL + `
		FOR NO KEY UPDATE SKIP LOCKED))
	RETURNING route, ` + writtenLazilySQL}

// divisionByZero is PostgreSQL's code for that error.
const divisionByZero = "22012"

// Progress is the read position and related state that [Cursor.Settle] saves.
type Progress struct {
	// Pos is the read position. Every sequence number up to it has an outcome, or is in Unsettled
	// or in a gap.
	Pos int64
	// Unsettled holds the sequence numbers up to Pos that have no outcome, except those in gaps.
	Unsettled numset.Set
	// Gaps holds the groups of missing sequence numbers that have changed, keyed by group id. An
	// empty group is deleted.
	Gaps map[int64]numset.Set
	// Checked is a sequence number, and CheckedXid a transaction id. Every transaction that got a
	// sequence number up to Checked has an id below CheckedXid, unless the sequence has since been
	// reset. A CheckedXid of 0 leaves both saved values unchanged.
	Checked    int64
	CheckedXid uint64
	// Seen is greater than the id of every transaction whose sequence numbers up to Pos count as
	// processed. 0 leaves the saved value unchanged. The snapshot of the settling transaction
	// cannot replace it, because after a sequence reset new messages have old numbers.
	Seen uint64
	// Promote holds, for each key, how many of its blocked messages become due once nothing blocks
	// the key. The default is 16.
	Promote map[string]int
}

// Settle saves the progress and the outcomes, and renews the lease, in one transaction. xid is the
// id of that transaction. It is greater than the id of every transaction that got a sequence number
// before the call. If another relay has taken over, the error wraps storage.ErrFenced and nothing is
// written. Settle also writes nothing on a server other than the one that granted the lease.
func (c *Cursor) Settle(ctx context.Context, p Progress, outcomes []storage.Outcome) (xid uint64, err error) {
	sent := time.Now()
	changes := parkedChangesOf(outcomes, c.claim.Hold)
	if len(p.Gaps) == 0 && changes == nil {
		xid, err = c.settlePosition(ctx, p)
	} else {
		err = c.locking(ctx, func() (err error) {
			xid, err = c.settleWithRows(ctx, p, changes)
			return err
		})
	}
	if errors.Is(err, storage.ErrFenced) {
		return 0, c.fencedError(ctx)
	}
	if err != nil {
		return 0, fmt.Errorf("record the results of shard %d of route %s: %w", c.claim.Shard, c.claim.Route, err)
	}
	c.deadline = sent.Add(c.claim.TTL)
	c.lastState.pos, c.lastState.unsettled = p.Pos, p.Unsettled
	if changes != nil && changes.parkedTwice {
		return 0, fmt.Errorf("record the results of shard %d of route %s: %w", c.claim.Shard, c.claim.Route, errParkedTwice)
	}
	return xid, nil
}

// errParkedTwice makes the relay load the state again. Settle returns it after it has recorded the
// outcomes.
var errParkedTwice = errors.New("a message was already parked, so the route's position was moved back: the relay recounts the blocked keys")

// settleSQL fills in a statement that contains updateCursorSQL.
func (c *Cursor) settleSQL(statement string) string {
	if planted.Is(planted.OnlyToken) {
		statement = strings.Replace(statement, sameHistorySQL+`$11`, `(true OR `+sameHistorySQL+`$11)`, 1)
	}
	return c.schema.LogSQL(statement, c.claim.Shard)
}

func (c *Cursor) settleArgs(p Progress) []any {
	return []any{c.claim.Route, c.claim.Shard, c.token, p.Pos, formatMultirange(p.Unsettled), c.claim.TTL.Microseconds(), c.survived, p.Checked, strconv.FormatUint(p.CheckedXid, 10), strconv.FormatUint(p.Seen, 10), c.Origin, c.settledTo(p)}
}

func (c *Cursor) settlePosition(ctx context.Context, p Progress) (uint64, error) {
	args := c.settleArgs(p)
	byCTID := append(args, c.ctid)
	w, err := c.share(ctx, sharedSettle, byCTID, func() (w written, err error) {
		err = c.locking(ctx, func() error {
			err := c.pool.QueryRow(ctx, c.settleSQL(settleCursorByCTIDSQL), byCTID...).Scan(&w.ctid, &w.xid, nil)
			if errors.Is(err, pgx.ErrNoRows) { // the row has moved, or another relay has it
				err = c.pool.QueryRow(ctx, c.settleSQL(settleCursorSQL), args...).Scan(&w.ctid, &w.xid)
			}
			return err
		})
		return w, err
	})
	if errors.Is(err, pgx.ErrNoRows) {
		return 0, storage.ErrFenced
	}
	if err != nil {
		return 0, err
	}
	c.ctid = w.ctid
	return strconv.ParseUint(w.xid, 10, 64)
}

// settleWithRows first looks for the cursor's row by its ctid, as settlePosition does.
func (c *Cursor) settleWithRows(ctx context.Context, p Progress, changes *parkedChanges) (uint64, error) {
	args := c.settleArgs(p)
	xid, err := c.sendSettle(ctx, settleOrFailByCTIDSQL, append(args, c.ctid), p, changes)
	if errors.Is(err, storage.ErrFenced) { // the row has moved, or another relay has it
		xid, err = c.sendSettle(ctx, settleOrFailSQL, args, p, changes)
	}
	return xid, err
}

// sendSettle sends all statements as one implicit transaction. PostgreSQL commits what was sent
// before a Sync together, or nothing of it (documentation, "Pipelining" in the message flow).
func (c *Cursor) sendSettle(ctx context.Context, statement string, args []any, p Progress, changes *parkedChanges) (uint64, error) {
	var xid, ctid string
	var batch pgx.Batch
	batch.Queue(c.settleSQL(statement), args...).QueryRow(func(row pgx.Row) error {
		var one int64
		return row.Scan(&ctid, &xid, &one)
	})
	for id, numbers := range p.Gaps {
		if numbers.Empty() {
			batch.Queue(c.schema.SQL(dropGapSQL), c.claim.Route, c.claim.Shard, id)
		} else {
			batch.Queue(c.schema.SQL(setGapSQL), c.claim.Route, c.claim.Shard, id, formatMultirange(numbers))
		}
	}
	if changes != nil {
		c.queueParkedChanges(&batch, changes, p.Promote)
	}
	err := c.pool.SendBatch(ctx, &batch).Close()
	if SQLState(err) == divisionByZero {
		return 0, storage.ErrFenced
	}
	if err != nil {
		return 0, err
	}
	c.ctid = ctid
	return strconv.ParseUint(xid, 10, 64)
}
