package postgres

import (
	"context"
	"encoding/json"
	"regexp"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/batching"
	"github.com/postrider/postrider/internal/postgres/pgtx"
)

// Leases of one shard that need the same statement at the same time share it. The shared statement
// skips each row that is locked, lost, or unusual in another way. Its lease then sends its own
// statement, and so do all leases if the shared one fails.
//
// $1 of a shared statement is a JSON object. It has the arguments of each lease by route: route,
// shard, token, and perhaps more. So the statement needs no join, which the planner could make quadratic.

const (
	// namedSQL is true for the rows c of the routes in $1.
	namedSQL = `c.route = ANY (ARRAY(SELECT jsonb_object_keys($1::jsonb))) AND c.shard = {shard}`
	// ownSQL is true if the row c has the token of its route's lease.
	ownSQL = `c.token = ($1::jsonb -> c.route ->> 2)::uuid`
	// provenSQL adds the proof of sameHistorySQL. $2 is the origin of the leases.
	provenSQL = ownSQL + ` AND c.token = (SELECT token FROM {s}.mark WHERE route = c.route AND shard = c.shard) AND (SELECT {origin} = $2)`

	// byIndexSQL is needed because a session keeps its plans while the tables grow from a few rows
	// to thousands. A sequence can only be scanned, and the estimated cost of that must not start the compiler.
	byIndexSQL = `SELECT set_config('enable_seqscan', 'off', true), set_config('jit', 'off', true)`
)

// shared is a statement for many leases. It returns a row for each lease that it has served: the
// route, and the columns of written if it is a settle.
type shared struct {
	sql string
	// ends means that it ends leases. It then waits for the disk, and has no $2.
	ends bool
}

// written is the new place of a cursor's row, and the transaction that wrote it.
type written struct{ ctid, xid string }

// forEachRoute makes a part of a lease's statement take its arguments from $1. Each needs a cast.
func forEachRoute(sql string) string {
	return regexp.MustCompile(`\$(\d+)`).ReplaceAllString(sql, `($$1::jsonb -> c.route ->> ($1 - 1))`)
}

// queueOf returns nil unless db comes from a source whose leases share their statements.
func queueOf(db DB) *batching.Queue {
	if db, ok := db.(BatchingPool); ok {
		return db.Batches()
	}
	return nil
}

func (c *Cursor) leaseArgs() []any { return []any{c.claim.Route, c.claim.Shard, c.token} }

// shareOr calls alone, unless the shared statement serves this lease.
func (c *Cursor) shareOr(ctx context.Context, s *shared, alone func() error) error {
	_, err := c.share(ctx, s, c.leaseArgs(), func() (written, error) { return written{}, alone() })
	return err
}

// share is shareOr with more arguments and a result. args begin with leaseArgs.
func (c *Cursor) share(ctx context.Context, s *shared, args []any, alone func() (written, error)) (written, error) {
	type key struct {
		statement *shared
		shard     int
		origin    int64
	}
	together := func(ctx context.Context, leases [][]any) map[int]written { return c.sendShared(ctx, s, leases) }
	return batching.Do(ctx, queueOf(c.pool), key{s, c.claim.Shard, c.Origin}, args, together, alone)
}

// sendShared runs the statement for leases with the shard and origin of c, in one round trip.
func (c *Cursor) sendShared(ctx context.Context, s *shared, leases [][]any) map[int]written {
	byRoute, index := make(map[string][]any, len(leases)), make(map[string]int, len(leases))
	for i, args := range leases { // of two leases of one route, the first is left out
		route := args[0].(string)
		byRoute[route], index[route] = args, i
	}
	object, err := json.Marshal(byRoute)
	if err != nil {
		return nil
	}
	var b pgx.Batch
	b.Queue(byIndexSQL)
	args := []any{string(object)}
	if s.ends {
		b.Queue(durableSQL)
		b.Queue(pgtx.LockWaitSQL(sharedLockWait))
	} else {
		args = append(args, c.Origin)
	}
	served := make(map[int]written, len(leases))
	b.Queue(c.schema.LogSQL(s.sql, c.claim.Shard), args...).Query(func(rows pgx.Rows) error {
		for rows.Next() {
			var route string
			var w written
			if err := rows.Scan([]any{&route, &w.ctid, &w.xid, nil}[:len(rows.RawValues())]...); err != nil {
				return err
			}
			served[index[route]] = w
		}
		return rows.Err()
	})
	if c.pool.SendBatch(ctx, &b).Close() != nil {
		return nil
	}
	return served
}
