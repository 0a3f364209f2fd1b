package postgres_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
)

// message returns the statement that enqueues a payload under a key.
func message(key, payload string) string {
	return fmt.Sprintf(`SELECT postrider.enqueue('t', '%s', '%s');`, payload, key)
}

// keyIn returns a key that belongs to this one of two shards.
func keyIn(shard int) string {
	key := "k"
	for stored.Shard(key, 2) != shard {
		key += "k"
	}
	return key
}

// wantOrder compares the payloads of each shard, in the order of their numbers.
func wantOrder(t *testing.T, db postgres.DB, shards ...string) {
	t.Helper()
	const payloadsSQL = `SELECT coalesce(string_agg(convert_from(payload, 'UTF8'), ' ' ORDER BY seq), '') FROM postrider.log_%d`
	for shard, want := range shards {
		if got := textOf(t, db, fmt.Sprintf(payloadsSQL, shard)); got != want {
			t.Errorf("the messages of shard %d are %q, want %q", shard, got, want)
		}
	}
}

// overtake lets another transaction commit "other" under the key k, between two parts of a transaction.
func overtake(t *testing.T, pool *pgxpool.Pool, before, after string) {
	t.Helper()
	tx := beginForTest(t, pool)
	exec(t, tx, before)
	exec(t, pool, message("k", "other"))
	exec(t, tx, after)
	wantError(t, tx.Commit(t.Context()), "")
}

func TestMessagesFollowTheirCommits(t *testing.T) {
	t.Parallel()
	mine := message("k", "mine")
	for name, c := range map[string]struct{ before, after, want string }{
		"one message":        {mine, "", "other mine"},
		"another key":        {message("j", "mine"), "", "mine other"},
		"no key":             {message("", "mine"), "", "mine other"},
		"a key's case":       {message("K", "mine"), "", "mine other"},
		"before and after":   {message("k", "a") + message("k", "b"), message("k", "c"), "other a b c"},
		"only one key moves": {message("j", "a") + message("", "b") + message("k", "c") + message("j", "d"), "", "a b d other c"},
		"savepoints": {
			"SAVEPOINT s;" + message("k", "a") + "ROLLBACK TO s;" + message("k", "b") + "RELEASE s; SAVEPOINT u;", message("k", "c"), "other b c",
		},
		"an early check that is undone": {mine, "SAVEPOINT s; SET CONSTRAINTS ALL IMMEDIATE; ROLLBACK TO s", "other mine"},
		"after an early check": {
			message("k", "a") + message("k", "b") + "SET CONSTRAINTS ALL IMMEDIATE; SET CONSTRAINTS ALL DEFERRED;" + message("k", "c"), "", "a b other c",
		},
		"a search path of its own": {
			`CREATE SCHEMA own; CREATE FUNCTION own.never(bigint, bigint) RETURNS boolean LANGUAGE sql RETURN true;
			CREATE OPERATOR own.>= (FUNCTION = own.never, LEFTARG = bigint, RIGHTARG = bigint); SET LOCAL search_path = own, pg_catalog;` + mine, "", "other mine",
		},
		"read uncommitted": {"SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED;" + mine, "", "other mine"},
		"repeatable read":  {"SET TRANSACTION ISOLATION LEVEL REPEATABLE READ;" + message("k", "a") + message("k", "b"), "", "a b other"},
		"serializable":     {"SET TRANSACTION ISOLATION LEVEL SERIALIZABLE;" + mine, "", "mine other"},
		"made read-only":   {mine, "SET TRANSACTION READ ONLY", "mine other"},
		"a timer": {
			`SELECT postrider.schedule_bytes(topic => 't', payload => 'mine', key => 'k', not_before => now() - interval '1 s');
			SELECT FROM postrider.fire_timers('-infinity', '-infinity', 10, 1000, '1 s')`, "", "other mine",
		},
		"a restore of rows of another server": {
			`SELECT setval('postrider.log_0_seq', 10); INSERT INTO postrider.log_0 (seq, xid, id, topic, key, payload)
			VALUES (1, pg_current_xact_id(), gen_random_uuid(), 't', 'j', 'a'), (2, '3', gen_random_uuid(), 't', 'j', 'b'), (3, '3', gen_random_uuid(), 't', 'k', 'c')`,
			"", "a b c other",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			pool := migrated(t, postgres.Options{Shards: 1})
			overtake(t, pool, c.before, c.after)
			wantOrder(t, pool, c.want)
		})
	}
}

