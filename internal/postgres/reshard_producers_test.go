package postgres_test

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
)

func keyedMessages(count int) (all []outbox.Message) {
	for key := range count {
		all = append(all, outbox.Message{Topic: "t", Key: strconv.Itoa(key)})
	}
	return all
}

func enqueueWithPgx(ctx context.Context, db postgres.DB, msgs ...outbox.Message) error {
	return pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error { return outbox.NewWriter(pgstore.Pgx{}).Enqueue(ctx, tx, msgs...) })
}

// A pooler can keep the connection, while the database is restored to a time before the reshard.
func TestPgxForgetsShardsThatAreGone(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 1})
	splitTo(t, pool, "", 2)
	conn := connectAndRun(t, pool, "")
	message := outbox.Message{Topic: "t"}
	for n := 0; stored.Shard(message.Key, 2) != 1 || n == 0; n++ {
		message.Key = strconv.Itoa(n)
	}
	wantError(t, enqueueWithPgx(t.Context(), conn, message), "")
	exec(t, pool, `DROP SCHEMA postrider CASCADE`)
	mustAnswer[[]string](t)(postgres.Migrate(t.Context(), pool, postgres.Options{Shards: 1}))
	wantError(t, enqueueWithPgx(t.Context(), conn, message), "log_1")
	wantError(t, enqueueWithPgx(t.Context(), conn, message), "")
}

func TestDirectSQLWorksWithEachNumberThatTheOutboxHasHad(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 2})
	splitTo(t, pool, "", 4)
	splitTo(t, pool, "", 12)
	db := stdlib.OpenDBFromPool(pool)
	defer db.Close()
	for shards, works := range map[int]bool{1: false, 2: true, 3: false, 4: true, 6: false, 12: true, 24: false} {
		tx, err := db.BeginTx(t.Context(), nil)
		wantError(t, err, "")
		err = outbox.NewWriter(pgstore.DirectSQL{Shards: shards}).Enqueue(t.Context(), tx, keyedMessages(20)...)
		if works && err != nil || !works && !errors.Is(err, postgres.ErrNoSchema) {
			t.Errorf("with %d shards: %v", shards, err)
		}
		_ = tx.Commit()
	}
	wantPlaced(t, pool, "", 12, 60)
}

// These transactions have their snapshot and the old functions before the reshard commits.
func TestProducersThatWaitAtTheGateUseTheNewShards(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 3})
	lastStep := connectAndRun(t, pool, `BEGIN; LOCK postrider.audit`)
	var conns []*pgx.Conn
	for _, isolation := range []string{"READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"} {
		conn := connectAndRun(t, pool, `SELECT postrider.enqueue('t', '', 'warm')`)
		exec(t, conn, `BEGIN ISOLATION LEVEL `+isolation+`; SELECT 1`)
		conns = append(conns, conn)
	}
	waiting := func(count string) func() bool {
		return func() bool {
			return textOf(t, pool, `SELECT count(*)::text FROM pg_stat_activity WHERE wait_event = 'relation' AND datname = current_database()`) == count
		}
	}
	var group sync.WaitGroup
	errs := make([]error, 1+len(conns))
	group.Go(func() { _, errs[0] = postgres.NewAdmin(pool, "").Resharder().Run(t.Context(), splitOptions(12)) })
	await(t, "the reshard has closed the gate", waiting("1"))
	for i, conn := range conns {
		group.Go(func() {
			_, errs[1+i] = conn.Exec(t.Context(), `SELECT postrider.enqueue('t', '', key::text) FROM generate_series(1, 20) AS key; COMMIT`)
		})
	}
	await(t, "the producers wait", waiting("4"))
	exec(t, lastStep, `COMMIT`)
	group.Wait()
	wantError(t, errors.Join(errs...), "")
	wantPlaced(t, pool, "", 12, 63)
}

// The session has looked the old enqueue up, and learns of the new shard_of during its first call.
func TestEnqueueWorksInATransactionThatBeganBeforeAReshardCommitted(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 3})
	var conn *pgx.Conn
	o := splitOptions(12)
	o.Progress = func(int64) {
		if conn == nil {
			conn = connectAndRun(t, pool, `PREPARE write (bool) AS SELECT CASE WHEN $1 THEN postrider.enqueue('t', '', 'a') END;
				SET plan_cache_mode = force_generic_plan; EXECUTE write(false)`)
			exec(t, conn, `BEGIN`)
			if found := findingsOf(t, pool); len(found) != 1 || found[0].Title != "shards are being added" {
				t.Errorf("status meanwhile: %v", found)
			}
			status := mustAnswer[postgres.Status](t)(postgres.ReadStatus(t.Context(), pool, ""))
			if edited := mustAnswer[[]string](t)(postgres.NewDoctor(pool, "").ChangedFunctions(t.Context(), status)); edited != nil {
				t.Errorf("after a crash at this moment, %v would count as edited", edited)
			}
		}
	}
	mustAnswer[postgres.ReshardResult](t)(postgres.NewAdmin(pool, "").Resharder().Run(t.Context(), o))
	exec(t, conn, `EXECUTE write(true); COMMIT`)
	wantPlaced(t, pool, "", 12, 1)
}

// At every moment, some transaction has written to one shard and is about to write to another.
func TestReshardSucceedsBesideTransactionsThatSpanAllShards(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{})
	var commits atomic.Int64
	var stop atomic.Bool
	var group sync.WaitGroup
	errs := make([]error, 6)
	for i := range errs {
		group.Go(func() {
			for errs[i] == nil && !stop.Load() {
				errs[i] = enqueueWithPgx(t.Context(), pool, keyedMessages(12 + i)[i:]...)
				commits.Add(1)
			}
		})
	}
	await(t, "the producers write", func() bool { return commits.Load() > 12 })
	o := splitOptions(8)
	o.MaxPause = 5 * time.Second
	_, err := postgres.NewAdmin(pool, "").Resharder().Run(t.Context(), o)
	atCommit := commits.Load()
	await(t, "the producers continue", func() bool { return commits.Load() > atCommit+12 })
	stop.Store(true)
	group.Wait()
	wantError(t, errors.Join(append(errs, err)...), "")
	wantPlaced(t, pool, "", 8, 12*int(commits.Load()))
	if postgres.ReshardRunning(t.Context(), pool, "postrider") {
		t.Error("the reshard still counts as running")
	}
}

// The transaction has passed the gate, and then reads the view that the reshard has to replace.
func TestAProducerThatReadsTheViewDoesNotWaitForAReshard(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 1})
	producer := connectAndRun(t, pool, `BEGIN; SELECT pg_sequence_last_value('postrider.wake_budget')`)
	done := make(chan error)
	go func() {
		_, err := postgres.NewAdmin(pool, "").Resharder().Run(t.Context(), splitOptions(2))
		done <- err
	}()
	await(t, "the reshard waits for the gate", func() bool {
		return textOf(t, pool, `SELECT count(*)::text FROM pg_locks WHERE relation = 'postrider.wake_budget'::regclass AND NOT granted
			AND pid IN (SELECT pid FROM pg_stat_activity WHERE datname = current_database())`) == "1"
	})
	exec(t, producer, `SET LOCAL lock_timeout = 1; SELECT FROM postrider.messages; COMMIT`)
	wantError(t, <-done, "")
}
