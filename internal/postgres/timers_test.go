package postgres_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
)

func TestScheduleTakesTheTypesOfDrivers(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 1})
	const id = "0194a3c1-0000-7000-8000-000000000001"
	for args, want := range map[string]string{
		`'{"a": 1}', 'k'`:                            `k||application/json||{"a": 1}`,
		`'{"a":1}'::jsonb, 7, 'paid'`:                `7|paid|application/json||{"a": 1}`,
		`'[ ]'::json, '` + id + `'::uuid, NULL`:      id + `||application/json||[ ]`,
		`'ab'::bytea, 'k', headers => '{"a":"b"}'`:   `k||application/octet-stream|{"a":"b"}|ab`,
		`'1', 'k'::varchar, headers => '{}'::jsonb`:  `k||application/json|{}|1`,
		`'x\y', 8::bigint, content_type => 'text/x'`: `8||text/x||x\y`,
	} {
		got := textOf(t, pool, `SELECT postrider.schedule('t', `+args+`, not_before => now())::text`)
		row := textOf(t, pool, `DELETE FROM postrider.timer WHERE id = $1 RETURNING format('%s|%s|%s|%s|%s', key, type, content_type, headers, convert_from(payload, 'UTF8'))`, got)
		if row != want {
			t.Errorf("%s stores %s, want %s", args, row, want)
		}
	}
	tx := beginForTest(t, pool)
	expectText(t, tx, id, `SELECT postrider.schedule(topic => 't', key => 7, payload => '{}', not_before => now(), id => '`+id+`')`)
	expectText(t, tx, "f", `SELECT postrider.cancel('t', '7', 'other')`)
	expectText(t, tx, "t", `SELECT postrider.cancel(topic => 't', key => 7, type => NULL)`)
	expectText(t, tx, "f", `SELECT postrider.cancel('t', '7')`)
	expectText(t, tx, "0", `SELECT count(*) FROM postrider.timer`)

	for call, want := range map[string]string{
		`schedule('t', '{}', not_before => now())`:               "a timer needs a key",
		`schedule('t', '{}', '', not_before => now())`:           "a timer needs a key",
		`schedule('t', '{}', 'k', latest => now())`:              "a timer needs not_before",
		`schedule('t', '{}', 'k', '', 'infinity', now())`:        "a time is finite",
		`schedule('t', '{}', 'k', '', now(), 'infinity')`:        "a time is finite",
		`cancel('t', NULL)`:                                      "a timer needs a key",
		`cancel('', 'k')`:                                        "a topic has 1 to 255 bytes",
		`schedule('t', to_jsonb('{}'::text), 'k', '', now())`:    "encoded twice",
		`schedule('t', repeat('1', 16777217), 'k', NULL, now())`: "at most 16777216 bytes",
	} {
		if _, err := pool.Exec(t.Context(), `SELECT postrider.`+call); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", call, err, want)
		}
	}
}

// schedule_bytes has its own copy of the checks of headers. This keeps the two alike.
func TestScheduleRefusesWhatEnqueueRefuses(t *testing.T) {
	t.Parallel()
	const args = `(topic => $1::text, payload => $2::text::bytea, key => $3::text, type => $4::text, headers => $5::text::json,
		content_type => $6::text, not_before => coalesce($7::text::timestamptz, now()), expires => $8::text::timestamptz)`
	pool := migrated(t, postgres.Options{Shards: 1})
	refusal := func(function string, e edge) string {
		_, err := pool.Exec(t.Context(), `SELECT postrider.`+function+args, e[:]...)
		if e, ok := errors.AsType[*pgconn.PgError](err); ok {
			return fmt.Sprintln(e.Code, e.ColumnName, e.ConstraintName, e.Hint)
		}
		wantError(t, err, "")
		return ""
	}
	refused := 0
	for _, e := range edges(t) {
		if e[2] == nil || e[2] == "" {
			continue // only a timer needs a key
		}
		want := refusal("enqueue_message", e)
		if got := refusal("schedule", e); got != want {
			t.Errorf("%.60q: refused with %q, want %q", e, got, want)
		}
		if strings.HasPrefix(want, "23514") {
			refused++
		}
	}
	if refused == 0 {
		t.Error("no check has refused anything")
	}
}

