package capture_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/test/internal/pgbouncer"
	"github.com/postrider/postrider/test/internal/programs"
)

const (
	lockRow5    = `UPDATE items SET note = 'not captured' WHERE id = 5`
	waitsForRow = "waiting for a lock on the row with the key (5)"
)

// interrupt kills a backfill that has sent its first page, except for a locked row.
func (f *backfillFixture) interrupt() {
	f.Helper()
	tx := f.hold(lockRow5)
	b := f.startBackfill("items")
	f.await(`SELECT sent = 15 FROM postrider.backfill`)
	b.kill()
	f.check(tx.Commit(f.Context()))
}

func TestBackfillSendsEachRowLikeALiveMessage(t *testing.T) {
	t.Parallel()
	f := newBackfillFixture(t)
	f.backfill(0, "would send 40 rows of public.items to the topic items\nwarning: no route takes the topic items", "items", "--dry-run")
	f.backfill(2, "there is no terminal to ask you", "items")
	f.snapshots("0 of 0")
	f.backfill(0, "enqueued 40 snapshots", "items", "--yes")
	f.snapshots("40 of 40")
	f.expect(`SELECT concat_ws(' ', topic, convert_from(payload, 'UTF8'), headers) FROM postrider.log_0 WHERE key = '7'`,
		`items {"id":7,"name":"item 7"} {"tenant":"postrider-backfill"}`)

	began := time.Now()
	if again := f.backfillJSON("public.items", "--yes", "--rate", "80"); again.Sent != 40 || again.SentBefore != 0 {
		t.Errorf("a finished backfill does not begin again: %+v", again)
	}
	if took := time.Since(began); took < 450*time.Millisecond {
		t.Errorf("40 rows at 80 per second took %v", took)
	}
	f.exec(`DELETE FROM items`)
	f.backfill(0, "enqueued 0 snapshots", "items", "--yes")
	f.expect(`SELECT count(*) FROM postrider.backfill`, "0")
}

func TestBackfillPagesByAnyKey(t *testing.T) {
	t.Parallel()
	f := emptyBackfillFixture(t)
	f.exec(`CREATE SCHEMA extensions; CREATE EXTENSION citext SCHEMA extensions;
		CREATE TYPE mood AS ENUM ('sad', 'glad'); CREATE DOMAIN feeling AS mood; CREATE TYPE pair AS (a int, b text)`)
	f.exec(`CREATE COLLATION linguistic FROM ` + f.value(`coalesce(to_regcollation('"en-x-icu"'), '"C"')`)) // some builds lack ICU
	f.setDefault("extra_float_digits = -3")
	const mixedCase = `chr(65 + n + n % 2 * 32)` // its order depends on the collation
	for i, key := range []struct{ a, b, valueA, valueB string }{
		{`text COLLATE linguistic`, `int`, mixedCase, `0`},
		{`int`, `extensions.citext`, `0`, mixedCase},
		{`feeling`, `char(3)`, `(ARRAY['sad', 'glad'])[n % 2 + 1]::mood`, `n`},
		{`bool`, `float8`, `n > 3`, `1 + n * 1e-15`},
		{`timestamptz`, `interval`, `'2026-01-01'::timestamptz + n / 3 * interval '1 microsecond'`, `n * interval '-1 day 1 second'`},
		{`bytea`, `uuid`, `int4send(n / 3)`, `gen_random_uuid()`},
		{`numeric`, `pair`, `n / 3 * 0.5`, `ROW(n, 'it''s "x", {y}')::pair`},
	} {
		table := fmt.Sprintf(`"Keys %d%%s"`, i)
		f.exec(fmt.Sprintf(`DELETE FROM postrider.log_0;
			CREATE TABLE %s (t int, one %s, "Page's" %s, whole int, PRIMARY KEY (one, "Page's") INCLUDE (t));
			INSERT INTO %[1]s SELECT n, %[4]s, %[5]s FROM generate_series(1, 24) AS n;
			SELECT postrider.capture('%[1]s', 'keys', '{t}')`, table, key.a, key.b, key.valueA, key.valueB))
		tx := f.hold(`UPDATE ` + table + ` SET whole = 1 WHERE t = 10`)
		b := f.startBackfill(table)
		f.await(`SELECT skipped <> '[]' FROM postrider.backfill`)
		f.check(tx.Commit(t.Context()))
		b.ends(0, "enqueued 24 snapshots")
		f.snapshots("24 of 24")
	}
}

