package poll_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
)

func (w *world) reshard(shards int) {
	w.tb.Helper()
	o := postgres.ReshardOptions{Shards: shards, MaxPause: time.Minute, Timeout: maxWait, Progress: func(int64) {}, Waiting: func(string) {}}
	if _, err := postgres.NewAdmin(w.pool, "").Resharder().Run(w.tb.Context(), o); err != nil {
		w.tb.Fatal(err)
	}
}

func (w *world) enqueueBacklog(messages, keys int) {
	w.tb.Helper()
	w.exec(`SELECT postrider.enqueue('t', '', coalesce((n % nullif($2::int, 0))::text, '')) FROM generate_series(1, $1::int) AS n`, messages, keys)
}

// storedNumbers returns those of the first shard, which the world's leases read.
func (w *world) storedNumbers() []int64 {
	w.tb.Helper()
	rows, _ := w.pool.Query(w.tb.Context(), `SELECT seq FROM postrider.log_0 ORDER BY seq`)
	numbers, err := pgx.CollectRows(rows, pgx.RowTo[int64])
	if err != nil {
		w.tb.Fatal(err)
	}
	return numbers
}

// openWriter returns a transaction that has enqueued into the first shard.
func (w *world) openWriter() pgx.Tx {
	w.tb.Helper()
	tx := w.begin()
	w.tb.Cleanup(func() { _ = tx.Conn().PgConn().Conn().Close(); _ = tx.Rollback(w.tb.Context()) })
	if _, err := tx.Exec(w.tb.Context(), `INSERT INTO postrider.log_0 (id, topic, payload) VALUES (gen_random_uuid(), 't', 'late')`); err != nil {
		w.tb.Fatal(err)
	}
	return tx
}

func (w *world) closeLease(lease storage.Lease) {
	w.tb.Helper()
	if err := lease.Close(w.tb.Context()); err != nil {
		w.tb.Fatal(err)
	}
}

// Nothing is settled here, as when a tenant's backlog is deferred.
func TestAReshardedBacklogKeepsTheCursorSmall(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, c := range []struct{ keys, shards int }{{1000, 4}, {0, 2}, {97, 16}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			w.page = 100
			w.enqueueBacklog(testsize.Pick(4000, 300_000), c.keys)
			w.reshard(c.shards)
			w.openWriter()
			stored := len(w.storedNumbers())
			for range 2 { // the second lease takes over
				lease := w.acquire()
				for left := stored; left > 0; left -= 100 {
					w.receiveSome(lease, min(left, 100))
					w.settle(lease)
					w.wantAtMost(15, `SELECT count(*) FROM (SELECT unnest(unsettled) FROM postrider.cursor UNION ALL SELECT unnest(numbers) FROM postrider.gap) AS ranges`)
				}
				w.closeLease(lease)
			}
		})
	}
}

// An open writer keeps all gaps alive, and each commit is a reason to look for them again.
func TestAReshardedBacklogTakesOneReadForEachPageBesideAnOpenWriter(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.page, w.inline = 50, 10
	w.enqueueBacklog(testsize.Pick(6000, 600_000), 1000)
	w.reshard(4)
	late := w.openWriter()
	var reads atomic.Int64
	w.rewrite = func(sql string) string {
		if strings.Contains(sql, "WHERE seq BETWEEN $4 AND $5") {
			reads.Add(1)
		}
		return sql
	}
	lease, count := w.acquire(), len(w.storedNumbers())
	for left := count; left > 0; left -= w.page {
		var sent []storage.Outcome
		for _, d := range w.receiveSome(lease, min(left, w.page)) {
			sent = append(sent, storage.Outcome{Delivery: d, State: outbox.StateSent})
		}
		w.exec(`SELECT pg_current_xact_id()`)
		w.settle(lease, sent...)
	}
	if most := int64(count/w.page + 3); reads.Load() > most {
		t.Errorf("%d reads for %d messages, want at most %d", reads.Load(), count, most)
	}
	w.commit(late)
	if got := w.receiveSome(lease, 1)[0]; string(got.Message.Payload) != "late" {
		t.Errorf("after the commit: %+v", got)
	}
}

