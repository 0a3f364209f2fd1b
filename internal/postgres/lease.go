package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/postrider/postrider/internal/postgres/pgtx"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/internal/storage/numset"
)

const (
	// durableSQL makes the commit wait for the disk where the server's own setting would not.
	// Otherwise a crash could undo a takeover, and the old relay's token would be valid again.
	durableSQL = `SELECT set_config('synchronous_commit', 'on', true) WHERE current_setting('synchronous_commit') = 'off'`

	giveLeaseUpSQL = `UPDATE {s}.cursor SET lease_until = '-infinity', token = gen_random_uuid()` + lastGrantedSQL
	// unmarkSQL invalidates the mark of a lease. Its row stays, to show that the route is not new.
	// If somebody has deleted the cursor's row, the token stays too, for whyLost.
	unmarkSQL = `UPDATE {s}.mark SET token = gen_random_uuid() WHERE route = $1 AND shard = $2 AND token = $3
		AND EXISTS (SELECT FROM {s}.cursor WHERE route = $1 AND shard = $2)`
)

// sharedClose does both for many leases.
var sharedClose = &shared{ends: true, sql: `WITH ended AS (UPDATE {s}.cursor SET lease_until = '-infinity', token = gen_random_uuid()
			WHERE ctid = ANY (ARRAY(SELECT ctid FROM {s}.cursor AS c WHERE ` + namedSQL + ` AND ` + ownSQL + ` FOR NO KEY UPDATE SKIP LOCKED)) RETURNING route),
		unmarked AS (UPDATE {s}.mark AS c SET token = gen_random_uuid() WHERE c.route = ANY (ARRAY(SELECT route FROM ended)) AND c.shard = {shard} AND ` + ownSQL + `)
	SELECT route FROM ended`}

// Cursor is the lease on one shard of one route, with the state that was loaded when it was
// acquired. Package internal/postgres/poll uses it to read the message table. Only one goroutine at a time may
// call Settle and Close. To call Deadline concurrently with them, the caller needs its own lock.
type Cursor struct {
	pool       DB // statements here prove nothing; see the method DB
	schema     Schema
	claim      storage.Claim
	token      uuid.UUID
	ctid       string
	deadline   time.Time
	takenAt    time.Time       // when the lease was taken, by the server's clock
	deaths     int             // how many leases in a row before this one ended in a crash
	survived   bool            // the next Settle resets the count of crashes to 0
	lastState  Stood           // the state that was recorded last
	fresh      bool            // it is the first lease of the route on this shard
	rowDeleted bool            // somebody has deleted the cursor's row
	gapStarts  map[int64]int64 // by id, the first number of each saved gap
	coverage   coverage.Cursor // only while the lease is being taken
	passed     passed
	repaired   error // says what the takeover has repaired

	// Pos is the read position when the lease was acquired. Every sequence number up to it has a
	// saved outcome, or is in Unsettled or Gaps.
	Pos int64
	// Unsettled holds the sequence numbers up to Pos that have no saved outcome, except those in
	// Gaps.
	Unsettled numset.Set
	// Gaps holds groups of sequence numbers whose rows have not appeared yet, keyed by group id.
	Gaps map[int64]numset.Set
	// Tail is the highest number that the shard's sequence had issued when the lease was acquired.
	Tail int64
	// Final is a number up to which no row can still appear. It is 0 unless the outbox was resharded.
	Final int64
	// Log is the OID of the message table when the lease was acquired.
	Log uint32
	// Origin identifies the server and the sequence when the lease was acquired. With a different
	// origin, the same sequence numbers refer to different messages.
	Origin int64
	// Closed holds, for each key, the number of parked messages that block it.
	Closed map[string]int
	// AnyParked is false if no message was parked when the lease was acquired.
	AnyParked bool
}

// Token returns the lease's fencing token.
func (c *Cursor) Token() uuid.UUID { return c.token }

// Deaths returns how many consecutive leases before this one ended in a crash. Survived resets the
// count.
func (c *Cursor) Deaths() int { return c.deaths }

// Survived makes the next Settle reset the crash count to 0.
func (c *Cursor) Survived() { c.survived = true }

// Deadline returns when the lease expires unless it is renewed, by this process's clock. It is
// measured from just before the last renewal was sent.
func (c *Cursor) Deadline() time.Time { return c.deadline }

// Close releases the lease with a synchronous commit, also a revoked one. If a later lease was granted, Close does
// nothing. It writes no position, so it does not verify that the server is the one that granted the
// lease. It therefore also releases the lease on a promoted standby, where the next relay then need
// not wait for it to expire.
func (c *Cursor) Close(ctx context.Context) error {
	found := true
	err := c.shareOr(ctx, sharedClose, func() error {
		var batch pgx.Batch
		batch.Queue(durableSQL)
		batch.Queue(c.schema.SQL(giveLeaseUpSQL), c.claim.Route, c.claim.Shard, c.token, c.claim.Owner).Exec(func(tag pgconn.CommandTag) error {
			found = tag.RowsAffected() > 0
			return nil
		})
		batch.Queue(c.schema.SQL(unmarkSQL), c.claim.Route, c.claim.Shard, c.token)
		return c.locking(ctx, func() error { return c.pool.SendBatch(ctx, &batch).Close() })
	})
	if err != nil {
		return fmt.Errorf("close shard %d of route %s: %w", c.claim.Shard, c.claim.Route, err)
	}
	if c.rowDeleted = false; !found {
		_ = c.fencedError(ctx) // it sets rowDeleted, for Stood
	}
	return nil
}

