package sqlstore

import (
	"context"
	"database/sql"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/internal/storage/timers"
)

// On MySQL, a pass is one READ COMMITTED transaction, with the same timeouts as the sequencer's:
//
//  1. Lock the row version of postrider_meta with SKIP LOCKED, so that one relay fires at a time.
//  2. List the due timers without a lock. Lock them by primary key, skipping locked ones.
//  3. Add earlier timers of their keys, which the list may have missed.
//  4. Insert them into postrider_outbox, and delete them.
//
// Then the relay waits for the skipped timers; see fireContended. SQLite needs only the list and step 4, and
// inserts into the message tables.

// The limits of one pass. It ends with the timer that reaches passBytes.
const (
	passRows  = 1000
	passBytes = 8 << 20
	// passRetries is how many of its timers may be broken ones. Each can take a statement of its own.
	passRetries = 250
	// passPages is how many lists of timers it reads if all of them are locked.
	passPages = 16
)

const (
	// nextTimerSQL returns the time, the first due time from ?1 on, and when the first broken timer is tried again.
	nextTimerSQL = `SELECT {now} AS now,
	(SELECT {micros t.due}` + timersByDue + ` WHERE t.retry_at IS NULL AND t.due >= {time ?1} ORDER BY t.due LIMIT 1) AS due,
	(SELECT {micros t.retry_at}` + timersByDue + ` WHERE t.retry_at IS NOT NULL ORDER BY t.retry_at LIMIT 1) AS retry`

	// dueTimersSQL lists up to ?2 timers that are due at ?1. On MySQL they follow the position ?3 to ?7.
	dueTimersSQL = `SELECT ` + timerColumns + timersByDue + ` WHERE t.retry_at IS NULL AND t.due <= {time ?1}{sqlite}{mysql}
	AND (t.due > {time ?3} OR t.due = {time ?3} AND (t.created_at > {time ?4} OR t.created_at = {time ?4}
		AND (t.message_key > ?5 OR t.message_key = ?5 AND (t.topic > ?6 OR t.topic = ?6 AND t.type > ?7)))){end}` + inDueOrder + ` LIMIT ?2`

	// retryTimersSQL lists up to ?2 broken timers that are to be tried again at ?1.
	retryTimersSQL = `SELECT ` + timerColumns + timersByDue + ` WHERE t.retry_at <= {time ?1} ORDER BY t.retry_at, t.due LIMIT ?2`
)

// Timers lets a relay fire the timers. It is not for applications.
func (s *Store) Timers() timers.Firer { return &s.firer }

// firer implements timers.Firer.
type firer struct {
	store *Store

	mu      sync.Mutex // is held during Fire
	start   scanStart
	awaited time.Time // when it last waited for a locked timer
}

var _ timers.Firer = (*firer)(nil)

// errOtherFirer ends a transaction that finds another relay firing.
var errOtherFirer = errors.New("another relay is firing timers")

func (f *firer) Fire(ctx context.Context) (timers.Pass, error) {
	if !f.mu.TryLock() {
		return timers.Pass{Busy: true, Waiting: true}, nil
	}
	defer f.mu.Unlock()
	var pass timers.Pass
	err := f.fire(ctx, &pass)
	switch {
	case errors.Is(err, errOtherFirer):
		pass.Busy = true
	case err != nil:
		return pass, timerError(f.store.engine, "fire timers", err)
	}
	return pass, nil
}

func (f *firer) fire(ctx context.Context, pass *timers.Pass) error {
	from, began := f.start.next(), time.Now()
	now, anyDue, err := f.peek(ctx, from, pass)
	if err != nil {
		return err
	}
	f.start.looked(from, time.Since(began))
	if !anyDue {
		f.start.reachedEnd(now)
		return nil
	}

	b := &timerBatch{now: now, last: from}
	if err := f.commit(ctx, pass, b, b.takeDue); err != nil {
		return err
	}
	f.start.passed(b)
	pass.More = b.more
	if err := f.fireContended(ctx, pass, b); err != nil {
		return err
	}
	if !pass.More {
		_, _, err = f.peek(ctx, f.start.next(), pass)
	} else if !f.store.dialect.mysql {
		// SQLite's writers do not queue, but poll for the lock. Passes without a pause would starve them.
		backoff.Pause(ctx, min(time.Since(began)/2, 100*time.Millisecond))
	}
	return err
}

