package poll_test

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
)

// fork is a database whose history can divide. It is also a pool with connections to both halves.
type fork struct {
	old, next *world // next is nil until divide
	divide    func()
	astray    atomic.Pointer[string] // statements with this text go to next
}

// eachFork runs a test with a standby that is promoted, and with a copy that has the leases' marks.
func eachFork(t *testing.T, test func(*testing.T, *fork)) {
	t.Parallel()
	t.Run("standby", func(t *testing.T) {
		t.Parallel()
		test(t, standbyFork(t))
	})
	t.Run("copy", func(t *testing.T) {
		t.Parallel()
		f := &fork{old: newWorld(t)}
		f.divide = func() {
			f.next = newWorld(t)
			for _, table := range []string{"log_0", "cursor", "mark", "parked"} {
				var rows string
				must(t, f.old.pool.QueryRow(t.Context(), `SELECT coalesce(json_agg(t), '[]') FROM postrider.`+table+` AS t`).Scan(&rows))
				f.next.exec(`INSERT INTO postrider.`+table+` SELECT * FROM json_populate_recordset(NULL::postrider.`+table+`, $1)`, rows)
			}
			f.next.exec(`SELECT setval('postrider.log_0_seq', max(seq)) FROM postrider.log_0`)
		}
		test(t, f)
	})
}

func standbyFork(t *testing.T) *fork {
	primary := pgtest.Server(t)
	standby := pgtest.Standby(t, primary, nil)
	f := &fork{old: newWorldAt(t, primary.URL("postgres"))}
	f.divide = func() {
		pool, err := pgxpool.New(t.Context(), standby.URL("postgres"))
		must(t, err)
		t.Cleanup(pool.Close)
		f.next = &world{tb: t, pool: pool, url: standby.URL("postgres")}
		f.old.exec(`CREATE TABLE divided ()`)
		f.next.waitFor(`SELECT EXISTS (SELECT FROM pg_class WHERE relname = 'divided')`)
		must(t, standby.Promote(t.Context()))
	}
	return f
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// mislead sends statements with this text to the new history from now on. "" is in all of them.
func (f *fork) mislead(text string) { f.astray.Store(&text) }

func (f *fork) poolFor(statements ...string) *pgxpool.Pool {
	if text := f.astray.Load(); text != nil && strings.Contains(strings.Join(statements, ";"), *text) {
		return f.next.pool
	}
	return f.old.pool
}

func (f *fork) Begin(ctx context.Context) (pgx.Tx, error) { return f.poolFor("BEGIN").Begin(ctx) }

func (f *fork) BeginTx(ctx context.Context, options pgx.TxOptions) (pgx.Tx, error) {
	return f.poolFor("BEGIN").BeginTx(ctx, options)
}

func (f *fork) Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error) {
	return f.poolFor(sql).Exec(ctx, sql, args...)
}

func (f *fork) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	return f.poolFor(sql).Query(ctx, sql, args...)
}

func (f *fork) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	return f.poolFor(sql).QueryRow(ctx, sql, args...)
}

func (f *fork) SendBatch(ctx context.Context, batch *pgx.Batch) pgx.BatchResults {
	var statements []string
	for _, q := range batch.QueuedQueries {
		statements = append(statements, q.SQL)
	}
	return f.poolFor(statements...).SendBatch(ctx, batch)
}

var forkClaim = storage.Claim{Route: "route", Owner: "reader", TTL: time.Minute, Topics: []string{"**"}}

func (f *fork) acquire(stream postgres.Stream) storage.Lease {
	t := f.old.tb
	store, err := poll.New(poll.Config{Pool: f, Stream: stream})
	must(t, err)
	lease, err := store.Acquire(t.Context(), forkClaim)
	must(t, err)
	return lease
}

// state is all that a lease may write.
func (w *world) state() (text string) {
	must(w.tb, w.pool.QueryRow(w.tb.Context(), `SELECT concat(ARRAY(SELECT t FROM postrider.cursor AS t), ARRAY(SELECT t FROM postrider.parked AS t),
		ARRAY(SELECT t FROM postrider.gap AS t), ARRAY(SELECT t FROM postrider.receipt AS t))`).Scan(&text))
	return text
}

// park enqueues a message, and lets the lease park it in that state.
func (w *world) park(lease storage.Lease, state outbox.State, after time.Duration) storage.Delivery {
	w.enqueue(w.pool, "k", "parked")
	got, err := lease.Receive(w.tb.Context(), 1)
	must(w.tb, err)
	must(w.tb, lease.Settle(w.tb.Context(), []storage.Outcome{{Delivery: got[0], State: state, RetryAfter: after}}))
	return got[0]
}

