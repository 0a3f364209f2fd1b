package mysqlstore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"github.com/postrider/postrider/internal/db/sqltx"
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
func (n *numberer) readWindow(ctx context.Context, q sqltx.Querier, statements func(*window) string, readers ...rowReader) error {
	if w := n.window.Load(); w != nil {
		if err := n.readAt(ctx, q, w.origin, statements(w), readers...); !errors.Is(err, errOtherOrigin) {
			return err
		}
		n.window.CompareAndSwap(w, nil)
	}
	return readResults(ctx, q, statements(nil), readers...)
}

// readAt is readResults on one origin. On any other, it calls no reader.
func (n *numberer) readAt(ctx context.Context, q sqltx.Querier, wanted int64, statements string, readers ...rowReader) error {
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
