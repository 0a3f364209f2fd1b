package postgres_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
)

const insertSQL = `INSERT INTO postrider.log_%d (id, topic, payload) VALUES (gen_random_uuid(), 't', '')`

// wantTriggers compares the message tables that have their trigger.
func wantTriggers(t *testing.T, db postgres.DB, want string) {
	t.Helper()
	const tablesSQL = `SELECT array_agg(right(tgrelid::regclass::text, 1) ORDER BY tgrelid::regclass::text)::text FROM pg_trigger WHERE tgname = 'commit_order'`
	if got := textOf(t, db, `SELECT coalesce((`+tablesSQL+`), '{}')`); got != want {
		t.Errorf("the shards %s have the trigger, want %s", got, want)
	}
}

// startLoad commits without a pause on eight connections, until the test ends. Each transaction enqueues several
// messages with random keys, so it locks the message tables in any order. It returns the number of commits.
func startLoad(t *testing.T, pool *pgxpool.Pool, messages int) *atomic.Int64 {
	var commits atomic.Int64
	var producers sync.WaitGroup
	t.Cleanup(producers.Wait)
	for range 8 {
		producers.Go(func() {
			for t.Context().Err() == nil {
				ctx := context.WithoutCancel(t.Context())
				err := pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) (err error) {
					for i := 0; i < messages && err == nil; i++ {
						_, err = tx.Exec(ctx, `SELECT postrider.enqueue('t', '', (random() * 100)::int::text)`)
					}
					return err
				})
				if err != nil {
					t.Errorf("a producer has failed: %v", err)
					return
				}
				commits.Add(1)
			}
		})
	}
	await(t, "producers commit", func() bool { return commits.Load() > 50 })
	return &commits
}

func TestTheTriggersAreAddedUnderFullLoad(t *testing.T) {
	t.Parallel()
	eachMigrator(t, func(t *testing.T, migrate func(postgres.DB, postgres.Options) error) {
		pool := atVersion(t, 17, 4)
		messages := 3
		if t.Name() == "TestTheTriggersAreAddedUnderFullLoad/Script" {
			messages = 1 // its single transaction needs luck against more
		}
		commits := startLoad(t, pool, messages)
		wantError(t, migrate(pool, postgres.Options{}), "")
		before := commits.Load()
		await(t, "producers continue", func() bool { return commits.Load() > before+50 })
		wantTriggers(t, pool, "{0,1,2,3}")
		wantSameSchema(t, pool, migrated(t, postgres.Options{}), "")
	})
}

func TestThePrintedScriptAddsEachTrigger(t *testing.T) {
	t.Parallel()
	pool := atVersion(t, 17, 3)
	exec(t, pool, mustAnswer[string](t)(postgres.Script(postgres.Options{Shards: 3, From: 17})))
	wantSameSchema(t, pool, migrated(t, postgres.Options{Shards: 3}), "")
}

func TestAnOpenProducerDelaysOnlyTheTriggerOfItsTable(t *testing.T) {
	t.Parallel()
	pool := atVersion(t, 17, 4)
	tx := beginForTest(t, pool)
	exec(t, tx, fmt.Sprintf(insertSQL, 2))
	_, err := postgres.Migrate(t.Context(), pool, postgres.Options{Timeout: 1})
	wantError(t, err, "the migrations are applied, but not every message table has got its trigger")
	if !errors.Is(err, postgres.ErrLocked) {
		t.Errorf("the error is %v", err)
	}
	wantTriggers(t, pool, "{0,1}")
	if advice := wantFinding(t, pool, `is missing on "postrider"."log_2", "postrider"."log_3"`); advice != "postrider migrate up" {
		t.Errorf("the advice is %q", advice)
	}

	// A tool's transaction gives up, and keeps no table locked.
	tool := beginForTest(t, pool)
	_, err = tool.Exec(t.Context(), `SET LOCAL postrider.migrating = on; SELECT postrider.commit_install('0')`)
	wantError(t, err, "lock timeout: open transactions use the message tables")

	exec(t, tx, fmt.Sprintf(insertSQL, 0)+";"+fmt.Sprintf(insertSQL, 3))
	wantError(t, tx.Commit(t.Context()), "")
	for _, want := range [][]string{{"triggers of the message tables"}, nil} {
		if applied := mustAnswer[[]string](t)(postgres.Migrate(t.Context(), pool, postgres.Options{})); !slices.Equal(applied, want) {
			t.Errorf("applied %q, want %q", applied, want)
		}
	}
	wantFinding(t, pool, "")
	wantSameSchema(t, pool, migrated(t, postgres.Options{}), "")
}

