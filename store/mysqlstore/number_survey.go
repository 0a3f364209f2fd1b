package mysqlstore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/postrider/postrider/internal/storage/sqltx"
)

// window is the part of postrider_outbox that can have rows, now or later. Reading only that part
// skips the deleted rows that an old snapshot keeps. A nil window is the whole table.
type window struct {
	origin  int64   // it holds for no other
	from    int64   // all arrivals from this one on
	singles []int64 // lower arrivals, ascending
}

// oldestSQL selects columns of the oldest rows. It is one statement, and so has one snapshot. Then it
// shows no message without those that were committed before that message was enqueued.
func (w *window) oldestSQL(columns string, limit int64) string {
	const table = `postrider_outbox AS o FORCE INDEX (PRIMARY)`
	if w == nil {
		return fmt.Sprintf(`SELECT %s FROM `+table+` ORDER BY arrival LIMIT %d`, columns, limit)
	}
	// Singles are looked up one by one, because a range scan runs past its end until it meets a visible
	// row. Without a column outside the key, MySQL may scan the whole index.
	return fmt.Sprintf(`SELECT %s FROM (
		(SELECT o.arrival AS listed, o.created_at AS outside_key`+listedSQL+`)
		UNION ALL (SELECT arrival, created_at FROM `+table+` WHERE arrival >= %d ORDER BY arrival LIMIT %d)
		ORDER BY listed LIMIT %[4]d) AS w STRAIGHT_JOIN `+table+` ON arrival = listed ORDER BY listed`,
		columns, listArrivals(w.singles), w.from, limit)
}

// readWindow is readResults for statements that depend on the window. After a restart or a failover,
// it forgets the window and reads the whole table.
func (n *sequencer) readWindow(ctx context.Context, q sqltx.Querier, statements func(*window) string, readers ...rowReader) error {
	if w := n.window.Load(); w != nil {
		if err := n.readAt(ctx, q, w.origin, statements(w), readers...); !errors.Is(err, errOtherOrigin) {
			return err
		}
		n.window.CompareAndSwap(w, nil)
	}
	return readResults(ctx, q, statements(nil), readers...)
}

// readAt is readResults on one origin. On any other, it calls no reader.
func (n *sequencer) readAt(ctx context.Context, q sqltx.Querier, wanted int64, statements string, readers ...rowReader) error {
	check := func(rows *sql.Rows) error {
		var identity string
		if err := rows.Scan(&identity); err != nil {
			return err
		}
		if origin, err := n.origins.of(identity); err != nil || origin == wanted {
			return err
		}
		return errOtherOrigin
	}
	return readResults(ctx, q, `SELECT `+identitySQL+`;`+statements, append([]rowReader{check}, readers...)...)
}

// untilDeadline makes the server end a SELECT within a second after the deadline of ctx. The server
// does not notice that a client has given up.
func untilDeadline(ctx context.Context, query string) string {
	if end, ok := ctx.Deadline(); ok {
		return withTimeLimit(query, min(max(time.Until(end), 0), 24*time.Hour).Truncate(time.Second)+time.Second)
	}
	return query
}

// withTimeLimit limits a SELECT. Each server takes the other's syntax for a comment.
func withTimeLimit(query string, limit time.Duration) string {
	return fmt.Sprintf(`/*M! SET STATEMENT max_statement_time = %.3f FOR */ SELECT /*+ MAX_EXECUTION_TIME(%d) */%s`,
		limit.Seconds(), limit.Milliseconds(), query[len("SELECT"):])
}

// A survey computes the sequencer's window. These steps prove that no row can appear outside it:
//
//  1. Read the table's AUTO_INCREMENT value. Later statements draw higher arrivals.
//  2. See In_use = 0 in SHOW OPEN TABLES. No statement is running, so each lower arrival has its row or never
//     gets one.
//  3. List the old window at READ UNCOMMITTED. That finds the rows of open and prepared transactions.
//  4. List it at READ COMMITTED. That finds the rows whose deletion may still be rolled back.
//
// The window does not advance while statements follow each other without a break, or past the 256th uncommitted
// row. It is forgotten after a restart of the server, a failover or TRUNCATE, and when scans are cheap again.
// Until then, a row with an explicit, lower arrival is missed.

const (
	surveyInterval = time.Second
	// cheapScan is how long the server may search for the oldest row before a window pays.
	cheapScan = 2 * time.Millisecond
	// maxSingles limits the lookups of each poll.
	maxSingles = 255
	// counterMargin is how many steps of AUTO_INCREMENT stay in the window. InnoDB may take its last
	// step back when auto_increment_increment shrinks.
	counterMargin = 128
	// unusedAttempts is how often a survey looks for a moment at which no statement uses the table.
	unusedAttempts = 8
)

// surveyor decides when to survey. It runs between passes.
type surveyor struct {
	*sequencer
	due   time.Time
	extra time.Duration // added to passTimeout, since the first survey reads all deleted rows
}

// step surveys if that is due. It drops errors: passes are correct without it, and report their own.
func (s *surveyor) step(ctx context.Context, lastPass time.Duration) {
	began := time.Now()
	if began.Before(s.due) || lastPass < cheapScan && s.window.Load() == nil {
		return
	}
	needed, err := s.needsWindow(ctx)
	if needed {
		bounded, cancel := context.WithTimeout(ctx, passTimeout+s.extra)
		defer cancel()
		if err = s.survey(bounded); bounded.Err() != nil {
			s.extra += passTimeout + s.extra
		} else if s.window.Load() != nil {
			s.extra = 0
		}
	}
	if s.due = time.Now().Add(surveyInterval); err != nil {
		s.due = s.due.Add(3 * time.Since(began))
	}
}