func TestALeaseWritesNothingIntoAnotherHistory(t *testing.T) {
	testsize.Slow(t)
	eachFork(t, func(t *testing.T, f *fork) {
		ctx, lease := t.Context(), f.acquire(nil)
		parked := f.old.park(lease, outbox.StatePending, time.Hour)
		f.divide()
		f.old.enqueue(f.old.pool, "", "only on the old one")
		got, err := lease.Receive(ctx, 1)
		must(t, err)
		f.mislead("")
		before := f.next.state()
		for name, write := range map[string]func() error{
			"a renewal": func() error { return lease.Settle(ctx, nil) },
			"a settle that parks": func() error {
				return lease.Settle(ctx, []storage.Outcome{{Delivery: got[0], State: outbox.StateFailed}})
			},
			"a recall": func() error { return lease.Recall(ctx, []int64{parked.Seq}) },
		} {
			if err := write(); err == nil || !strings.Contains(err.Error(), "failed over") || f.next.state() != before {
				t.Errorf("%s returned %v, and left\n%s\nof\n%s", name, err, f.next.state(), before)
			}
		}
	})
}

// The rows of an adopted table have serial ids, which the other history gives to other rows.
func TestALeaseMarksNoRowOfAnotherHistory(t *testing.T) {
	t.Parallel()
	f := standbyFork(t)
	f.old.exec(`CREATE TABLE jobs (id bigint, sent boolean);
		CREATE FUNCTION postrider.adopted_jobs_read(jobs) RETURNS void LANGUAGE sql AS '';
		CREATE FUNCTION postrider.adopted_jobs_mark(uuid[], text[], boolean[]) RETURNS void LANGUAGE sql AS 'UPDATE public.jobs SET sent = true';
		INSERT INTO postrider.meta VALUES ('adopted_jobs', '{"route": "route", "stage": "switched", "relay_marks": true}')`, pgx.QueryExecModeSimpleProtocol)
	lease := f.acquire(nil)
	f.divide()
	f.old.enqueue(f.old.pool, "", "job 1")
	f.next.exec(`INSERT INTO jobs VALUES (1, false)`)
	f.mislead("adopted_jobs_mark")
	if _, err := f.old.receive(lease, 1, maxWait); err == nil {
		t.Error("the settle succeeded")
	}
	f.next.waitFor(`SELECT NOT sent FROM jobs`)
}

// One kind of statement reaches the other history. The lease ends, and hands out nothing from there.
func TestALeaseReadsNothingFromAnotherHistory(t *testing.T) {
	testsize.Slow(t)
	eachFork(t, func(t *testing.T, f *fork) {
		f.old.park(f.acquire(nil), outbox.StateRetrying, time.Hour)
		var leases []storage.Lease
		astray := []string{"pg_sequence_last_value", "pg_current_snapshot()::text", "due_at", "pg_locks"} // poll, page, parked messages, writers
		for _, route := range astray {
			store, err := poll.New(poll.Config{Pool: f})
			must(t, err)
			claim := forkClaim
			if route != "due_at" {
				claim.Route, claim.Start = route[:8], storage.StartNow
			}
			lease, err := store.Acquire(t.Context(), claim)
			must(t, err)
			leases = append(leases, lease)
		}
		f.divide()
		f.next.enqueue(f.next.pool, "", "from the other history")
		f.next.exec(`UPDATE postrider.parked SET due_at = now()`)
		open := f.old.begin() // only the old server knows this writer
		defer open.Rollback(t.Context())
		f.old.enqueue(open, "", "late")
		for i, lease := range leases {
			f.mislead(astray[i])
			var got []storage.Delivery
			var err error
			for end := time.Now().Add(10 * time.Second); err == nil && got == nil && time.Now().Before(end); {
				must(t, lease.Settle(t.Context(), nil)) // gives the gap its horizon
				ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
				if got, err = lease.Receive(ctx, 1); ctx.Err() != nil {
					err = nil
				}
				cancel()
			}
			if got != nil || err == nil || !strings.Contains(err.Error(), "failed over") {
				t.Errorf("%s: received %d messages and %v", astray[i], len(got), err)
			}
		}
	})
}

