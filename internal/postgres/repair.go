package postgres

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/postgres/pgtx"
)

// A sequence can give out a number again: after setval, after TRUNCATE … RESTART IDENTITY, or on a
// new server that got the tables without the sequences. The new row then looks as if it was sent.
// findReused finds such rows, and repairNumbers sends them.
//
// The evidence is transaction ids. A dump or logical replication copies them from another cluster,
// where they meant something else. The system column xmin is never copied. It has the id of the
// transaction that wrote the row here, but only its low 32 bits (PostgreSQL documentation, "System
// Columns").

// Earlier releases have set the cursor's column restored. The repairs below read it, and reset it.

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
// for a hundred thousand years. Any higher number was set by hand.
const FarNumber = math.MaxInt64 / 2

// CheckReuse returns an error if sequence numbers that count as already processed were reissued to
// messages that no relay has read. This happens after TRUNCATE … RESTART IDENTITY or setval, or
// when a row is inserted with an explicit number. CheckReuse examines about 1000 rows. The next
// Acquire repairs the problem, or says how to.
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
func (c *Cursor) findReused(ctx context.Context, db Querier) (*admin.Damage, error) {
	return findReused(ctx, db, c.schema, c.claim.Route, c.claim.Shard, "c.seen")
}

// findReused returns the problem that CheckReuse reports, or nil if there is none. seen is an
// expression for the cursor's column of that name.
func findReused(ctx context.Context, db Querier, schema Schema, route string, shard int, seen string) (*admin.Damage, error) {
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

// In doubt, repeat. No repair may turn an unsent message into a sent one. So each repair first finds
// the messages that count as sent without proof, and makes the routes read them again.

const (
	farSQL = `4611686018427387903` // FarNumber

	// unsentSQL begins a statement. Its last part, unsent, has the rows of the message table that a
	// route may not have sent, and has not parked. Such a row is doubtful if it counts as sent.
	//
	// A row is doubtful if its number was used again. It is also doubtful if the position is above the
	// sequence and above every row. Then the position may be from another history: earlier versions
	// carried it over to the new primary of a failover, within a lease. So the doubt begins an hour
	// before the last row that looks read. It has no beginning if the position came with a copy.
	unsentSQL = `WITH q AS MATERIALIZED (SELECT ` + TailColumn + ` AS tail, (SELECT max(seq) FROM {log} WHERE seq < ` + farSQL + `) AS highest FROM {seq}),
		c AS MATERIALIZED (SELECT route, pos, ` + seenHereSQL + ` AS seen, checked, checked_xid,
				unsettled + coalesce((SELECT range_agg(r) FROM {s}.gap AS g, unnest(g.numbers) AS r WHERE g.route = c.route AND g.shard = c.shard), '{}') AS unsettled,
				CASE WHEN pos <= tail OR highest > tail THEN 'infinity' WHEN restored > tail THEN '-infinity'
					ELSE coalesce((SELECT created_at - interval '1 hour' FROM {log} WHERE xid < c.seen ORDER BY seq DESC LIMIT 1), '-infinity') END AS doubt
			FROM {s}.cursor AS c, q WHERE shard = {shard}{route}),
		unsent AS MATERIALIZED (SELECT l.seq, l.created_at, doubtful FROM c, {log} AS l, LATERAL (SELECT l.seq <= c.pos AND NOT c.unsettled @> l.seq) AS d (doubtful)
			WHERE l.seq > 0 AND (NOT doubtful OR l.created_at >= c.doubt OR ` + reusedNumberSQL + `)
				AND NOT EXISTS (SELECT FROM {s}.parked AS p WHERE p.route = c.route AND p.shard = {shard} AND p.seq = l.seq AND p.id = l.id))`

	// sendAgainSQL is the repair that a relay may do. It sets the position back to the sequence. Up to
	// there, every number becomes unsettled unless its row was sent or is parked. That includes the
	// numbers without a row, because open transactions may have drawn them again.
	//
	// The statement changes nothing if only new numbers can help:
	//
	//   - The sequence will reach the number of a row.
	//   - Another message has or will get the number of a parked one.
	//   - A doubtful message would overtake an older one.
	sendAgainSQL = unsentSQL + `,
		first AS (SELECT min(seq) AS seq, min(created_at) AS created_at, count(*) FROM unsent WHERE doubtful),
		done AS (SELECT int8range(min(seq), max(seq), '[]') AS numbers FROM (
			SELECT seq, seq - row_number() OVER (ORDER BY seq) AS run FROM {log} AS l
			WHERE seq BETWEEN 1 AND (SELECT tail FROM q) AND NOT EXISTS (SELECT FROM unsent WHERE seq = l.seq)) AS l GROUP BY run)
		UPDATE {s}.cursor SET pos = least(pos, tail), unsettled = int8multirange(int8range(0, least(pos, tail), '(]')) - coalesce((SELECT range_agg(numbers) FROM done), '{}'),
			started = least(started, tail, first.seq - 1), topics_from = least(topics_from, tail, first.seq - 1),
			seen = ` + nextXidSQL + `, checked = 0, checked_xid = '0', restored = 0
		FROM q, first WHERE route = $1 AND shard = {shard} AND coalesce(highest, 0) <= tail
			AND NOT EXISTS (SELECT FROM {s}.parked AS p LEFT JOIN {log} AS l USING (seq) WHERE p.route = $1 AND p.shard = {shard} AND (seq > tail OR p.id <> l.id))
			AND NOT EXISTS (SELECT FROM unsent WHERE NOT doubtful AND seq > first.seq AND created_at < first.created_at)
		RETURNING first.count`

	dropGapsSQL = `DELETE FROM {s}.gap WHERE route = $1 AND shard = $2`

	// highestSQL is the highest number that the sequence, a row or a position has had. It ignores
	// numbers that somebody chose far ahead of the sequence.
	highestSQL = `(SELECT greatest(last_value, (SELECT max(seq) FROM {log} WHERE seq < far), (SELECT max(pos) FROM {s}.cursor WHERE shard = {shard} AND pos < far),
		(SELECT max(seq) FROM {s}.parked WHERE shard = {shard} AND seq < far)) FROM {seq}, ` + farLimitSQL + `)`
	farLimitSQL = `LATERAL (SELECT CASE WHEN last_value < ` + farSQL + ` THEN ` + farSQL + ` ELSE 9223372036854775807 END) AS f (far)`

	// renumberSQL gives new numbers to doubtful rows, and to all unsent rows that are younger, so that
	// they stay behind. It does the same for rows with numbers that no relay reads.
	renumberSQL = unsentSQL + `
		UPDATE {log} AS t SET seq = n.seq, xid = DEFAULT FROM (SELECT seq AS old, ` + highestSQL + ` + row_number() OVER (ORDER BY created_at, seq) AS seq FROM (
			SELECT seq, created_at FROM unsent WHERE created_at >= (SELECT min(created_at) FROM unsent WHERE doubtful)
			UNION SELECT seq, created_at FROM {seq}, ` + farLimitSQL + `, {log} WHERE seq < 1 OR seq >= far) AS u) AS n WHERE t.seq = n.old`

	// forgetRetentionSQL is needed because that row is about the messages that had the numbers before.
	forgetRetentionSQL = `DELETE FROM {s}.retention WHERE shard = {shard}`
)

// repairNumbers sends messages again if the sequence is behind the position, or has given out numbers
// again. If that is not enough, the error says how to repair it. The transaction has locked
// the cursor's row. After a repair, the state in c is out of date.
func (c *Cursor) repairNumbers(ctx context.Context, tx pgx.Tx, problem *admin.Damage) (err error) {
	route, shard := c.claim.Route, c.claim.Shard
	var again int64
	var batch pgx.Batch
	batch.Queue(keepUncleanedSQL, c.schema.Name(), shard)
	batch.Queue(c.schema.LogSQL(strings.Replace(sendAgainSQL, "{route}", " AND route = $1", 1), shard), route).
		QueryRow(func(row pgx.Row) error { return row.Scan(&again) })
	batch.Queue(c.schema.SQL(dropGapsSQL), route, shard)
	batch.Queue(c.schema.SQL(forgetCleanedSQL), shard)
	if err = tx.SendBatch(ctx, &batch).Close(); errors.Is(err, pgx.ErrNoRows) {
		return logError(*problem)
	}
	c.repaired = fmt.Errorf("%s: the relay has repaired this, and sends %d messages that counted as sent (some of them may arrive twice)", problem.Text, again)
	return err
}

// findWrongNumbers returns nil if the sequence fits the position.
func (c *Cursor) findWrongNumbers(ctx context.Context, tx pgx.Tx) (*admin.Damage, error) {
	shard := c.claim.Shard
	tails, err := Tails(ctx, tx, c.schema, []int{shard})
	if err != nil {
		return nil, err
	}
	problem, err := c.findReused(ctx, tx)
	if err == nil && problem == nil && tails[shard] < c.Pos {
		problem = new(c.schema.wentBack(c.claim.Route, shard, tails[shard], c.Pos))
	}
	return problem, err
}

// repairScript returns the repair that the owner of the tables may do. It renumbers the rows that are
// in doubt, so that relays read them as new messages, and moves the sequence past all numbers in use.
// It looks at the tables when it runs, so it is safe to run late or twice.
//
// setval comes last, because a rollback does not undo it, and a sequence that is behind is evidence.
// Without nested loops, the time grows no faster than the number of rows, even if the server's
// statistics are still those of an empty table.
func (s Schema) repairScript(shard int) string {
	return s.lockedScript(shard, "SET LOCAL enable_nestloop = off", "SET LOCAL jit = off", strings.Replace(renumberSQL, "{route}", "", 1),
		forgetRetentionSQL, `SELECT setval({seqname}, `+highestSQL+`)`)
}

// lowerSequenceScript returns a script that sets a sequence back whose numbers are too high. Messages
// with such numbers that are still in the message table get lower ones. Every route reads them again.
// Lower numbers without an outcome stay unsettled.
func (s Schema) lowerSequenceScript(shard int) string {
	const tail = `(SELECT last_value FROM {seq})` // an UPDATE cannot join a sequence
	const given = `int8multirange(int8range(0, ` + tail + `, '(]'))`
	return s.lockedScript(shard,
		`SELECT setval({seqname}, greatest((SELECT max(seq) FROM {log} WHERE seq < `+farSQL+`), (SELECT max(seq) FROM {s}.parked WHERE shard = {shard} AND seq < `+farSQL+`), 1))`,
		`UPDATE {s}.cursor SET pos = least(pos, `+tail+`), started = least(started, `+tail+`), topics_from = least(topics_from, `+tail+`),
			unsettled = unsettled * `+given+`, token = gen_random_uuid() WHERE shard = {shard}`,
		`UPDATE {s}.gap SET numbers = numbers * `+given+` WHERE shard = {shard}`,
		forgetRetentionSQL,
		`UPDATE {log} AS t SET seq = n.seq, xid = DEFAULT FROM (SELECT l.seq AS old, nextval({seqname}) AS seq FROM (SELECT * FROM {log} ORDER BY seq) AS l
			WHERE l.seq >= `+farSQL+`) AS n WHERE t.seq = n.old`)
}

// lockedScript returns a script of one line that runs statements on a shard's message table. Its lock
// waits for everybody who has written to the table, and then lets nobody write. Applications queue up
// behind it, so it does not wait for long.
func (s Schema) lockedScript(shard int, statements ...string) string {
	script := pgtx.BeginScript + "; SET LOCAL lock_timeout = '2s'; LOCK TABLE {log} IN SHARE ROW EXCLUSIVE MODE; " + strings.Join(statements, "; ") + "; COMMIT"
	return s.LogSQL(strings.Join(strings.Fields(script), " "), shard)
}

// sequenceLiteral returns the sequence's name as an SQL literal, which functions take.
func (s Schema) sequenceLiteral(shard int) string {
	return "'" + quoteLiteral(s.LogSequence(shard)) + "'"
}
