package postgres_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/pgwake"
	"github.com/postrider/postrider/internal/servers/pgserver"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
)

func migratedOn(t *testing.T, server *pgserver.Server, shards int) *pgxpool.Pool {
	t.Helper()
	pool := poolAt(t, server.URL("postgres"))
	mustAnswer[[]string](t)(postgres.Migrate(t.Context(), pool, postgres.Options{Shards: shards}))
	return pool
}

const (
	armSQL    = `SELECT setval('postrider.wake_budget', 1)`
	budgetSQL = `SELECT last_value::text FROM postrider.wake_budget`
)

// notificationsOf arms the outbox, and returns how many notifications the work sends.
func notificationsOf(t *testing.T, pool *pgxpool.Pool, work func()) (count int) {
	t.Helper()
	ctx := t.Context()
	conn := mustAnswer[*pgx.Conn](t)(pgx.ConnectConfig(ctx, pool.Config().ConnConfig))
	defer conn.Close(context.Background()) //nolint:errcheck
	if err := pgwake.Listen(ctx, conn); err != nil {
		t.Fatal(err)
	}
	exec(t, pool, armSQL)
	work()
	exec(t, pool, `NOTIFY postrider_wake, 'end'`)
	for ; ; count++ {
		n, err := conn.WaitForNotification(ctx)
		if err != nil {
			t.Fatal(err)
		}
		if n.Payload != "postrider" {
			return count
		}
	}
}

// producers enqueue the payload "mine" under the key k.
func producers(t *testing.T) map[string]func(pgx.Tx) error {
	ctx := t.Context()
	return map[string]func(pgx.Tx) error{
		"the function": func(tx pgx.Tx) error {
			_, err := tx.Exec(ctx, message("k", "mine"))
			return err
		},
		"Go's INSERT": func(tx pgx.Tx) error {
			return outbox.NewWriter(pgstore.Pgx{}).Enqueue(ctx, tx, outbox.Message{Topic: "t", Key: "k", Payload: []byte("mine")})
		},
		"COPY": func(tx pgx.Tx) error {
			row := strings.NewReader("0199c82c-c000-7000-8000-000000000001\tt\tk\tmine\n")
			_, err := tx.Conn().PgConn().CopyFrom(ctx, row, `COPY postrider.log_0 (id, topic, key, payload) FROM STDIN`)
			return err
		},
	}
}

func eachProducer(t *testing.T, pool *pgxpool.Pool, begin, end string, test func(name string, produce func())) {
	t.Helper()
	ctx := t.Context()
	for name, enqueue := range producers(t) {
		test(name, func() {
			err := pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
				if _, err := tx.Exec(ctx, begin); err != nil {
					return err
				}
				if err := enqueue(tx); err != nil {
					return err
				}
				_, err := tx.Exec(ctx, end)
				return err
			})
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
		})
	}
}

func TestOnlyTheFirstCommitOfEachProducerNotifies(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 1})
	eachProducer(t, pool, "", "", func(name string, produce func()) {
		got := notificationsOf(t, pool, func() {
			for range 40 {
				produce()
			}
		})
		if got != 1 {
			t.Errorf("%s: %d of 40 commits have notified", name, got)
		}
	})
}

func TestOnlyATimerThatIsDueSoonNotifies(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 1})
	for _, step := range []struct {
		before, key, after string
		want               int
	}{
		{"", "late", "1 hour", 0},
		{"", "soon", "200 ms", 1},
		{"", "late", "0", 1}, // it replaces the first
		{message("k", "") + message("k", "") + "SET CONSTRAINTS ALL IMMEDIATE;" + armSQL + ";", "checked", "0", 1},
	} {
		got := notificationsOf(t, pool, func() {
			exec(t, pool, step.before+fmt.Sprintf(`SELECT postrider.schedule('t', '{}', '%s', not_before => now() + '%s')`, step.key, step.after))
		})
		if budget := textOf(t, pool, budgetSQL); got != step.want || budget != fmt.Sprint(1-step.want) {
			t.Errorf("%s after %s: %d notifications, and the budget is %s", step.key, step.after, got, budget)
		}
	}
}

// A notifying commit keeps a lock of the whole server until it is flushed. The others do not need that lock, so they
// can share a flush.
func TestOneOfSixteenOpenTransactionsNotifies(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{})
	got := notificationsOf(t, pool, func() {
		exec(t, pool, `BEGIN;`+message("k", "undone")+`ROLLBACK`)
		exec(t, beginForTest(t, pool), message("k", "open"))
		var open []pgx.Tx
		for i := range 16 {
			open = append(open, beginForTest(t, pool))
			exec(t, open[i], message(fmt.Sprint(i), "")+message(fmt.Sprint(i), ""))
		}
		for _, tx := range open {
			wantError(t, tx.Commit(t.Context()), "")
		}
	})
	if got != 1 {
		t.Errorf("%d commits have notified", got)
	}
}

