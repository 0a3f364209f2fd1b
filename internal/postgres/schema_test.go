package postgres_test

import (
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/internal/testkit/vectors"
)

// packaged returns the statement as a package would send it.
func packaged(lines []string, o postgres.Options) string {
	return strings.NewReplacer("__SCHEMA_HEX__", hex.EncodeToString([]byte(o.Schema.Name())), "__SHARDS__", strconv.Itoa(o.Shards)).Replace(strings.Join(lines, "\n"))
}

// runStatement uses the extended protocol, which takes only one statement.
func runStatement(t *testing.T, db postgres.DB, sql string) error {
	rows, _ := db.Query(t.Context(), sql, pgx.QueryExecModeExec)
	rows.Close()
	return rows.Err()
}

// runPackaged migrates as the packages do.
func runPackaged(t *testing.T, db postgres.DB, lines []string, o postgres.Options) error {
	err := runStatement(t, db, packaged(lines, o))
	for more := true; more && err == nil; {
		err = db.QueryRow(t.Context(), `SELECT `+o.Schema.Table("commit_install")+`()`).Scan(&more)
	}
	return err
}

// eachMigrator runs test with each way to migrate.
func eachMigrator(t *testing.T, test func(t *testing.T, migrate func(postgres.DB, postgres.Options) error)) {
	testsize.Slow(t)
	t.Run("Migrate", func(t *testing.T) {
		test(t, func(db postgres.DB, o postgres.Options) error {
			_, err := postgres.Migrate(t.Context(), db, o)
			return err
		})
	})
	t.Run("Script", func(t *testing.T) {
		test(t, func(db postgres.DB, o postgres.Options) error {
			o.NoTransaction = true
			return runStatement(t, db, mustAnswer[string](t)(postgres.Script(o)))
		})
	})
	t.Run("package", func(t *testing.T) {
		lines := vectors.ReadSchema(t, "postgresql").Migrate
		test(t, func(db postgres.DB, o postgres.Options) error { return runPackaged(t, db, lines, o) })
	})
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if (err == nil) != (text == "") || err != nil && !strings.Contains(err.Error(), text) {
		t.Fatalf("got the error %v, want %q", err, text)
	}
}

func textOf(t *testing.T, db postgres.DB, query string, args ...any) (text string) {
	t.Helper()
	wantError(t, db.QueryRow(t.Context(), query, args...).Scan(&text), "")
	return text
}

func wantSameSchema(t *testing.T, got, want postgres.DB, schema postgres.Schema) {
	t.Helper()
	query := `WITH s AS (SELECT oid FROM pg_namespace WHERE nspname = $1) SELECT string_agg(line, E'\n' ORDER BY line) FROM (
		SELECT concat(pg_get_functiondef(oid), proacl IS NULL, CASE WHEN prosecdef AND proname IN ('enqueue', 'takes_topic') THEN concat(proacl, proowner) END) FROM pg_proc WHERE pronamespace = (TABLE s)
		UNION ALL SELECT concat(relname, relacl, pg_get_viewdef(oid), pg_get_indexdef(oid)) FROM pg_class WHERE relnamespace = (TABLE s)
		UNION ALL SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE connamespace = (TABLE s)
		UNION ALL SELECT concat(seqrelid::regclass, seqmax) FROM pg_sequence JOIN pg_class ON oid = seqrelid WHERE relnamespace = (TABLE s)
		UNION ALL SELECT concat(table_name, column_name, udt_name, domain_name, column_default) FROM information_schema.columns WHERE table_schema = $1
		UNION ALL SELECT name || value FROM ` + schema.Table("meta") + `) AS lines (line)`
	if diff := cmp.Diff(textOf(t, want, query, schema.Name()), textOf(t, got, query, schema.Name())); diff != "" {
		t.Errorf("the schemas differ (-want +got):\n%s", diff)
	}
}

func TestSchemaIsTheSameFromConcurrentRuns(t *testing.T) {
	t.Parallel()
	cases := []postgres.Options{{Schema: `It's "ä" \ ? %s :a $1`, Shards: 3}, {}, {Schema: "public", Shards: 64}}
	eachMigrator(t, func(t *testing.T, migrate func(postgres.DB, postgres.Options) error) {
		for _, o := range cases[:testsize.Pick(1, 3)] {
			pool := open(t)
			var group sync.WaitGroup
			var errs [3]error
			for i := range errs {
				group.Go(func() { errs[i] = migrate(pool, o) })
			}
			group.Wait()
			wantError(t, errors.Join(errs[:]...), "")
			wantSameSchema(t, pool, migrated(t, o), o.Schema)
			o.Shards = 5
			wantError(t, migrate(pool, o), "shards")
			o.Shards = 0
			exec(t, pool, `UPDATE `+o.Schema.Table("meta")+` SET value = 99 WHERE name = 'version'`)
			wantError(t, migrate(pool, o), "")
			exec(t, pool, `DELETE FROM `+o.Schema.Table("meta")+` WHERE name = 'compatible_from'`)
			wantError(t, migrate(pool, o), "later version")
		}
	})
}

