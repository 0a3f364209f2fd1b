package poll

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/storage/dueorder"
)

// watch polls the tails of all shards in one statement, for all leases of the process. The tail
// of a shard is the highest number that its sequence has given out. The watch wakes the leases
// that the answer concerns. The pause between two polls adapts to the traffic.
//
// The watch has no lasting goroutine. One of the leases that wait is the leader, and polls
// for all of them. When the leader has something else to do, another lease becomes the
// leader.
//
// Each lease has a mark: a row in an unlogged table, which a crash of the server empties.
// Each poll also looks for marks, so it notices a crash.
type watch struct {
	db               postgres.DB
	schema           postgres.Schema
	sql              string
	sqlWithParked    string // also asks whether lookForParked has anything to look at
	pauses           *pauses
	inspections      []inspection    // by shard
	reads            []chan struct{} // by shard; see readsAtOnce
	serverInspection inspection
	firstOrigins     []int64        // by shard, from before all inspections; 0 if that poll failed
	clock            dueorder.Clock // the server's

	// mu guards the fields of this block.
	mu          sync.Mutex
	leases      []*lease // the oldest first
	lastMark    int      // index of the last lease whose mark was looked for
	waiting     []*lease
	skipped     int // so many leases at the front of waiting are skipped; see skipPerLease
	skipUntil   time.Time
	hasLeader   bool
	nextPoll    time.Time     // by the leader
	wakeLeader  chan struct{} // since another lease cannot wait until nextPoll
	polls       int64         // how many polls have begun
	logsChanged time.Time     // see recordLogsChanged
	wake        wake

	// Only the leader uses these fields.
	timer              *time.Timer
	args               []any // arguments of the statement; nil if the leases have changed
	argTokens          int   // how many tokens are in args
	lastPollEnd        time.Time
	lastUseful         time.Time     // when a poll last found numbers that the stream had not brought
	nextLookForParked  time.Time     // when to look for parked messages again
	nextLookForChanges time.Time     // when to check again whether the leases can see every message
	interval           time.Duration // the pause between two polls, adapted to the traffic
	lastResult         pollResult
	news               bool // a poll has found something that may concern skipped leases

	createdAt    time.Time
	lastStreamed atomic.Int64 // in ns after createdAt; see recordStreamed
}

// pollResult holds what one poll saw.
type pollResult struct {
	tails      []int64 // by shard
	origins    []int64 // by shard; see postgres.Cursor.Origin
	xmax       uint64  // this transaction id and all higher ones had not finished
	marksFound int
	marksAsked int
	anyTimed   bool      // a parked message has a due time; only sqlWithParked sets it
	began      time.Time // before the statement was sent
	// These are 0 unless the poll had the statement of tendListener. The SQL function idle_state explains them.
	wakeBudget, digest int64
}

// shardResult holds the part of a pollResult that concerns one lease.
type shardResult struct {
	tail   int64
	origin int64
	began  time.Time // before the statement was sent
	xmax   uint64    // as in pollResult
	// markMissing is true if a lease's mark is missing. A crash may have lost commits.
	markMissing bool
}

// notice wakes a lease that waits.
type notice struct {
	lead   bool // the lease is the leader from now on; the other fields are empty
	result shardResult
	err    error
}

const (
	// marksPerPoll is how many marks one statement looks for: always the oldest lease's, and
	// the others' in turn. That is enough to notice a crash of the server, which deletes all
	// marks. While any lease has not noticed it, the oldest lease is from before the crash. So
	// its mark is missing.
	marksPerPoll = 16
	// marksPerSleepingPoll makes up for the longer pause, so that a revoked lease is noticed as soon.
	marksPerSleepingPoll = 4 * marksPerPoll
	// A poll that finds nothing new skips the leases that expect nothing, for skipPerLease times
	// the number of such leases. So many idle leases cost no more than a few.
	skipPerLease, longestSkip = 100 * time.Microsecond, 250 * time.Millisecond
	// maxStreamSilence is how long the stream may be silent before a poll checks whether there
	// is really nothing new.
	maxStreamSilence = 4 * time.Millisecond
	// usualStreamDelay does not count as silence. A commit gets its time before it waits for the
	// disk, and no poll sees it during that wait.
	usualStreamDelay = 20 * time.Millisecond
	// trustStreamAfter is for how long no poll must have been faster than the stream, before polls
	// become rare; see pauses.streamed.
	trustStreamAfter = 2 * time.Second

	// Each answer repeats the names of the columns, so they are short.
	shardSQL = `SELECT {shard} AS s, ` + postgres.TailColumn + ` AS t, {origin} AS o FROM {seq}`
	// The subqueries make the server convert each list once, and keep one plan. The routes let it use the index.
	marksSQL = ` UNION ALL SELECT -1, count(*), 0 FROM %s WHERE token = ANY ((SELECT $1::text::uuid[])::uuid[]) AND route = ANY ((SELECT $2::text[])::text[])
		UNION ALL SELECT -2, pg_snapshot_xmax(pg_current_snapshot())::text::bigint, (date_part('epoch', statement_timestamp()) * 1e6)::bigint`
	// ORDER BY and LIMIT make the server read one entry of the index.
	anyTimedSQL = ` UNION ALL (SELECT -3, 0, 0 FROM %s WHERE due_at IS NOT NULL ORDER BY route, shard, due_at LIMIT 1)`
)

