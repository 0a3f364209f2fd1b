package postgres_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/storage/timers"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/store/pgstore"
)

func newFirer(db postgres.DB, schema postgres.Schema) timers.Firer {
	return postgres.TimerFirer(db, schema)
}

func timerTable(db postgres.DB) timers.Table[admin.Entry] {
	return postgres.NewAdmin(db, "").TimerTable()
}

func wantFired(t *testing.T, f timers.Firer, want int) timers.Pass {
	t.Helper()
	pass, err := f.Fire(t.Context())
	if err != nil || pass.Fired != want {
		t.Fatalf("%d timers have fired, want %d: %v", pass.Fired, want, err)
	}
	return pass
}

// fireAll makes passes as long as they are full, and returns their sum.
func fireAll(t *testing.T, f timers.Firer) (fired int, broken []timers.Timer) {
	t.Helper()
	for {
		pass := mustAnswer[timers.Pass](t)(f.Fire(t.Context()))
		fired, broken = fired+pass.Fired, append(broken, pass.Broken...)
		if !pass.More {
			return fired, broken
		}
	}
}

// scheduleMany schedules timers with the keys prefix1, prefix2 and so on.
func scheduleMany(t *testing.T, db postgres.DB, prefix string, count int, in string) {
	exec(t, db, `SELECT count(postrider.schedule('t', '{}', $1::text || i, '', now() + $3::text::interval)) FROM generate_series(1, $2::int) AS i`, prefix, count, in)
}

func TestFiredTimerGoesToItsKeysShard(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 3})
	scheduleMany(t, pool, "ä", 50, "0")
	wantFired(t, newFirer(pool, ""), 50)
	for shard := range 3 {
		if textOf(t, pool, fmt.Sprintf(`SELECT bool_and(postrider.shard_of(key) = %d)::text FROM postrider.log_%[1]d`, shard)) != "true" {
			t.Errorf("shard %d has keys of another", shard)
		}
	}
}

func TestOnlyOneRelayFiresAtATime(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 1})
	scheduleMany(t, pool, "k", 1, "0")
	other := beginForTest(t, pool)
	expectText(t, other, "t", `SELECT pg_try_advisory_xact_lock(hashtextextended('postrider timers postrider', 0))`)
	f := newFirer(pool, "")
	if pass := wantFired(t, f, 0); !pass.Busy {
		t.Errorf("the pass is not busy: %+v", pass)
	}
	wantError(t, other.Rollback(t.Context()), "")
	wantFired(t, f, 1)
}

func TestBrokenTimersStopNoOther(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 1})
	exec(t, pool, `ALTER TABLE postrider.log_0 ADD CONSTRAINT no_bad_keys CHECK (key NOT LIKE 'bad%' AND key <> 'good7')`)
	scheduleMany(t, pool, "bad", 1100, "-1 hour")
	scheduleMany(t, pool, "good", 20, "0")
	f := newFirer(pool, "")
	fired, broken := fireAll(t, f)
	if fired != 19 || len(broken) != 1101 || !strings.Contains(broken[0].Error, "no_bad_keys") {
		t.Fatalf("%d have fired, and %d are broken: %.300v", fired, len(broken), fmt.Sprint(broken))
	}
	if got := textOf(t, pool, `SELECT count(*)::text FROM postrider.log_0`); got != "19" {
		t.Errorf("%s messages were enqueued", got)
	}
	if pass := wantFired(t, f, 0); pass.More || len(pass.Broken) > 0 || pass.Next <= 0 {
		t.Errorf("broken timers are tried again at once: %+v", pass)
	}
	exec(t, pool, `UPDATE postrider.timer SET created_at = created_at - interval '1 hour'`)
	summary := mustAnswer[timers.Summary](t)(timerTable(pool).Summary(t.Context()))
	if summary.Broken != 1101 || summary.Overdue != 0 || summary.FirstBroken.Error == "" {
		t.Errorf("the summary is %+v", summary)
	}

	exec(t, pool, `ALTER TABLE postrider.log_0 DROP CONSTRAINT no_bad_keys`)
	scheduleMany(t, pool, "bad", 1, "0")
	wantFired(t, newFirer(pool, ""), 1) // a replacement need not wait
	exec(t, pool, `UPDATE postrider.timer SET retry_at = retry_at - $1::interval`, timers.RetryBroken)
	if fired, _ := fireAll(t, newFirer(pool, "")); fired != 1100 {
		t.Errorf("%d have fired at the second attempt", fired)
	}
}

