package sqlitestore

import (
	"context"
	"database/sql"
	"fmt"
	"strings"

	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/outbox"
)

var (
	_ outbox.Scheduler[*sql.Tx]      = SQL{}
	_ outbox.Scheduler[outbox.SQLTx] = AnySQL{}
)

const (
	whereNameSQL = ` WHERE message_key = ?1 AND topic = ?2 AND type = ?3`

	// scheduleSQL takes the due time as ?4, and the new limit as ?5. The aggregate min ignores NULL.
	scheduleSQL = `REPLACE INTO postrider_timer (message_key, topic, type, due, latest, id, payload, content_type, headers, expires)
	SELECT ?1, ?2, ?3, min(?4, coalesce(latest, ?4)), latest, ?6, ?7, ?8, ?9, ?10
	FROM (SELECT min(latest) AS latest FROM (SELECT ?5 AS latest UNION ALL SELECT latest FROM postrider_timer` + whereNameSQL + `))`

	cancelSQL = `DELETE FROM postrider_timer` + whereNameSQL
)

// Schedule creates or replaces a timer. It implements outbox.Scheduler.
func (SQL) Schedule(ctx context.Context, tx *sql.Tx, timer outbox.Timer) error {
	return AnySQL{}.Schedule(ctx, tx, timer)
}

// Cancel deletes a timer, and reports whether one was waiting. It implements outbox.Scheduler.
func (SQL) Cancel(ctx context.Context, tx *sql.Tx, topic, key, eventType string) (bool, error) {
	return AnySQL{}.Cancel(ctx, tx, topic, key, eventType)
}

// Schedule creates or replaces a timer. It has the same requirements for tx as Insert.
func (AnySQL) Schedule(ctx context.Context, tx outbox.SQLTx, timer outbox.Timer) error {
	headers, err := encodeHeaders(timer.Headers)
	if err != nil {
		return fmt.Errorf("sqlitestore: %w", err)
	}
	payload := timer.Payload
	if payload == nil {
		payload = []byte{}
	}
	_, err = changeTimer(ctx, tx, scheduleSQL, timer.Key, timer.Topic, timer.Type, micros(timer.NotBefore), micros(timer.Latest),
		timer.ID[:], payload, timer.ContentType, headers, micros(timer.Expires))
	return err
}

// Cancel deletes a timer, and reports whether one was waiting. It has the same requirements for tx
// as Insert.
func (AnySQL) Cancel(ctx context.Context, tx outbox.SQLTx, topic, key, eventType string) (bool, error) {
	deleted, err := changeTimer(ctx, tx, cancelSQL, key, topic, eventType)
	return deleted > 0, err
}

// changeTimer runs a statement, and returns the number of changed rows.
func changeTimer(ctx context.Context, tx outbox.SQLTx, statement string, args ...any) (int64, error) {
	tx, err := sqltx.Plain(tx)
	if err != nil {
		return 0, fmt.Errorf("sqlitestore: %w", err)
	}
	reader, ok := tx.(sqltx.Querier)
	if !ok {
		return 0, fmt.Errorf("sqlitestore: cannot check the SQLite library: add the method QueryContext of *sql.Tx to %T", tx)
	}
	if err := checkLibrary(ctx, reader); err != nil {
		return 0, fmt.Errorf("sqlitestore: %w", err)
	}
	result, err := tx.ExecContext(ctx, statement, args...)
	if err == nil {
		return result.RowsAffected()
	}
	if strings.Contains(err.Error(), "no such table: postrider_timer") { // SQLite has no code for it
		return 0, fmt.Errorf("sqlitestore: timers need the table postrider_timer: %w: %w", ErrNoTables, err)
	}
	return 0, fmt.Errorf("sqlitestore: %w", err)
}
