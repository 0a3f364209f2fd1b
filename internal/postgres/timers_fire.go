package postgres

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/postrider/postrider/internal/postgres/pgtx"
	"github.com/postrider/postrider/internal/storage/timers"
)

const (
	// nextTimerSQL joins the table only to fail early for a role that could not read brokenNowSQL.
	nextTimerSQL = `SELECT n.due, n.pages, clock_timestamp() FROM {s}.next_timer($1, $2) AS n LEFT JOIN {s}.timer ON false`

	// firingLockSQL lets one relay at a time fire. Two would each skip the other's timers, and so
	// reverse the order of a key.
	firingLockSQL = `SELECT pg_try_advisory_xact_lock(hashtextextended('postrider timers ' || $1::text, 0))`

	fireTimersSQL = `SELECT fired, broken, last_due, last_created FROM {s}.fire_timers($1, $2, $3, $4, $5::bigint * interval '1 microsecond')`
	brokenNowSQL  = `SELECT ` + timerColumnsSQL + ` FROM {s}.timer WHERE error IS NOT NULL AND retry_at = now() + $1::bigint * interval '1 microsecond'`

	// The function limits each wait for a lock. A timer that changes hands has many such waits, so
	// limitAwaitSQL limits their sum.
	awaitTimerSQL   = `SELECT {s}.await_timer($1, $2, $3)`
	limitAwaitSQL   = `SET LOCAL statement_timeout = '400ms'`
	unlimitAwaitSQL = `SET LOCAL statement_timeout TO DEFAULT`
)

const (
	// A pass ends at either limit. Live messages wait behind what it has enqueued.
	timersPerPass = 1000
	bytesPerPass  = 8 << 20

	// firingLockWait limits a pass's wait for a locked table. Applications wait for its timers meanwhile.
	firingLockWait = 2 * time.Second
	// awaitLockedFor is for how long a call of Fire begins new waits for locked timers.
	awaitLockedFor = 100 * time.Millisecond
)

// The code of an error, and its class (PostgreSQL documentation, "Error Codes").
const InsufficientPrivilege = "42501"

// TimerFirer returns what the relay uses to fire due timers. The result has an internal type.
func TimerFirer(db DB, schema Schema) timers.Firer { return &firer{db: db, schema: schema} }

type firer struct {
	db     DB
	schema Schema
	start  scanStart
}

// nextTimer is the result of nextTimerSQL.
type nextTimer struct {
	due   *time.Time // nil: there is none
	pages int64
	now   time.Time
}

func (n nextTimer) dueBy(t time.Time) bool { return n.due != nil && !n.due.After(t) }

// Fire implements timers.Firer. A pass counts also if an error follows it.
func (f *firer) Fire(ctx context.Context) (timers.Pass, error) {
	var pass timers.Pass
	next, err := f.fire(ctx, &pass)
	if err != nil {
		return pass, fmt.Errorf("fire timers: %w", markDenied(err))
	}
	if next.due != nil {
		pass.Waiting, pass.Next = true, next.due.Sub(next.now)
	}
	return pass, nil
}

func (f *firer) fire(ctx context.Context, pass *timers.Pass) (nextTimer, error) {
	from := f.start.position(time.Now())
	next, err := f.next(ctx, from)
	if err != nil {
		return next, err
	}
	if from == indexStart {
		f.start.scannedAll(time.Now(), next.pages)
	}
	began := next.now
	if !next.dueBy(began) {
		f.start.caughtUp(began)
		return next, nil
	}

	// The first transaction skips locked timers. Each further one waits for one of them.
	var awaitDueBy, deadline time.Time
	for {
		last, err := f.transaction(ctx, from, awaitDueBy, pass)
		gaveUp := errors.Is(err, errStillLocked)
		switch {
		case err != nil && !gaveUp:
			return next, err
		case pass.Busy || gaveUp:
			return next, nil
		case pass.More:
			f.start.continueAt(last)
		default:
			f.start.caughtUp(began)
		}
		from = f.start.position(time.Now())
		if next, err = f.next(ctx, from); err != nil {
			return next, err
		}
		if awaitDueBy.IsZero() {
			awaitDueBy, deadline = began, time.Now().Add(awaitLockedFor)
		}
		if pass.More || !next.dueBy(began) || time.Now().After(deadline) {
			return next, nil
		}
	}
}

func (f *firer) next(ctx context.Context, from timerPosition) (n nextTimer, err error) {
	err = f.db.QueryRow(ctx, f.schema.SQL(nextTimerSQL), from.due, from.created).Scan(&n.due, &n.pages, &n.now)
	return n, err
}

var errStillLocked = errors.New("the timer is still locked")

