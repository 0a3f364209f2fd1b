package postgres

import (
	"context"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/postgres/pgtx"
)

// This file divides the messages and their state. A message keeps its number, and each child gets a copy of its
// parent's cursors. The numbers of the other shards' messages then have no row; see reshard_final.go.

// movePage is how many messages one statement examines.
const movePage = 10_000

const (
	messageColumns = "seq, xid, id, created_at, not_before, expires, topic, key, type, content_type, headers, payload"

	// targetSQL is the new shard of the message m in a parent. A message without a key can go to any child. The result
	// is always the parent or one of its children, so no number is used twice.
	targetSQL = `({shard} + (CASE WHEN m.key = '' THEN hashint8(m.seq) ELSE ('x' || encode(sha256(convert_to(m.key, 'UTF8')), 'hex'))::bit(32)::int END
		& 2147483647) % {to} / {from} * {from})`

	// keyOfSQL returns the message with the number n.seq, from the message table or else from a parked copy.
	keyOfSQL = `(SELECT seq, key::text FROM {log} WHERE seq = n.seq UNION ALL
		SELECT seq, key FROM {s}.parked WHERE route = ANY (ARRAY(SELECT route FROM {s}.cursor WHERE shard = {shard})) AND shard = {shard} AND seq = n.seq LIMIT 1)`
	// shardOfNumberSQL is the new shard of the message with the number n.seq. One that was deleted stays with the parent.
	shardOfNumberSQL = `coalesce((SELECT ` + targetSQL + ` FROM ` + keyOfSQL + ` AS m), {shard})`

	// fenceSplitSQL makes sure that a frozen relay can write nothing.
	fenceSplitSQL  = `UPDATE {s}.cursor AS c SET token = gen_random_uuid(), seen = ` + seenHereSQL + ` WHERE shard = {shard}`
	unmarkSplitSQL = `UPDATE {s}.mark SET token = gen_random_uuid() WHERE shard = {shard}`

	// inheritSQL gives each child a copy of the parent's rows in a table.
	inheritSQL = `INSERT INTO {s}.{table} SELECT copy.* FROM {s}.{table} AS r, generate_series({shard} + {from}, {to} - 1, {from}) AS child,
		jsonb_populate_record(r, jsonb_build_object('shard', child)) AS copy WHERE r.shard = {shard}`

	moveReceiptsSQL = `UPDATE {s}.receipt AS n SET shard = ` + shardOfNumberSQL + ` WHERE shard = {shard}`

	// splitAuditSQL merges parts of an entry that end with the same number.
	splitAuditSQL = `WITH old AS (DELETE FROM {s}.audit_part WHERE shard = {shard} RETURNING *),
		placed AS MATERIALIZED (SELECT audit_id, route, last_seq, n.seq, ` + shardOfNumberSQL + ` AS shard FROM old, unnest(seqs) AS n (seq))
		INSERT INTO {s}.audit_part (audit_id, route, shard, first_seq, last_seq, seqs)
		SELECT audit_id, route, shard, min(seq), last, array_agg(seq ORDER BY seq)
		FROM (SELECT *, max(seq) OVER (PARTITION BY audit_id, route, last_seq, shard) AS last FROM placed) AS p GROUP BY audit_id, route, shard, last`

	moveParkedSQL = `UPDATE {s}.parked AS m SET shard = ` + targetSQL + ` WHERE shard = {shard} AND ` + targetSQL + ` <> {shard}`

	// moveMessagesSQL examines $3 messages after $1 and up to $2. An insertSplitSQL for each child and moveResultSQL follow.
	// A row that came from another cluster loses its xid; see eraseLogSQL.
	moveMessagesSQL = `WITH page AS MATERIALIZED (SELECT count(*), max(seq) FROM (SELECT seq FROM {log} WHERE seq > $1 AND seq <= $2 ORDER BY seq LIMIT $3) AS p),
		moved AS (DELETE FROM {log} AS m WHERE seq > $1 AND seq <= (SELECT max FROM page) AND ` + targetSQL + ` <> {shard}
			RETURNING ` + targetSQL + ` AS shard, seq,
				CASE WHEN xid < ` + nextXidSQL + ` AND (xmin::text::bigint - xid::xid::text::bigint)::bit(32)::integer >= 0 THEN xid ELSE '0' END AS xid,
				id, created_at, not_before, expires, topic, key, type, content_type, headers, payload)`
	insertSplitSQL = `, child_{shard} AS (INSERT INTO {log} (` + messageColumns + `) SELECT ` + messageColumns + ` FROM moved WHERE shard = {shard})`
	moveResultSQL  = ` SELECT count, coalesce(max, 0), (SELECT count(*) FROM moved) FROM page`

	// awaitWritersSQL waits for the transactions that have drawn a number.
	awaitWritersSQL = `LOCK TABLE {log} IN SHARE MODE`
)