// Each shard has its own numbers, so what the trigger has found in one says nothing about the other.
func TestMessagesFollowTheirCommitsInEachShard(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 2})
	in := func(shard int, payload string) string { return message(keyIn(shard), payload) }
	mine, others := in(0, "mine")+in(1, "mine"), in(0, "other")+in(1, "other")
	for name, c := range map[string]struct{ mine, others, first, second string }{
		"equal numbers":            {mine, others, "other mine", "other mine"},
		"the second comes first":   {in(1, "mine") + in(0, "mine"), others, "other mine", "other mine"},
		"in turns":                 {in(0, "a") + in(1, "b") + in(0, "c") + in(1, "d"), others, "other a c", "other b d"},
		"only the first moves":     {mine, in(0, "other"), "other mine", "mine"},
		"only the second moves":    {mine, in(1, "other"), "mine", "other mine"},
		"the first is empty":       {in(1, "mine"), in(1, "other"), "", "other mine"},
		"higher numbers in first":  {`SELECT setval('postrider.log_0_seq', 100);` + mine, others, "other mine", "other mine"},
		"higher numbers in second": {`SELECT setval('postrider.log_1_seq', 100);` + mine, others, "other mine", "other mine"},
	} {
		t.Run(name, func(t *testing.T) {
			exec(t, pool, `TRUNCATE postrider.log_0, postrider.log_1 RESTART IDENTITY`)
			tx := beginForTest(t, pool)
			exec(t, tx, c.mine)
			exec(t, pool, c.others)
			wantError(t, tx.Commit(t.Context()), "")
			wantOrder(t, pool, c.first, c.second)
		})
	}
}

func TestEachProducerFollowsItsCommit(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 1})
	for name, enqueue := range producers(t) {
		exec(t, pool, `TRUNCATE postrider.log_0`)
		tx := beginForTest(t, pool)
		wantError(t, enqueue(tx), "")
		exec(t, pool, message("k", "other"))
		wantError(t, tx.Commit(t.Context()), "")
		t.Log(name)
		wantOrder(t, pool, "other mine")
	}
}

func TestAMoveChangesOnlyTheNumberAndTheTime(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 1})
	const rowSQL = `SELECT (to_jsonb(l) - 'seq' - 'created_at')::text FROM postrider.log_0 AS l WHERE payload = 'mine'`
	conn := mustAnswer[*pgxpool.Conn](t)(pool.Acquire(t.Context()))
	defer conn.Release()
	exec(t, conn, `BEGIN; CREATE SEQUENCE orders START 77;
		SELECT postrider.enqueue('t', 'mine', 'k', 'type', '{"a": "b"}', 'text/plain', now(), now() + '1 day'), nextval('orders')`)
	before := textOf(t, conn, rowSQL)
	exec(t, pool, message("k", "other"))
	exec(t, conn, `COMMIT`)
	if after := textOf(t, conn, rowSQL); after != before {
		t.Errorf("the message was %s, and is %s", before, after)
	}
	if got := textOf(t, conn, `SELECT concat(lastval(), ' ', array_agg(seq ORDER BY created_at)) FROM postrider.log_0`); got != "77 {2,3}" {
		t.Errorf("lastval() and the numbers by time are %s", got)
	}
}

func TestAPreparedTransactionFollowsEarlierCommits(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	pool := migratedOn(t, pgtest.Server(t, pgtest.TwoPhase), 1)
	overtake(t, pool, message("k", "mine"), `PREPARE TRANSACTION 'order'; BEGIN`)
	exec(t, pool, `COMMIT PREPARED 'order'`)
	wantOrder(t, pool, "other mine")
}

func TestOneTruncateEmptiesACapturedTableAndTheMessages(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 2})
	exec(t, pool, `CREATE TABLE products (id int PRIMARY KEY); SELECT postrider.capture('products', 'products', '{id}')`)
	for _, tables := range []string{"products, postrider.log_0, postrider.log_1", "postrider.log_1, postrider.log_0, products"} {
		exec(t, pool, `INSERT INTO products SELECT generate_series(1, 20)`)
		exec(t, pool, `TRUNCATE `+tables)
		if left := textOf(t, pool, `SELECT count(*)::text FROM (TABLE postrider.log_0 UNION ALL TABLE postrider.log_1) AS l`); left != "0" {
			t.Errorf("%s messages are left", left)
		}
	}
}

