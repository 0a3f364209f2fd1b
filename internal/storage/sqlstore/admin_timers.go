package sqlstore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/headers"
	"github.com/postrider/postrider/internal/storage/timers"
)

const (
	// overdueTimers have been able to fire since before ?1.
	overdueTimers = timersByDue + ` WHERE t.retry_at IS NULL AND t.due < {time ?1} AND t.created_at < {time ?1}`
	brokenTimers  = timersByDue + ` WHERE t.retry_at IS NOT NULL`

	countTimersSQL = `SELECT (SELECT count(*) FROM (SELECT 1` + timersByDue + ` LIMIT ?2) AS waiting),
	(SELECT count(*) FROM (SELECT 1` + overdueTimers + ` LIMIT ?2) AS overdue),
	(SELECT count(*) FROM (SELECT 1` + brokenTimers + ` LIMIT ?2) AS broken)`
	firstOverdueSQL = `SELECT ` + timerColumns + overdueTimers + inDueOrder + ` LIMIT 1`
	firstBrokenSQL  = `SELECT ` + timerColumns + brokenTimers + ` ORDER BY t.retry_at LIMIT 1`

	oneTimerSQL    = `SELECT ` + timerColumns + ` FROM postrider_timer AS t` + whereTimer
	namedTimersSQL = `SELECT ` + timerColumns + namedTimers
)

// lockedTimerPatience is how long Delete waits for locked timers. It outlasts the locks of a frozen relay.
const lockedTimerPatience = 8 * time.Second

// TimerTable lets operators read and delete timers. It implements admin.Store.
func (a *Admin) TimerTable() timers.Table[admin.Entry] { return timerTable{a} }

type timerTable struct{ *Admin }

var _ timers.Table[admin.Entry] = timerTable{}

func (t timerTable) Summary(ctx context.Context) (s timers.Summary, _ error) {
	err := t.read(ctx, func(tx *transaction) (err error) {
		var now int64
		if err := tx.QueryRowContext(ctx, "SELECT {now}").Scan(&now); err != nil {
			return err
		}
		before := now - timers.OverdueAfter.Microseconds()
		if err := tx.QueryRowContext(ctx, countTimersSQL, before, timers.CountLimit).Scan(&s.Waiting, &s.Overdue, &s.Broken); err != nil {
			return err
		}
		if s.Overdue > 0 {
			if s.Oldest, err = firstTimer(ctx, tx, firstOverdueSQL, before); err != nil {
				return err
			}
			s.Late = min(time.UnixMicro(now).Sub(s.Oldest.NotBefore), time.UnixMicro(now).Sub(s.Oldest.CreatedAt))
		}
		if s.Broken > 0 {
			s.FirstBroken, err = firstTimer(ctx, tx, firstBrokenSQL)
		}
		return err
	})
	if err != nil {
		return timers.Summary{}, timerError(t.database, "count the timers", err)
	}
	return s, nil
}

func firstTimer(ctx context.Context, tx *transaction, query string, args ...any) (*timers.Timer, error) {
	var row timerRow
	err := scanTimer(tx.QueryRowContext(ctx, query, args...).Scan, &row)
	return &row.Timer, err
}

func (t timerTable) Scan(ctx context.Context, q timers.Query) ([]timers.Timer, error) {
	from, args := selectTimers(q)
	var rows []timerRow
	err := t.read(ctx, func(tx *transaction) (err error) {
		rows, err = collect(ctx, tx, scanTimer, `SELECT `+timerColumns+from, append(args, q.Limit)...)
		if err != nil || !q.Payloads || len(rows) == 0 {
			return err
		}
		limit := len(upToBytes(rows, passBytes))
		rows, err = collect(ctx, tx, scanTimerContent, `SELECT `+timerColumns+`, t.payload, t.headers`+from, append(args, limit)...)
		return err
	})
	if err != nil {
		return nil, timerError(t.database, "read timers", err)
	}
	list := make([]timers.Timer, len(rows))
	for i, row := range rows {
		list[i] = row.Timer
		if q.Payloads {
			list[i].Payload = row.payload
			list[i].Headers, _ = headers.Parse(string(row.headers)) // an operator must still see a damaged timer
		}
	}
	return list, nil
}

