package postgres

import (
	"context"
	"errors"
	"regexp"
	"time"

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

// MigrateInbox creates only the inbox. pgstore.MigrateInbox documents it.
func MigrateInbox(ctx context.Context, db DB, opts Options) (created bool, err error) {
	if opts.Shards != 0 {
		return false, errors.New("shards: an inbox has none, so leave Options.Shards at 0")
	}
	h, err := knownMigrations()
	if err != nil {
		return false, err
	}
	applied, err := retryMigration(ctx, db, opts, time.Now(), nothingChanged, h.attemptInbox)
	return len(applied) > 0, err
}

// inbox returns the parts of the migrations that create the inbox's table, and its functions.
func (h history) inbox() history {
	return history{
		{name: "inbox", text: h[0].text.Lookup("inbox")},
		{name: "inbox functions", text: h[7].text.Lookup("inbox functions")},
		{name: "inbox retention", text: h[22].text.Lookup("inbox retention")},
	}
}

func (h history) attemptInbox(ctx context.Context, tx pgx.Tx, opts Options) (applied []string, err error) {
	if applied, err = h.createInbox(ctx, tx, opts); err != nil {
		return nil, err
	}
	return applied, h.upgradeInbox(ctx, tx, opts.Schema)
}

// upgradeInbox replaces an inbox_forget that takes any retention, if the role may do so.
func (h history) upgradeInbox(ctx context.Context, tx pgx.Tx, schema Schema) error {
	var oid uint32
	if err := tx.QueryRow(ctx, replaceableForgetSQL, schema.Quoted()).Scan(&oid); err != nil || oid == 0 {
		return err
	}
	functions, err := h.inbox().functions(schema, 0)
	if err != nil {
		return err
	}
	return functions["inbox_forget(text, interval)"].restore(ctx, tx, oid)
}

func (h history) createInbox(ctx context.Context, tx pgx.Tx, opts Options) (applied []string, err error) {
	if _, _, err := h.beginAttempt(ctx, tx, opts.Schema); err != nil && !errors.Is(err, errNoVersion) {
		return nil, err
	}
	if _, err := tx.Exec(ctx, becomeOwnerSQL, opts.Schema.Table("inbox_handled")); err != nil {
		return nil, err
	}
	var hasTable, addFunctions bool
	if err := tx.QueryRow(ctx, inboxPartsSQL, opts.Schema.Table("inbox_handled"), opts.Schema.Table("inbox_record"), opts.Schema.Quoted()).Scan(&hasTable, &addFunctions); err != nil {
		return nil, err
	}
	table, functions := h.inbox()[0], h.inbox()[1]
	if hasTable && !addFunctions {
		return nil, nil
	}
	if hasTable {
		return nil, functions.run(ctx, tx, opts.Schema, 0)
	}
	if err := ensureSchema(ctx, tx, opts.Schema); err != nil {
		return nil, err
	}
	if err := table.run(ctx, tx, opts.Schema, 0); err != nil {
		return nil, err
	}
	return []string{table.name}, functions.run(ctx, tx, opts.Schema, 0)
}

// inboxPartsSQL reads whether the table exists, and whether the functions are missing and may be created.
const inboxPartsSQL = `SELECT to_regclass($1) IS NOT NULL, to_regproc($2) IS NULL AND has_schema_privilege(to_regnamespace($3), 'CREATE') IS TRUE`

const (
	// forgetsTooSoonSQL is true in pg_proc for the inbox_forget of version 8.
	forgetsTooSoonSQL = `proname = 'inbox_forget' AND strpos(prosrc, 'older_than is negative') > 0`
	// replaceableForgetSQL is the oid of that function in the quoted schema $1, or 0 if it is absent or another role's.
	replaceableForgetSQL = `SELECT coalesce(max(oid), 0) FROM pg_proc WHERE pronamespace = to_regnamespace($1) AND ` + forgetsTooSoonSQL +
		` AND pg_has_role(proowner, 'USAGE') AND has_schema_privilege(pronamespace, 'CREATE')`
)
