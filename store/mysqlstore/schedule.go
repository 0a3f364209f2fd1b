package mysqlstore

import (
	"context"
	"database/sql"
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/outbox"
)

var (
	_ outbox.Scheduler[*sql.Tx]      = SQL{}
	_ outbox.Scheduler[outbox.SQLTx] = AnySQL{}
)

// These are the statements of docs/reference/mysql-sql.md. %s is the condition of insertGuarded.
const (
	// lockIfPresent ends an INSERT. It locks only the timer's row, whereas an UPDATE or DELETE that finds no
	// row locks a gap at REPEATABLE READ. It cannot replace the payload, because MariaDB would require
	// the privilege to read that.
	lockIfPresent = ` ON DUPLICATE KEY UPDATE changes = changes + 1`
	whereName     = ` WHERE message_key = ? AND topic = ? AND type = ?`

	insertTimerSQL = `INSERT INTO postrider_timer (message_key, topic, type, id, payload, content_type, headers, not_before, expires, latest)
	VALUES (?, ?, ?, IF(%s, UNHEX(?), ''), ?, ?, ?, ?, ?, ?)` + lockIfPresent
	replaceTimerSQL = `UPDATE postrider_timer SET id = UNHEX(?), payload = ?, content_type = ?, headers = ?, not_before = ?, expires = ?,
	latest = IF(latest IS NULL OR latest > ?, ?, latest), created_at = UTC_TIMESTAMP(6), retry_at = NULL` + whereName

	insertPlaceholderSQL = `INSERT INTO postrider_timer (message_key, topic, type, id, payload, not_before)
	VALUES (?, ?, ?, IF(%s, UNHEX(REPEAT('0', 32)), ''), '', '9999-12-31')` + lockIfPresent
	cancelTimerSQL = `DELETE FROM postrider_timer` + whereName
)

// Schedule creates or replaces a timer; see AnySQL.Schedule.
func (SQL) Schedule(ctx context.Context, tx *sql.Tx, timer outbox.Timer) error {
	return AnySQL{}.Schedule(ctx, tx, timer)
}

// Cancel deletes a timer; see AnySQL.Cancel.
func (SQL) Cancel(ctx context.Context, tx *sql.Tx, topic, key, eventType string) (bool, error) {
	return AnySQL{}.Cancel(ctx, tx, topic, key, eventType)
}

// Schedule creates or replaces a timer, and locks it until tx ends. Its errors are those of Insert.
// It implements outbox.Scheduler.
func (AnySQL) Schedule(ctx context.Context, tx outbox.SQLTx, timer outbox.Timer) error {
	tx, err := sqltx.Unprepared(tx)
	if err != nil {
		return explainWrite(err)
	}
	headers, payload := contentArgs(&timer.Message)
	latest := datetimeArg(timer.Latest)
	values := []any{
		hex.EncodeToString(timer.ID[:]), payload, []byte(timer.ContentType), headers,
		datetimeArg(timer.NotBefore), datetimeArg(timer.Expires), latest,
	}
	name := nameArgs(timer.Key, timer.Topic, timer.Type)
	existed, err := insertOrLock(ctx, tx, insertTimerSQL, slices.Concat(name, values))
	if err == nil && existed {
		_, err = tx.ExecContext(ctx, replaceTimerSQL, slices.Concat(values, []any{latest}, name)...)
	}
	return explainTimerWrite(explainPacket(err, len(payload)+len(headers)))
}

// Cancel deletes a timer, and reports whether one was waiting. It locks the timer's name until tx ends.
// Its errors are those of Insert. It implements outbox.Scheduler.
func (AnySQL) Cancel(ctx context.Context, tx outbox.SQLTx, topic, key, eventType string) (bool, error) {
	tx, err := sqltx.Unprepared(tx)
	if err != nil {
		return false, explainWrite(err)
	}
	name := nameArgs(key, topic, eventType)
	existed, err := insertOrLock(ctx, tx, insertPlaceholderSQL, name)
	if err == nil {
		_, err = tx.ExecContext(ctx, cancelTimerSQL, name...)
	}
	return existed && err == nil, explainTimerWrite(err)
}

// insertOrLock runs a statement that ends with lockIfPresent, and reports whether the row existed.
// An updated row counts twice: https://dev.mysql.com/doc/refman/8.4/en/insert-on-duplicate.html
func insertOrLock(ctx context.Context, tx outbox.SQLTx, statement string, args []any) (existed bool, err error) {
	var affected int64
	err = insertGuarded(ctx, tx, func(condition string) error {
		result, err := tx.ExecContext(ctx, fmt.Sprintf(statement, condition), args...)
		if err == nil {
			affected, err = result.RowsAffected()
		}
		return err
	})
	return affected == 2, err
}

// nameArgs returns bytes, so the connection's character set does not matter.
func nameArgs(key, topic, eventType string) []any {
	return []any{[]byte(key), []byte(topic), []byte(eventType)}
}

// explainTimerWrite is explainWrite for timers. The server checks privileges before it looks for the
// table, so a user with the roles gets the same error before the migration as after one without grants.
func explainTimerWrite(err error) error {
	switch {
	case hasCode(err, codeNoTable):
		return fmt.Errorf("mysqlstore: timers need the table postrider_timer: %w: %w", ErrNoTables, err)
	case hasCode(err, codeTableDenied, codeColumnDenied):
		return fmt.Errorf("mysqlstore: timers need the table postrider_timer and privileges on it: "+
			"run 'postrider migrate up', and then the script of 'postrider migrate print --roles': %w", err)
	}
	return explainWrite(err)
}
