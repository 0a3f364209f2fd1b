package mysqlstore

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/postrider/postrider/internal/storage/sqlstore"
	"github.com/postrider/postrider/internal/storage/sqltx"
)

// sequencer moves committed messages from postrider_outbox to the message tables, and gives them
// their numbers. docs/design/mysql.md says why. It is safe for concurrent use, also by several processes.
type sequencer struct {
	db      *sql.DB // with multiStatements, at READ COMMITTED
	shards  int
	origins *origins

	limit   atomic.Int64            // the most messages in the next batch; 0 means usualBatch
	trusted atomic.Pointer[[]int64] // the latest counters that gave no reason for doubt
	busy    atomic.Bool             // the last pass has moved several messages, so more are likely
	passes  atomic.Int64            // how many are running
	rest    atomic.Int64            // see takeRest
	window  atomic.Pointer[window]  // nil while reading the whole table is cheap
}

const (
	// newestSQL has no WHERE, so that every plan stops at the first committed row.
	newestSQL = `SELECT arrival FROM postrider_outbox ORDER BY arrival DESC LIMIT 1`

	// peekSQL is one statement, so a message that another sequencer moves meanwhile shows in one of the columns.
	// Without a counter it has no row, but then the pass goes on anyway.
	peekSQL = `SELECT shard, last_seq, (%s) IS NOT NULL AS waiting FROM postrider_counter`

	// catchUpPause is how long catchUp leaves the work to another sequencer.
	catchUpPause = 10 * time.Millisecond

	// codeStatementBinlog is ER_BINLOG_STMT_MODE_AND_ROW_ENGINE on both servers.
	codeStatementBinlog = 1665
)

// pass numbers at most one batch. It returns each shard's last committed number, and how many
// messages it has moved. It moves none while another sequencer is at work.
func (n *sequencer) pass(ctx context.Context) (last []int64, moved int, err error) {
	n.passes.Add(1)
	defer n.passes.Add(-1)
	var seen shardCounters
	waiting := n.busy.Swap(false)
	if !waiting {
		if seen, waiting, err = n.peek(ctx); err != nil {
			return nil, 0, fmt.Errorf("look for new messages: %w", err)
		}
	}
	if waiting || seen.damaged() {
		seen, moved, err = n.numberBatch(ctx, numberingLockSQL)
	}
	if err == nil && seen.stored[0] == noCounter {
		seen, moved, err = n.numberBatch(ctx, restoreLockSQL+";"+numberingLockSQL)
	}
	if hasCode(err, codeStatementBinlog) {
		err = fmt.Errorf("the server has binlog_format=STATEMENT: set it to ROW, and restart the relay: %w", err)
	}
	if err != nil {
		return nil, 0, fmt.Errorf("assign sequence numbers to new messages: %w", err)
	}
	if !seen.damaged() {
		n.trusted.Store(&seen.last)
	}
	n.busy.Store(moved > 1)
	return slices.Clone(seen.last), moved, nil
}

// takeRest returns how long to pause after the last pass. A list is slow if it passes many uncommitted or
// deleted rows. Without a pause, a few messages would occupy a core of the server. See also gatherPause.
func (n *sequencer) takeRest() time.Duration { return time.Duration(n.rest.Swap(0)) }

// peek reads the counters, and whether a message waits for its number. It locks nothing.
// It checks the counters against the other tables at first, and when one has gone back.
func (n *sequencer) peek(ctx context.Context) (seen shardCounters, waiting bool, err error) {
	seen = newShardCounters(n.shards)
	trusted := n.trusted.Load()
	err = n.readWindow(ctx, n.db, func(w *window) string {
		return untilDeadline(ctx, fmt.Sprintf(peekSQL, w.oldestSQL("arrival", 1)))
	}, seen.scanCounterAnd(&waiting))
	if err == nil && !waiting && (trusted == nil || seen.below(*trusted)) {
		err = readResults(ctx, n.db, numbersAboveCountersSQL(n.shards)+";"+countersSQL, seen.scanUsed, seen.scanCounter)
	}
	return seen, waiting, err
}

// catchUp returns when every message that was committed before the call has a number.
func (n *sequencer) catchUp(ctx context.Context) error {
	all := numbering{sequencer: n}
	for {
		if done, err := all.step(ctx); done || err != nil {
			return err
		}
	}
}

// numbering follows the messages that were committed before its first step, until all have numbers.
type numbering struct {
	*sequencer
	newest sql.NullInt64 // none of them has a higher arrival
}

// step implements sqlstore.Numbering.
func (n *numbering) step(ctx context.Context) (done bool, err error) {
	if !n.newest.Valid {
		n.newest.Int64, err = n.newestArrival(ctx)
		if err != nil {
			return noneWaits(err)
		}
		n.newest.Valid = true
	}
	// A second pass would list a batch that it cannot move, and make the next batch small.
	moved := 0
	if n.passes.Load() == 0 {
		if _, moved, err = n.pass(ctx); err != nil {
			return false, err
		}
	}
	if moved == 0 {
		time.Sleep(catchUpPause)
	}
	oldest, err := n.oldestArrival(ctx)
	if err != nil {
		return noneWaits(err)
	}
	return oldest > n.newest.Int64, nil
}

// noneWaits interprets an error of newestArrival or oldestArrival.
func noneWaits(err error) (bool, error) {
	if errors.Is(err, sql.ErrNoRows) {
		return true, nil
	}
	return false, fmt.Errorf("look for messages without a sequence number: %w", err)
}