// A commit of the application's own NOTIFY has that lock. commit_delay makes its flush slow.
func TestALowLockTimeoutFailsNoNotifyingCommit(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	pool := migratedOn(t, pgtest.Server(t, "fsync=on", "synchronous_commit=on", "commit_siblings=0"), 1)
	ctx, cancel := context.WithCancel(t.Context())
	var application sync.WaitGroup
	defer application.Wait()
	defer cancel()
	application.Go(func() {
		for ctx.Err() == nil {
			_, _ = pool.Exec(ctx, `SET LOCAL commit_delay = 100000; SELECT pg_logical_emit_message(true, '', ''); NOTIFY application`)
		}
	})
	for range 5 {
		await(t, "the application has the lock", func() bool {
			return textOf(t, pool, `SELECT count(*)::text FROM pg_locks WHERE locktype = 'object' AND objid = 0 AND granted`) == "1"
		})
		exec(t, pool, armSQL+";"+message("k", "")+`SET LOCAL lock_timeout = 1`)
	}
}

func TestNotifyingKeepsALockTimeoutFinite(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 1})
	for set, want := range map[string]string{"0": "0", "300ms": "1s", "1500ms": "1500ms", "2min": "2min"} {
		exec(t, pool, armSQL)
		tx := beginForTest(t, pool)
		expectText(t, tx, want, `SET LOCAL lock_timeout = '`+set+`';`+message("k", "")+`SET CONSTRAINTS ALL IMMEDIATE; SHOW lock_timeout`)
		expectText(t, tx, "0", budgetSQL)
	}
}

func TestNotifyingKeepsLastval(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 1})
	exec(t, pool, `SELECT setval('postrider.log_0_seq', 76), `+strings.TrimPrefix(armSQL, "SELECT"))
	tx := beginForTest(t, pool)
	expectText(t, tx, "77", message("k", "")+`SET CONSTRAINTS ALL IMMEDIATE; SELECT lastval()::text`)
	expectText(t, tx, "0", budgetSQL)
}

func TestACommitThatCannotWakeStillFollowsTheOthers(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 1})
	tx := beginForTest(t, pool)
	exec(t, tx, `SET LOCAL lock_timeout = 1;`+message("k", "mine"))
	exec(t, pool, message("k", "other"))
	exec(t, beginForTest(t, pool), `ALTER SEQUENCE postrider.wake_budget CACHE 1`)
	wantError(t, tx.Commit(t.Context()), "")
	wantOrder(t, pool, "other mine")
}

// Monitors compare a sequence with its maximum, and pglogical sets a copy 1,000 higher.
func TestTheBudgetIsFarFromItsMaximum(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{})
	exec(t, pool, `SELECT setval('postrider.wake_budget', 16 + 1000)`)
	if got := textOf(t, pool, `SELECT count(*)::text FROM pg_sequences WHERE last_value > max_value / 100`); got != "0" {
		t.Errorf("%s sequences have used a hundredth of their numbers", got)
	}
}

// The writer has only what the first release granted. A restore without privileges, or an older script for the
// roles, takes the others away.
func TestProducersNeedNoPrivilegeToNotify(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	pool := migratedOn(t, pgtest.Server(t), 1)
	exec(t, pool, `CREATE ROLE writer; GRANT USAGE ON SCHEMA postrider TO writer; GRANT INSERT ON ALL TABLES IN SCHEMA postrider TO writer;
		GRANT USAGE ON postrider.log_0_seq TO writer;
		GRANT EXECUTE ON FUNCTION `+enqueueBytes+`, `+enqueueText+`, postrider.shard_of TO writer;
		REVOKE ALL ON ALL FUNCTIONS IN SCHEMA postrider FROM PUBLIC`)
	exec(t, pool, `REVOKE ALL ON postrider.wake_budget FROM PUBLIC`)
	eachProducer(t, pool, "SET LOCAL ROLE writer", "", func(name string, produce func()) {
		if got := notificationsOf(t, pool, produce); got != 1 {
			t.Errorf("%s: %d notifications", name, got)
		}
	})
}

