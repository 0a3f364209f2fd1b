package poll_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
)

func (w *world) wantAtMost(most int, query string) {
	w.tb.Helper()
	var n int
	if err := w.pool.QueryRow(w.tb.Context(), query).Scan(&n); err != nil || n > most {
		w.tb.Fatalf("%s: %d (%v), want at most %d", query, n, err, most)
	}
}

func TestAnInterleavedBacklogKeepsTheCursorSmall(t *testing.T) {
	testsize.Slow(t)
	w := newWorld(t)
	n := testsize.Pick(3000, 500_000)
	w.exec(`INSERT INTO postrider.log_0 (id, topic, payload) SELECT gen_random_uuid(), 't' || i % 2, '' FROM generate_series(1, $1::int) AS i`, 2*n)
	store, err := poll.New(poll.Config{Pool: w.pool})
	if err != nil {
		t.Fatal(err)
	}
	for range 2 { // the second lease takes over
		lease, err := store.Acquire(t.Context(), storage.Claim{Route: "route", Owner: "a", TTL: time.Hour, Topics: []string{"t0"}})
		if err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		for range n / 1000 {
			w.receiveSome(lease, 1000)
			w.settle(lease)
			w.wantAtMost(12, `SELECT count(*) FROM postrider.cursor, unnest(unsettled)`)
		}
		t.Logf("read %d messages in %v; the heap has %d MiB", n, time.Since(began), heapMiB())
		if err := lease.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}

func TestReadsAndSettlesDoNotScanAReplay(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	n := testsize.Pick(5000, 100_000)
	w.exec(`INSERT INTO postrider.log_0 (id, topic, payload) SELECT gen_random_uuid(), 't', '' FROM generate_series(1, $1::int)`, n)
	w.acquire()
	w.exec(`UPDATE postrider.cursor SET pos = $1, seen = pg_current_xact_id()`, n)
	op := admin.Operation{Action: admin.Replay, Route: "route"}
	for i := range n {
		op.Seqs = append(op.Seqs, int64(i+1))
	}
	if _, err := postgres.NewAdmin(w.pool, "").Change(t.Context(), op, &admin.Entry{Action: "replay"}); err != nil {
		t.Fatal(err)
	}
	var read, unpark, settings atomic.Value
	settings.Store("SELECT")
	w.rewrite = func(sql string) string {
		for part, into := range map[string]*atomic.Value{"AS band": &read, `DELETE FROM "postrider".parked`: &unpark, "enable_sort": &settings} {
			if strings.Contains(sql, part) {
				into.Store(sql)
			}
		}
		return sql
	}
	lease := w.acquire()
	w.settle(lease, storage.Outcome{Delivery: w.receiveSome(lease, 1)[0], State: outbox.StateSent})
	for _, statistics := range []string{
		`SELECT 'none'`, `UPDATE pg_class SET relpages = 1, reltuples = 0 WHERE oid = 'postrider.parked'::regclass`, `ANALYZE postrider.parked`,
	} {
		w.exec(statistics)
		for statement, args := range map[string][]any{
			read.Load().(string):   {"route", 0, []int64{1}, 500, storage.PageBytes, time.Now(), 0, 125, 500, 1, 250},
			unpark.Load().(string): {"route", 0, []int64{2, 3, 4}},
		} {
			var plans []struct {
				Plan struct {
					Hit  int `json:"Shared Hit Blocks"`
					Read int `json:"Shared Read Blocks"`
				}
			}
			var batch pgx.Batch
			batch.Queue(settings.Load().(string))
			batch.Queue(`EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) `+statement, args...).QueryRow(func(row pgx.Row) error { return row.Scan(&plans) })
			if err := w.pool.SendBatch(t.Context(), &batch).Close(); err != nil || plans[0].Plan.Hit+plans[0].Plan.Read > 50 {
				t.Errorf("after %s: %.30s touches %+v blocks (%v), want at most 50", statistics, statement, plans, err)
			}
		}
	}
}

func TestAnUntriedMessageIsParkedWithoutACopy(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.enqueue(w.pool, "k", "x")
	lease := w.acquire()
	for range 2 {
		w.settle(lease, storage.Outcome{Delivery: w.receiveSome(lease, 1)[0], State: outbox.StatePending, RetryAfter: time.Millisecond})
		w.wantAtMost(0, `SELECT count(payload) FROM postrider.parked`)
	}
	w.settle(lease, storage.Outcome{Delivery: w.receiveSome(lease, 1)[0], State: outbox.StateFailed})
	w.wantAtMost(0, `SELECT count(*) - count(payload) FROM postrider.parked`)
}

// After many rollbacks, most numbers of a backlog are missing. Each pass would look for all of them again.
func TestAForeignTransactionKeepsNoGapsOfABacklogAlive(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.exec(`INSERT INTO postrider.log_0 (seq, id, topic, payload) SELECT 300 * n, gen_random_uuid(), 't', '' FROM generate_series(1, 5000) AS n;
		SELECT setval('postrider.log_0_seq', 300 * 5000)`)
	foreign := w.begin()
	defer func() { _ = foreign.Rollback(t.Context()) }()
	if _, err := foreign.Exec(t.Context(), `SELECT pg_current_xact_id()`); err != nil {
		t.Fatal(err)
	}
	lease := w.acquire()
	for range 100 { // far from the end of the backlog
		got, err := lease.Receive(t.Context(), 1)
		if err != nil {
			t.Fatal(err)
		}
		w.settle(lease, storage.Outcome{Delivery: got[0], State: outbox.StateSent})
		var firstIsOpen bool
		err = w.pool.QueryRow(t.Context(), `SELECT EXISTS (SELECT FROM postrider.cursor WHERE unsettled @> 1::bigint UNION SELECT FROM postrider.gap WHERE numbers @> 1::bigint)`).Scan(&firstIsOpen)
		if err == nil && !firstIsOpen {
			return
		}
		time.Sleep(20 * time.Millisecond) // a longer pause only helps
	}
	t.Error("the first gap is still open")
}

// An open import also leaves many numbers missing. Reading pg_locks is expensive, and cannot close these gaps.
func TestAnOpenImportIsLookedForOnceASecond(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	bulk := w.begin()
	defer func() { _ = bulk.Rollback(t.Context()) }()
	if _, err := bulk.Exec(t.Context(), `SELECT postrider.enqueue('t', '') FROM generate_series(1, 2000)`); err != nil {
		t.Fatal(err)
	}
	var checks atomic.Int64
	w.rewrite = func(sql string) string {
		if strings.Contains(sql, "'RowExclusiveLock'") {
			checks.Add(1)
		}
		return sql
	}
	began := time.Now()
	lease := w.acquire()
	for checks.Load() < 2 {
		if time.Since(began) > maxWait {
			t.Fatalf("only %d checks", checks.Load())
		}
		w.enqueue(w.pool, "", "live")
		w.settle(lease, storage.Outcome{Delivery: w.receiveSome(lease, 1)[0], State: outbox.StateSent})
	}
	if took := time.Since(began); took < time.Second {
		t.Errorf("two checks in %v", took)
	}
}
