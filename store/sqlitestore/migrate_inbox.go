package sqlitestore

import (
	"context"
	"database/sql"
	"fmt"
	"regexp"
	"strings"
)

// inboxStatements finds the inbox's table and index in the first migration.
var inboxStatements = regexp.MustCompile(`CREATE TABLE postrider_inbox \([^;]+;\s+CREATE INDEX postrider_inbox_handled [^;]+;`)

var ifNotExists = strings.NewReplacer("CREATE TABLE", "CREATE TABLE IF NOT EXISTS", "CREATE INDEX", "CREATE INDEX IF NOT EXISTS")

// withOptionalInbox makes a migration skip the inbox if MigrateInbox has created it. The file
// cannot say so, because it is released.
func withOptionalInbox(text string) string {
	return inboxStatements.ReplaceAllStringFunc(text, ifNotExists.Replace)
}

const lacksInboxSQL = `SELECT count(*) = 0 FROM sqlite_schema WHERE type = 'table' AND name = 'postrider_inbox'`

// MigrateInbox creates only the inbox's table. It is for the database of a consumer that enqueues
// nothing. created is false if the table already existed. A later Migrate adds the other tables and
// keeps the inbox's records.
//
// Like Migrate, it works in one transaction, and several processes may call it at once.
func MigrateInbox(ctx context.Context, db *sql.DB) (created bool, err error) {
	h, err := knownMigrations()
	if err != nil {
		return false, fmt.Errorf("sqlitestore: %w", err)
	}
	err = inMigration(ctx, db, func(q querier) error {
		if err := q.QueryRowContext(ctx, lacksInboxSQL).Scan(&created); err != nil || !created {
			return err
		}
		_, err := q.ExecContext(ctx, inboxStatements.FindString(h.steps[0].Once))
		return err
	})
	return created && err == nil, err
}
