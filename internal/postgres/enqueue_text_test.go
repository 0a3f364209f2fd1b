package postgres_test

import (
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/postgres"
)

// The name enqueue alone is ambiguous.
const (
	enqueueBytes = "postrider.enqueue(text, bytea, text, text, json, text, timestamptz, timestamptz, uuid)"
	enqueueText  = "postrider.enqueue(text, text, text, text, json, text, timestamptz, timestamptz, uuid)"
)

func TestAPayloadWithoutATypeArrivesAsTyped(t *testing.T) {
	t.Parallel()
	const path, binary = `{"dir":"D:\\temp\\101","say":"ü"}`, "\x00\xff'\\"
	pool := migrated(t, postgres.Options{Shards: 1})
	arrives := func(want, call string, args ...any) {
		t.Helper()
		exec(t, pool, `SELECT postrider.`+call, args...)
		var got []byte
		wantError(t, pool.QueryRow(t.Context(), `WITH m AS (DELETE FROM postrider.log_0 RETURNING payload), t AS (DELETE FROM postrider.timer RETURNING payload)
			TABLE m UNION ALL TABLE t`).Scan(&got), "")
		if string(got) != want {
			t.Errorf("%s with %v: got %q, want %q", call, args, got, want)
		}
	}
	for _, function := range []string{"enqueue", "enqueue_text", "enqueue_message", "schedule"} {
		arrives(path, function+`('t', '`+path+`', 'k', not_before => now())`)
	}
	arrives(path, `enqueue('t', $1)`, []byte(path))
	arrives(`\x41`, `enqueue_text('t', '\x41')`)
	arrives("A", `enqueue('t', '\x41'::bytea)`)
	for _, mode := range []pgx.QueryExecMode{pgx.QueryExecModeCacheStatement, pgx.QueryExecModeExec, pgx.QueryExecModeSimpleProtocol} {
		arrives(path, `enqueue(topic => 't', payload => $1)`, mode, path)
		arrives(binary, `enqueue('t', $1::bytea)`, mode, []byte(binary))
		if _, err := pool.Exec(t.Context(), `SELECT postrider.enqueue('t', $1)`, mode, []byte(binary)); err == nil {
			t.Errorf("in mode %v, bytes are taken for text", mode)
		}
	}
	_, err := pool.Exec(t.Context(), `SELECT postrider.enqueue('t', '\x41')`)
	wantError(t, err, "for bytes, write ::bytea after it, and for text, call enqueue_text")
}

func TestEnqueueForTextFollowsTheGrantsOfThatForBytes(t *testing.T) {
	t.Parallel()
	pool := atVersion(t, 22, 1)
	exec(t, pool, `ALTER FUNCTION `+enqueueBytes+` SECURITY DEFINER`)
	earlier := asNewRole(t, pool, "earlier", `GRANT EXECUTE ON FUNCTION `+enqueueBytes+` TO {role}`)
	mustAnswer[[]string](t)(postgres.Migrate(t.Context(), pool, postgres.Options{}))
	writer := asNewRole(t, pool, "writer", `GRANT EXECUTE ON FUNCTION `+enqueueBytes+` TO {role}`)
	viewer := asNewRole(t, pool, "viewer", `GRANT SELECT ON postrider.log_0 TO {role}`)
	exec(t, writer, `SELECT postrider.enqueue('t', '{}'::text)`)
	_, err := viewer.Exec(t.Context(), `SELECT postrider.enqueue('t', '{}'::text)`)
	wantError(t, err, "permission denied for function enqueue")

	exec(t, pool, `REVOKE ALL ON ALL FUNCTIONS IN SCHEMA postrider FROM PUBLIC`)
	exec(t, earlier, `SELECT postrider.enqueue('t', '{}')`)
}

// Ours would get the calls that give the application's function a payload without a type.
func TestTheMigrationRefusesAnApplicationsEnqueue(t *testing.T) {
	t.Parallel()
	pool := atVersion(t, 22, 1)
	exec(t, pool, `CREATE FUNCTION postrider.enqueue(topic text, payload jsonb) RETURNS int LANGUAGE sql RETURN 1`)
	_, err := postgres.Migrate(t.Context(), pool, postgres.Options{})
	wantError(t, err, "needs the names of these objects: function postrider.enqueue(text,jsonb).")
}
