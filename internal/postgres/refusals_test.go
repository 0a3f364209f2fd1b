package postgres_test

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/testkit/testsize"
)

// atVersion returns a database that has only the first migrations.
func atVersion(t *testing.T, version, shards int) *pgxpool.Pool {
	t.Helper()
	pool, files := open(t), next(t, "").(fstest.MapFS)
	names, _ := fs.Glob(files, "migrations/*.sql")
	for _, name := range names[version:] {
		delete(files, name)
	}
	// The check after the migration expects the objects of the latest version.
	if _, err := postgres.MigrateWith(t.Context(), files, pool, postgres.Options{Shards: shards}); err != nil && !errors.Is(err, postgres.ErrIncomplete) {
		t.Fatal(err)
	}
	return pool
}

// The trigger would stop a migration that reads the table, and a rewrite would give it another file. The
// lock lets a migration do no more than name the table in a view.
func TestNoMigrationReadsOrRewritesAMessageTable(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	pool := atVersion(t, 1, 1)
	exec(t, pool, `SELECT postrider.enqueue('t', 'p')`)
	exec(t, pool, `CREATE FUNCTION unread() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
			ASSERT pg_stat_get_xact_tuples_returned('postrider.log_0'::regclass) + pg_stat_get_xact_tuples_returned('postrider.log_0_pkey'::regclass) = 0, 'the table was read';
			RETURN NULL; END $$;
		CREATE CONSTRAINT TRIGGER unread AFTER INSERT OR UPDATE ON postrider.meta INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION unread()`)
	const filesSQL = `SELECT array_agg(relfilenode ORDER BY relname)::text FROM pg_class WHERE relname LIKE 'log\_0%'`
	var before, after string
	err := pgx.BeginFunc(t.Context(), pool, func(tx pgx.Tx) error {
		_, locked := tx.Exec(t.Context(), `LOCK TABLE postrider.log_0 IN EXCLUSIVE MODE`)
		read := tx.QueryRow(t.Context(), filesSQL).Scan(&before)
		_, err := postgres.Migrate(t.Context(), pool, postgres.Options{Timeout: 1})
		wantError(t, err, "the migrations are applied") // only the trigger needs a lock
		return errors.Join(locked, read)
	})
	mustAnswer[[]string](t)(postgres.Migrate(t.Context(), pool, postgres.Options{}))
	after = textOf(t, pool, filesSQL)
	if err != nil || before != after {
		t.Errorf("the files were %s, and are %s: %v", before, after, err)
	}
}

// edge has the arguments of enqueue, without the id. Each is a text or nil.
type edge [8]any

// edges returns messages that differ from an ordinary one in one value.
func edges(t *testing.T) (all []edge) {
	long := strings.Repeat
	names := []any{"", " ", long("x", 255), long("x", 256), long("ä", 128)}
	times := []any{"2200-01-01", "infinity", "-infinity"}
	headers := []any{`{}`, `[]`, `null`, `"a"`, `{`, `[1e1000000]`, `{"a":1e1000000}`, `{"a":"\ud800"}`, `["\ud800"]`, `{"a":"\ud83d\ude00"}`,
		`{"a":1,"a":"\u0022\u0022"}`, `{"a":1,"a":1e9}`, `{"\u0000":1}`, `{"\u0000":1,"\u0001":1}`, `{"€":1,"\u20ac":1}`, `{"/":1,"\/":1}`,
		`{"a":1,"a":"` + long("x", 2048) + `"}`, `{"a":"` + long("x", 1<<20) + `"}`}
	random := rand.New(rand.NewPCG(uint64(testsize.Seed(t)), 0))
	parts := []string{`"a"`, `"\u0061"`, `""`, `"\""`, `"\\"`, `null`, `1.0`, `["a"]`, `{"a":1,"a":2}`}
	field := func() string { return parts[random.IntN(5)] + ": " + parts[random.IntN(len(parts))] }
	for range testsize.Pick(15, 2000) {
		headers = append(headers, "{"+field()+","+field()+"}")
	}
	for i, values := range [][]any{
		names,
		{"", "x", `null`, `"x"`, `"1"`, `"{}"`, `"[1]"`, `"\\u0000"`, `\xff`, `\x00`, "too large"},
		{"", " ", "a", "b", "c", "d", "e", "🐎", long("k", 1024), long("k", 1025)},
		names, headers, append(names, "text/plain", "A/B+JSON; x"), times, times,
	} {
		for _, value := range append(values, nil) {
			e := edge{"t", "{}", "k", "", nil, "application/json", nil, nil}
			if i == 5 {
				e[1] = "not JSON" // the content type decides whether that matters
			}
			e[i] = value
			all = append(all, e)
		}
	}
	return all
}