func TestFullDiskBreaksNoTimer(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 1})
	exec(t, pool, `CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE disk_full; END';
		CREATE TRIGGER fail BEFORE INSERT ON postrider.log_0 EXECUTE FUNCTION fail()`)
	scheduleMany(t, pool, "k", 1, "0")
	f := newFirer(pool, "")
	_, err := f.Fire(t.Context())
	wantError(t, err, "disk_full")
	exec(t, pool, `DROP TRIGGER fail ON postrider.log_0`)
	wantFired(t, f, 1)
}

// The timer is locked whenever a pass begins. Thousands of others stay locked all the time.
func TestTimerThatIsReplacedConstantlyFires(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 1})
	scheduleMany(t, pool, "stuck", 2000, "-1 hour")
	scheduleMany(t, pool, "free", 1, "-1 minute")
	const replace = `SELECT postrider.schedule('t', '{}', 'hot', '', now() + interval '1 hour', now()) IS NOT NULL`
	exec(t, pool, replace)
	expectText(t, beginForTest(t, pool), "2000", `SELECT count(*) FROM generate_series(1, 2000) AS i WHERE postrider.cancel('t', 'stuck' || i)`)
	hot := beginForTest(t, pool)
	expectText(t, hot, "t", replace)

	f := newFirer(pool, "")
	if pass := wantFired(t, f, 1); pass.More || pass.Next > 0 {
		t.Errorf("a pass over locked timers: %+v", pass)
	}
	waitedFor := fmt.Sprintf(`SELECT EXISTS (SELECT FROM pg_locks WHERE NOT granted AND %d = ANY (pg_blocking_pids(pid)))::text`, hot.Conn().PgConn().PID())
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	fired := make(chan error, 1)
	go func() {
		for {
			if pass, err := f.Fire(ctx); err != nil || pass.Fired > 0 {
				fired <- err
				return
			}
		}
	}()
	await(t, "a relay to wait for the timer", func() bool { return textOf(t, pool, waitedFor) == "true" })
	wantError(t, hot.Commit(t.Context()), "")
	wantError(t, <-fired, "")
	if got := textOf(t, pool, `SELECT string_agg(key, ' ' ORDER BY seq) FROM postrider.log_0`); got != "free1 hot" {
		t.Errorf("enqueued: %s", got)
	}
}

// pagesOfFire returns how many pages of the timers one idle call of Fire reads.
func pagesOfFire(t *testing.T, conn *pgx.Conn, f timers.Firer) (pages int) {
	const pagesSQL = `SELECT sum(pg_stat_get_xact_blocks_fetched(oid))::int FROM pg_class WHERE relname LIKE 'timer%'`
	exec(t, conn, "BEGIN READ ONLY")
	defer exec(t, conn, "ROLLBACK")
	var before int
	wantError(t, conn.QueryRow(t.Context(), pagesSQL).Scan(&before), "")
	wantFired(t, f, 0)
	wantError(t, conn.QueryRow(t.Context(), pagesSQL).Scan(&pages), "")
	return pages - before
}

func TestIdlePollReadsFewPages(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 1})
	conn := connectAndRun(t, pool, `VACUUM ANALYZE postrider.timer`)
	f := newFirer(conn, "")
	for range 7 {
		wantFired(t, f, 0) // the server keeps its plans for an empty table
	}
	scheduleMany(t, pool, "waiting", 5000, "1 day")
	if pages := pagesOfFire(t, conn, f); pages > 10 {
		t.Errorf("with waiting timers, it reads %d pages", pages)
	}
}

func TestOldSnapshotMakesNoPollSlowAndReordersNoKey(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 1})
	// Neighbours in the index are on different pages, so few rows cost many reads.
	exec(t, pool, `SELECT count(postrider.schedule('t', '{}', 'fired' || i, '', now() - interval '1 hour' + i % 100 * interval '1 second'))
		FROM generate_series(1, 15000) AS i`)
	expectText(t, beginForTest(t, pool), "1", `SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; SELECT 1`)
	exec(t, pool, `DELETE FROM postrider.timer`)

	conn := connectAndRun(t, pool, `SELECT 1`)
	f := newFirer(conn, "")
	first, second := pagesOfFire(t, conn, f), pagesOfFire(t, conn, f)
	if first < 10000 || second > 10 {
		t.Errorf("the polls read %d and %d pages", first, second)
	}
	exec(t, pool, `SELECT postrider.schedule('t', '{}', 'k', 'second', now()), postrider.schedule('t', '{}', 'k', 'first', now() - interval '1 day')`)
	wantFired(t, f, 2)
	if got := textOf(t, pool, `SELECT string_agg(type, ' ' ORDER BY seq) FROM postrider.log_0`); got != "first second" {
		t.Errorf("enqueued: %s", got)
	}
}

