package compat

import (
	"database/sql"
	"slices"
	"strings"
	"testing"

	"github.com/postrider/postrider/test/internal/programs"
)

const (
	outdatedCapturesSQL = `SELECT name FROM postrider.capture_list() WHERE source IS NOT NULL AND record::jsonb ->> 'version' IS NULL`

	payloadsSQL = `SELECT coalesce(string_agg(convert_from(payload, 'UTF8'), ' ' ORDER BY seq), '') FROM (TABLE postrider.log_0 UNION ALL TABLE postrider.log_1) AS l WHERE `

	// captureSettingsSQL has what an upgrade must keep.
	captureSettingsSQL = `SELECT oid, proowner, proacl::text, proconfig::text, prosecdef FROM pg_proc WHERE proname ~ '^postrider_capture_products_.*_trigger$'`
)

func expectColumn(t *testing.T, handle *sql.DB, query string, want ...string) {
	t.Helper()
	if got := column(t, handle, query); !slices.Equal(got, want) {
		t.Errorf("%s:\n got %q\nwant %q", query, got, want)
	}
}

// migrateBesideWriter returns when the migrations are applied. The command goes on, because adding a trigger to a
// message table waits for its open writers. finish waits for the end.
func migrateBesideWriter(t *testing.T, admin *sql.DB, db string) (finish func()) {
	t.Helper()
	p := programs.Start(t, programs.Environment(t), programs.Postrider, "migrate", "up", "--db", db)
	p.End(0) // sends no signal
	programs.Eventually(t, "the migrations are applied", nil, func() error {
		return programs.Unless(len(column(t, admin, `SELECT oid FROM pg_proc WHERE proname = 'commit_install'`)) > 0, "commit_install is missing")
	})
	return func() {
		t.Helper()
		if code := p.Code(); code != 0 {
			t.Fatalf("migrate up: exit code %d", code)
		}
	}
}

// A writer's transaction stays open during the upgrade. testdata/make/a1081b10.go describes the table.
func TestReleasedCaptureIsUpgraded(t *testing.T) {
	only(t, fifth, func(t *testing.T, version, kind string) {
		for _, upgrader := range []string{"a superuser's migration", "the table's owner"} {
			t.Run(upgrader, func(t *testing.T) {
				db := released(t, version, kind)
				as := releasedRoles(t, version, db)
				repairRestoredCapture(t, db, as)
				admin, application := connect(t, db), connect(t, as("writer"))
				column(t, admin, `GRANT CREATE ON SCHEMA public TO PUBLIC`) // capture needs it
				column(t, application, `ALTER TABLE products RENAME name TO title`)
				settings := column(t, admin, captureSettingsSQL)

				tx, err := application.BeginTx(t.Context(), nil)
				if err != nil {
					t.Fatal(err)
				}
				defer tx.Rollback()
				write := func(title string) {
					if _, err := tx.ExecContext(t.Context(), `UPDATE products SET title = $1 WHERE id = 39`, title); err != nil {
						t.Fatal(err)
					}
				}
				write("before")
				var finish func()
				if upgrader == "the table's owner" {
					finish = migrateBesideWriter(t, admin, as("owner"))
					if left := column(t, admin, outdatedCapturesSQL); len(left) != 1 {
						t.Errorf("the outdated captures are %q", left)
					}
					write("during")
					column(t, application, `SELECT postrider.capture_upgrade()`)
				} else {
					write("during")
					finish = migrateBesideWriter(t, admin, db)
					expectColumn(t, admin, outdatedCapturesSQL)
				}
				write("after")
				if err := tx.Commit(); err != nil {
					t.Fatal(err)
				}
				finish()

				expectColumn(t, admin, outdatedCapturesSQL)
				expectColumn(t, admin, captureSettingsSQL, settings...)
				expectColumn(t, admin, `SELECT value::jsonb -> 'oid' = to_jsonb('products'::regclass::bigint) FROM postrider.meta WHERE name ~ '^postrider_capture_'`, "true")
				expectColumn(t, admin, payloadsSQL+`topic = 'products' AND key = '39'`,
					`{"id":39,"name":"before"} {"id":39,"name":"during"} {"id":39,"name":"after"}`)

				// The latest release works on the result.
				previous := programs.Released(t, latest)
				column(t, application, `UPDATE products SET title = 'later' WHERE id = 39`)
				for command, says := range map[string]string{"status": "is captured to topic products", "backfill products --dry-run": "resumes after 15 rows"} {
					code, stdout, stderr := programs.Run(t, programs.Environment(t, "POSTRIDER_DB="+as("writer")), previous, strings.Fields(command)...)
					if code != 0 || !strings.Contains(stdout+stderr, says) {
						t.Errorf("%s: exit code %d, want %q\n%s%s", command, code, says, stdout, stderr)
					}
				}

				column(t, application, `SELECT postrider.capture('products', 'products', '{title}')`)
				expectColumn(t, admin, `SELECT relname FROM pg_class WHERE relname ~ '^postrider_capture_'`)
			})
		}
	}, "postgres")
}

