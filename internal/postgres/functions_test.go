package postgres_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
)

// beginForTest begins a transaction that is rolled back at the end of the test.
func beginForTest(t *testing.T, pool *pgxpool.Pool) pgx.Tx {
	t.Helper()
	tx := mustAnswer[pgx.Tx](t)(pool.Begin(t.Context()))
	t.Cleanup(func() { _ = tx.Rollback(context.WithoutCancel(t.Context())) })
	return tx
}

// expectText runs statements, and compares the text that the last one returns.
func expectText(t *testing.T, tx pgx.Tx, want, sql string) {
	t.Helper()
	results, err := tx.Conn().PgConn().Exec(t.Context(), sql).ReadAll()
	if err != nil {
		t.Fatalf("%s: %v", sql, err)
	}
	if got := string(results[len(results)-1].Rows[0][0]); got != want {
		t.Errorf("%s\n got %s\nwant %s", sql, got, want)
	}
}

func TestEnqueuedShowsOnlyTheOwnTransaction(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 2})
	const topics = `SELECT string_agg(topic, ' ') FROM postrider.enqueued()`
	exec(t, pool, `SELECT postrider.enqueue('old', '') FROM generate_series(1, 2000)`)
	other, tx := beginForTest(t, pool), beginForTest(t, pool)
	expectText(t, other, "open", `SELECT postrider.enqueue('open', '', 'k');`+topics)
	expectText(t, tx, "", topics)
	expectText(t, tx, "a b", `SELECT postrider.enqueue('a', '', 'k'); SAVEPOINT kept; SELECT postrider.enqueue('b', ''); RELEASE kept;
		SAVEPOINT undone; SELECT postrider.enqueue('undone', ''); ROLLBACK TO undone;`+topics)
	expectText(t, other, "open late", `SELECT postrider.enqueue('late', '', 'k');`+topics)
	if err := other.Commit(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := outbox.NewWriter(pgstore.Pgx{}).Enqueue(t.Context(), tx, outbox.Message{Topic: "go"}); err != nil {
		t.Fatal(err)
	}
	const read = `SELECT sum(seq_tup_read + idx_tup_fetch) FROM pg_stat_xact_user_tables WHERE relname LIKE 'log%'`
	var before int
	if err := tx.QueryRow(t.Context(), read).Scan(&before); err != nil {
		t.Fatal(err)
	}
	expectText(t, tx, "a b go", topics)
	expectText(t, tx, "t", fmt.Sprintf(`SELECT (%s) - %d < 100`, read, before))
}

// A dump brings transaction ids of another cluster.
func TestEnqueuedLeavesOutRestoredRows(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 1})
	restore, tx := beginForTest(t, pool), beginForTest(t, pool)
	expectText(t, restore, "t", `SELECT pg_current_xact_id() IS NOT NULL`)
	var xid string
	if err := tx.QueryRow(t.Context(), `SELECT pg_current_xact_id()::text`).Scan(&xid); err != nil {
		t.Fatal(err)
	}
	expectText(t, restore, "restored", `INSERT INTO postrider.log_0 (xid, id, topic, payload) VALUES ('`+xid+`', gen_random_uuid(), 'restored', '') RETURNING topic`)
	if err := restore.Commit(t.Context()); err != nil {
		t.Fatal(err)
	}
	expectText(t, tx, "own", `SELECT postrider.enqueue('own', ''); SELECT string_agg(topic, ' ') FROM postrider.enqueued()`)
}

