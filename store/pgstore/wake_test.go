package pgstore_test

import (
	"context"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/db/pgwake"
	"github.com/postrider/postrider/internal/servers/pgserver"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
)

func migratedOn(t *testing.T, server *pgserver.Server) *pgxpool.Pool {
	t.Helper()
	pool := poolAt(t, server.URL("postgres"))
	mustAnswer[[]string](t)(pgstore.Migrate(t.Context(), pool, pgstore.Options{}))
	return pool
}

const (
	armSQL    = `SELECT setval('postrider.wake_budget', 16)`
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

func eachProducer(t *testing.T, pool *pgxpool.Pool, begin, end string, test func(name string, produce func())) {
	t.Helper()
	ctx := t.Context()
	for name, enqueue := range map[string]func(pgx.Tx) error{
		"the function": func(tx pgx.Tx) error {
			_, err := tx.Exec(ctx, `SELECT postrider.enqueue('t', '')`)
			return err
		},
		"Go's INSERT": func(tx pgx.Tx) error {
			return outbox.NewWriter(pgstore.Pgx{}).Enqueue(ctx, tx, outbox.Message{Topic: "t"})
		},
		"COPY": func(tx pgx.Tx) error {
			row := strings.NewReader("0199c82c-c000-7000-8000-000000000001\tt\t\n")
			_, err := tx.Conn().PgConn().CopyFrom(ctx, row, `COPY postrider.log_0 (id, topic, payload) FROM STDIN`)
			return err
		},
	} {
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

func TestOnlyTheFirstMessagesOfEachProducerNotify(t *testing.T) {
	t.Parallel()
	pool := migrated(t, pgstore.Options{})
	eachProducer(t, pool, "", "", func(name string, produce func()) {
		got := notificationsOf(t, pool, func() {
			for range 40 {
				produce()
			}
		})
		if got != 16 {
			t.Errorf("%s: %d of 40 commits have notified", name, got)
		}
	})
}

func TestNotifyingKeepsLastval(t *testing.T) {
	t.Parallel()
	pool := migrated(t, pgstore.Options{Shards: 1})
	exec(t, pool, armSQL)
	tx := beginForTest(t, pool)
	expectText(t, tx, "1", `SELECT postrider.enqueue('t', ''); SELECT lastval()::text`)
	expectText(t, tx, "15", budgetSQL)
}

func TestAReadOnlyTransactionMayUseTheTopicsType(t *testing.T) {
	t.Parallel()
	pool := migrated(t, pgstore.Options{Shards: 1})
	exec(t, pool, armSQL)
	expectText(t, beginForTest(t, pool), "t", `SET TRANSACTION READ ONLY; SELECT 't'::postrider.message_topic::text`)
}

// The writer has only what the first release granted. A restore without privileges, or an older script for the
// roles, takes the others away.
func TestProducersNeedNoPrivilegeToNotify(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	pool := migratedOn(t, pgtest.Server(t))
	exec(t, pool, `CREATE ROLE writer; GRANT USAGE ON SCHEMA postrider TO writer; GRANT INSERT ON ALL TABLES IN SCHEMA postrider TO writer;
		GRANT USAGE ON postrider.log_0_seq, postrider.log_1_seq, postrider.log_2_seq, postrider.log_3_seq TO writer;
		GRANT EXECUTE ON FUNCTION postrider.enqueue, postrider.shard_of TO writer;
		REVOKE ALL ON ALL FUNCTIONS IN SCHEMA postrider FROM PUBLIC`)
	for _, step := range []struct {
		sql  string
		want int
	}{
		{"", 1},
		{`REVOKE UPDATE ON postrider.wake_budget FROM PUBLIC`, 0},
		{`REVOKE ALL ON postrider.wake_budget FROM PUBLIC`, 0},
		{pgwake.GrantSQL("postrider"), 1},
	} {
		exec(t, pool, step.sql)
		eachProducer(t, pool, "SET LOCAL ROLE writer", "", func(name string, produce func()) {
			if got := notificationsOf(t, pool, produce); got != step.want {
				t.Errorf("%s after %q: %d notifications", name, step.sql, got)
			}
		})
	}
}

func TestNobodyNotifiesWhereNotifyIsRevoked(t *testing.T) {
	t.Parallel()
	pool := poolAt(t, pgtest.Database(t))
	exec(t, pool, `REVOKE EXECUTE ON FUNCTION pg_notify FROM PUBLIC`)
	mustAnswer[[]string](t)(pgstore.Migrate(t.Context(), pool, pgstore.Options{Shards: 1}))
	if got := notificationsOf(t, pool, func() { exec(t, pool, `SELECT postrider.enqueue('t', '')`) }); got != 0 {
		t.Errorf("%d notifications", got)
	}
}

// The budget is left from before the restart that allowed two-phase commit.
func TestAnArmedOutboxAllowsPreparedTransactions(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	pool := migratedOn(t, pgtest.Server(t, pgtest.TwoPhase))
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
	pool := migratedOn(t, pgtest.Server(t, "synchronous_standby_names=away", "synchronous_commit=local"))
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
	pool := migratedOn(t, server)
	exec(t, pool, `UPDATE postrider.meta SET value = '16' WHERE name = 'version';
		DROP SEQUENCE postrider.wake_budget; DROP FUNCTION postrider.idle_state, postrider.inbox_claim;
		CREATE ROLE deploy LOGIN; GRANT ALL ON SCHEMA postrider TO deploy; GRANT ALL ON ALL TABLES IN SCHEMA postrider TO deploy;
		ALTER TABLE postrider.meta OWNER TO deploy; ALTER FUNCTION postrider.capture_watch OWNER TO deploy`)
	conn := mustAnswer[*pgx.Conn](t)(pgx.Connect(t.Context(), server.URL("postgres")))
	defer conn.Close(context.Background()) //nolint:errcheck
	exec(t, conn, `SET SESSION AUTHORIZATION deploy`)
	mustAnswer[[]string](t)(pgstore.Migrate(t.Context(), conn, pgstore.Options{}))
	if obstacle, err := pgwake.Find(t.Context(), conn, "postrider"); obstacle != pgwake.NoTrigger {
		t.Errorf("the obstacle is %q: %v", obstacle, err)
	}
}

func TestAnArmedSubscriberAppliesMessages(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	server := pgtest.Server(t)
	from, to := migratedOn(t, server), migratedOn(t, pgtest.Server(t))
	exec(t, from, `CREATE PUBLICATION move FOR TABLE postrider.log_0; INSERT INTO postrider.log_0 (id, topic, payload) VALUES (gen_random_uuid(), 'copied', '')`)
	exec(t, from, armSQL)
	exec(t, to, armSQL)
	exec(t, to, `CREATE SUBSCRIPTION move CONNECTION `+pgstore.Literal(server.URL("postgres"))+` PUBLICATION move`)
	await(t, "the table is copied", func() bool { return textOf(t, to, `SELECT count(*)::text FROM postrider.log_0`) == "1" })
	exec(t, from, `INSERT INTO postrider.log_0 (id, topic, payload) SELECT gen_random_uuid(), 'streamed', '' FROM generate_series(1, 30)`)
	await(t, "new messages arrive", func() bool { return textOf(t, to, `SELECT count(*)::text FROM postrider.log_0`) == "31" })
}

// A migration that needed a lock on a message table would wait for this producer, and all others for the migration.
func TestTheMigrationForWakingWaitsForNoProducer(t *testing.T) {
	t.Parallel()
	eachMigrator(t, func(t *testing.T, migrate func(pgstore.DB, pgstore.Options) error) {
		pool := atVersion(t, 16, 2)
		tx := beginForTest(t, pool)
		const produce = `SELECT count(postrider.enqueue('t', '', i::text))::text FROM generate_series(1, 10) AS i`
		expectText(t, tx, "10", `SELECT postrider.schedule(topic => 't', payload => '{}', key => 'k', not_before => now());`+produce)
		if err := migrate(pool, pgstore.Options{Shards: 2, Timeout: 1}); err != nil {
			t.Fatal(err)
		}
		expectText(t, tx, "10", produce)
		if err := tx.Commit(t.Context()); err != nil {
			t.Fatal(err)
		}
		// The same session notifies now, although it has planned its statements before.
		if got := notificationsOf(t, pool, func() { exec(t, pool, produce) }); got != 1 {
			t.Errorf("%d notifications", got)
		}
	})
}
