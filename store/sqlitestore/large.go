package sqlitestore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
)

const largePayloadsSQL = `UPDATE sqlite_schema SET sql = replace(sql, 'length(payload) <= 16777216', 'length(payload) <= 67108864')
	WHERE type = 'table' AND name GLOB 'postrider_log_[0-9]*'`

// AllowLargePayloads lets the tables accept payloads of up to outbox.MaxLargePayload bytes. Call it
// after Migrate. It works in one transaction and copies no row, so applications and relays can keep
// running. A second call changes nothing. See also outbox.Writer.WithLargePayloads.
func AllowLargePayloads(ctx context.Context, db *sql.DB) error {
	// SQLite cannot alter a check. These are its own steps for a change that does not affect what is
	// stored: https://www.sqlite.org/lang_altertable.html#otheralter
	return inMigration(ctx, db, func(q querier) error {
		if err := checkUsable(ctx, q); err != nil {
			return err
		}
		var version int
		if err := q.QueryRowContext(ctx, "PRAGMA schema_version").Scan(&version); err != nil {
			return err
		}
		_, err := q.ExecContext(ctx, fmt.Sprintf("PRAGMA writable_schema = ON; %s; PRAGMA schema_version = %d", largePayloadsSQL, version+1))
		_, reset := q.ExecContext(context.WithoutCancel(ctx), "PRAGMA writable_schema = RESET")
		return errors.Join(err, reset)
	})
}