func TestSchemaScriptHasNoPlaceholders(t *testing.T) {
	t.Parallel()
	script := mustAnswer[string](t)(postgres.Script(postgres.Options{}))
	if found := vectors.Placeholder.FindAllString(script, -1); found != nil {
		t.Errorf("tools would replace %q", found)
	}
	_, err := open(t).Exec(t.Context(), strings.ReplaceAll(script, `\003`, "\003"))
	wantError(t, err, "backslashes")
}

func TestSchemaScriptsRestoreTheSettings(t *testing.T) {
	t.Parallel()
	pool := atVersion(t, 7, 1)
	tx := mustAnswer[pgx.Tx](t)(pool.Begin(t.Context()))
	defer func() { _ = tx.Rollback(t.Context()) }()
	o, name := postgres.Options{Shards: 1, From: 7, NoTransaction: true}, "t_settings_"
	roles := postgres.Roles{Owner: name + "o", Writer: name + "w", Relay: name + "r", Viewer: name + "v", Operator: name + "p", Consumer: name + "c"}
	mustAnswer[any](t)(tx.Exec(t.Context(), `ALTER TABLE postrider.meta OWNER TO pg_database_owner;
		SET LOCAL lock_timeout = '7s'; SET LOCAL search_path = shop; SET LOCAL standard_conforming_strings = off`))
	for _, script := range []string{mustAnswer[string](t)(postgres.Script(o)), mustAnswer[string](t)(postgres.RolesScript(o, roles))} {
		mustAnswer[any](t)(tx.Exec(t.Context(), script))
		var got string
		err := tx.QueryRow(t.Context(), `SELECT string_agg(current_setting(name), ' ') FROM unnest('{lock_timeout,search_path,standard_conforming_strings,role}'::text[]) AS name`).Scan(&got)
		if err != nil || got != "7s shop off none" {
			t.Errorf("the settings are %q: %v", got, err)
		}
	}
}

func TestSchemaOnlyDumpIsCompleted(t *testing.T) {
	t.Parallel()
	o := postgres.Options{Shards: 2}
	latest := len(mustAnswer[[]string](t)(fs.Glob(postgres.Migrations, "migrations/*.sql")))
	eachMigrator(t, func(t *testing.T, migrate func(postgres.DB, postgres.Options) error) {
		want := migrated(t, o)
		for version := testsize.Pick(latest-1, 1); version <= latest; version++ {
			pool := atVersion(t, version, o.Shards)
			if version == 8 || version == 9 { // never released; an upgrade keeps their SET clause like an administrator's
				exec(t, pool, `ALTER FUNCTION postrider.checked_payload RESET ALL`)
			}
			exec(t, pool, `TRUNCATE postrider.meta`)
			wantError(t, migrate(pool, o), "")
			wantSameSchema(t, pool, want, "")

			exec(t, pool, `TRUNCATE postrider.meta; SELECT postrider.enqueue('t', '')`)
			err := migrate(pool, o)
			wantError(t, err, "partial restore")
			exec(t, pool, regexp.MustCompile(`INSERT.*excluded.value`).FindString(err.Error()))
			wantError(t, migrate(pool, o), "") // the objects do not show a migration that only replaces functions
			mustAnswer[postgres.Status](t)(postgres.CheckSchema(t.Context(), pool, ""))
		}
	})
}

// damageLikeKnex replaces the question marks in all functions.
func damageLikeKnex(t *testing.T, pool *pgxpool.Pool) {
	exec(t, pool, textOf(t, pool, `SELECT string_agg(replace(pg_get_functiondef(oid), '?', '$2'), ';') FROM pg_proc WHERE pronamespace = 'postrider'::regnamespace`))
	if textOf(t, pool, `SELECT postrider.takes_topic('{a.*}', 'a.b')::text`) != "false" {
		t.Fatal("the pattern still matches")
	}
}

// harden changes functions as an administrator might. Their owner differs from that of the tables.
func harden(t *testing.T, pool *pgxpool.Pool) *pgxpool.Pool {
	exec(t, pool, textOf(t, pool, `SELECT string_agg(format('ALTER TABLE %s OWNER TO pg_database_owner', oid::regclass), ';')
		FROM pg_class WHERE relnamespace = 'postrider'::regnamespace AND (relkind IN ('r', 'v') OR relname = 'capture_last')`))
	exec(t, pool, `ALTER SCHEMA postrider OWNER TO pg_database_owner`)
	for _, name := range []string{enqueueBytes, "postrider.takes_topic"} {
		exec(t, pool, fmt.Sprintf(`ALTER FUNCTION %[1]s SECURITY DEFINER SET search_path = "a, b", pg_temp SET work_mem = '7MB';
			ALTER FUNCTION %[1]s OWNER TO pg_write_all_data`, name))
	}
	return pool
}

