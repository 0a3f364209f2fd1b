package sqlstore

import (
	"context"
	"database/sql"
	"encoding/hex"
	"errors"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/internal/storage/timers"
)

// On MySQL, applications lock timers too. We lock them only by their primary key, and wait for one only
// while we hold no other lock. So we take no gap lock, and are never part of a deadlock.

const (
	// lockFiringSQL lets one relay fire at a time. Only migrations lock this row otherwise.
	lockFiringSQL = `SELECT 1 FROM postrider_meta WHERE name = 'version' FOR UPDATE SKIP LOCKED`

	// lockFreeTimers follows namedTimers. MySQL needs OF beside JSON_TABLE. MariaDB lacks it, and skips the comment.
	lockFreeTimers = ` FOR UPDATE /*!80028 OF t */ SKIP LOCKED`

	// lockTimersSQL also reads the content of timers with up to ?2 bytes.
	lockTimersSQL = `SELECT ` + timerColumns + `,
	IF(t.payload_size + t.headers_size <= ?2, t.payload, NULL), IF(t.payload_size + t.headers_size <= ?2, t.headers, NULL)` +
		namedTimers + lockFreeTimers

	// awaitTimerSQL waits for a quarter of a second. MySQL's lock timeout is at least a second.
	awaitTimerSQL = `/*M! SET STATEMENT max_statement_time = 0.25 FOR */ SELECT /*+ MAX_EXECUTION_TIME(250) */ 1
	FROM postrider_timer FORCE INDEX (PRIMARY)` + whereTimer + ` FOR UPDATE`

	// earlierTimersSQL lists the timers of the keys ?1, up to the due time ?2 and the time of scheduling ?3.
	earlierTimersSQL = `SELECT ` + timerColumns + ` FROM JSON_TABLE({utf8 ?1}, '$[*]' COLUMNS (name_key VARBINARY(2050) PATH '$')) AS j
	STRAIGHT_JOIN postrider_timer AS t FORCE INDEX (PRIMARY) ON t.message_key = unhex(j.name_key)
	WHERE t.retry_at IS NULL AND (t.due < {time ?2} OR t.due = {time ?2} AND t.created_at <= {time ?3})`
)

const (
	// contendedBudget is for how long a pass begins to wait for locked timers.
	contendedBudget = 250 * time.Millisecond
	// contendedEvery is the pause after that, so a long transaction delays other timers only a little.
	contendedEvery = 750 * time.Millisecond
)

// lockFiring returns errOtherFirer if another transaction is firing.
func lockFiring(ctx context.Context, tx *transaction) error {
	if !tx.mysql {
		return nil
	}
	err := tx.QueryRowContext(ctx, lockFiringSQL).Scan(new(int))
	if errors.Is(err, sql.ErrNoRows) {
		return errOtherFirer
	}
	return err
}

// awaitTimer locks a timer, if it exists. Database.TimedOut recognizes the error if it stays locked.
func awaitTimer(ctx context.Context, tx *transaction, name timers.Name) error {
	_, err := collect(ctx, tx, scanValue[int], awaitTimerSQL, name.Key, name.Topic, name.Type)
	return err
}

// lock returns the present rows of those timers that it could lock, and that are still due.
func (b *timerBatch) lock(ctx context.Context, tx *transaction, listed []timerRow) ([]timerRow, error) {
	if !tx.mysql || len(listed) == 0 {
		return listed, nil
	}
	locked, err := collect(ctx, tx, scanTimerContent, lockTimersSQL, namesJSON(listed), smallTimer)
	if err != nil {
		return nil, err
	}
	if b.tried == nil {
		b.tried = map[timers.Name]bool{}
	}
	// A timer that was replaced meanwhile can be in two lists.
	locked = slices.DeleteFunc(locked, func(t timerRow) bool { return b.tried[t.at.name] })
	for i := range locked {
		b.tried[locked[i].at.name] = true
	}
	for _, t := range listed {
		if !b.tried[t.at.name] {
			b.tried[t.at.name] = true
			b.skipped = append(b.skipped, t)
		}
	}
	return slices.DeleteFunc(locked, func(t timerRow) bool { return t.at.due > b.now }), nil
}

// addEarlier takes the timers that would otherwise be overtaken by a later one of their key. They are
// before the start of the list, or were committed after it was read.
func (b *timerBatch) addEarlier(ctx context.Context, tx *transaction) error {
	if !tx.mysql {
		return nil
	}
	for {
		missed, err := b.listEarlier(ctx, tx)
		if err != nil || len(missed) == 0 {
			return err
		}
		if err := b.take(ctx, tx, upToBytes(missed, passBytes)); err != nil {
			return err
		}
	}
}

// listEarlier returns the first untried timers that precede one of their key in the batch.
func (b *timerBatch) listEarlier(ctx context.Context, tx *transaction) (missed []timerRow, err error) {
	lastOfKey := map[string]position{}
	for i := range b.timers {
		lastOfKey[b.timers[i].Key] = b.timers[i].at
	}
	var keys []string
	for key := range lastOfKey {
		keys = append(keys, hex.EncodeToString([]byte(key)))
	}
	keepFirst := func() {
		slices.SortFunc(missed, func(a, b timerRow) int { return a.at.compare(b.at) })
		missed = missed[:min(len(missed), passRows)]
	}
	last := b.timers[len(b.timers)-1].at
	err = sqltx.EachRow(ctx, tx, earlierTimersSQL, []any{jsonList(keys), last.due, last.scheduled}, func(scan func(...any) error) error {
		var t timerRow
		if err := scanTimer(scan, &t); err != nil {
			return err
		}
		if !b.tried[t.at.name] && t.at.compare(lastOfKey[t.Key]) < 0 {
			missed = append(missed, t)
		}
		if len(missed) == 2*passRows {
			keepFirst()
		}
		return nil
	})
	keepFirst()
	return missed, err
}

// fireContended waits for the timers that a batch has skipped, and fires each in its own transaction.
// Otherwise one that transactions replace back to back would never fire. Such a timer was scheduled
// a moment ago, so the newest come first.
func (f *firer) fireContended(ctx context.Context, pass *timers.Pass, after *timerBatch) error {
	if len(after.skipped) == 0 || time.Since(f.awaited) < contendedEvery {
		return nil
	}
	defer func() { f.awaited = time.Now() }()
	slices.SortFunc(after.skipped, func(a, b timerRow) int { return b.CreatedAt.Compare(a.CreatedAt) })
	began := time.Now()
	for _, t := range after.skipped {
		b := &timerBatch{now: after.now}
		err := f.commit(ctx, pass, b, func(ctx context.Context, tx *transaction) error {
			if err := awaitTimer(ctx, tx, t.at.name); err != nil {
				return err
			}
			if err := lockFiring(ctx, tx); err != nil {
				return err
			}
			return b.take(ctx, tx, []timerRow{t})
		})
		if f.store.engine.TimedOut(err) {
			return nil
		}
		pass.More = pass.More || b.more
		if err != nil || b.more || time.Since(began) > contendedBudget {
			return err
		}
	}
	return nil
}