func TestBackfillResumesAfterAKill(t *testing.T) {
	t.Parallel()
	const resumed, restarted = "40 of 40", "55 of 40"
	for name, c := range map[string]struct{ between, flag, says, want string }{
		"as it was":        {says: "resumes after 15 rows", want: resumed},
		"captured alike":   {between: `SELECT postrider.capture('items', 'items', '{name}')`, want: resumed},
		"renamed":          {between: `ALTER TABLE items RENAME id TO number`, want: resumed},
		"restart":          {flag: "--restart", want: restarted},
		"other columns":    {between: `SELECT postrider.capture('items', 'items', '{name,note}')`, says: "the capture has changed", want: restarted},
		"disabled a while": {between: `ALTER TABLE items DISABLE TRIGGER USER; SELECT postrider.capture('items', 'items', '{name}')`, want: restarted},
		"other key": {between: `SELECT postrider.uncapture('items'); ALTER TABLE items DROP CONSTRAINT items_pkey, ADD PRIMARY KEY (name);
			SELECT postrider.capture('items', 'items', '{}')`, want: "55 of 55"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newBackfillFixture(t)
			f.interrupt()
			f.exec(c.between)
			f.backfill(0, c.says, strings.Fields("items --yes "+c.flag)...)
			f.snapshots(c.want)
		})
	}
}

func TestBackfillsAtOnceShareTheWork(t *testing.T) {
	t.Parallel()
	f := newBackfillFixture(t)
	tx := f.hold(lockRow5)
	first, second := f.startBackfill("items"), f.startBackfill("items")
	first.says(waitsForRow)
	second.says(waitsForRow)
	f.check(tx.Commit(t.Context()))
	first.ends(0, "is complete")
	second.ends(0, "is complete")
	f.snapshots("40 of 40")
}

func TestBackfillStopsWhenTheCaptureChanges(t *testing.T) {
	t.Parallel()
	f := newBackfillFixture(t)
	tx := f.hold(lockRow5)
	b := f.startBackfill("items")
	f.await(`SELECT sent = 15 FROM postrider.backfill`)
	_, err := tx.Exec(t.Context(), `ALTER TABLE items DISABLE TRIGGER USER`)
	f.check(err)
	f.check(tx.Commit(t.Context()))
	b.ends(1, "the capture of public.items has changed during the backfill")
}

// The backfill waits for a row with a lock on the table, which the row's holder then needs.
func TestBackfillYieldsToTheHolderOfARow(t *testing.T) {
	t.Parallel()
	for _, statement := range []string{`TRUNCATE items`, `ALTER TABLE items ADD more int`} {
		t.Run(statement, func(t *testing.T) {
			t.Parallel()
			f := newBackfillFixture(t)
			f.setDefault("deadlock_timeout = '1h'") // a deadlock would end the application's transaction
			tx := f.hold(`SET LOCAL deadlock_timeout = '5s'; ` + lockRow5)
			b := f.startBackfill("items")
			b.says(waitsForRow)
			_, err := tx.Exec(t.Context(), `DO $$ BEGIN
				FOR i IN 1..6000 LOOP
					EXIT WHEN EXISTS (SELECT FROM pg_locks WHERE NOT granted AND transactionid = pg_current_xact_id()::xid);
					PERFORM pg_sleep(0.01);
				END LOOP;
				`+statement+`; END $$`)
			f.check(err)
			b.says("waiting for a lock on the table public.items")
			f.check(tx.Commit(t.Context()))
			b.ends(0, "is complete")
		})
	}
}