func TestNobodyNotifiesWhereNotifyIsRevoked(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	pool := poolAt(t, pgtest.Server(t).URL("postgres"))
	exec(t, pool, `CREATE ROLE keeper; REVOKE EXECUTE ON FUNCTION pg_notify FROM PUBLIC`)
	migrateAs(t, pool, "keeper")
	got := notificationsOf(t, pool, func() {
		wantError(t, pgwake.Arm(t.Context(), pool, ""), "")
		overtake(t, pool, message("k", "mine"), armSQL)
	})
	if got != 0 {
		t.Errorf("%d notifications", got)
	}
	wantOrder(t, pool, "other mine")
}

// The budget is left from before the restart that allowed two-phase commit.
func TestAnArmedOutboxAllowsPreparedTransactions(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	pool := migratedOn(t, pgtest.Server(t, pgtest.TwoPhase), 1)
	exec(t, pool, armSQL)
	eachProducer(t, pool, "", `PREPARE TRANSACTION 'order'; BEGIN`, func(_ string, produce func()) {
		produce()
		exec(t, pool, `COMMIT PREPARED 'order'`)
	})
}

// One commit waits for a standby that is away. It must not hold the lock that notifying commits share.
func TestAWaitForAStandbyBlocksNoOtherProducer(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	pool := migratedOn(t, pgtest.Server(t, "synchronous_standby_names=away", "synchronous_commit=local"), 4)
	exec(t, pool, armSQL)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go pool.Exec(ctx, `SET LOCAL synchronous_commit = on; SELECT postrider.enqueue('t', '')`) //nolint:errcheck
	await(t, "a commit waits", func() bool {
		return textOf(t, pool, `SELECT count(*)::text FROM pg_stat_activity WHERE wait_event = 'SyncRep'`) == "1"
	})
	exec(t, pool, `SET LOCAL lock_timeout = '1s'; SELECT postrider.enqueue('t', '')`)
	if budget := textOf(t, pool, `SELECT coalesce(budget, 0)::text FROM postrider.idle_state(false)`); budget != "0" {
		t.Errorf("a relay would sleep, with a budget of %s", budget)
	}
}

// Somebody has given the tables and functions to the role that migrates, but not the domains.
func TestTheMigrationForWakingNeedsNoDomain(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	server := pgtest.Server(t)
	pool := migratedOn(t, server, 4)
	exec(t, pool, `UPDATE postrider.meta SET value = '16' WHERE name = 'version'; DROP SEQUENCE postrider.wake_budget;
		DROP TABLE postrider.cron; DROP FUNCTION postrider.cron_enqueue, `+enqueueText+`;
		DROP FUNCTION postrider.idle_state, postrider.inbox_claim, postrider.commit_trigger, postrider.commit_order, postrider.commit_install CASCADE;
		CREATE ROLE deploy LOGIN; GRANT ALL ON SCHEMA postrider TO deploy; GRANT ALL ON ALL TABLES IN SCHEMA postrider TO deploy;
		ALTER TABLE postrider.meta OWNER TO deploy; ALTER TABLE postrider.parked OWNER TO deploy; ALTER FUNCTION postrider.capture_watch OWNER TO deploy;
		ALTER FUNCTION postrider.capture_check OWNER TO deploy`)
	conn := mustAnswer[*pgx.Conn](t)(pgx.Connect(t.Context(), server.URL("postgres")))
	defer conn.Close(context.Background()) //nolint:errcheck
	exec(t, conn, `SET SESSION AUTHORIZATION deploy`)
	mustAnswer[[]string](t)(postgres.Migrate(t.Context(), conn, postgres.Options{}))
	if obstacle, err := pgwake.Find(t.Context(), conn, "postrider"); obstacle != pgwake.None || err != nil {
		t.Errorf("the obstacle is %q: %v", obstacle, err)
	}
}

func TestAnArmedSubscriberAppliesMessages(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	server := pgtest.Server(t)
	from, to := migratedOn(t, server, 4), migratedOn(t, pgtest.Server(t), 4)
	exec(t, from, `CREATE PUBLICATION move FOR TABLE postrider.log_0; INSERT INTO postrider.log_0 (id, topic, payload) VALUES (gen_random_uuid(), 'copied', '')`)
	exec(t, from, armSQL)
	exec(t, to, armSQL)
	exec(t, to, `CREATE SUBSCRIPTION move CONNECTION `+postgres.Literal(server.URL("postgres"))+` PUBLICATION move`)
	await(t, "the table is copied", func() bool { return textOf(t, to, `SELECT count(*)::text FROM postrider.log_0`) == "1" })
	exec(t, from, `INSERT INTO postrider.log_0 (id, topic, payload) SELECT gen_random_uuid(), 'streamed', '' FROM generate_series(1, 30)`)
	await(t, "new messages arrive", func() bool { return textOf(t, to, `SELECT count(*)::text FROM postrider.log_0`) == "31" })
}