// needsWindow reports whether reading the table from its start is slow. If not, it forgets the window.
func (n *sequencer) needsWindow(ctx context.Context) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, passTimeout)
	defer cancel()
	oldest, slow, err := n.probeScan(ctx, cheapScan)
	if err != nil || slow {
		return slow, err
	}
	if w := n.window.Load(); w != nil && slices.Contains(w.singles, oldest) {
		return true, nil // the deleted rows may follow it
	}
	n.window.Store(nil)
	return false, nil
}

// probeScan searches the whole table for its oldest row, for a limited time. oldest is 0 without a row.
func (n *sequencer) probeScan(ctx context.Context, limit time.Duration) (oldest int64, slow bool, err error) {
	const mariaDBTimeout, mySQLTimeout = 1969, 3024
	var whole *window
	err = readResults(ctx, n.db, withTimeLimit(whole.oldestSQL("arrival", 1), limit), scanInto(&oldest))
	if hasCode(err, mariaDBTimeout, mySQLTimeout) {
		return 0, true, nil
	}
	return oldest, false, err
}

// survey narrows the window, unless statements use the table all the time. It locks nothing.
func (n *sequencer) survey(ctx context.Context) error {
	table, err := n.describeOutbox(ctx)
	if err != nil || table.readOnly { // a replica gets arrivals that another server has drawn
		return err
	}
	old := n.window.Load()
	next := &window{origin: table.origin, from: table.nextArrival - counterMargin*table.increment}
	if next.from <= 0 || old != nil && old.from == next.from && len(old.singles) == 0 {
		return nil
	}
	// A running INSERT may have drawn an arrival that has no row yet.
	if unused, err := n.seenUnused(ctx, table); err != nil || !unused {
		return err
	}
	arrivals, err := n.possibleArrivals(ctx, table.origin, old)
	if err != nil {
		return err
	}
	if len(arrivals) > maxSingles {
		next.from = min(next.from, arrivals[maxSingles])
	}
	below, _ := slices.BinarySearch(arrivals, next.from)
	next.singles = arrivals[:below]
	n.window.CompareAndSwap(old, next)
	return nil
}

// outboxTable describes postrider_outbox on one origin.
type outboxTable struct {
	origin, nextArrival, increment int64
	database                       string
	readOnly                       bool
}

var autoIncrementOption = regexp.MustCompile(`(?m)^\).*? AUTO_INCREMENT=(\d+)`)

// describeOutbox also forgets a window of another origin, or from before a TRUNCATE.
// It does not ask information_schema, where MySQL caches AUTO_INCREMENT.
func (n *sequencer) describeOutbox(ctx context.Context) (t outboxTable, err error) {
	w := n.window.Load()
	var identity, name, definition string
	err = readResults(ctx, n.db, `SELECT `+identitySQL+`, database(), @@auto_increment_increment, `+readOnlySQL+`; SHOW CREATE TABLE postrider_outbox`,
		scanInto(&identity, &t.database, &t.increment, &t.readOnly), scanInto(&name, &definition))
	if err != nil {
		return t, err
	}
	if option := autoIncrementOption.FindStringSubmatch(definition); option != nil {
		t.nextArrival, _ = strconv.ParseInt(option[1], 10, 64) // an overflow gives the highest value
	}
	t.origin, err = n.origins.of(identity)
	if w != nil && (w.origin != t.origin || w.from > t.nextArrival || t.readOnly) {
		n.window.CompareAndSwap(w, nil)
	}
	return t, err
}

// seenUnused reports whether it saw a moment at which no statement had the table open. A transaction
// does not count between its statements.
func (n *sequencer) seenUnused(ctx context.Context, t outboxTable) (bool, error) {
	query := "SHOW OPEN TABLES FROM `" + strings.ReplaceAll(t.database, "`", "``") + "` LIKE 'postrider_outbox'"
	for range unusedAttempts {
		var listed, used bool
		err := n.readAt(ctx, n.db, t.origin, query, func(rows *sql.Rows) error {
			var database, name string
			var users, nameLocked int
			err := rows.Scan(&database, &name, &users, &nameLocked)
			listed, used = true, used || users > 0
			return err
		})
		if err != nil || listed && !used {
			return err == nil, err
		}
	}
	return false, nil
}

// possibleArrivals returns the oldest rows of a window that are visible or may become so, ascending.
// The first maxSingles+1 have none missing between them.
//
// The first read shows uncommitted INSERTs. The second shows rows whose DELETE may be rolled back.
func (n *sequencer) possibleArrivals(ctx context.Context, origin int64, w *window) (arrivals []int64, err error) {
	conn, err := n.db.Conn(ctx)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	list := untilDeadline(ctx, w.oldestSQL("arrival", maxSingles+1))
	collect := func(rows *sql.Rows) error {
		arrivals = append(arrivals, 0)
		return rows.Scan(&arrivals[len(arrivals)-1])
	}
	err = n.readAt(ctx, conn, origin, `SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED; START TRANSACTION READ ONLY;`+list+`; COMMIT;`+list, collect, collect)
	if err != nil {
		sqltx.Discard(conn) // it may still read uncommitted rows
		return nil, err
	}
	slices.Sort(arrivals)
	return slices.Compact(arrivals), nil
}