func TestBackfillReadsEachRowOnlyAFewTimes(t *testing.T) {
	t.Parallel()
	const rows = 2000
	f := emptyBackfillFixture(t)
	f.exec(fmt.Sprintf(`CREATE TABLE items (a int, b uuid, PRIMARY KEY (a, b)) WITH (autovacuum_enabled = off);
		ANALYZE items; INSERT INTO items SELECT n %% 2, gen_random_uuid() FROM generate_series(1, %d) AS n;
		SELECT postrider.capture('items', 'items', '{}')`, rows))
	f.setDefault("random_page_cost = 1000")
	f.backfill(0, "enqueued 2,000 snapshots", "items", "--yes")
	f.await(fmt.Sprintf(`SELECT idx_scan + seq_scan > %d FROM pg_stat_user_tables WHERE relname = 'items'`, rows))
	read, err := strconv.Atoi(f.value(`SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_user_tables WHERE relname = 'items'`))
	if err != nil || read > 5*rows { // to count, to page, to lock and to send
		t.Errorf("%d rows were read to send %d: %v", read, rows, err)
	}
}

func TestBackfillThroughPgBouncer(t *testing.T) {
	t.Parallel()
	f := newBackfillFixture(t)
	bouncer := pgbouncer.New(t, f.url)
	for i, url := range []string{bouncer.URL(), bouncer.URL("default_query_exec_mode=simple_protocol")} {
		f.env = programs.Environment(t, "POSTRIDER_DB="+url)
		f.interrupt()
		f.backfill(0, "enqueued 25 snapshots", "items", "--yes")
		f.snapshots(fmt.Sprintf("%d of 40", 40*(i+1)))
	}
}

func TestBackfillRefusals(t *testing.T) {
	t.Parallel()
	f := newBackfillFixture(t)
	f.exec(`CREATE TABLE plain (id int PRIMARY KEY)`)
	f.backfill(2, "the table plain is not captured", "plain", "--yes")
	f.backfill(2, "there is no table missing", "missing", "--yes")
	f.backfill(2, "--rate -1 is not", "items", "--yes", "--rate=-1")
	f.backfill(2, "it is empty", "items", "--yes", "--topic=")
	f.backfill(2, "--topic: topic has 2000 bytes", "items", "--yes", "--topic", strings.Repeat("x", 2000))

	file := "sqlite:" + filepath.Join(t.TempDir(), "shop.db")
	programs.Run(t, f.env, programs.Postrider, "migrate", "up", "--db", file)
	f.backfill(2, "only on PostgreSQL", "items", "--yes", "--db", file)

	for _, damage := range []string{`ALTER TABLE items DISABLE TRIGGER USER`, `ALTER TABLE items ADD more int;
		SELECT postrider.capture('items', 'items', '{more}'); ALTER TABLE items DROP more CASCADE`} {
		f.exec(damage)
		_, repair, _ := strings.Cut(f.backfill(1, "could go out of date", "items", "--yes"), "run the backfill again: ")
		f.exec(repair)
		f.backfill(0, "would send 40 rows", "items", "--dry-run")
	}
	f.exec(`CREATE SCHEMA other; SET LOCAL search_path = other; ` + capturedItems)
	f.backfill(2, "add the schema", "items", "--yes")
	f.snapshots("0 of 0")
}

