package pgstore

import (
	"context"
	"fmt"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/postrider/postrider/internal/db/coverage"
	"github.com/postrider/postrider/internal/numset"
	"github.com/postrider/postrider/relay"
)

const (
	// durableSQL makes the commit wait for the disk where the server's own setting would not.
	// Otherwise a crash could undo a takeover, and the old relay's token would be valid again.
	durableSQL = `SELECT set_config('synchronous_commit', 'on', true) WHERE current_setting('synchronous_commit') = 'off'`

	giveLeaseUpSQL = `UPDATE {s}.cursor SET lease_until = '-infinity', token = gen_random_uuid() WHERE route = $1 AND shard = $2 AND token = $3`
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

// Cursor is the lease on one shard of one route, with the state that was loaded under it. The
// sources that read the message table use it (source/poll). Only one goroutine at a time may call
// Settle and Close. If Deadline is called at the same time as these, the caller needs a lock.
type Cursor struct {
	pool       DB // statements here prove nothing; see the method DB
	schema     Schema
	claim      relay.Claim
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

	// Pos is the reading position when the lease was taken. Every number up to it has an
	// outcome, or is in Unsettled or Gaps.
	Pos int64
	// Unsettled are the numbers up to Pos without an outcome, except those in Gaps.
	Unsettled numset.Set
	// Gaps are groups of missing numbers, by the id of the group.
	Gaps map[int64]numset.Set
	// Tail is the highest number that the sequence had given out when the lease was taken.
	Tail int64
	// Log is the OID of the message table when the lease was taken.
	Log uint32
	// Origin stands for the server and the sequence when the lease was taken. Numbers from another
	// origin mean other messages.
	Origin int64
	// Closed is how many parked messages keep each key closed.
	Closed map[string]int
	// AnyParked is false if no message was parked when the lease was taken.
	AnyParked bool
}

// Token returns the token that marks this lease.
func (c *Cursor) Token() uuid.UUID { return c.token }

// Deaths returns how many leases in a row before this one ended in a crash. A call of Survived
// starts the count again.
func (c *Cursor) Deaths() int { return c.deaths }

// Survived makes the next Settle reset the count of crashes to 0.
func (c *Cursor) Survived() { c.survived = true }

// Deadline returns when the lease ends unless it is renewed. It is a time of this process's
// clock. It counts from the moment before the last renewal was sent.
func (c *Cursor) Deadline() time.Time { return c.deadline }

// Close gives the lease up, and its commit waits for the disk. If the lease was lost, Close
// does nothing. It writes no position, so it needs no proof of the history: a standby that was
// promoted has the lease, too, and the next relay need not wait for it.
func (c *Cursor) Close(ctx context.Context) error {
	found := true
	err := c.shareOr(ctx, sharedClose, func() error {
		var batch pgx.Batch
		batch.Queue(durableSQL)
		batch.Queue(c.schema.sql(giveLeaseUpSQL), c.claim.Route, c.claim.Shard, c.token).Exec(func(tag pgconn.CommandTag) error {
			found = tag.RowsAffected() > 0
			return nil
		})
		batch.Queue(c.schema.sql(unmarkSQL), c.claim.Route, c.claim.Shard, c.token)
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