func TestSchemaUpgradeRepairsFunctionsAndKeepsTheirAttributes(t *testing.T) {
	t.Parallel()
	o := postgres.Options{Shards: 2}
	eachMigrator(t, func(t *testing.T, migrate func(postgres.DB, postgres.Options) error) {
		want := harden(t, migrated(t, o))
		for _, version := range []int{5, 10} {
			pool := harden(t, atVersion(t, version, o.Shards))
			damageLikeKnex(t, pool)
			wantError(t, migrate(pool, o), "")
			owner := textOf(t, pool, `SELECT proowner::regrole::text FROM pg_proc WHERE proname = 'enqueued'`)
			if version < 8 && owner != "pg_database_owner" {
				t.Errorf("a new function belongs to %s, not to the owner of the tables", owner)
			}
			wantSameSchema(t, pool, want, "")
		}
	})
}

func TestSchemaFunctionsAreCheckedAndRepaired(t *testing.T) {
	t.Parallel()
	o := postgres.Options{Shards: 1}
	pool, want := harden(t, migrated(t, o)), harden(t, migrated(t, o))
	status := mustAnswer[postgres.Status](t)(postgres.ReadStatus(t.Context(), pool, ""))
	wantChanged := func(names string) {
		t.Helper()
		if got := mustAnswer[[]string](t)(postgres.NewDoctor(pool, "").ChangedFunctions(t.Context(), status)); strings.Join(got, " ") != names {
			t.Errorf("changed are %q, want %q", got, names)
		}
	}
	replace := func(pattern, with string) {
		exec(t, pool, textOf(t, pool, `SELECT string_agg(regexp_replace(pg_get_functiondef(oid), $1, $2, 'gn'), ';') FROM pg_proc WHERE pronamespace = 'postrider'::regnamespace`, pattern, with))
	}
	replace(`(-- .*)?\n`, "\r\n")
	wantChanged("")
	damageLikeKnex(t, pool)
	wantChanged("checked_payload takes_topic")
	replace(`^BEGIN`, "BEGIN NULL;")
	replace(`UTF8`, "LATIN1")
	o.RestoreFunctions = true
	mustAnswer[[]string](t)(postgres.Migrate(t.Context(), pool, o))
	wantChanged("")
	wantSameSchema(t, pool, want, "")
}

func TestSchemaOfAPackageWithTheInboxFirst(t *testing.T) {
	t.Parallel()
	pool, file, o := open(t), vectors.ReadSchema(t, "postgresql"), postgres.Options{}
	for _, name := range []postgres.Schema{"pg_x", "a$inbox$", postgres.Schema(strings.Repeat("x", 64))} {
		wantError(t, runStatement(t, pool, packaged(file.Inbox, postgres.Options{Schema: name})), "invalid schema name")
	}
	for range 2 {
		exec(t, pool, packaged(file.Inbox, o)+`SELECT postrider.inbox_record('billing', gen_random_uuid())`)
	}
	if tables := textOf(t, pool, `SELECT string_agg(tablename, ' ') FROM pg_tables WHERE schemaname = 'postrider'`); tables != "inbox" {
		t.Errorf("the tables are %s", tables)
	}
	exec(t, pool, packaged(file.Migrate, o))
	wantSameSchema(t, pool, migrated(t, o), "")
}

func TestSchemaOfAPackageWaitsForLocksAndFindsTheShards(t *testing.T) {
	testsize.Slow(t)
	pool, lines := atVersion(t, 1, 3), vectors.ReadSchema(t, "postgresql").Migrate
	done := make(chan error, 1)
	wantError(t, pgx.BeginFunc(t.Context(), pool, func(tx pgx.Tx) error {
		_, err := tx.Exec(t.Context(), `SELECT FROM postrider.cursor`)
		go func() { done <- runPackaged(t, pool, lines, postgres.Options{}) }()
		await(t, "the migration pauses", func() bool {
			return textOf(t, pool, `SELECT count(*)::text FROM pg_stat_activity WHERE wait_event = 'PgSleep' AND datname = current_database()`) == "1"
		})
		return err
	}), "")
	wantError(t, <-done, "")
	wantSameSchema(t, pool, migrated(t, postgres.Options{Shards: 3}), "")
}

func TestSchemaScriptRefusesAStaleSnapshot(t *testing.T) {
	t.Parallel()
	script := mustAnswer[string](t)(postgres.Script(postgres.Options{Shards: 1, NoTransaction: true}))
	for _, pool := range []*pgxpool.Pool{open(t), atVersion(t, 10, 1)} {
		wantError(t, pgx.BeginTxFunc(t.Context(), pool, pgx.TxOptions{IsoLevel: pgx.RepeatableRead}, func(tx pgx.Tx) error {
			mustAnswer[any](t)(tx.Exec(t.Context(), `SELECT`))
			exec(t, pool, script)
			_, err := tx.Exec(t.Context(), script)
			return err
		}), "40001")
	}
}