func TestBackfillChecksTheRoutes(t *testing.T) {
	t.Parallel()
	f := newBackfillFixture(t)
	f.exec(`INSERT INTO postrider.cursor (route, shard, pos, token, owner, lease_until, topics, topics_from, started, destination, on_failure, described_by)
		SELECT route, 0, 0, gen_random_uuid(), 'relay', now(), topics::text[], 0, 0, destination, on_failure, 'relay' FROM (VALUES
			('search', '{items,fill.search}', 'sqs://search.fifo', 'hold'),
			('cache', '{items,fill.cache}', 'kafka://kafka.example/{topic}', 'release'),
			('rabbit', '{items,fill.rabbit}', 'amqp://rabbit.example?exchange=shop', 'hold'),
			('apart', '{fill.apart}', 'sqs://standard', 'hold')) AS routes (route, topics, destination, on_failure)`)
	plan := f.backfillJSON("items", "--dry-run")
	if fmt.Sprint(plan.Routes) != "[{cache} {rabbit} {search}]" || len(plan.Warnings) != 1 || !strings.Contains(plan.Warnings[0], "route cache has on_failure: release") {
		t.Errorf("the dry run says %+v", plan)
	}
	f.exec(`UPDATE postrider.cursor SET topics = '{items}' WHERE route = 'apart'`)
	f.backfill(0, "route apart sends to a queue or topic that keeps no order", "items", "--dry-run")
	f.exec(`UPDATE postrider.cursor SET topics = '{fill.apart}' WHERE route = 'apart'`)
	f.backfill(2, "route cache chooses its destination by the topic", "items", "--yes", "--topic", "fill.cache")
	f.backfill(2, "route rabbit chooses its destination by the topic", "items", "--yes", "--topic", "fill.rabbit")
	f.backfill(2, "route apart does not take the topic items", "items", "--yes", "--topic", "fill.apart")
	f.backfill(2, "no route takes both topics", "items", "--yes", "--topic", "typo")
	f.snapshots("0 of 0")

	file := filepath.Join(t.TempDir(), "postrider.yaml")
	configure := func(setting string) {
		f.check(os.WriteFile(file, []byte(`routes: [{name: search, topics: [items, fill.search], to: "sqs://search.fifo", `+setting+`}]`), 0o600))
	}
	configure("order: key")
	f.backfill(0, "route search has no tenant_header", "items", "--dry-run", "--config", file)
	configure("tenant_header: customer")
	f.interrupt() // the position of another topic does not count
	f.backfill(0, "  route search: sqs://search.fifo\n", "items", "--yes", "--topic", "fill.search", "--config", file)
	f.expect(`SELECT count(*) FROM postrider.log_0 WHERE topic = 'fill.search' AND headers ->> 'customer' = 'postrider-backfill'`, "40")
}

func TestBackfillOfPartitionsResumesUnlessATriggerWasDisabled(t *testing.T) {
	t.Parallel()
	f := emptyBackfillFixture(t)
	f.exec(strings.Replace(capturedItems, "note text)", `note text) PARTITION BY RANGE (id);
		CREATE TABLE low PARTITION OF items FOR VALUES FROM (0) TO (100)`, 1))
	f.interrupt()
	f.exec(`CREATE TABLE high PARTITION OF items FOR VALUES FROM (100) TO (200)`)
	f.backfill(0, "resumes after 15 rows", "items", "--dry-run")
	f.exec(`ALTER TABLE low DISABLE TRIGGER USER; DO $$ DECLARE name text; BEGIN
		FOR name IN SELECT tgname FROM pg_trigger WHERE tgrelid = 'low'::regclass LOOP
			EXECUTE format('ALTER TABLE low ENABLE ALWAYS TRIGGER %I', name);
		END LOOP; END $$`)
	f.backfill(0, "the capture has changed", "items", "--dry-run")
}

func TestStatusShowsAnUnfinishedBackfill(t *testing.T) {
	t.Parallel()
	f := newBackfillFixture(t)
	const unfinished = "id, name; a backfill has sent 15 rows"
	f.interrupt()
	if _, out, _ := programs.Run(t, f.env, programs.Postrider, "status"); !strings.Contains(out, unfinished) {
		t.Errorf("status lacks the backfill:\n%s", out)
	}
	f.backfill(0, "is complete", "items", "--yes")
	if _, out, _ := programs.Run(t, f.env, programs.Postrider, "status"); strings.Contains(out, "backfill has") {
		t.Errorf("status shows a finished backfill:\n%s", out)
	}
}

func TestRelayDoesNotClaimThatAnEnabledTriggerSendsNothing(t *testing.T) {
	t.Parallel()
	f := newBackfillFixture(t)
	f.exec(`ALTER TABLE items DISABLE TRIGGER USER; ALTER TABLE items ENABLE TRIGGER USER; UPDATE items SET name = 'changed' WHERE id = 1`)
	var said string
	for range 2 { // the first run creates the route
		_, stdout, stderr := programs.Run(t, f.env, programs.Postrider, "relay", "--once", "--to", "stdout:")
		said += stdout + stderr
	}
	if !strings.Contains(said, "changes of the captured table may have no message") {
		t.Errorf("the relay says:\n%s", said)
	}
}
