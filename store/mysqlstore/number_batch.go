package mysqlstore

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/postrider/postrider/internal/storage/stored"
)

// A pass takes four round trips: begin, list and lock, move, and commit. It joins on the primary key with a
// fixed plan, so it takes no gap lock. Holes in arrival mean nothing to it.
//
// If somebody has removed the checks of postrider_outbox, the copy truncates values that are too long.

// The server reads a whole payload to tell its length. So batches grow only while messages are small.
const (
	batchAfterError = 8
	usualBatch      = 128
	largestBatch    = 4096
	batchBytes      = 8 << 20 // a batch ends with the message that reaches this size
)

// slowList is much longer than a server needs to list a batch.
const slowList = 25 * time.Millisecond

// Most of a small pass's cost is fixed, so passes without a pause would take all of a busy server's time. Once
// passes move busyBatch messages, the next one waits for gatherPause, unless there is a backlog.
const (
	busyBatch   = 8
	gatherPause = 4 * time.Millisecond
)

const (
	// Whoever has locked the counter of shard 0 numbers for all shards.
	numberingLockSQL = `SELECT shard FROM postrider_counter WHERE shard = 0 FOR UPDATE SKIP LOCKED`
	restoreLockSQL   = `INSERT IGNORE INTO postrider_counter (shard, last_seq) VALUES (0, 0)`

	batchColumns = `arrival, message_key, LENGTH(payload) + LENGTH(headers)`

	// listedSQL touches only the listed rows. With IN or a range, the server may scan their
	// neighbours, and then waits for a producer's open transaction.
	listedSQL = ` FROM JSON_TABLE('[%s]', '$[*]' COLUMNS (n FOR ORDINALITY, arrival BIGINT PATH '$')) AS j
	STRAIGHT_JOIN postrider_outbox AS o FORCE INDEX (PRIMARY) ON o.arrival = j.arrival`

	// copyListedSQL has IGNORE, so that a date such as 0000-00-00 becomes NULL instead of an error.
	// IGNORE also skips a row whose number is taken, so the caller must check the count.
	copyListedSQL = `INSERT IGNORE INTO postrider_log_%d (seq, id, topic, "key", type, payload, content_type, headers, not_before, expires, created_at)
	SELECT %d + j.n, id, topic, message_key, type, payload, content_type, headers,
	TIMESTAMPDIFF(MICROSECOND, ` + epochSQL + `, not_before), TIMESTAMPDIFF(MICROSECOND, ` + epochSQL + `, expires),
	COALESCE(TIMESTAMPDIFF(MICROSECOND, ` + epochSQL + `, created_at), UNIX_TIMESTAMP() * 1000000)` + listedSQL + `;`
	epochSQL = `DATE'1970-01-01'`

	deleteListedSQL = `DELETE o` + listedSQL + `;`
)

// numberBatch moves one batch in one transaction, and repairs the counters. It returns them as they are afterwards.
func (n *sequencer) numberBatch(ctx context.Context, lockSQL string) (seen shardCounters, moved int, err error) {
	tx, err := n.db.BeginTx(ctx, nil)
	if err != nil {
		return seen, 0, err
	}
	defer func() { _ = tx.Rollback() }()
	limit := cmp.Or(n.limit.Load(), usualBatch)
	next := batchAfterError
	defer func() { n.limit.Store(int64(next)) }()

	var locked bool
	seen = newShardCounters(n.shards)
	batch := arrivalBatch{byShard: make([][]int64, n.shards)}
	began := time.Now()
	// The list comes before the lock, because it can be slow and outlive a client that has given up.
	before := newShardCounters(n.shards)
	err = n.readWindow(ctx, tx, func(w *window) string {
		return strings.Join([]string{countersSQL, untilDeadline(ctx, w.oldestSQL(batchColumns, limit)), lockSQL, numbersAboveCountersSQL(n.shards), countersSQL}, ";")
	}, before.scanCounter, batch.scan, noteRow(&locked), seen.scanUsed, seen.scanCounter)
	if err == nil && seen.damaged() {
		err = readResults(ctx, tx, usedNumbersSQL(n.shards), seen.scanUsed)
	}
	if err != nil {
		return seen, 0, err
	}
	backlog := int64(len(batch.all)) == limit || batch.bytes >= batchBytes
	if took := time.Since(began); took > slowList && !(locked && backlog) {
		n.rest.Store(int64(min(took, time.Second)))
	} else if len(batch.all) >= busyBatch && !backlog {
		n.rest.Store(int64(gatherPause))
	}
	// If a counter has changed, another sequencer has moved rows of the list. A restored counter is 0.
	if !locked || !slices.EqualFunc(before.stored, seen.stored, func(a, b int64) bool { return max(a, 0) == max(b, 0) }) {
		next = min(batch.nextLimit(), usualBatch)
		return seen, 0, nil
	}
	if err := batch.move(ctx, tx, seen); err != nil {
		return seen, 0, err
	}
	next = batch.nextLimit()
	return seen, len(batch.all), tx.Commit()
}

// arrivalBatch lists committed rows of postrider_outbox, oldest first.
type arrivalBatch struct {
	all     []int64
	byShard [][]int64
	bytes   int64
}

// scan takes a row of batchColumns, unless the batch is full.
func (b *arrivalBatch) scan(rows *sql.Rows) error {
	if b.bytes >= batchBytes {
		return nil
	}
	var arrival, size int64
	var key []byte
	if err := rows.Scan(&arrival, &key, &size); err != nil {
		return err
	}
	shard := stored.Shard(string(key), len(b.byShard))
	b.all, b.byShard[shard] = append(b.all, arrival), append(b.byShard[shard], arrival)
	b.bytes += size
	return nil
}

