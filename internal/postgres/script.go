package postgres

import (
	"cmp"
	_ "embed"
	"fmt"
	"strconv"
	"strings"
	"text/template"

	"github.com/postrider/postrider/internal/postgres/pgtx"
)

// scriptTemplate is the one statement that applies migrations. Migrate runs it, Script prints it,
// and the packages for Node.js and Python ship it.
//
//go:embed script.sql
var scriptTemplate string

// Script returns the SQL of the migrations. pgstore.Script documents it.
func Script(opts Options) (string, error) {
	if err := opts.validate(); err != nil {
		return "", err
	}
	h, err := knownMigrations()
	if err != nil {
		return "", err
	}
	if opts.From < 0 || opts.From > len(h) {
		return "", fmt.Errorf("from: the tables have no version %d, only 1 to %d", opts.From, len(h))
	}
	if opts.From == len(h) {
		return fmt.Sprintf("-- The tables have the latest version (%d): there is nothing to do.\n", opts.From), nil
	}
	script, err := h.script(opts, opts.NoTransaction)
	if err != nil || opts.NoTransaction {
		return script, err
	}
	return opts.begin() + script + opts.end() + installScript(opts), nil
}

// scriptInput is what differs between the uses of scriptTemplate. Its strings are SQL expressions.
type scriptInput struct {
	schema       string
	wantedShards string // "0" if the user has not chosen
	shards       int    // that the steps are written for; 0 if they fit any number
	from         int
	attempts     int // to get the tables' locks
	inboxOnly    bool
	alone        bool // no other transaction follows, so this one also adds the triggers
	step         func(migration) (string, error)
}

// script returns the statement for one schema and number of shards.
func (h history) script(opts Options, alone bool) (string, error) {
	shards := cmp.Or(opts.Shards, DefaultShards)
	return h.render(scriptInput{
		schema: quoteForTools(opts.Schema.Name()), wantedShards: strconv.Itoa(opts.Shards), shards: shards, from: opts.From, attempts: 1, alone: alone,
		step: func(m migration) (string, error) {
			sql, err := m.sql(opts.Schema, shards)
			return quoteForTools("\n" + sql), err
		},
	})
}

func (h history) render(in scriptInput) (string, error) {
	migrations, anchor := h[in.from:], "meta"
	if in.inboxOnly {
		migrations, anchor = h.inbox(), "inbox_handled"
	}
	var steps []map[string]any
	for i, m := range migrations {
		sql, err := in.step(m)
		if err != nil {
			return "", err
		}
		steps = append(steps, map[string]any{"Name": m.name, "Number": in.from + i + 1, "SQL": sql})
	}
	t, err := parseTemplate("script", scriptTemplate, template.FuncMap{"quote": quoteForTools})
	if err != nil {
		return "", err
	}
	tables, functions := expectedObjects(0)
	names := "'" + strings.Join(functions, "', '") + "'"
	return fillTemplate(t, map[string]any{
		"Schema": in.schema, "Shards": in.shards, "WantedShards": in.wantedShards, "DefaultShards": DefaultShards,
		"From": in.from, "Latest": len(h), "CompatibleFrom": h.compatibleFrom(len(h)), "Steps": steps,
		"Inbox": in.inboxOnly, "Anchor": anchor, "Attempts": in.attempts, "LockWait": milliseconds(lockWait),
		"Tables": strings.Join(tables, "|"), "Functions": names, "DumpVersion": dumpVersionSQL, "LaterCounts": laterCountsSQL,
		"HasTriggers": !in.inboxOnly && len(h) >= triggersSince, "InstallsTriggers": in.alone, "ForgetsTooSoon": forgetsTooSoonSQL,
		"Taken":      takenNamesSQL,
		"Namesake":   strings.ReplaceAll(namesakeSQL, "{name}", "schema_name"),
		"Attributes": attributesSQL + " AND pronamespace = schema_oid AND proname IN (" + names + ")",
	})
}

// laterCountsSQL lists the numbers of shards that reshards have recorded, in ascending order; see LaterCountType.
const laterCountsSQL = `ARRAY(SELECT split_part(typname, '_', 3)::int FROM pg_type WHERE typnamespace = schema_oid AND typname ~ '^split_into_[0-9]+_shards$' ORDER BY 1)`