func TestTheWorkAtCommitIsLinear(t *testing.T) {
	t.Parallel()
	const messages = 2000
	for name, c := range map[string]struct {
		shards int
		key    string
	}{
		"all move":            {1, `'k'`},
		"none moves":          {1, `i::text`},
		"some have no key":    {1, `repeat('k', i % 2)`},
		"two shards in turns": {2, fmt.Sprintf(`(ARRAY['%s', '%s'])[i %% 2 + 1]`, keyIn(0), keyIn(1))},
	} {
		pool := migrated(t, postgres.Options{Shards: c.shards})
		tx := beginForTest(t, pool)
		exec(t, tx, fmt.Sprintf(`SELECT postrider.enqueue('t', i::text::bytea, %s) FROM generate_series(1, %d) AS i`, c.key, messages))
		exec(t, pool, message("k", "0"))
		exec(t, tx, `SET CONSTRAINTS ALL IMMEDIATE`)
		t.Log(name)
		expectText(t, tx, "true", fmt.Sprintf(`SELECT (sum(pg_stat_get_xact_tuples_returned(oid)) < 4 * %d)::text
			FROM pg_class WHERE relname ~ '^log_\d(_pkey)?$'`, messages))
		expectText(t, tx, "true", fmt.Sprintf(`SELECT (array_agg(n ORDER BY seq) = array_agg(n ORDER BY n))::text
			FROM (SELECT seq, convert_from(payload, 'UTF8')::int AS n FROM postrider.log_%d WHERE key = 'k') AS l`, stored.Shard("k", c.shards)))
	}
}

func TestARestoreInOneTransactionReadsNoMessage(t *testing.T) {
	t.Parallel()
	tx := beginForTest(t, migrated(t, postgres.Options{Shards: 1}))
	expectText(t, tx, "0", `INSERT INTO postrider.log_0 (seq, xid, id, topic, key, payload)
			SELECT i, (1e9::bigint + i)::text::xid8, gen_random_uuid(), 't', i, '' FROM generate_series(1, 100) AS i;
		SELECT setval('postrider.log_0_seq', 100); SET CONSTRAINTS ALL IMMEDIATE;
		SELECT pg_stat_get_xact_tuples_returned('postrider.log_0'::regclass) + pg_stat_get_xact_tuples_returned('postrider.log_0_pkey'::regclass)`)
}

// Each transaction enqueues for two accounts, and only then counts their versions up.
func TestConcurrentCommitsKeepEachKeysOrder(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 2})
	exec(t, pool, `CREATE TABLE account (key text PRIMARY KEY, history text[]); INSERT INTO account SELECT i FROM generate_series(0, 5) AS i`)
	writer := outbox.NewWriter(pgstore.Pgx{})
	var all sync.WaitGroup
	for producer := range 8 {
		all.Go(func() {
			random := rand.New(rand.NewPCG(1, uint64(producer)))
			for n := range 50 {
				name, keys := fmt.Sprint(producer, "-", n), random.Perm(6)[:2]
				err := pgx.BeginFunc(t.Context(), pool, func(tx pgx.Tx) (err error) {
					for _, key := range keys {
						err = errors.Join(err, writer.Enqueue(t.Context(), tx, outbox.Message{Topic: "t", Key: fmt.Sprint(key), Payload: []byte(name)}))
					}
					for _, key := range slices.Sorted(slices.Values(keys)) {
						_, updated := tx.Exec(t.Context(), `UPDATE account SET history = history || $1::text WHERE key = $2`, name, fmt.Sprint(key))
						err = errors.Join(err, updated)
					}
					return err
				})
				if err != nil {
					t.Error(err)
				}
			}
		})
	}
	all.Wait()
	const rightSQL = `SELECT count(*)::text FROM account AS a WHERE history = ARRAY(
		SELECT convert_from(payload, 'UTF8') FROM (TABLE postrider.log_0 UNION ALL TABLE postrider.log_1) AS l WHERE l.key = a.key ORDER BY seq)`
	if right := textOf(t, pool, rightSQL); right != "6" {
		t.Errorf("the messages of %s of 6 keys follow their commits", right)
	}
}

// The function's arguments depend on the server's version.
const revokeNoticeSQL = `DO $$ BEGIN EXECUTE (SELECT 'REVOKE ALL ON FUNCTION ' || string_agg(oid::regprocedure::text, ', ') || ' FROM PUBLIC'
	FROM pg_proc WHERE proname = 'pg_logical_emit_message'); END $$`