// nextLimit returns how many rows to read for the batch after this one.
func (b *arrivalBatch) nextLimit() int {
	if b.bytes >= batchBytes {
		return min(len(b.all)+1, largestBatch)
	}
	return min(max(4*len(b.all), usualBatch), largestBatch)
}

// move copies the rows to the message tables, deletes them and advances the counters, in one round trip.
func (b *arrivalBatch) move(ctx context.Context, tx *sql.Tx, counters shardCounters) error {
	var statements []string
	var checks []rowReader
	add := func(statement string, want int) {
		statements = append(statements, statement+`SELECT ROW_COUNT()`)
		checks = append(checks, func(rows *sql.Rows) error {
			var got int
			if err := rows.Scan(&got); err != nil || got == want {
				return err
			}
			return fmt.Errorf("only %d of %d messages could be moved, so all stay in postrider_outbox: make sure that no other program deletes from it or writes to the message tables", got, want)
		})
	}
	for shard, arrivals := range b.byShard {
		if len(arrivals) > 0 {
			add(fmt.Sprintf(copyListedSQL, shard, counters.last[shard], listArrivals(arrivals)), len(arrivals))
			counters.last[shard] += int64(len(arrivals))
		}
	}
	if !counters.below(counters.last) {
		return nil
	}
	add(counters.save()+fmt.Sprintf(deleteListedSQL, listArrivals(b.all)), len(b.all))
	return readResults(ctx, tx, strings.Join(statements, ";"), checks...)
}

// listArrivals returns the numbers with commas between.
func listArrivals(arrivals []int64) []byte {
	var list []byte
	for i, arrival := range arrivals {
		if i > 0 {
			list = append(list, ',')
		}
		list = strconv.AppendInt(list, arrival, 10)
	}
	return list
}

const (
	countersSQL = `SELECT shard, last_seq FROM postrider_counter`

	// noCounter stands for a missing row of postrider_counter.
	noCounter = -1
	// farNumber is above every real number. A value beyond it was written by hand, and is ignored.
	farNumber int64 = 1<<62 - 1
)

// usedNumbersSQL returns shards with numbers that they have given out, among them the highest.
func usedNumbersSQL(shards int) string {
	var query strings.Builder
	query.WriteString(`SELECT shard, pos FROM postrider_cursor`)
	for shard := range shards {
		fmt.Fprintf(&query, ` UNION ALL SELECT %d, COALESCE(MAX(seq), 0) FROM postrider_log_%[1]d WHERE seq < %d`, shard, farNumber)
	}
	return query.String()
}

// numbersAboveCountersSQL is like usedNumbersSQL, but only shows whether a counter is too low. Unlike
// MAX, it does not read the deleted rows that an old snapshot keeps.
func numbersAboveCountersSQL(shards int) string {
	var query strings.Builder
	query.WriteString(`SELECT shard, pos FROM postrider_cursor`)
	for shard := range shards {
		fmt.Fprintf(&query, ` UNION ALL (SELECT shard, seq FROM postrider_counter STRAIGHT_JOIN postrider_log_%d FORCE INDEX (PRIMARY) ON seq > last_seq
			WHERE shard = %[1]d AND LENGTH(topic) >= 0 ORDER BY seq LIMIT 1)`, shard) // the column outside the key rules out a full scan
	}
	return query.String()
}

// shardCounters has two numbers for each shard. They differ after a partial restore or an edit by hand.
// No route would read a message that got a used number, so numbering goes on after last.
type shardCounters struct {
	stored []int64 // in postrider_counter
	last   []int64 // the highest number that is known to be used
}

func newShardCounters(shards int) shardCounters {
	return shardCounters{stored: slices.Repeat([]int64{noCounter}, shards), last: make([]int64, shards)}
}

// scanCounter takes a row of countersSQL.
func (c shardCounters) scanCounter(rows *sql.Rows) error { return c.scan(rows, nil, c.stored, c.last) }

// scanCounterAnd is scanCounter for rows with a third column.
func (c shardCounters) scanCounterAnd(third any) rowReader {
	return func(rows *sql.Rows) error { return c.scan(rows, []any{third}, c.stored, c.last) }
}

// scanUsed takes a row of usedNumbersSQL.
func (c shardCounters) scanUsed(rows *sql.Rows) error { return c.scan(rows, nil, c.last) }

func (c shardCounters) scan(rows *sql.Rows, more []any, raised ...[]int64) error {
	var shard, number int64
	if err := rows.Scan(append([]any{&shard, &number}, more...)...); err != nil {
		return err
	}
	if shard >= 0 && shard < int64(len(c.last)) && number < farNumber {
		for _, numbers := range raised {
			numbers[shard] = max(numbers[shard], number)
		}
	}
	return nil
}

// damaged reports whether a counter is missing or too low.
func (c shardCounters) damaged() bool { return c.below(c.last) }

// below reports whether a counter is lower than its shard's number.
func (c shardCounters) below(numbers []int64) bool {
	for shard, stored := range c.stored {
		if stored < numbers[shard] {
			return true
		}
	}
	return false
}

// save sets stored to last, and returns the statement that does the same. At least one must differ.
func (c shardCounters) save() string {
	var values []string
	for shard, last := range c.last {
		if last != c.stored[shard] {
			values = append(values, fmt.Sprintf("(%d,%d)", shard, last))
		}
	}
	copy(c.stored, c.last)
	return `INSERT INTO postrider_counter (shard, last_seq) VALUES ` + strings.Join(values, ",") +
		` ON DUPLICATE KEY UPDATE last_seq = VALUES(last_seq);`
}