// selectTimers returns a query from its FROM on. The limit must be added to the arguments.
func selectTimers(q timers.Query) (from string, args []any) {
	from = ` FROM postrider_timer AS t {index PRIMARY} WHERE TRUE`
	where := func(condition string, values ...any) {
		from, args = from+` AND `+condition, append(args, values...)
	}
	if q.Key != nil {
		where(`t.message_key = ?`, *q.Key)
	}
	if q.KeyPrefix != "" {
		lowest := q.KeyPrefix
		if q.After != nil {
			lowest = max(lowest, q.After.Key) // SQLite seeks by only one lower bound
		}
		where(`t.message_key >= ? AND t.message_key < ?`, lowest, q.KeyPrefix+"\xff") // no text has this byte
	}
	if after := q.After; after != nil {
		where(`t.message_key >= ? AND (t.message_key > ? OR t.topic > ? OR t.topic = ? AND t.type > ?)`,
			after.Key, after.Key, after.Topic, after.Topic, after.Type)
	}
	if len(q.IDs) > 0 {
		where(`t.id IN (SELECT unhex(replace(value, '-', '')) FROM {texts ?} AS j)`, jsonList(q.IDs))
	}
	return from + ` ORDER BY t.message_key, t.topic, t.type LIMIT ?`, args
}

// lockedTimer is the error of a transaction that has met a locked timer.
type lockedTimer struct{ name timers.Name }

func (l lockedTimer) Error() string {
	return fmt.Sprintf("an open transaction keeps a timer of topic %q locked: try again when it has ended", l.name.Topic)
}

func (t timerTable) Delete(ctx context.Context, list []timers.Timer, entry *admin.Entry) ([]timers.Name, error) {
	if len(list) == 0 {
		return nil, nil
	}
	var awaited *timers.Name
	for end := time.Now().Add(lockedTimerPatience); ; {
		deleted, err := t.tryDelete(ctx, list, entry, awaited)
		if locked, ok := errors.AsType[lockedTimer](err); ok && time.Now().Before(end) {
			awaited = &locked.name
			continue
		}
		if err != nil {
			return nil, timerError(t.database, "delete timers", err)
		}
		return deleted, nil
	}
}

// tryDelete waits only for the awaited timer, which may be nil. If another is locked, it changes nothing.
func (t timerTable) tryDelete(ctx context.Context, list []timers.Timer, entry *admin.Entry, awaited *timers.Name) (deleted []timers.Name, _ error) {
	err := t.audited(ctx, entry, func(tx *transaction, written *admin.Entry) error {
		if awaited != nil {
			if err := awaitTimer(ctx, tx, *awaited); t.database.TimedOut(err) {
				return lockedTimer{*awaited}
			} else if err != nil {
				return err
			}
		}
		found, err := lockUnchanged(ctx, tx, list)
		if err != nil || len(found) == 0 {
			return err
		}
		if err := deleteTimers(ctx, tx, found); err != nil {
			return err
		}
		for i := range found {
			deleted = append(deleted, found[i].Name())
		}
		return recordEntry(ctx, tx, written, int64(len(found)))
	})
	return deleted, err
}

// lockUnchanged locks and returns the timers that still have their name and ID. The error is a
// lockedTimer if another transaction holds one.
func lockUnchanged(ctx context.Context, tx *transaction, list []timers.Timer) (found []timerRow, err error) {
	type identity struct {
		name timers.Name
		id   uuid.UUID
	}
	wanted, isNamed := map[identity]bool{}, map[timers.Name]bool{}
	var named []timerRow
	for _, t := range list {
		wanted[identity{t.Name(), t.ID}] = true
		if !isNamed[t.Name()] {
			isNamed[t.Name()] = true
			named = append(named, timerRow{Timer: t})
		}
	}
	changed := func(t timerRow) bool { return !wanted[identity{t.at.name, t.ID}] }
	if !tx.mysql {
		for _, t := range named {
			rows, err := collect(ctx, tx, scanTimer, oneTimerSQL, t.Key, t.Topic, t.Type)
			if err != nil {
				return nil, err
			}
			found = append(found, rows...)
		}
		return slices.DeleteFunc(found, changed), nil
	}

	names := namesJSON(named)
	if found, err = collect(ctx, tx, scanTimer, namedTimersSQL+lockFreeTimers, names); err != nil {
		return nil, err
	}
	present, err := collect(ctx, tx, scanTimer, namedTimersSQL, names)
	if err != nil {
		return nil, err
	}
	locked := map[timers.Name]bool{}
	for i := range found {
		locked[found[i].at.name] = true
	}
	for _, t := range present {
		if !locked[t.at.name] && !changed(t) {
			return nil, lockedTimer{t.at.name}
		}
	}
	return slices.DeleteFunc(found, changed), nil
}