// The commit succeeds all the same. Status names the cause, and its advice works.
func TestATriggerThatCannotMoveFailsNoCommit(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	server := pgtest.Server(t)
	exec(t, poolAt(t, server.URL("postgres")), `CREATE ROLE keeper`)
	for name, c := range map[string]struct{ damage, title string }{
		"no notice":           {revokeNoticeSQL, "cannot move"},
		"no replica identity": {`CREATE PUBLICATION everything FOR ALL TABLES; ALTER TABLE postrider.log_0 REPLICA IDENTITY NOTHING`, "cannot move"},
		"another table owner": {`ALTER TABLE postrider.log_0 OWNER TO postgres`, "cannot move"},
		"another owner":       {`ALTER FUNCTION postrider.commit_order OWNER TO postgres`, "cannot move"},
		"disabled":            {`ALTER TABLE postrider.log_0 DISABLE TRIGGER ALL`, "is disabled"},
		"not deferred": {`DROP TRIGGER commit_order ON postrider.log_0;
			CREATE CONSTRAINT TRIGGER commit_order AFTER INSERT ON postrider.log_0 FOR EACH ROW EXECUTE FUNCTION postrider.commit_trigger()`, "not deferred"},
		"only for replicas": {`ALTER TABLE postrider.log_0 ENABLE REPLICA TRIGGER commit_order`, "is disabled"},
	} {
		t.Run(name, func(t *testing.T) {
			pool := poolAt(t, pgtest.DatabaseOn(t, server))
			migrateAs(t, pool, "keeper")
			wantFinding(t, pool, "")
			exec(t, pool, c.damage)
			overtake(t, pool, message("k", "a")+message("k", "b"), "")
			wantOrder(t, pool, "a b other")

			exec(t, pool, wantFinding(t, pool, c.title))
			wantFinding(t, pool, "")
			overtake(t, pool, message("k", "c"), "")
			wantOrder(t, pool, "a b other other c")
		})
	}
}

func TestTheAdviceForATriggerRepairsItsOwnShard(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 2})
	for _, c := range []struct{ damage, title string }{
		{`ALTER TABLE postrider.log_1 DISABLE TRIGGER commit_order`, "is disabled"},
		{`CREATE PUBLICATION everything FOR ALL TABLES; ALTER TABLE postrider.log_1 REPLICA IDENTITY NOTHING`, "cannot move"},
	} {
		exec(t, pool, `TRUNCATE postrider.log_1;`+c.damage)
		exec(t, pool, wantFinding(t, pool, c.title))
		wantFinding(t, pool, "")
		tx := beginForTest(t, pool)
		exec(t, tx, message(keyIn(1), "mine"))
		exec(t, pool, message(keyIn(1), "other"))
		wantError(t, tx.Commit(t.Context()), "")
		wantOrder(t, pool, "", "other mine")
	}
}

func TestAServerThatCannotStreamNeedsNoNotice(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	pool := poolAt(t, pgtest.Server(t, "wal_level=replica").URL("postgres"))
	if textOf(t, pool, `SELECT (current_setting('server_version_num')::int >= 190000)::text`) == "true" {
		return // it can
	}
	exec(t, pool, `CREATE ROLE keeper;`+revokeNoticeSQL)
	migrateAs(t, pool, "keeper")
	overtake(t, pool, message("k", "mine"), "")
	wantOrder(t, pool, "other mine")
	wantFinding(t, pool, "")
}

// migrateAs creates an outbox with one shard, which belongs to a role that is no superuser.
func migrateAs(t *testing.T, pool *pgxpool.Pool, role string) {
	t.Helper()
	script := mustAnswer[string](t)(postgres.Script(postgres.Options{Shards: 1, NoTransaction: true}))
	exec(t, pool, `CREATE SCHEMA postrider AUTHORIZATION `+role+`; SET LOCAL ROLE `+role+`;`+script)
}

// wantFinding returns the SQL of the only finding about the trigger, whose title has this text. Without a text there must be none.
func wantFinding(t *testing.T, pool *pgxpool.Pool, title string) (sql string) {
	t.Helper()
	found := slices.DeleteFunc(findingsOf(t, pool), func(f admin.Finding) bool { return !strings.Contains(f.Title, "commit_order") })
	if title == "" && len(found) == 0 {
		return ""
	}
	if title == "" || len(found) != 1 || !found[0].Bad || !strings.Contains(found[0].Title, title) {
		t.Fatalf("the findings are %+v, want %q", found, title)
	}
	return found[0].Next[0].Command
}
