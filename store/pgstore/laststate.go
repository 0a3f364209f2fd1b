package pgstore

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/numset"
	"github.com/postrider/postrider/relay"
)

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
// same process resumes from it. Starting from the route's Start instead would, with relay.StartNow,
// skip unsent messages. Applications do not need it.
type Stood struct {
	pos, started, topicsFrom int64
	unsettled                numset.Set
	lastArrival              int64 // the highest arrival number of the shard's parked messages
}

// Stood returns the lease's last position if its cursor row is known to have been deleted, and
// otherwise nil. Call it after Close. Applications do not need it.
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
		"(to start a route from the beginning, use 'postrider route remove'): %w", c.claim.Shard, c.claim.Route, c.schema.Table("cursor"), c.lastState.pos, relay.ErrFenced)
}

// resumeDeleted is for a cursor whose earlier row was deleted; see markedSQL. If this process had
// the lease then, earlier is where it stood, and the cursor goes on there. Otherwise resumeDeleted
// returns an error for relay.StartNow.
func (c *Cursor) resumeDeleted(ctx context.Context, tx pgx.Tx, earlier *Stood) error {
	switch {
	case earlier != nil:
		c.Pos, c.Unsettled = earlier.pos, earlier.unsettled.Clone()
		c.lastState.started, c.lastState.topicsFrom = earlier.started, earlier.topicsFrom
		return tx.QueryRow(ctx, c.schema.sql(resumeDeletedSQL), c.claim.Route, c.claim.Shard, c.token, earlier.pos, earlier.started, earlier.topicsFrom, formatMultirange(earlier.unsettled)).Scan(&c.ctid)
	case c.claim.Start != relay.StartNow:
		return nil // the route begins at the beginning, which loses nothing
	}
	return fmt.Errorf("its row in %s was deleted, so start: now could skip unsent messages. "+
		"If a running relay had the lease, it continues automatically. If not, set start: beginning to send all stored messages, "+
		"or run 'postrider route remove --force' while this relay runs to skip them", c.schema.Table("cursor"))
}