func TestInboxFunctionsShareTheTableWithGo(t *testing.T) {
	t.Parallel()
	pool := open(t)
	// The second round finds the table of a version that had no functions.
	for _, wantCreated := range []bool{true, false} {
		exec(t, pool, `DROP FUNCTION IF EXISTS postrider.inbox_record, postrider.inbox_forget`)
		if created := mustAnswer[bool](t)(postgres.MigrateInbox(t.Context(), pool, postgres.Options{})); created != wantCreated {
			t.Errorf("created is %t", created)
		}
	}
	tx, box, byGo, bySQL := beginForTest(t, pool), pgstore.Inbox{DB: pool}, uuid.New(), uuid.New()
	record := func(consumer string, id uuid.UUID) string {
		return fmt.Sprintf(`SELECT postrider.inbox_record('%s', '%s')`, consumer, id)
	}
	mustAnswer[bool](t)(box.Record(t.Context(), tx, "billing", byGo))
	expectText(t, tx, "f", record("billing", byGo))
	expectText(t, tx, "t", record("mail", byGo))
	expectText(t, tx, "t", record("billing", bySQL))
	if mustAnswer[bool](t)(box.Record(t.Context(), tx, "billing", bySQL)) {
		t.Error("Go does not see the record of SQL")
	}
	expectText(t, tx, "2403", `INSERT INTO postrider.inbox SELECT c, gen_random_uuid(), now() - interval '2 days'
		FROM generate_series(1, 1200), unnest('{billing,mail}'::text[]) AS c; SELECT count(*) FROM postrider.inbox`)
	for _, want := range []string{"1000", "200", "0"} {
		expectText(t, tx, want, `SELECT postrider.inbox_forget('billing', '1 day')`)
	}
	expectText(t, tx, "1203", `SELECT count(*) FROM postrider.inbox`)
	expectText(t, tx, "0", `SELECT postrider.inbox_forget('billing', '1 hour')`)
	for _, short := range []string{"90", "59 minutes", "-1 day"} {
		_, err := pool.Exec(t.Context(), `SELECT postrider.inbox_forget('billing', '`+short+`')`)
		wantError(t, err, "write a unit, such as '30 days'")
	}
}

// Each duplicate that waited for ever would take one more of the consumer's workers.
func TestInboxRecordGivesUpOnAFrozenConsumer(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 1})
	record := fmt.Sprintf(`SELECT postrider.inbox_record('billing', '%s');`, uuid.New())
	frozen := beginForTest(t, pool)
	expectText(t, frozen, "0", record+`SHOW lock_timeout`)
	expectText(t, frozen, "1h", `SET LOCAL lock_timeout = '1h';`+record+`SHOW lock_timeout`)
	_, err := beginForTest(t, pool).Exec(t.Context(), `SET LOCAL statement_timeout = '1min';`+record)
	if err == nil || !strings.Contains(err.Error(), "55P03") {
		t.Errorf("the duplicate ends with %v", err)
	}
}

func TestInboxClaimReturnsTheNewIDsAndKeepsTheCallersTimeout(t *testing.T) {
	t.Parallel()
	tx := beginForTest(t, migrated(t, postgres.Options{Shards: 1}))
	a, b, c := uuid.NewString(), uuid.NewString(), uuid.NewString()
	expectText(t, tx, "{"+a+"}", claimSQL(a))
	expectText(t, tx, "{}", claimSQL(a))
	expectText(t, tx, "{"+b+","+c+"}", claimSQL(b, a, c))
	expectText(t, tx, "0", `SHOW lock_timeout`)
	expectText(t, tx, "{}", `SET LOCAL lock_timeout = '1h';`+claimSQL(a, b))
	expectText(t, tx, "1h", `SHOW lock_timeout`)
}

func claimSQL(ids ...string) string {
	return `SELECT coalesce(postrider.inbox_claim('billing', '{` + strings.Join(ids, ",") + `}')::text, 'held')`
}