// A source lets four calls at a time wait for a cursor's lock. That protects only larger pools: one of four
// connections or fewer can still be exhausted.

// rowFreeSQL is true unless another session has locked the cursor's row. It decides only when a
// statement is sent, so it needs no proof of the history. Its own lock need not reach the disk.
const rowFreeSQL = `SELECT EXISTS (SELECT FROM {s}.cursor WHERE route = $1 AND shard = $2 FOR NO KEY UPDATE SKIP LOCKED)
	OR NOT EXISTS (SELECT FROM {s}.cursor WHERE route = $1 AND shard = $2), set_config('synchronous_commit', 'off', true)`

// rowFreeEvery is how often a call without a place looks at a locked row.
const rowFreeEvery = 500 * time.Millisecond

// lockingCursor runs a function that locks a cursor's row. While that waits for another session, it
// occupies a connection. So a source has only a few places for such calls, or locked routes would
// take its whole pool. A call without a place runs once its row is free.
func (s Schema) lockingCursor(ctx context.Context, db DB, at RouteShard, run func() error) error {
	source, ok := db.(LockLimitingPool)
	if !ok {
		return run()
	}
	places := source.LockWaits()
	for {
		select {
		case places <- struct{}{}:
			defer func() { <-places }()
			return run()
		default:
		}
		var free bool
		if err := db.QueryRow(ctx, s.SQL(rowFreeSQL), at.Route, at.Shard).Scan(&free, nil); err != nil {
			return err
		}
		if free {
			return run()
		}
		select {
		case <-time.After(rowFreeEvery):
		case <-ctx.Done():
			return fmt.Errorf("another session holds a lock on the route's position: %w", ctx.Err())
		}
	}
}

// locking is lockingCursor for the row of c.
func (c *Cursor) locking(ctx context.Context, run func() error) error {
	return c.schema.lockingCursor(ctx, c.pool, RouteShard{Route: c.claim.Route, Shard: c.claim.Shard}, run)
}

// endStalledSQL ends a session that has locked the cursor's row, and whose client has stopped in
// the middle of a request or of its answer. The server's limit for idle transactions does not apply
// then, because it runs only between two requests.
//
// Only our own programs write to the table cursor like that. A person's session in psql is idle
// instead, and stays. A row that is being inserted cannot be seen, so then the lock on the table
// counts. A role may end only its own sessions.
const endStalledSQL = `SELECT a.pid, pg_terminate_backend(a.pid) FROM pg_stat_activity AS a
	WHERE a.datname = current_database() AND a.usename = current_user AND a.backend_xid IS NOT NULL
		AND a.state = 'active' AND a.wait_event IN ('ClientRead', 'ClientWrite') AND a.state_change < clock_timestamp() - $4 * interval '1 microsecond'
		AND a.pid IN (SELECT pid FROM pg_locks WHERE relation = $3::text::regclass AND mode IN ('RowShareLock', 'RowExclusiveLock'))
		AND (SELECT bool_or(c.xmax = a.backend_xid) FROM {s}.cursor AS c WHERE c.route = $1 AND c.shard = $2) IS NOT FALSE`

// takeoverMode is for a transaction that waits so long for a lock, and whose commit waits for the disk.
func takeoverMode(wait time.Duration) pgtx.Mode {
	return pgtx.Bookkeeping.With(pgtx.LockWaitSQL(wait)).With(durableSQL)
}

// takeOver runs take, which locks the cursor at, in a transaction. It does not wait long for a lock,
// because the holder may have frozen. If the server cannot notice that, takeOver ends the holder's
// session and tries again.
func (s Schema) takeOver(ctx context.Context, db DB, at RouteShard, lease time.Duration, take func(pgx.Tx) error) error {
	wait := pgtx.PatienceFor(lease) / 2
	try := func() error { return pgtx.Run(ctx, db, takeoverMode(wait), lease, take) }
	err := try()
	if SQLState(err) != lockNotAvailable {
		return err
	}
	// If this fails, or finds nothing, the server may still have ended the holder meanwhile.
	_, _ = db.Exec(ctx, s.SQL(endStalledSQL), at.Route, at.Shard, s.Table("cursor"), (wait / 2).Microseconds())
	if err = try(); SQLState(err) == lockNotAvailable {
		return fmt.Errorf("another session holds a lock, and postrider status names it: %w", err)
	}
	return err
}