// transaction fires one batch, and adds the result to pass. If awaitDueBy is set, it first waits for
// a locked timer that is due by then. It returns where the batch ended, if that has reached a limit.
//
// The commit waits for the disk. Otherwise a crash could bring back a timer whose message was sent,
// and cancel would return true for it.
func (f *firer) transaction(ctx context.Context, from timerPosition, awaitDueBy time.Time, pass *timers.Pass) (last timerPosition, err error) {
	var alone bool
	var fired int
	var broken []timers.Timer
	mode := pgtx.Write.With(durableSQL).With(pgtx.LockWaitSQL(firingLockWait))
	err = pgtx.Run(ctx, f.db, mode, pgtx.Patience, func(tx pgx.Tx) error {
		if err := tx.QueryRow(ctx, firingLockSQL, f.schema.Name()).Scan(&alone); err != nil || !alone {
			return err
		}
		if err := refuseSubscriber(ctx, tx, f.schema, "timer"); err != nil {
			return err
		}
		if !awaitDueBy.IsZero() {
			if err := f.await(ctx, tx, from, awaitDueBy); err != nil {
				return err
			}
		}
		var failures int
		retry := timers.RetryBroken.Microseconds()
		row := tx.QueryRow(ctx, f.schema.SQL(fireTimersSQL), from.due, from.created, timersPerPass, bytesPerPass, retry)
		if err := row.Scan(&fired, &failures, &last.due, &last.created); err != nil || failures == 0 {
			return err
		}
		rows, _ := tx.Query(ctx, f.schema.SQL(brokenNowSQL), retry) // CollectRows returns the error
		broken, err = pgx.CollectRows(rows, scanTimer)
		return err
	})
	if err != nil {
		return last, err
	}
	pass.Fired += fired
	pass.Broken = append(pass.Broken, broken...)
	pass.Busy, pass.More = !alone, last.due.Valid
	return last, nil
}

// await locks one timer that is due by the given time, or returns errStillLocked.
func (f *firer) await(ctx context.Context, tx pgx.Tx, from timerPosition, dueBy time.Time) error {
	if _, err := tx.Exec(ctx, limitAwaitSQL); err != nil {
		return err
	}
	var locked bool
	err := tx.QueryRow(ctx, f.schema.SQL(awaitTimerSQL), from.due, from.created, dueBy).Scan(&locked)
	if err == nil && locked {
		_, err = tx.Exec(ctx, unlimitAwaitSQL)
	}
	timedOut := SQLState(err) == queryCanceled && ctx.Err() == nil
	if timedOut || (err == nil && !locked) {
		return errStillLocked
	}
	return err
}

// markDenied adds timers.ErrDenied to the error of a missing privilege.
func markDenied(err error) error {
	if SQLState(err) == InsufficientPrivilege {
		return fmt.Errorf("%w: %w", timers.ErrDenied, err)
	}
	return err
}

// timerPosition is a place in the index timer_due.
type timerPosition struct{ due, created pgtype.Timestamptz }

var (
	beforeAll  = pgtype.Timestamptz{InfinityModifier: pgtype.NegativeInfinity, Valid: true}
	indexStart = timerPosition{beforeAll, beforeAll}
)

const (
	// A scan from the start of the index that reads up to cheapScanPages may be repeated at once. Each
	// further page delays the next one by pausePerPage, up to longestScanPause.
	cheapScanPages   = 500
	pausePerPage     = 2 * time.Millisecond
	longestScanPause = 30 * time.Second
	// backlogScanPause is the shortest pause between such scans while a backlog is fired.
	backlogScanPause = time.Second
	// lookBack is how far in the past the other scans begin. It covers a transaction of usual length
	// that schedules a timer for now.
	lookBack = 10 * time.Second
)

// scanStart decides where the search for due timers begins. Usually that is the start of the index,
// which finds a timer however late it was committed. But while an old snapshot exists, the index begins
// with the rows of all timers that have fired since. Then most searches begin at a recent position.
//
// The zero value is ready. It is safe for concurrent use.
type scanStart struct {
	mu       sync.Mutex
	recent   timerPosition
	backlog  bool          // recent is where a full pass ended
	lastFull time.Time     // of the last scan from the start
	pause    time.Duration // until the next one
}

func (s *scanStart) position(now time.Time) timerPosition {
	s.mu.Lock()
	defer s.mu.Unlock()
	pause := s.pause
	if s.backlog {
		pause = max(pause, backlogScanPause)
	}
	if !s.recent.due.Valid || now.Sub(s.lastFull) >= pause {
		return indexStart
	}
	return s.recent
}

// scannedAll notes the cost of a scan from the start.
func (s *scanStart) scannedAll(now time.Time, pages int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lastFull = now
	s.pause = min(time.Duration(max(pages-cheapScanPages, 0))*pausePerPage, longestScanPause)
}

// continueAt notes where a full pass ended.
func (s *scanStart) continueAt(last timerPosition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.recent, s.backlog = last, true
}

// caughtUp notes that only locked timers were left at that time of the database.
func (s *scanStart) caughtUp(at time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.recent = timerPosition{pgtype.Timestamptz{Time: at.Add(-lookBack), Valid: true}, beforeAll}
	s.backlog = false
}