// Go takes the lock without the function, as released packages do.
func TestInboxClaimAndGoExcludeEachOther(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 1})
	box, noWait := pgstore.Inbox{DB: pool}, contract.WithNoWait(t.Context())
	ofGo, ofSQL := beginForTest(t, pool), beginForTest(t, pool)
	byGo, bySQL := uuid.New(), uuid.New()
	mustAnswer[bool](t)(box.Record(noWait, ofGo, "billing", byGo))
	expectText(t, ofSQL, "held", claimSQL(byGo.String()))
	expectText(t, ofSQL, "{"+bySQL.String()+"}", claimSQL(bySQL.String()))
	if _, err := box.Record(noWait, ofGo, "billing", bySQL); !errors.Is(err, contract.ErrRecordHeld) || !strings.Contains(err.Error(), "frozen") {
		t.Errorf("Go does not find the holder of the lock: %v", err)
	}
	// Only the first message of a batch has a lock.
	_, err := ofSQL.Exec(t.Context(), `SET LOCAL statement_timeout = '1min';`+claimSQL(uuid.NewString(), byGo.String()))
	if err == nil || !strings.Contains(err.Error(), "55P03") {
		t.Errorf("the batch ends with %v", err)
	}
}

func TestLockKeysWithAList(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 1})
	tx := beginForTest(t, pool)
	for given, keys := range map[string][]string{
		`{"a","b,\"c"}`:     {"a", `b,"c`},
		`{{a,b},{b,NULL}}`:  {"a", "b"},
		`{}`:                nil,
		`{"order":1,"a":2`:  nil,
		`{a},{b`:            nil,
		`{{{{{{{{a}}}}}}}}`: nil,
		`a,b`:               nil,
		`["a","b"]`:         nil,
	} {
		// The released function has locked these numbers.
		want := `SELECT ('x' || left(encode(sha256(convert_to('postrider/' || k, 'UTF8')), 'hex'), 16))::bit(64)::int8 FROM unnest('{}'::text[]`
		for _, key := range append(keys, given) {
			want += ` || '` + key + `'::text`
		}
		expectText(t, tx, "t", `SAVEPOINT s; SELECT postrider.lock_keys('`+given+`'); SELECT ARRAY(`+want+`) AS k ORDER BY 1) =
			ARRAY(SELECT classid::int8 << 32 | objid::int8 FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid() ORDER BY 1)`)
		expectText(t, tx, "", `ROLLBACK TO s; SELECT postrider.lock_keys(VARIADIC NULL::text[])`)
	}
}

