package pgstore

import (
	"context"
	"errors"
	"regexp"

	"github.com/jackc/pgx/v5"
)

// inboxStatements finds the inbox's table and index in the first migration.
var inboxStatements = regexp.MustCompile(`CREATE TABLE \S+\.inbox \([^;]+;\s+CREATE INDEX inbox_handled [^;]+;`)

// withOptionalInbox makes a migration skip the inbox if MigrateInbox has created it. The file
// cannot say so, because it is released. The index shows that the table is ours: an application's
// own table with the name inbox still stops the migration.
//
// The statements also become the template "inbox", which MigrateInbox runs.
func withOptionalInbox(text string) string {
	return inboxStatements.ReplaceAllStringFunc(text, func(statements string) string {
		return "DO $inbox$ BEGIN IF pg_catalog.to_regclass('{{.SchemaLiteral}}.inbox_handled') IS NULL THEN\n" +
			`{{block "inbox" .}}` + statements + "{{end}}\nEND IF; END $inbox$;"
	})
}

// MigrateInbox creates only the inbox's table, and its schema if that is missing. It is for the
// database of a consumer that enqueues nothing. created is false if the table was there already.
// A later Migrate adds the other tables and keeps the inbox's records.
//
// Like Migrate, it works in one transaction, and several processes may call it at once.
// Options.Shards must be 0.
func MigrateInbox(ctx context.Context, db DB, opts Options) (created bool, err error) {
	if opts.Shards != 0 {
		return false, errors.New("shards: an inbox has none, so leave Options.Shards at 0")
	}
	h, err := knownMigrations()
	if err != nil {
		return false, err
	}
	applied, err := retryMigration(ctx, db, opts, h.attemptInbox)
	return len(applied) > 0, err
}

func (h history) attemptInbox(ctx context.Context, tx pgx.Tx, opts Options) (applied []string, err error) {
	if _, _, err := h.beginAttempt(ctx, tx, opts.Schema); err != nil {
		return nil, err
	}
	var exists bool
	if err := tx.QueryRow(ctx, `SELECT to_regclass($1) IS NOT NULL`, opts.Schema.Table("inbox_handled")).Scan(&exists); err != nil || exists {
		return nil, err
	}
	if err := ensureSchema(ctx, tx, opts.Schema); err != nil {
		return nil, err
	}
	step := migration{name: "inbox", text: h[0].text.Lookup("inbox")}
	sql, err := step.sql(opts.Schema, 0)
	if err != nil {
		return nil, err
	}
	_, err = tx.Exec(ctx, sql, pgx.QueryExecModeSimpleProtocol)
	return []string{step.name}, err
}