// oldestArrival returns sql.ErrNoRows if no message waits.
func (n *sequencer) oldestArrival(ctx context.Context) (int64, error) {
	var oldest sql.NullInt64
	err := n.readWindow(ctx, n.db, func(w *window) string { return w.oldestSQL("arrival", 1) }, scanInto(&oldest))
	if err == nil && !oldest.Valid {
		err = sql.ErrNoRows
	}
	return oldest.Int64, err
}

// newestArrival returns an arrival that no waiting message exceeds, or sql.ErrNoRows.
func (n *sequencer) newestArrival(ctx context.Context) (newest int64, err error) {
	if n.window.Load() != nil { // a descending scan would not stop at its edge
		table, err := n.describeOutbox(ctx)
		return table.nextArrival, err
	}
	err = n.db.QueryRowContext(ctx, newestSQL).Scan(&newest)
	return newest, err
}

const (
	// minPause follows the first pass that finds nothing. Then the pause grows with the silence.
	minPause = time.Millisecond
	// passTimeout ends a pass on a server that does not answer.
	passTimeout = 15 * time.Second
	// failurePause follows a pass that has failed. Leases learn of it after stalledAfter in a row.
	failurePause = 250 * time.Millisecond
	stalledAfter = 3
)

// watch runs the sequencer, and tells all leases of a Store about new numbers. So waiting costs the
// same for any number of leases.
type watch struct {
	sequencer  *sequencer
	generation *atomic.Int64 // of the pool; the numbers of two servers cannot be compared
	silence    *sqlstore.Silence
	start      func() // does nothing after its first call
	stop       func() // waits for the end

	mu       sync.Mutex
	versions []sqlstore.LogVersion // by shard
	outdated []chan struct{}       // those of versions
	failures int
	err      error
}

func newWatch(n *sequencer, generation *atomic.Int64) *watch {
	w := &watch{sequencer: n, generation: generation, silence: sqlstore.NewSilence()}
	for shard := range n.shards {
		w.outdated = append(w.outdated, make(chan struct{}))
		w.versions = append(w.versions, sqlstore.LogVersion{Outdated: w.outdated[shard]})
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	w.start = sync.OnceFunc(func() { running.Go(func() { w.run(ctx) }) })
	w.stop = func() { cancel(); running.Wait() }
	return w
}

func (w *watch) run(ctx context.Context) {
	surveys, took := surveyor{sequencer: w.sequencer}, passTimeout
	for pause := time.Duration(0); ctx.Err() == nil; {
		surveys.step(ctx, took)
		began, generation := time.Now(), w.generation.Load()
		bounded, cancel := context.WithTimeout(ctx, passTimeout)
		last, moved, err := w.sequencer.pass(bounded)
		cancel()
		took = time.Since(began)
		grown := w.note(generation, last, err)
		reconnected := generation != w.generation.Load() // the leases learn of it from the next pass
		if grown || reconnected {
			w.silence.Break()
		}
		longest, broken := w.silence.NextPause()
		switch {
		case err != nil:
			pause = failurePause
		case moved > 0:
			pause = 0
		case grown || reconnected:
			pause = minPause
		default:
			// Even a pass that finds nothing can be slow. It must not occupy the server.
			pause = max(min(pause*3/2, longest), minPause, min(2*took, time.Second))
		}
		if rest := max(pause, w.sequencer.takeRest()); rest > 0 {
			select {
			case <-time.After(rest):
			case <-broken:
			case <-ctx.Done():
			}
		}
	}
}

// note keeps the results of a pass. It reports whether a shard has a new version.
func (w *watch) note(generation int64, last []int64, err error) (grown bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.err = err; err != nil {
		w.failures++
		return false
	}
	w.failures = 0
	for shard, v := range w.versions {
		if v.Generation != generation || v.Last != last[shard] {
			close(w.outdated[shard])
			w.outdated[shard] = make(chan struct{})
			w.versions[shard] = sqlstore.LogVersion{Generation: generation, Last: last[shard], Outdated: w.outdated[shard]}
			grown = true
		}
	}
	return grown
}

func (w *watch) LogVersion(_ context.Context, shard int) (sqlstore.LogVersion, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.versions[shard], nil
}

func (w *watch) Silence() *sqlstore.Silence { return w.silence }

func (w *watch) Stalled() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.failures < stalledAfter {
		return nil
	}
	return w.err
}

// rowReader takes the current row of a result.
type rowReader func(*sql.Rows) error

// readResults runs several statements in one round trip. Each SELECT has a reader, which gets
// its rows. The last statement must be a SELECT.
func readResults(ctx context.Context, q sqltx.Querier, statements string, readers ...rowReader) error {
	rows, err := q.QueryContext(ctx, statements)
	if err != nil {
		return err
	}
	defer rows.Close()
	for i, read := range readers {
		if i > 0 && !rows.NextResultSet() {
			return cmp.Or(rows.Err(), errors.New("the server did not answer each statement of a request"))
		}
		for rows.Next() {
			if err := read(rows); err != nil {
				return err
			}
		}
	}
	return rows.Err()
}

// noteRow sets found if the result has a row.
func noteRow(found *bool) rowReader {
	return func(*sql.Rows) error {
		*found = true
		return nil
	}
}

// scanInto scans a result of at most one row.
func scanInto(values ...any) rowReader {
	return func(rows *sql.Rows) error { return rows.Scan(values...) }
}
