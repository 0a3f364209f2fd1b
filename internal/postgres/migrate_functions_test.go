package postgres_test

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres"
)

const addedLine = "PERFORM 'audit $1?';"

// editFunction adds a line to the first function with this name, as an administrator might.
func editFunction(t *testing.T, pool *pgxpool.Pool, name string) {
	definition := textOf(t, pool, `SELECT pg_get_functiondef(min(oid)) FROM pg_proc WHERE proname = $1`, name)
	edited := strings.Replace(definition, "\nBEGIN\n", "\nBEGIN\n"+addedLine+"\n", 1)
	if err := pool.AcquireFunc(t.Context(), func(c *pgxpool.Conn) error { return c.Conn().PgConn().Exec(t.Context(), edited).Close() }); err != nil {
		t.Fatal(err)
	}
}

func wantEdited(t *testing.T, pool *pgxpool.Pool, want string) {
	t.Helper()
	got := textOf(t, pool, `SELECT coalesce(string_agg(proname, ' ' ORDER BY proname), '') FROM pg_proc
		WHERE pronamespace = 'postrider'::regnamespace AND strpos(prosrc, $1) > 0`, addedLine)
	if got != want {
		t.Errorf("the edit is in %q, want %q", got, want)
	}
}

func TestEditsStayUnlessAMigrationRedefinesTheFunction(t *testing.T) {
	t.Parallel()
	o := postgres.Options{Shards: 1}
	eachMigrator(t, func(t *testing.T, migrate func(postgres.DB, postgres.Options) error) {
		pool := atVersion(t, 9, o.Shards)
		editFunction(t, pool, "enqueue") // version 10 redefines it
		editFunction(t, pool, "keep_erased")
		wantEdited(t, pool, "enqueue keep_erased")
		wantError(t, migrate(pool, o), "")
		wantEdited(t, pool, "keep_erased")

		editFunction(t, pool, "enqueue")
		wantError(t, migrate(pool, o), "")
		wantEdited(t, pool, "enqueue keep_erased")
	})
}

func TestRepairOfQuestionMarksKeepsOtherEdits(t *testing.T) {
	t.Parallel()
	o := postgres.Options{Shards: 1}
	pool, want := harden(t, migrated(t, o)), harden(t, migrated(t, o))
	damageLikeKnex(t, pool)
	editFunction(t, pool, "checked_payload")
	editFunction(t, want, "checked_payload")

	applied := mustAnswer[[]string](t)(postgres.Migrate(t.Context(), pool, o))
	if len(applied) != 2 {
		t.Errorf("applied %q, want the repairs of takes_topic and checked_payload", applied)
	}
	wantEdited(t, pool, "checked_payload")
	wantSameSchema(t, pool, want, "")
	if again := mustAnswer[[]string](t)(postgres.Migrate(t.Context(), pool, o)); len(again) > 0 {
		t.Errorf("a second call applied %q", again)
	}
}