// The stream still comes from the old primary, while the lease is on the new one.
func TestAStreamFeedsNoLeaseOfAnotherHistory(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	f := standbyFork(t)
	stream := startStream(t, f.old)
	f.old.enqueue(f.old.pool, "", "on both")
	f.divide()
	f.mislead("")
	lease := f.acquire(stream)
	f.next.receiveSome(lease, 1)
	f.next.look(lease)
	f.old.exec(`SELECT postrider.enqueue('t', 'only on the old one') FROM generate_series(1, 50)`) // more than a failover skips
	if got, _ := f.next.receive(lease, 1, time.Second); got != nil {
		t.Errorf("received %q", got[0].Message.Payload)
	}
}

// An operator finds a message on the old primary. On the new one, its number belongs to another.
func TestAnActionNamesMessagesOfOneHistory(t *testing.T) {
	t.Parallel()
	f := &fork{old: newWorld(t), next: newWorld(t)}
	for _, w := range []*world{f.old, f.next} {
		w.park(w.acquire(), outbox.StateRetrying, time.Hour)
	}
	before := f.next.state()
	store := misledAdmin{postgres.NewAdmin(f, ""), f}
	discard := admin.Request{Action: admin.Discard, Filter: admin.Filter{Route: "route"}, DryRun: true}
	dry, err := admin.New(store).Act(t.Context(), discard)
	must(t, err)
	discard.DryRun = false
	for _, discard.Among = range []*admin.Found{nil, dry.Found} { // the failover comes within the action, or after its dry run
		if result, err := admin.New(store).Act(t.Context(), discard); err != nil || result.Changed > 0 || f.next.state() != before {
			t.Errorf("discarded %d messages: %v", result.Changed, err)
		}
	}
}

// misledAdmin fails over just before the first change.
type misledAdmin struct {
	*postgres.Admin
	f *fork
}

func (a misledAdmin) Change(ctx context.Context, op admin.Operation, entry *admin.Entry) ([]int64, error) {
	a.f.mislead("")
	return a.Admin.Change(ctx, op, entry)
}

// The removal of a route takes several transactions. The new primary lacks the first one, which
// fences the route's relays. So the route must keep its parked messages there.
func TestAnActionStaysInOneHistory(t *testing.T) {
	t.Parallel()
	f := &fork{old: newWorld(t), next: newWorld(t)}
	f.old.park(f.old.acquire(), outbox.StateRetrying, time.Hour)
	f.next.park(f.next.acquire(), outbox.StateRetrying, time.Hour)
	f.next.exec(`INSERT INTO postrider.audit (who, action, route, count) VALUES ('another', 'resume', 'route', 0)`)
	before := f.next.state()
	_, err := postgres.NewAdmin(&failingOver{f, 1}, "").RemoveRoute(t.Context(), "route", true, &admin.Entry{Action: "remove"})
	if err == nil || f.next.state() != before {
		t.Errorf("the removal returned %v, and left %s", err, f.next.state())
	}
}

// failingOver begins so many transactions on the old primary, and the others on the new one.
type failingOver struct {
	*fork
	transactions int
}

func (f *failingOver) BeginTx(ctx context.Context, options pgx.TxOptions) (pgx.Tx, error) {
	if f.transactions--; f.transactions < 0 {
		f.mislead("")
	}
	return f.fork.BeginTx(ctx, options)
}

// Cleaning goes through old rows in several transactions. The new primary still has those that the
// first one deleted. A new route must not begin after them.
func TestCleaningStaysInOneHistory(t *testing.T) {
	t.Parallel()
	f := &fork{old: newWorld(t), next: newWorld(t)}
	for _, w := range []*world{f.old, f.next} {
		w.exec(`SELECT postrider.enqueue('t', '') FROM generate_series(1, 150)`)
		_, err := w.receive(w.acquire(), 150, maxWait)
		must(t, err)
		w.exec(`INSERT INTO postrider.retention (shard, low, done) VALUES (0, 0, 150) ON CONFLICT (shard) DO UPDATE SET done = 150`)
	}
	cleaner := postgres.NewCleaner(&failingOver{f, 1}, "", 1)
	for range 2 {
		_, err := cleaner.Clean(t.Context(), storage.Retention{Sent: time.Nanosecond, Failed: storage.Keep})
		must(t, err)
	}
	var skipped []int64
	must(t, f.next.pool.QueryRow(t.Context(), `SELECT ARRAY(SELECT seq FROM postrider.log_0, postrider.retention WHERE seq <= low)`).Scan(&skipped))
	if len(skipped) > 0 {
		t.Errorf("rows from %d on count as deleted", slices.Min(skipped))
	}
}