func TestTimersInAnySession(t *testing.T) {
	t.Parallel()
	schema := postgres.Schema(`It's \ odd %s`)
	pool := migrated(t, postgres.Options{Schema: schema, Shards: 1})
	tx := beginForTest(t, pool)
	expectText(t, tx, "t", `CREATE SCHEMA mine; SET LOCAL search_path = mine, pg_catalog; SET LOCAL standard_conforming_strings = off;
		CREATE DOMAIN text AS int; CREATE DOMAIN json AS int; CREATE DOMAIN uuid AS int;
		CREATE FUNCTION never(pg_catalog.text, pg_catalog.text) RETURNS boolean RETURN 1 / 0 > 0;
		CREATE OPERATOR = (function = never, leftarg = pg_catalog.text, rightarg = pg_catalog.text); SELECT true`)
	expectText(t, tx, "t", strings.ReplaceAll(`SELECT {s}.schedule('t', '1', key, '', now(), headers => '{"a":"b"}') FROM generate_series(7, 8) AS key;
		SELECT {s}.cancel('t', '7' COLLATE "POSIX")`, "{s}", pgx.Identifier{schema.Name()}.Sanitize()))
	wantError(t, tx.Commit(t.Context()), "")
	wantFired(t, newFirer(pool, schema), 1)
}

func TestCancelFailsForATimerNewerThanItsSnapshot(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 1})
	for _, level := range []string{"REPEATABLE READ", "SERIALIZABLE"} {
		tx := beginForTest(t, pool)
		expectText(t, tx, "1", `SET TRANSACTION ISOLATION LEVEL `+level+`; SELECT 1`)
		exec(t, pool, `SELECT postrider.schedule('t', '{}', $1::text, '', now())`, level)
		_, err := pgstore.Pgx{}.Cancel(t.Context(), tx, "t", level, "")
		wantError(t, err, "40001")
		wantError(t, tx.Rollback(t.Context()), "")
	}
}

func TestTimersBeforeTheirMigration(t *testing.T) {
	t.Parallel()
	timer := outbox.Timer{Message: outbox.Message{Topic: "t", Key: "k", NotBefore: time.Now()}}
	writer := outbox.NewWriter(pgstore.Pgx{})
	for _, pool := range []*pgxpool.Pool{open(t), atVersion(t, 11, 1)} {
		scheduling := writer.Schedule(t.Context(), beginForTest(t, pool), timer)
		_, cancelling := writer.Cancel(t.Context(), beginForTest(t, pool), "t", "k", "")
		for _, err := range []error{scheduling, cancelling} {
			wantError(t, err, "postrider migrate up")
			if !errors.Is(err, postgres.ErrNoSchema) {
				t.Errorf("%v is not ErrNoSchema", err)
			}
		}
	}
}

func TestLargePayloadsApplyToTimers(t *testing.T) {
	testsize.Slow(t)
	pool := migrated(t, postgres.Options{Shards: 1})
	wantError(t, postgres.AllowLargePayloads(t.Context(), pool, ""), "")
	exec(t, pool, `SELECT postrider.schedule('t', repeat('x', $1)::bytea, 'k', '', now())`, outbox.MaxPayload+1)
	wantFired(t, newFirer(pool, ""), 1)
}

func TestTimerFunctionsAreRestored(t *testing.T) {
	t.Parallel()
	o := postgres.Options{Shards: 2, RestoreFunctions: true}
	pool := migrated(t, o)
	for _, name := range []string{"schedule_bytes", "next_timer", "await_timer", "fire_timers"} {
		editFunction(t, pool, name)
	}
	wantEdited(t, pool, "await_timer fire_timers next_timer schedule_bytes")
	mustAnswer[[]string](t)(postgres.Migrate(t.Context(), pool, o))
	wantSameSchema(t, pool, migrated(t, o), "")
}