func TestOneTimeoutCoversAllTriggers(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	pool := atVersion(t, 17, 2)
	var open []pgx.Tx
	for shard := range 2 {
		open = append(open, beginForTest(t, pool))
		exec(t, open[shard], fmt.Sprintf(insertSQL, shard))
	}
	var left []time.Duration
	waiting := func(w postgres.Wait) {
		if n := len(left); n < len(open) {
			left = append(left, w.Left)
			wantError(t, open[n].Commit(t.Context()), "")
		}
	}
	mustAnswer[[]string](t)(postgres.Migrate(t.Context(), pool, postgres.Options{Waiting: waiting}))
	if used := left[0] - left[1]; used < time.Second { // a pause and an attempt lie in between
		t.Errorf("from one table to the next, the time that is left has shrunk by %v", used)
	}
}

// Meanwhile, a producer that has waited for the previous table can finish.
func TestAPauseComesBeforeTheLockOfATableInUse(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 1})
	exec(t, pool, `DROP TRIGGER commit_order ON postrider.log_0`)
	exec(t, beginForTest(t, pool), fmt.Sprintf(insertSQL, 0))
	began := time.Now()
	wantError(t, runStatement(t, pool, `SELECT postrider.commit_install('0', '1 ms')`), "lock timeout")
	if took := time.Since(began); took < 500*time.Millisecond {
		t.Errorf("the attempt has ended after %v", took)
	}
}

// A producer that waits for the first table has the second. Any wait for that one would be a deadlock.
func TestATransactionThatAddsAllTriggersQueuesOnlyForTheFirstTable(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 2})
	exec(t, pool, `DROP TRIGGER commit_order ON postrider.log_0; DROP TRIGGER commit_order ON postrider.log_1`)
	producer := beginForTest(t, pool)
	exec(t, producer, `SET LOCAL deadlock_timeout = 1;`+fmt.Sprintf(insertSQL, 1))
	done := make(chan error, 1)
	go func() {
		_, err := pool.Exec(t.Context(), `SET LOCAL postrider.migrating = on; SELECT postrider.commit_install('1 min', '2 s')`)
		done <- err
	}()
	await(t, "the first table is locked", func() bool {
		return textOf(t, pool, `SELECT count(*)::text FROM pg_locks WHERE relation = 'postrider.log_0'::regclass AND mode = 'ShareRowExclusiveLock'
			AND database = (SELECT oid FROM pg_database WHERE datname = current_database())`) == "1"
	})
	exec(t, producer, fmt.Sprintf(insertSQL, 0))
	wantError(t, errors.Join(producer.Commit(t.Context()), <-done), "")
	wantTriggers(t, pool, "{0,1}")
}

func TestTheAdviceForOverlappingTransactionsAddsTheTrigger(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	pool := atVersion(t, 17, 1)
	producer := beginForTest(t, pool)
	exec(t, producer, fmt.Sprintf(insertSQL, 0))
	_, err := postgres.Migrate(t.Context(), pool, postgres.Options{Timeout: 1})
	_, advice, _ := strings.Cut(fmt.Sprint(err), "returns false: ")
	done := make(chan error, 1)
	go func() { done <- runStatement(t, pool, advice) }()
	await(t, "one attempt waits for more than a second", func() bool {
		return textOf(t, pool, `SELECT count(*)::text FROM pg_locks JOIN pg_stat_activity USING (pid)
			WHERE datname = current_database() AND waitstart < clock_timestamp() - interval '1 s'`) == "1"
	})
	wantError(t, errors.Join(producer.Commit(t.Context()), <-done), "")
	wantTriggers(t, pool, "{0}")
}

func TestAMemberOfTheOwnerAddsATriggerAndKeepsItsSettings(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	pool := poolAt(t, pgtest.Server(t).URL("postgres"))
	exec(t, pool, `CREATE ROLE keeper; CREATE ROLE deploy NOINHERIT IN ROLE keeper; CREATE ROLE stranger`)
	migrateAs(t, pool, "keeper")
	exec(t, pool, `GRANT USAGE ON SCHEMA postrider TO deploy, stranger; DROP TRIGGER commit_order ON postrider.log_0`)
	_, err := pool.Exec(t.Context(), `SET LOCAL SESSION AUTHORIZATION stranger; SELECT postrider.commit_install()`)
	wantError(t, err, "permission denied")
	expectText(t, beginForTest(t, pool), "t f deploy 7s", `SET LOCAL SESSION AUTHORIZATION deploy; SET LOCAL lock_timeout = '7s';
		SELECT concat_ws(' ', postrider.commit_install(), postrider.commit_install(), current_user, current_setting('lock_timeout'))`)
}

func TestNewShardsHaveTheTrigger(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 1})
	splitTo(t, pool, "", 2)
	splitTo(t, pool, "", 4)
	wantTriggers(t, pool, "{0,1,2,3}")
	const definitionsSQL = `SELECT string_agg(pg_get_triggerdef(oid), ' ' ORDER BY tgrelid::regclass::text, tgname) FROM pg_trigger WHERE tgname ~ '^commit_'`
	if got, want := textOf(t, pool, definitionsSQL), textOf(t, migrated(t, postgres.Options{}), definitionsSQL); got != want {
		t.Errorf("the triggers are\n%s, want\n%s", got, want)
	}
}