// dumpVersionSQL infers the version of a schema from its objects. Each migration needs a line, unless it only
// replaces functions and so can run again. Version 19 adds no object to 18. From version 12 on, a function has its
// signature, because the application of an earlier version may have one with the same name. Version 23 shows in a
// function that it replaces: the one that it adds outlasts the restore of an earlier dump.
const dumpVersionSQL = `(SELECT max(number) FROM (VALUES (1, 'cursor.pos'), (2, 'enqueue_text'), (3, 'member.report'), (4, 'parked.history'),
			(5, 'fleet.relay'), (7, 'cursor.destination'), (8, 'enqueue_message'), (9, 'member.erased_at'), (11, 'cursor.coverage'),
			(12, 'fire_timers(timestamptz, timestamptz, integer, bigint, interval)'), (13, 'capture_functions(regclass, text, jsonb)'),
			(14, 'capture_trigger(text, jsonb)'), (17, 'inbox_claim(text, uuid[])'), (19, 'partition_names_'),
			(20, 'commit_order(name, bigint, xid8)'), (21, 'cron_enqueue(text, text, timestamptz, uuid)'), (22, 'parked.give_up_error'),
			(23, '::regprocedure')) AS added (number, object)
		WHERE object IN (SELECT unnest(ARRAY[proname::text, ` + signatureSQL + `]) FROM pg_proc WHERE pronamespace = schema_oid
			UNION ALL SELECT substring(prosrc FROM 'partition_names_') FROM pg_proc WHERE pronamespace = schema_oid AND proname = 'capture_watch'
			UNION ALL SELECT substring(prosrc FROM '::regprocedure') FROM pg_proc WHERE pronamespace = schema_oid AND proname = 'capture_check'
			UNION ALL SELECT relname || '.' || attname FROM pg_class JOIN pg_attribute ON attrelid = pg_class.oid WHERE relnamespace = schema_oid))`

// placeholders escapes what drivers and migration tools rewrite even inside quotes, and the script's
// own quotes. It keeps casts, whose second colon would look like a :name. A regular expression is too
// slow here, because Migrate builds the script inside its transaction.
var placeholders = func() *strings.Replacer {
	const digits, letters = "0123456789", "abcdefghijklmnopqrstuvwxyz"
	unsafe := []string{"?", "%", `\`, "${", "$sql", "$migrate"}
	for _, c := range digits {
		unsafe = append(unsafe, "$"+string(c))
	}
	for _, c := range digits + letters + strings.ToUpper(letters) + "_" {
		unsafe = append(unsafe, ":"+string(c))
	}
	pairs := []string{"::", "::"}
	for _, text := range unsafe {
		pairs = append(pairs, text, escapeFirst(text))
	}
	return strings.NewReplacer(pairs...)
}()

func escapeFirst(text string) string { return fmt.Sprintf(`\%04X%s`, text[0], text[1:]) }

// quoteForTools returns an SQL expression for text that has no placeholders.
func quoteForTools(text string) string {
	if text = placeholders.Replace(text); text == "migrate" { // between the quotes it would read $migrate$
		text = escapeFirst(text)
	}
	return "unistr($sql$" + text + "$sql$)"
}

// A tool may run RolesScript in its own transaction, before other migrations. So the script restores
// the settings that it changes.
const (
	eachSettingSQL     = ` FROM (VALUES ('search_path'), ('standard_conforming_strings'), ('lock_timeout')) AS setting (name)`
	keepSettingsSQL    = `SELECT pg_catalog.set_config(pg_catalog.concat('postrider.', name), pg_catalog.current_setting(name), true)` + eachSettingSQL
	restoreSettingsSQL = `SELECT pg_catalog.set_config(name, pg_catalog.current_setting(pg_catalog.concat('postrider.', name)), true)` + eachSettingSQL
)

// begin returns the first lines of a script that people run themselves.
func (o Options) begin() string {
	if o.NoTransaction {
		return keepSettingsSQL + ";\n" + ownNamesSQL + ";\n"
	}
	return "BEGIN;\n" + ownNamesSQL + ";\n" + pgtx.LimitScript + ";\n"
}

func (o Options) end() string {
	if o.NoTransaction {
		return restoreSettingsSQL + ";\n"
	}
	return "COMMIT;\n"
}