// The released script for the roles does not know the new sequence and functions.
func TestCaptureWorksIfTheReleasedRolesComeLater(t *testing.T) {
	only(t, fifth, func(t *testing.T, version, kind string) {
		db := released(t, version, kind)
		succeed(t, db, "migrate", "up")
		as := releasedRoles(t, version, db)
		handle := connect(t, db)
		column(t, handle, `GRANT CREATE ON SCHEMA public TO PUBLIC`)
		application := connect(t, as("writer"))
		application.SetMaxOpenConns(1)
		column(t, application, `CREATE TABLE tags (id serial PRIMARY KEY)`)
		column(t, application, `SELECT postrider.capture('tags', 'tags', '{}')`)
		column(t, application, `INSERT INTO tags DEFAULT VALUES`)
		expectColumn(t, application, `SELECT lastval()`, "1")
		expectColumn(t, handle, payloadsSQL+`topic = 'tags'`, `{"id":1}`)
	}, "postgres")
}

// A migration tool has dropped the released trigger's sequence, and other functions look like a capture's.
func TestUpgradeHealsACaptureAndPassesOverOthers(t *testing.T) {
	only(t, fifth, func(t *testing.T, version, kind string) {
		db := released(t, version, kind)
		handle := connect(t, db)
		column(t, handle, `DROP SEQUENCE `+column(t, handle, `SELECT relname FROM pg_class WHERE relname ~ '^postrider_capture_'`)[0])
		column(t, handle, `CREATE FUNCTION postrider_capture_a_trigger() RETURNS trigger LANGUAGE plpgsql AS $$-- "outbox": "postrider" _read(NEW)
			BEGIN RETURN NULL; END$$`)
		succeed(t, db, "migrate", "up")
		column(t, handle, `INSERT INTO products VALUES (41, 'new', 0)`)
		expectColumn(t, handle, payloadsSQL+`topic = 'products' AND key = '41'`, `{"id":41,"name":"new"}`)
		expectColumn(t, handle, `SELECT postrider.capture_upgrade()`, "did not upgrade public.postrider_capture_a_trigger(): invalid input syntax for type json")
	}, "postgres")
}

// The released program does not know the objects of a later schema-only dump, and records version 13.
func TestADumpThatTheReleasedProgramCompletedIsUpgraded(t *testing.T) {
	only(t, fifth, func(t *testing.T, version, kind string) {
		db := released(t, version, kind)
		succeed(t, db, "migrate", "up")
		column(t, connect(t, db), `UPDATE postrider.meta SET value = '13' WHERE name = 'version'`)
		expectOutput(t, db, "migrate up", "applied 0014_triggers")
	}, "postgres")
}

// TestSubscribersHaveEachMessageOnce has real subscriptions. Here a row of the catalog stands for one.
func TestReleasedAdoptionIsUpgraded(t *testing.T) {
	eachSince(t, second, func(t *testing.T, version, kind string) {
		db := released(t, version, kind)
		handle := connect(t, db)
		succeed(t, db, "migrate", "up")
		const columnsSQL = `SELECT value::jsonb ->> 'columns' FROM postrider.meta WHERE name ~ '^adopted_invoices_'`
		const columns = `["id", "aggregate_id", "event_type", "payload", "status"]`
		expectColumn(t, handle, columnsSQL, columns)

		// The sequence has no value, as on a subscriber whose schema came from a dump.
		column(t, handle, `SELECT setval(oid, 0, false) FROM pg_class WHERE relname ~ '^adopted_.*_last$'`)
		for _, step := range [][2]string{{"invoices", "71"}, {"postrider.log_0", "72"}} {
			subscribed, id := step[0], step[1]
			if _, err := handle.ExecContext(t.Context(), `INSERT INTO pg_subscription_rel VALUES (1, '`+subscribed+`'::regclass, 'r');
				SET LOCAL session_replication_role = replica; INSERT INTO invoices VALUES (`+id+`, 'a', '', '`+id+`'); DELETE FROM pg_subscription_rel`); err != nil {
				t.Fatal(err)
			}
		}
		expectColumn(t, handle, payloadsSQL+`payload IN ('71', '72')`, "71")

		column(t, handle, `UPDATE postrider.meta SET value = value::jsonb - 'columns' WHERE name ~ '^adopted_'`)
		succeed(t, db, "adopt", "--table", "invoices", "--again", "--yes")
		expectColumn(t, handle, columnsSQL, columns)
		expectColumn(t, handle, `SELECT postrider.capture_upgrade()`)
	}, "postgres")
}