// errWoken means that the stream has handed something over while the lease waited.
var errWoken = errors.New("the poll was interrupted for other work")

// textResults requests values as text. That costs little for numbers, and every protocol mode
// can return text.
var textResults = pgx.QueryResultFormats{pgx.TextFormatCode}

func newWatch(db postgres.DB, schema postgres.Schema, shards int, pauses *pauses) *watch {
	parts, reads := make([]string, shards), make([]chan struct{}, shards)
	for shard := range parts {
		parts[shard] = schema.LogSQL(shardSQL, shard)
		reads[shard] = make(chan struct{}, readsAtOnce)
	}
	sql := strings.Join(parts, " UNION ALL ") + fmt.Sprintf(marksSQL, schema.Table("mark"))
	return &watch{db: db, schema: schema, pauses: pauses, reads: reads, interval: pauses.min, createdAt: time.Now(),
		// New leases have just looked for both.
		nextLookForParked: time.Now().Add(lookForParkedEvery), nextLookForChanges: time.Now().Add(lookForChangesEvery),
		wakeLeader: make(chan struct{}, 1), inspections: newInspections(shards), serverInspection: newInspection(),
		lastResult: pollResult{tails: make([]int64, shards), origins: make([]int64, shards)},
		sql:        sql, sqlWithParked: sql + fmt.Sprintf(anyTimedSQL, schema.Table("parked"))}
}

func (w *watch) shards() int { return len(w.reads) }

func (w *watch) add(l *lease) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.leases, w.args = append(w.leases, l), nil
}

// recordStreamed records that the stream has brought a message, which committed late before now.
func (w *watch) recordStreamed(late time.Duration) {
	if late > 0 {
		late = max(late-usualStreamDelay, 0)
	}
	w.lastStreamed.Store(int64(time.Since(w.createdAt) - late))
}

// streamSilentAt returns the time from which the stream counts as silent, unless it brings more.
func (w *watch) streamSilentAt() time.Time {
	return w.createdAt.Add(time.Duration(w.lastStreamed.Load()) + maxStreamSilence)
}

func (w *watch) remove(l *lease) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if at := slices.Index(w.leases, l); at >= 0 {
		w.leases, w.args = slices.Delete(w.leases, at, at+1), nil
	}
	if len(w.leases) == 0 {
		w.stopListening()
	}
}

// untilNextPoll returns how long to wait before the next poll. That is the current interval,
// or longer while the stream feeds all leases that wait. Then the poll waits until the stream
// has been silent for a moment (maxStreamSilence), or until a lease needs a poll. So messages
// are hardly late when a server's stream stands still for a moment, as it does now and then.
// Polls become rare while they find nothing first.
func (w *watch) untilNextPoll() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	soonest := w.soonestPoll()
	w.nextPoll = soonest
	if quiet := w.streamSilentAt(); quiet.After(soonest) {
		w.nextPoll = quiet
	}
	if latest := w.lastPollEnd.Add(w.pauses.streamed()); w.lastPollEnd.Sub(w.lastUseful) > trustStreamAfter || w.nextPoll.After(latest) {
		w.nextPoll = latest
	}
	for _, l := range w.waiting {
		if !w.nextPoll.After(soonest) {
			break
		}
		if at := l.needsPollAt(); at.Before(w.nextPoll) {
			w.nextPoll = at
		}
	}
	if w.nextPoll.Before(soonest) {
		w.nextPoll = soonest
	}
	return time.Until(w.nextPoll)
}

// waitUntilDue waits until the next poll is due.
func (w *watch) waitUntilDue(ctx context.Context, l *lease) error {
	for wait := w.untilNextPoll(); wait > 0; wait = w.untilNextPoll() {
		if w.timer == nil {
			w.timer = time.NewTimer(wait)
		} else {
			w.timer.Reset(wait)
		}
		select {
		case <-ctx.Done():
			w.timer.Stop()
			return ctx.Err()
		case <-l.woken():
			w.timer.Stop()
			return errWoken
		case <-w.wakeLeader:
		case <-w.timer.C:
		}
	}
	return nil
}