// Version 10 has made enqueueing cheaper. Each way to enqueue still stores the same row in the same
// shard, or gets the same error. The statements are prepared before the migration.
func TestTheSameIsStoredAndRefusedAsInVersion9(t *testing.T) {
	testsize.Slow(t)
	const values = `($1::text, CASE $2::text WHEN 'too large' THEN convert_to(repeat(repeat($2, 2000), 1000), 'UTF8') ELSE $2::bytea END, $3::text, $4::text,
		$5::text::json, $6::text, $7::text::timestamptz, $8::text::timestamptz, gen_random_uuid())`
	cases := edges(t)
	for _, shards := range []int{4, 3, 1, 64}[:testsize.Pick(2, 4)] {
		pool := atVersion(t, 9, shards)
		conn, err := pool.Acquire(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Release()
		ways := []string{`SELECT postrider.enqueue` + values, `SELECT postrider.enqueue_message` + values,
			`INSERT INTO postrider.log_0 (topic, payload, key, type, headers, content_type, not_before, expires, id) VALUES ` +
				strings.Replace(values, "$3::text", fmt.Sprintf("$3::text::postrider.key_of_%d_shards", shards), 1)}
		results := func() (all []string) {
			for _, way := range ways {
				for _, e := range cases {
					all = append(all, resultOf(t, conn.Conn(), shards, way, e))
				}
			}
			return all
		}
		before := results()
		if text := strings.Join(before, " "); !strings.Contains(text, "stored") || !strings.Contains(text, "23514") || strings.Contains(text, "refused: 42") {
			t.Fatalf("the statements do not work: %.500s", text)
		}
		if _, err := postgres.Migrate(t.Context(), pool, postgres.Options{}); err != nil {
			t.Fatal(err)
		}
		for i, got := range results() {
			if got != before[i] {
				t.Errorf("%d shards, %.32s, %.60q:\n got %.200s\nwant %.200s", shards, ways[i/len(cases)], cases[i%len(cases)], got, before[i])
			}
		}
	}
}

// resultOf returns the error of a statement, or the row that it stores. It rolls the row back.
func resultOf(t *testing.T, conn *pgx.Conn, shards int, statement string, e edge) (result string) {
	exec(t, conn, "BEGIN")
	defer exec(t, conn, "ROLLBACK")
	_, err := conn.Exec(t.Context(), statement, e[:]...)
	if refusal, ok := errors.AsType[*pgconn.PgError](err); ok {
		return fmt.Sprintln("refused:", refusal.Code, refusal.ColumnName, refusal.ConstraintName, refusal.Hint)
	}
	logs := make([]string, shards)
	for shard := range logs {
		logs[shard] = fmt.Sprintf(`SELECT ROW(CASE WHEN key <> '' THEN %d END, topic, payload, key, type, headers, content_type, not_before, expires)::text FROM postrider.log_%[1]d`, shard)
	}
	if err = errors.Join(err, conn.QueryRow(t.Context(), strings.Join(logs, " UNION ALL ")).Scan(&result)); err != nil {
		t.Fatal(err)
	}
	return "stored: " + result
}