// parentSQL fills in a statement on a parent. {from} and {to} become the old and the new number of shards.
func (s *split) parentSQL(statement string, parent int) string {
	return s.schema.LogSQL(strings.NewReplacer("{from}", strconv.Itoa(s.from), "{to}", strconv.Itoa(s.Shards)).Replace(statement), parent)
}

// splitState comes before the messages move, because it looks up their keys in the parents.
func (s *split) splitState(ctx context.Context) error {
	statements := []string{fenceSplitSQL, unmarkSplitSQL}
	for _, table := range []string{"cursor", "gap", "mark", "retention"} {
		statements = append(statements, strings.ReplaceAll(inheritSQL, "{table}", table))
	}
	statements = append(statements, moveReceiptsSQL, splitAuditSQL, moveParkedSQL)
	var batch pgx.Batch
	batch.Queue(`SET LOCAL enable_seqscan = off`) // the statistics may be those of an empty table
	for parent := range s.from {
		for _, statement := range statements {
			batch.Queue(s.parentSQL(statement, parent))
		}
	}
	return pgtx.SendEach(ctx, s.tx, &batch)
}

// moveCommitted moves the messages that each parent has now. It returns how long that took, without the waits for locks.
func (s *split) moveCommitted(ctx context.Context) (took time.Duration, err error) {
	for parent := range s.from {
		tail, err := s.finalTail(ctx, parent)
		if err != nil {
			return 0, err
		}
		began := time.Now()
		if err := s.move(ctx, parent, tail); err != nil {
			return 0, err
		}
		took += time.Since(began)
	}
	return took, nil
}

// finalTail returns a number up to which no message can still appear in the parent.
func (s *split) finalTail(ctx context.Context, parent int) (int64, error) {
	var tails map[int]int64
	err := s.retry(ctx, func() error {
		return s.inSavepoint(ctx, false, func() (err error) {
			if err = s.blockProducers(ctx, s.schema.LogSQL(awaitWritersSQL, parent)); err == nil {
				tails, err = Tails(ctx, s.tx, s.schema, []int{parent})
			}
			return err
		})
	})
	return tails[parent], err
}

// move moves a parent's messages up to a number to its children.
func (s *split) move(ctx context.Context, parent int, upTo int64) error {
	statement := s.parentSQL(moveMessagesSQL, parent)
	for _, child := range s.children(parent) {
		statement += s.schema.LogSQL(insertSplitSQL, child)
	}
	for examined := int64(movePage); examined == movePage; {
		var last, moved int64
		if err := s.tx.QueryRow(ctx, statement+moveResultSQL, s.done[parent], upTo, movePage).Scan(&examined, &last, &moved); err != nil {
			return fmt.Errorf("move the messages of shard %d: %w", parent, err)
		}
		s.done[parent] = max(s.done[parent], last)
		s.examined += examined
		s.moved += moved
		s.Progress(s.examined)
	}
	return nil
}

// moveRest runs while the gate is closed, so all messages are committed.
func (s *split) moveRest(ctx context.Context) error {
	for parent := range s.from {
		if err := s.move(ctx, parent, math.MaxInt64); err != nil {
			return err
		}
	}
	return nil
}

// continueNumbers gives each child's sequence the tail of its parent, and records the tails.
func (s *split) continueNumbers(ctx context.Context) error {
	tails, err := Tails(ctx, s.tx, s.schema, shardsUpTo(s.from))
	if err != nil {
		return err
	}
	if err := s.recordSplit(ctx, tails); err != nil {
		return err
	}
	var sequences []string
	var values []int64
	for child := s.from; child < s.Shards; child++ {
		sequences = append(sequences, s.schema.LogSequence(child))
		values = append(values, tails[child%s.from])
	}
	const continueSQL = `SELECT setval(child::regclass, tail) FROM unnest($1::text[], $2::bigint[]) AS pair (child, tail) WHERE tail > 0`
	return s.exec(ctx, continueSQL, sequences, values)
}