// peek sets Waiting and Next, and returns the database's time. It locks nothing.
func (f *firer) peek(ctx context.Context, from position, pass *timers.Pass) (now int64, anyDue bool, err error) {
	var due, retry sql.NullInt64
	if err := f.store.reads.QueryRowContext(ctx, nextTimerSQL, from.due).Scan(&now, &due, &retry); err != nil {
		return 0, false, err
	}
	if !due.Valid || (retry.Valid && retry.Int64 < due.Int64) {
		due = retry
	}
	pass.Waiting, pass.Next = due.Valid, 0
	if from != firstPosition && f.start.skipped {
		pass.Waiting = true
	} else if due.Valid {
		pass.Next = time.UnixMicro(due.Int64).Sub(time.UnixMicro(now)) // Sub does not overflow
	}
	return now, due.Valid && due.Int64 <= now, nil
}

// commit lets take fill the batch, and fires it in the same transaction. That is durable, because a timer
// that came back after a power failure could be cancelled although its message was sent.
func (f *firer) commit(ctx context.Context, pass *timers.Pass, b *timerBatch, take func(context.Context, *transaction) error) error {
	var fired []timerRow
	var broken []timers.Timer
	err := f.store.write(ctx, AnyOrigin, true, func(ctx context.Context, tx *transaction) error {
		if err := take(ctx, tx); err != nil || len(b.timers) == 0 {
			return err
		}
		if _, err := f.store.engine.CheckTables(ctx, tx.tx); err != nil {
			return err
		}
		err := b.addEarlier(ctx, tx)
		if err != nil {
			return err
		}
		if fired, broken, err = f.enqueue(ctx, tx, b.timers); err != nil {
			return err
		}
		if err := markBroken(ctx, tx, broken); err != nil {
			return err
		}
		return deleteTimers(ctx, tx, fired)
	})
	if err == nil {
		if len(fired) > 0 {
			f.store.silence.Break()
		}
		pass.Fired += len(fired)
		pass.Broken = append(pass.Broken, broken...)
	}
	return err
}

// timerBatch is the timers of one transaction.
type timerBatch struct {
	now    int64      // they are due at this time
	timers []timerRow // locked, and in the order of firing
	last   position   // the list has been read up to here
	more   bool       // a limit has left due timers out

	// The rest is for MySQL, where other transactions may have locked a timer.
	tried    map[timers.Name]bool // locked or skipped
	skipped  []timerRow
	skipping time.Duration // spent on lists without a free timer
}

// takeDue fills the batch with broken timers that are to be tried again, and with the due ones after last.
func (b *timerBatch) takeDue(ctx context.Context, tx *transaction) error {
	if err := lockFiring(ctx, tx); err != nil {
		return err
	}
	for range passPages {
		began := time.Now()
		listed, err := collect(ctx, tx, scanTimer, dueTimersSQL, b.listArgs(tx)...)
		if err != nil {
			return err
		}
		page := upToBytes(listed, passBytes)
		b.more = len(listed) == passRows || len(page) < len(listed)
		if len(page) > 0 {
			b.last = page[len(page)-1].at
		}
		if err := b.take(ctx, tx, page); err != nil {
			return err
		}
		if len(b.timers) > 0 || !b.more {
			break
		}
		b.skipping += time.Since(began)
	}
	return b.takeRetries(ctx, tx)
}

func (b *timerBatch) listArgs(tx *transaction) []any {
	if !tx.mysql {
		return []any{b.now, passRows}
	}
	return []any{b.now, passRows, b.last.due, b.last.scheduled, b.last.name.Key, b.last.name.Topic, b.last.name.Type}
}

