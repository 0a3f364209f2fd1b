package pgstore

import (
	"fmt"
	"strings"

	"github.com/postrider/postrider/internal/db/pgtx"
)

// A tool may run a script in its own transaction, and then write to its own tables. So the script
// puts the tool's search_path back at its end.
const (
	keepSearchPathSQL    = `SELECT pg_catalog.set_config('postrider.search_path', pg_catalog.current_setting('search_path'), true)`
	restoreSearchPathSQL = `SELECT pg_catalog.set_config('search_path', pg_catalog.current_setting('postrider.search_path'), true)`
)

// begin returns the first lines of a script that people run themselves.
func (o Options) begin() string {
	if o.NoTransaction {
		return keepSearchPathSQL + ";\n" + ownNamesSQL + ";\n"
	}
	return "BEGIN;\n" + ownNamesSQL + ";\n" + pgtx.LimitScript + ";\n"
}

func (o Options) end() string {
	if o.NoTransaction {
		return restoreSearchPathSQL + ";\n"
	}
	return "COMMIT;\n"
}

// createSchemaScript creates the schema if it does not exist. CREATE SCHEMA IF NOT EXISTS would ask
// for the right to create schemas in any case. A role may own a schema without having that right.
const createSchemaScript = `
DO $check$
BEGIN
	IF current_setting('server_encoding') <> 'UTF8' THEN
		RAISE 'the database has the encoding %%, but the outbox needs UTF8', current_setting('server_encoding')
			USING HINT = 'Use a database that was created with CREATE DATABASE ... ENCODING ''UTF8'' TEMPLATE template0.';
	END IF;
	IF to_regnamespace('%[1]s') IS NULL THEN
		CREATE SCHEMA %[2]s;
	END IF;
	IF %[4]s THEN
		RAISE WARNING 'the schema has the same name as role %%, so tables that this role creates without a schema name land in the outbox''s schema', '%[1]s'
			USING HINT = '%[5]s;';
	END IF;
END
$check$;
%[3]s;
`

// checkMetaSQL stops the script if the tables have another version or another number of shards.
const checkMetaSQL = `
SET LOCAL lock_timeout = '500ms'; -- applications must not wait long behind this: if it fails, run it again
DO $check$
DECLARE
	has text := (SELECT value FROM %[1]s.meta WHERE name = 'version');
BEGIN
	IF has IS DISTINCT FROM '%[2]d' THEN
		RAISE 'the outbox tables have version %%, but this script is for version %[2]d', has;
	END IF;
	IF to_regtype('%[3]s.key_of_%[4]d_shards') IS NULL THEN
		RAISE 'the outbox does not have %[4]d shards: print this script again with the right --shards';
	END IF;
END
$check$;
`

// Script returns the SQL of all migrations after Options.From, as one transaction. It is for people
// who run migrations themselves.
func Script(opts Options) (string, error) {
	if err := opts.validate(); err != nil {
		return "", err
	}
	shards, err := opts.shards(0)
	if err != nil {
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
	var b strings.Builder
	b.WriteString(opts.begin())
	literal := quoteLiteral(opts.Schema.quoted())
	if opts.From == 0 {
		namesake := strings.ReplaceAll(namesakeSQL, "{name}", escapeLiteral(opts.Schema.Name()))
		fmt.Fprintf(&b, createSchemaScript, literal, opts.Schema.quoted(), opts.Schema.sql(createMetaSQL), namesake, quoteLiteral(opts.Schema.PartNamesake()))
	} else {
		fmt.Fprintf(&b, checkMetaSQL, opts.Schema.quoted(), opts.From, literal, shards)
	}
	for _, m := range h[opts.From:] {
		sql, err := m.sql(opts.Schema, shards)
		if err != nil {
			return "", err
		}
		fmt.Fprintf(&b, "\n-- %s\n\n%s", m.name, sql)
	}
	from := h.compatibleFrom(len(h))
	if opts.From > 0 && from > opts.From {
		for _, sql := range endLeasesSQL {
			b.WriteString(opts.Schema.sql(sql) + ";\n")
		}
	}
	fmt.Fprintf(&b, "\nINSERT INTO %s (name, value) VALUES ('version', '%d'), ('shards', '%d'), ('compatible_from', '%d')\n\tON CONFLICT (name) DO UPDATE SET value = excluded.value;\n%s",
		opts.Schema.Table("meta"), len(h), shards, from, opts.end())
	return b.String(), nil
}
