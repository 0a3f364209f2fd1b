package pgstore

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/admin"
)

// A sequence can give out a number again: after setval, after TRUNCATE … RESTART IDENTITY, or on a
// new server that got the tables without the sequences. The new row then looks as if it was sent.
// This file finds such rows, and repair.go sends them.
//
// The evidence is transaction ids. A dump or logical replication copies them from another cluster,
// where they meant something else. The system column xmin is never copied. It has the id of the
// transaction that wrote the row here, but only its low 32 bits (PostgreSQL documentation, "System
// Columns").

// The cursor's column restored exists for compatibility. Only repair.go still reads it, and resets it.

const (
	nextXidSQL = `pg_snapshot_xmax(pg_current_snapshot())`

	// seenHereSQL is the column seen of the cursor c, in this cluster's ids. The position cannot have
	// seen a transaction that began after the cursor's row was written here.
	seenHereSQL = `least(c.seen, (` + nextXidSQL + `::text::bigint + 1 - (` + nextXidSQL + `::xid::text::bigint - c.xmin::text::bigint)::bit(32)::integer)::text::xid8)`

	// reusedNumberSQL is true if the row l was never read, provided that its number counts as done for
	// the cursor c. One of two things shows that:
	//
	//   - The transaction that wrote the row is too new for the position to have seen it (seen).
	//   - The transaction is newer than the first use of the number (checked). Every transaction
	//     that was given a number up to checked has an id below checked_xid.
	//
	// A row whose xid is above its xmin is a copy. A savepoint can only make xmin the higher one.
	reusedNumberSQL = `(l.xid >= c.seen OR l.seq <= c.checked AND l.xid >= c.checked_xid)
		AND l.xid < ` + nextXidSQL + ` AND (l.xmin::text::bigint - l.xid::xid::text::bigint)::bit(32)::integer >= 0`

	// sampleSQL has the newest rows at or below the position of c. It leaves out the part of the
	// message table that was cleaned, which may be full of dead rows. But it always has the
	// last 1000 numbers, and the first 100, where a new sequence begins.
	sampleSQL = `(SELECT seq, xid, xmin FROM {log} WHERE seq <= c.pos AND seq > c.cleaned ORDER BY seq DESC LIMIT 1000) UNION ALL
		(SELECT seq, xid, xmin FROM {log} WHERE seq BETWEEN 1 AND least(c.pos, 100) ORDER BY seq LIMIT 100)`
	sampleFromSQL = `least(coalesce((SELECT done FROM {s}.retention WHERE shard = {shard} AND done <= (SELECT last_value FROM {seq})), 0), pos - 1000) AS cleaned`

	// reusedInSampleSQL leaves out more copies: rows that one transaction wrote here, and that differ in xid.
	reusedInSampleSQL = reusedNumberSQL + ` AND l.xmin::text NOT IN (SELECT xmin::text FROM sample GROUP BY 1 HAVING count(DISTINCT xid) > 1)`

	reusedSQL = `WITH c AS MATERIALIZED (SELECT pos, unsettled, {seen} AS seen, checked, checked_xid, ` + sampleFromSQL + `
			FROM {s}.cursor AS c WHERE route = $1 AND shard = $2),
		sample AS MATERIALIZED (SELECT l.* FROM c CROSS JOIN LATERAL (` + sampleSQL + `) AS l)
		SELECT min(l.seq) FROM c CROSS JOIN sample AS l
		WHERE ` + reusedInSampleSQL + `
			AND NOT c.unsettled @> l.seq AND NOT EXISTS (SELECT FROM {s}.gap AS g WHERE g.route = $1 AND g.shard = $2 AND g.numbers @> l.seq)
		HAVING count(*) > 0`
)

// noneReusedSQL returns a statement that lists routes for which reusedSQL would find nothing. which is
// a condition for their cursors. Those with the same position share one sample, and the strictest of their ids.
func noneReusedSQL(which string) string {
	return `SELECT unnest(routes) FROM (
			SELECT array_agg(route) AS routes, pos, checked, (array_agg(seen ORDER BY seen))[1] AS seen,
				(array_agg(checked_xid ORDER BY checked_xid))[1] AS checked_xid, ` + sampleFromSQL + `
			FROM {s}.cursor AS c WHERE ` + which + ` GROUP BY pos, checked OFFSET 0) AS c
		WHERE NOT EXISTS (WITH sample AS MATERIALIZED (` + sampleSQL + `) SELECT FROM sample AS l WHERE ` + reusedInSampleSQL + `)`
}

var sharedReuseCheck = &shared{sql: noneReusedSQL(namedSQL + ` AND ` + provenSQL)}

// FarNumber is a sequence number too high to be reached by counting, even at a million per second
// for a hundred thousand years. Any higher number was set by hand. Applications do not need it.
const FarNumber = math.MaxInt64 / 2

// CheckReuse returns an error if sequence numbers that count as already processed were reissued to
// messages that no relay has read. This happens after TRUNCATE … RESTART IDENTITY or setval, or
// when a row is inserted with an explicit number. CheckReuse examines about 1000 rows. The next
// Acquire repairs the problem, or says how to. Applications do not need it.
func (c *Cursor) CheckReuse(ctx context.Context) error {
	return c.shareOr(ctx, sharedReuseCheck, func() error {
		problem, err := c.findReused(ctx, c.DB())
		if problem != nil {
			err = fmt.Errorf("%s: the relay reads its state again", problem.Text)
		}
		return err
	})
}

// findReused uses the column seen as it is. Acquire has translated it.
func (c *Cursor) findReused(ctx context.Context, db Querier) (*admin.LogProblem, error) {
	return findReused(ctx, db, c.schema, c.claim.Route, c.claim.Shard, "c.seen")
}

// findReused returns the problem that CheckReuse reports, or nil if there is none. seen is an
// expression for the cursor's column of that name.
func findReused(ctx context.Context, db Querier, schema Schema, route string, shard int, seen string) (*admin.LogProblem, error) {
	var lowest int64
	err := db.QueryRow(ctx, schema.LogSQL(strings.Replace(reusedSQL, "{seen}", seen, 1), shard), route, shard).Scan(&lowest)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return new(schema.messageTable(shard).NumbersReused(route, lowest, schema.repairScript(shard))), nil
}