func (b *timerBatch) takeRetries(ctx context.Context, tx *transaction) error {
	listed, err := collect(ctx, tx, scanTimer, retryTimersSQL, b.now, passRetries)
	if err != nil {
		return err
	}
	page, skipped := upToBytes(listed, passBytes), len(b.skipped)
	if err := b.take(ctx, tx, page); err != nil {
		return err
	}
	limited := len(listed) == passRetries || len(page) < len(listed)
	allLocked := len(b.skipped)-skipped == len(page)
	if limited && !allLocked {
		b.more = true
	}
	return nil
}

// take adds those of the listed timers that it can lock. Beyond the limits of a pass, it drops the latest.
func (b *timerBatch) take(ctx context.Context, tx *transaction, listed []timerRow) error {
	locked, err := b.lock(ctx, tx, listed)
	if err != nil {
		return err
	}
	all := append(b.timers, locked...)
	slices.SortFunc(all, func(a, b timerRow) int { return a.at.compare(b.at) })
	b.timers = upToBytes(all[:min(len(all), passRows)], passBytes)
	if len(b.timers) < len(all) {
		b.more = true
		if kept := b.timers[len(b.timers)-1].at; kept.compare(b.last) < 0 {
			b.last = kept
		}
	}
	return nil
}

const (
	// smallTimer is the most content that passes through a relay on MySQL. The server copies more by itself.
	smallTimer = 16 << 10
	// insertBytes keeps an INSERT of small timers far below max_allowed_packet.
	insertBytes = 256 << 10
)

const (
	// fireToLogSQL is for SQLite. ?1 has the arrivals, in the order of firing.
	fireToLogSQL = `INSERT INTO {log} (id, topic, key, type, payload, content_type, headers, expires)
	SELECT t.id, t.topic, t.message_key, t.type, t.payload, t.content_type, t.headers, t.expires
	FROM json_each(?1) AS j CROSS JOIN postrider_timer AS t ON t.arrival = j.value ORDER BY j.key`

	// On MySQL these have VALUES, because INSERT with SELECT makes all producers wait on MariaDB.
	fireToOutboxSQL = `INSERT INTO postrider_outbox (message_key, topic, type, id, content_type, expires, payload, headers) VALUES `
	fireLargeSQL    = fireToOutboxSQL + `(?1, ?2, ?3, ?4, ?5, ?6,
	(SELECT t.payload FROM postrider_timer AS t WHERE t.message_key = ?1 AND t.topic = ?2 AND t.type = ?3),
	(SELECT t.headers FROM postrider_timer AS t WHERE t.message_key = ?1 AND t.topic = ?2 AND t.type = ?3))`

	markBrokenSQL = `UPDATE postrider_timer SET error = ?4, retry_at = {sqlite}{now} + ?5{mysql}utc_timestamp(6) + INTERVAL ?5 MICROSECOND{end}` + whereTimer
)

// enqueue inserts the timers' messages, in the order of each key. It returns those that the database
// has refused as broken.
func (f *firer) enqueue(ctx context.Context, tx *transaction, list []timerRow) (fired []timerRow, broken []timers.Timer, _ error) {
	for groups := f.groupForInsert(list); len(groups) > 0; {
		group := groups[0]
		groups = groups[1:]
		err := f.insert(ctx, tx, group)
		switch reason := f.store.engine.Refusal(err); {
		case err == nil:
			fired = append(fired, group...)
		case reason == "":
			return nil, nil, err
		case len(group) > 1: // the database has undone only this statement
			groups = append(slices.Collect(slices.Chunk(group, 1)), groups...)
		default:
			group[0].Error = reason
			broken = append(broken, group[0].Timer)
		}
	}
	return fired, broken, nil
}

// groupForInsert divides timers into those that one statement can insert.
func (f *firer) groupForInsert(list []timerRow) (groups [][]timerRow) {
	if !f.store.dialect.mysql {
		groups = make([][]timerRow, f.store.shards)
		for _, t := range list {
			shard := stored.Shard(t.Key, f.store.shards)
			groups[shard] = append(groups[shard], t)
		}
		return slices.DeleteFunc(groups, func(group []timerRow) bool { return len(group) == 0 })
	}
	room := 0
	for _, t := range list {
		if room <= 0 || t.bytes > smallTimer {
			groups, room = append(groups, nil), insertBytes
		}
		groups[len(groups)-1] = append(groups[len(groups)-1], t)
		room -= t.bytes + len(t.Key) + len(t.Topic) + len(t.Type) + len(t.ContentType)
		if t.bytes > smallTimer {
			room = 0
		}
	}
	return groups
}