// An application and the operator lock two timers in opposite orders.
func TestDeletingTimersDeadlocksNoApplication(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 1})
	scheduleMany(t, pool, "k", 2, "1 day")
	table := timerTable(pool)
	list := mustAnswer[[]timers.Timer](t)(table.Scan(t.Context(), timers.Query{Limit: 2}))
	app := beginForTest(t, pool)
	expectText(t, app, "t", `SELECT postrider.cancel('t', 'k2')`)
	done := make(chan error, 1)
	go func() {
		_, err := table.Delete(t.Context(), list, &admin.Entry{By: "anna", Action: "discard"})
		done <- err
	}()
	waiting := fmt.Sprintf(`SELECT EXISTS (SELECT FROM pg_locks WHERE NOT granted AND %d = ANY (pg_blocking_pids(pid)))::text`, app.Conn().PgConn().PID())
	await(t, "the operator to wait", func() bool { return len(done) > 0 || textOf(t, pool, waiting) == "true" })
	time.Sleep(1500 * time.Millisecond) // after deadlock_timeout, the server would end the later waiter
	expectText(t, app, "t", `SELECT postrider.cancel('t', 'k1')`)
	wantError(t, <-done, "an open transaction has locked one of the timers")
	wantError(t, app.Rollback(t.Context()), "")
	if got := textOf(t, pool, `SELECT count(*)::text FROM postrider.timer`); got != "2" {
		t.Errorf("%s timers are left", got)
	}
}

func TestMigrationGrantsTimersToHandMadeRoles(t *testing.T) {
	t.Parallel()
	pool := atVersion(t, 11, 1)
	const relayGrants = `GRANT SELECT, DELETE ON postrider.log_0 TO {role}; GRANT ALL ON postrider.cursor TO {role}`
	writer := asNewRole(t, pool, "writer", `GRANT INSERT ON postrider.log_0 TO {role}`)
	caller := asNewRole(t, pool, "caller", `ALTER FUNCTION postrider.enqueue SECURITY DEFINER; GRANT EXECUTE ON FUNCTION postrider.enqueue TO {role}`)
	relay := asNewRole(t, pool, "relay", relayGrants)
	operator := asNewRole(t, pool, "operator", `GRANT SELECT ON ALL TABLES IN SCHEMA postrider TO {role}; GRANT INSERT ON postrider.audit TO {role}`)
	mustAnswer[[]string](t)(postgres.Migrate(t.Context(), pool, postgres.Options{}))
	late := asNewRole(t, pool, "late", relayGrants)

	scheduleMany(t, writer, "due", 2, "0")
	scheduleMany(t, caller, "later", 1, "1 day")
	exec(t, caller, `SELECT postrider.cancel('t', 'due1')`)
	_, firing := newFirer(late, "").Fire(t.Context())
	_, writerFiring := newFirer(writer, "").Fire(t.Context())
	_, summing := timerTable(late).Summary(t.Context())
	_, scanning := timerTable(writer).Scan(t.Context(), timers.Query{Limit: 1})
	_, deleting := timerTable(relay).Delete(t.Context(), []timers.Timer{{}}, &admin.Entry{})
	for i, err := range []error{firing, writerFiring, summing, scanning, deleting} {
		if !errors.Is(err, timers.ErrDenied) {
			t.Errorf("call %d: %v, want ErrDenied", i, err)
		}
	}
	_, err := pgstore.Pgx{}.Cancel(t.Context(), beginForTest(t, relay), "t", "due2", "")
	wantError(t, err, "migrate print --roles")

	list := mustAnswer[[]timers.Timer](t)(timerTable(operator).Scan(t.Context(), timers.Query{KeyPrefix: "later", Limit: 9}))
	if ids, err := timerTable(operator).Delete(t.Context(), list, &admin.Entry{By: "anna", Action: "discard"}); err != nil || len(ids) != 1 {
		t.Errorf("the operator has deleted %v: %v", ids, err)
	}

	// A policy must not make the table look empty.
	exec(t, pool, `ALTER TABLE postrider.timer ENABLE ROW LEVEL SECURITY`)
	if _, err := timerTable(operator).Summary(t.Context()); !errors.Is(err, timers.ErrDenied) {
		t.Errorf("with row level security: %v, want ErrDenied", err)
	}
	wantFired(t, newFirer(relay, ""), 1)
}