func TestEnqueueMessageTakesWhatDriversSend(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 1})
	tx := beginForTest(t, pool)
	const (
		id   = "0192e4a1-7c00-7000-8000-00000000abcd"
		last = `SELECT concat_ws('|', convert_from(payload, 'UTF8'), key, type, headers, content_type) FROM postrider.enqueued() WITH ORDINALITY ORDER BY ordinality DESC LIMIT 1`
	)
	call := func(args, want string) {
		t.Helper()
		expectText(t, tx, want, `SELECT postrider.enqueue_message(`+args+`);`+last)
	}
	for _, payload := range []string{"", "::text", "::varchar", "::json", "::jsonb"} {
		for key, wantKey := range map[string]string{"'k'": "k", "'k'::varchar": "k", "NULL": "", "NULL::int": "", "7::int2": "7", "-9007199254740993": "-9007199254740993", "upper('" + id + "')::uuid": id} {
			for _, headers := range []string{"", "::varchar", "::json", "::jsonb"} {
				call(fmt.Sprintf(`topic => 't', payload => '["C:\\101", "é"]'%s, key => %s, headers => '{"a": "b"}'%s`, payload, key, headers),
					`["C:\\101", "é"]|`+wantKey+`||{"a": "b"}|application/json`)
			}
		}
		call(`'t', '1'`+payload, `1|||application/json`)
		call(`'t', '1'`+payload+`, 2, 'made'`, `1|2|made|application/json`)
		call(`'t', '1'`+payload+`, headers => '{}'::jsonb`, `1|||{}|application/json`)
	}
	call(`'t', ' {"b":1,"a":"\u0000"} ', NULL, NULL, NULL, NULL, NULL, NULL, NULL`, ` {"b":1,"a":"\u0000"} |||application/json`)
	call(`'t', '\x6869'::bytea, 1`, `hi|1||application/octet-stream`)
	call(`'t', '{no', content_type => 'text/plain'`, `{no|||text/plain`)
	for _, text := range []string{`"{no"`, `"12"`, `"\u0000"`} {
		call(`'t', '`+text+`'`, text+`|||application/json`)
	}

	// Parameters without types, as most drivers send them.
	at := time.Date(2100, 1, 2, 3, 4, 5, 0, time.UTC)
	var args [][]byte
	for _, arg := range []string{"t", "[1]", "k", "made", `{"a":"b"}`, "application/x+json", at.Format(time.RFC3339), at.Add(time.Hour).Format(time.RFC3339), id} {
		args = append(args, []byte(arg))
	}
	if err := tx.Conn().PgConn().ExecParams(t.Context(), `SELECT postrider.enqueue_message($1, $2, $3, $4, $5, $6, $7, $8, $9)`, args, nil, nil, nil).Read().Err; err != nil {
		t.Fatal(err)
	}
	expectText(t, tx, `[1]|k|made|{"a":"b"}|application/x+json`, last)
	expectText(t, tx, "t", `SELECT not_before = '2100-01-02 03:04:05Z' AND expires = '2100-01-02 04:04:05Z' FROM postrider.enqueued() WHERE id = '`+id+`'`)

	for args, want := range map[string]string{
		`'{"1","2"}'`:       "not JSON",
		`'[object Object]'`: "not JSON",
		`'\xff'::bytea, content_type => 'Application/LD+JSON; charset=utf-8'`: "not JSON",
		`to_jsonb('{"a":1}'::text)`:    "encoded twice",
		`'" [1]"', key => 1`:           "encoded twice",
		`NULL`:                         "null value",
		`'1', headers => '"{}"'::json`: "headers are one JSON object",
	} {
		if _, err := pool.Exec(t.Context(), `SELECT postrider.enqueue_message('t', `+args+`)`); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", args, err, want)
		}
	}
}

// The caller's session has other operators and functions of the same names, and old string escapes.
func TestFunctionsInAnySession(t *testing.T) {
	t.Parallel()
	schema := postgres.Schema(`It's \ odd`)
	tx := beginForTest(t, migrated(t, postgres.Options{Schema: schema, Shards: 1}))
	expectText(t, tx, "t", `CREATE SCHEMA mine; SET LOCAL search_path = mine, pg_catalog; SET LOCAL standard_conforming_strings = off;
		CREATE DOMAIN text AS int; CREATE DOMAIN json AS int; CREATE DOMAIN uuid AS int;
		CREATE FUNCTION never(pg_catalog.text, pg_catalog.text) RETURNS boolean RETURN 1 / 0 > 0;
		CREATE OPERATOR = (function = never, leftarg = pg_catalog.text, rightarg = pg_catalog.text);
		CREATE FUNCTION starts_with(pg_catalog.text, pg_catalog.text) RETURNS boolean RETURN 1 / 0 > 0;
		CREATE FUNCTION age(xid) RETURNS int RETURN 1; SELECT true`)
	in := strings.NewReplacer("{s}", pgx.Identifier{schema.Name()}.Sanitize())
	expectText(t, tx, "7", in.Replace(`SELECT {s}.lock_keys('{a,b}'), {s}.enqueue_message('t', '"a"', 7, headers => '{}'::jsonb); SELECT key FROM {s}.enqueued()`))
	expectText(t, tx, "1", in.Replace(`SELECT {s}.inbox_record('c', gen_random_uuid());
		UPDATE {s}.inbox SET handled_at = '2000-01-01'; SELECT {s}.inbox_forget('c', '1 day')`))
	if _, err := tx.Exec(t.Context(), in.Replace(`SELECT {s}.enqueue_message('t', 'x', content_type => 'a/b+json ; c=d')`)); err == nil || !strings.Contains(err.Error(), "not JSON") {
		t.Errorf("a payload that is not JSON: %v", err)
	}
}