func (f *firer) insert(ctx context.Context, tx *transaction, group []timerRow) (err error) {
	switch first := &group[0]; {
	case !tx.mysql:
		_, err = tx.ExecContext(ctx, logSQL(fireToLogSQL, stored.Shard(first.Key, f.store.shards)), arrivals(group))
	case first.bytes > smallTimer:
		_, err = tx.ExecContext(ctx, fireLargeSQL, outboxArgs(first)...)
	default:
		var args []any
		for i := range group {
			args = append(append(args, outboxArgs(&group[i])...), group[i].payload, group[i].headers)
		}
		// This is not translated, because the dialect would remember the text for each number of rows.
		_, err = tx.tx.ExecContext(ctx, fireToOutboxSQL+strings.Repeat(",(?,?,?,?,?,?,?,?)", len(group))[1:], args...)
	}
	return err
}

// outboxArgs returns the values of fireToOutboxSQL, except the payload and the headers.
func outboxArgs(t *timerRow) []any {
	var expires any
	if !t.Expires.IsZero() {
		expires = t.Expires.Format(time.DateTime + ".000000")
	}
	return []any{[]byte(t.Key), []byte(t.Topic), []byte(t.Type), t.ID[:], []byte(t.ContentType), expires}
}

func markBroken(ctx context.Context, tx *transaction, broken []timers.Timer) error {
	statements := tx.batch()
	for i := range broken {
		t := &broken[i]
		statements.exec(ctx, markBrokenSQL, t.Key, t.Topic, t.Type, t.Error, timers.RetryBroken.Microseconds())
	}
	return statements.flush(ctx)
}

const (
	// slowScan is much longer than a server needs to find the first timer.
	slowScan = 50 * time.Millisecond
	// restFactor times the cost of a slow scan passes before the next, but at most longestRest.
	restFactor  = 10
	longestRest = time.Minute
	// backlogRest is the time between two full scans while passes follow each other.
	backlogRest = time.Second
	// lateCommit is how long after its due time a timer may be committed without needing a full scan.
	lateCommit = 2 * time.Second
)

// scanStart says where a pass begins in the index of due times. On MySQL, a scan from the start passes all
// locked timers, and all fired ones that an old snapshot keeps. While that is slow, or there is a backlog,
// most passes begin where the last one ended. Timers before that wait for the next full scan.
type scanStart struct {
	always  bool // every scan is a full one
	resume  position
	backlog bool
	skipped bool          // it has left locked timers behind since the last full scan
	scanned time.Time     // when the last full scan began
	cost    time.Duration // what it has spent on deleted and locked timers
}

// next returns the position after which to look for timers.
func (s *scanStart) next() position {
	var rest time.Duration
	if s.cost > slowScan {
		rest = min(restFactor*s.cost, longestRest)
	}
	if s.backlog {
		rest = max(rest, backlogRest)
	}
	if s.always || time.Since(s.scanned) >= rest {
		return firstPosition
	}
	return s.resume
}

// looked notes how long it took to find the first timer after a position.
func (s *scanStart) looked(from position, took time.Duration) {
	if from == firstPosition {
		*s = scanStart{always: s.always, resume: from, scanned: time.Now(), cost: took}
	}
}

// passed notes a batch that was committed.
func (s *scanStart) passed(b *timerBatch) {
	s.cost += b.skipping
	s.skipped = s.skipped || len(b.skipped) > 0
	if b.more {
		s.resume, s.backlog = b.last, true
	} else {
		s.reachedEnd(b.now)
	}
}

// reachedEnd notes that no free timer was left that is due at now.
func (s *scanStart) reachedEnd(now int64) {
	s.resume, s.backlog = position{due: now - lateCommit.Microseconds()}, false
}