// pollAndLook polls, and makes the regular checks that are due.
func (w *watch) pollAndLook(ctx context.Context) error {
	sql, now := w.sql, time.Now()
	look := !now.Before(w.nextLookForParked.Add(-lookAhead))
	if look {
		sql = w.sqlWithParked
	}
	moved, err := w.pollAndListen(ctx, sql)
	if err != nil {
		return fmt.Errorf("poll the message tables: %w", err)
	}
	w.lastPollEnd = time.Now()
	w.interval = w.pauses.next(w.interval, moved)
	if err := w.lookForChanges(ctx); err != nil || !look {
		return err
	}
	w.nextLookForParked = now.Add(lookForParkedEvery)
	return w.lookForParked(ctx)
}

// poll runs the statement. It reports whether a sequence has moved.
func (w *watch) poll(ctx context.Context, sql string) (moved bool, err error) {
	rows, err := w.db.Query(ctx, sql, w.beginPoll()...)
	if err != nil {
		return false, err
	}
	defer rows.Close()
	first, altered := w.lastResult.origins[0] == 0, false
	for rows.Next() {
		var row [3]int64
		for i, value := range rows.RawValues() {
			if row[i], err = strconv.ParseInt(string(value), 10, 64); err != nil {
				return false, err
			}
		}
		switch shard := row[0]; shard {
		case -1:
			w.lastResult.marksFound = int(row[1])
		case -2:
			w.lastResult.xmax = uint64(row[1])
			w.clock.Observe(time.UnixMicro(row[2]), w.lastResult.began)
		case -3:
			w.lastResult.anyTimed = true
		case -4:
			w.lastResult.wakeBudget, w.lastResult.digest = row[1], row[2]
		default:
			moved = moved || w.lastResult.tails[shard] != row[1]
			altered = altered || w.lastResult.origins[shard] != row[2]
			w.news = w.news || moved || altered
			w.lastResult.tails[shard], w.lastResult.origins[shard] = row[1], row[2]
		}
	}
	if altered {
		w.recordLogsChanged()
		if !first {
			resetPool(w.db) // it may have connections to two servers
		}
	}
	return moved, rows.Err()
}

// beginPoll records that a poll begins now, and returns the arguments of the statement.
func (w *watch) beginPoll() []any {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.polls++
	if w.args == nil || len(w.leases) > marksPerPoll {
		var tokens, routes []string
		marks := marksPerPoll
		if w.wake.commitNotifies {
			marks = marksPerSleepingPoll
		}
		for at := range min(len(w.leases), marks) {
			if at > 0 {
				w.lastMark = w.lastMark%(len(w.leases)-1) + 1
				at = w.lastMark
			}
			l := w.leases[at]
			tokens = append(tokens, l.cursor.Token().String())
			routes = append(routes, l.reader.route)
		}
		w.args = []any{textResults, "{" + strings.Join(tokens, ",") + "}", routes}
		w.argTokens = len(tokens)
	}
	w.lastResult.began = time.Now()
	w.lastResult.marksFound = 0
	w.lastResult.marksAsked = w.argTokens
	w.lastResult.anyTimed = false
	w.lastResult.wakeBudget, w.lastResult.digest = 0, 0
	return w.args
}

// lookForParked looks for parked messages that come due soon. One statement does so for all
// leases.
func (w *watch) lookForParked(ctx context.Context) error {
	w.mu.Lock()
	leases := slices.Clone(w.leases)
	w.mu.Unlock()
	due, err := w.dueSoon(ctx, leases)
	if err != nil {
		return err
	}
	for i, l := range leases {
		l.mu.Lock()
		// Without the margin, all leases would look themselves whenever the watch is a little late.
		if l.watchedUntil = w.nextLookForParked.Add(lookForParkedEvery / 4); due[i] {
			l.watchedUntil, w.news = time.Time{}, true
			w.pauses.silence.Break() // so that the message is not late
		}
		l.mu.Unlock()
	}
	return nil
}

// dueSoon reports for each lease whether a parked message comes due before the next look.
func (w *watch) dueSoon(ctx context.Context, leases []*lease) ([]bool, error) {
	if !w.lastResult.anyTimed {
		return make([]bool, len(leases)), nil
	}
	of := make([]postgres.RouteShard, len(leases))
	for i, l := range leases {
		of[i] = l.routeShard()
	}
	return postgres.DueSoon(ctx, w.db, w.schema, of, lookForParkedEvery)
}