// Leases end while some messages are unsettled, and the outbox is split again in between.
func TestEachMessageBetweenHolesIsSettledOnce(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	random := rand.New(rand.NewPCG(uint64(w.seed), 0))
	sent := map[int64]bool{}
	work := func(messages int) {
		w.page, w.inline = 1+random.IntN(200), 1+random.IntN(2000)
		lease := w.acquire()
		defer w.closeLease(lease)
		unsent := slices.DeleteFunc(w.storedNumbers(), func(seq int64) bool { return sent[seq] })
		var outcomes []storage.Outcome
		for i, d := range w.receiveSome(lease, min(messages, len(unsent))) {
			if d.Seq != unsent[i] {
				t.Fatalf("got message %d, want %d", d.Seq, unsent[i])
			}
			if messages > len(unsent) || random.IntN(4) == 0 {
				sent[d.Seq] = true
				outcomes = append(outcomes, storage.Outcome{Delivery: d, State: outbox.StateSent})
			}
		}
		w.settle(lease, outcomes...)
	}
	for _, shards := range []int{2, 6} {
		w.enqueueBacklog(3000, 500)
		work(random.IntN(500))
		w.reshard(shards)
		for range 4 {
			work(random.IntN(500))
		}
	}
	work(6000)
	w.wantAtMost(0, `SELECT count(*) FROM postrider.messages WHERE shard = 0 AND state <> 'sent'`)
}

// Fair scheduling can send the last messages first. The cleanup then deletes them, and the backlog stays.
func TestAReshardedBacklogHasNoGapsAfterItsLastMessagesAreDeleted(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.enqueueBacklog(4000, 1000)
	w.reshard(4)
	w.exec(`DELETE FROM postrider.log_0 WHERE seq > 3980`)
	w.openWriter()
	lease := w.acquire()
	w.receiveSome(lease, len(w.storedNumbers()))
	w.settle(lease)
	w.wantAtMost(15, `SELECT count(*) FROM (SELECT unnest(unsettled) FROM postrider.cursor UNION ALL SELECT unnest(numbers) FROM postrider.gap) AS ranges`)
}

// The numbers up to the recorded one are given out again, so one that is missing may still appear.
func TestNumbersThatAreGivenOutAgainAreNoHoles(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	const (
		truncate = `TRUNCATE postrider.log_0, postrider.log_1 RESTART IDENTITY;`
		rewind   = `SELECT setval('postrider.log_0_seq', 1, false);`
		insert   = `INSERT INTO postrider.log_0 (id, topic, payload) SELECT gen_random_uuid(), 't', '' FROM generate_series(1, 100);`
		passAll  = `SELECT setval('postrider.log_0_seq', 100);`
	)
	for name, c := range map[string]struct{ beforeWriter, afterWriter string }{
		"an emptied table":       {truncate, insert},
		"and an earlier clock":   {truncate, insert + `UPDATE postrider.log_0 SET created_at = created_at - interval '1 day'`},
		"and another cluster":    {truncate, insert + `UPDATE postrider.log_0 SET xid = '3'`},
		"a cleaned table":        {`DELETE FROM postrider.log_0;` + rewind, insert},
		"a rewound sequence":     {`DELETE FROM postrider.log_0 WHERE seq NOT BETWEEN 10 AND 20;` + rewind, `SELECT setval('postrider.log_0_seq', 25)`},
		"new rows above the old": {`DELETE FROM postrider.log_0 WHERE seq NOT BETWEEN 10 AND 20;` + rewind, `SELECT setval('postrider.log_0_seq', 25);` + insert},
		"an earlier dump":        {`DELETE FROM postrider.log_0 WHERE seq > 20; SELECT setval('postrider.log_0_seq', 20)`, passAll + insert},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			w.enqueueBacklog(50, 0)
			w.reshard(2)
			w.exec(c.beforeWriter)
			late := w.openWriter()
			w.exec(c.afterWriter)
			lease := w.acquire()
			w.receiveSome(lease, len(w.storedNumbers()))
			w.settle(lease)
			w.commit(late)
			if got := w.receiveSome(lease, 1)[0]; string(got.Message.Payload) != "late" {
				t.Errorf("after the commit: %+v", got)
			}
		})
	}
}
