package poll_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/pgtemplate"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
)

// countingPool counts statements by what they are for.
type countingPool struct {
	*pgxpool.Pool
	polls, parkedLooks, pages, parked atomic.Int64

	Stat struct{} // hides the pool's method, so that the store does not sleep; see sleep_test.go
}

func (c *countingPool) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	if strings.Contains(sql, "SELECT -3") {
		c.parkedLooks.Add(1)
	}
	switch {
	case strings.Contains(sql, "UNION ALL SELECT -1"):
		c.polls.Add(1)
	case strings.Contains(sql, "BETWEEN"):
		c.pages.Add(1)
	}
	return c.Pool.Query(ctx, sql, args...)
}

func (c *countingPool) SendBatch(ctx context.Context, batch *pgx.Batch) pgx.BatchResults {
	c.parked.Add(1)
	return c.Pool.SendBatch(ctx, batch)
}

// idleLeases are leases of two routes on four shards, each of which receives.
type idleLeases struct {
	t      *testing.T
	db     *countingPool
	leases []storage.Lease
	stops  []context.CancelFunc
	got    []chan storage.Delivery
	ended  []chan error
}

func newIdleLeases(t *testing.T) *idleLeases {
	pool, err := pgxpool.New(t.Context(), pgtemplate.Migrated(t, postgres.Options{Shards: 4}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(pool.Close)
	i := &idleLeases{t: t, db: &countingPool{Pool: pool}}
	store, err := poll.New(poll.Config{Pool: i.db})
	if err != nil {
		t.Fatal(err)
	}
	for _, route := range []string{"one", "two"} {
		for shard := range 4 {
			lease, err := store.Acquire(t.Context(), storage.Claim{Route: route, Shard: shard, Owner: "relay", TTL: time.Hour, Topics: []string{"**"}})
			if err != nil {
				t.Fatal(err)
			}
			i.leases = append(i.leases, lease)
		}
	}
	i.db.parked.Store(0)
	for _, lease := range i.leases {
		ctx, stop := context.WithCancel(t.Context())
		got, ended := make(chan storage.Delivery, 10), make(chan error, 1)
		i.stops, i.got, i.ended = append(i.stops, stop), append(i.got, got), append(i.ended, ended)
		go func() {
			for {
				deliveries, err := lease.Receive(ctx, 10)
				if err != nil {
					ended <- err
					return
				}
				for _, d := range deliveries {
					got <- d
				}
			}
		}()
	}
	t.Cleanup(func() {
		for at, stop := range i.stops {
			stop()
			<-i.ended[at]
		}
	})
	return i
}

func (i *idleLeases) exec(sql string, args ...any) {
	i.t.Helper()
	if _, err := i.db.Exec(i.t.Context(), sql, args...); err != nil {
		i.t.Fatal(err)
	}
}

func (i *idleLeases) next(at int) storage.Delivery {
	i.t.Helper()
	select {
	case d := <-i.got[at]:
		return d
	case err := <-i.ended[at]:
		i.t.Fatalf("lease %d: %v", at, err)
	case <-time.After(maxWait):
		i.t.Fatalf("nothing came to lease %d", at)
	}
	panic("not reached")
}

// nextWithin is like next, but fails after so many looks for parked messages. A busy machine delays those, too.
func (i *idleLeases) nextWithin(looks int64, at int) storage.Delivery {
	i.t.Helper()
	last := i.db.parkedLooks.Load() + looks
	for began := time.Now(); len(i.got[at]) == 0; time.Sleep(10 * time.Millisecond) {
		if i.db.parkedLooks.Load() > last || time.Since(began) > maxWait {
			i.t.Fatalf("nothing came to lease %d within %d looks", at, looks)
		}
	}
	return <-i.got[at]
}

// Leases that have nothing to do share one statement for each poll and one for
// all parked messages; none of them reads the log or its parked messages.
func TestIdleLeasesShareTheirStatements(t *testing.T) {
	testsize.Slow(t)
	i := newIdleLeases(t)
	for began := time.Now(); i.db.parkedLooks.Load() == 0; time.Sleep(10 * time.Millisecond) {
		if time.Since(began) > maxWait {
			t.Fatal("the leases do not look for parked messages together")
		}
	}
	polls, looks, pages, parked := i.db.polls.Load(), i.db.parkedLooks.Load(), i.db.pages.Load(), i.db.parked.Load()
	const idle = 2500 * time.Millisecond
	time.Sleep(idle)
	if n := i.db.polls.Load() - polls; n < 3 || n > int64(idle/(20*time.Millisecond)) {
		t.Errorf("%d polls in %v", n, idle)
	}
	if n := i.db.parkedLooks.Load() - looks; n < 1 || n > 3 {
		t.Errorf("%d looks for parked messages in %v", n, idle)
	}
	if n := i.db.pages.Load() - pages; n > 0 {
		t.Errorf("%d pages were read though nothing was there", n)
	}
	// On a busy machine a lease may come first with its own.
	if n := i.db.parked.Load() - parked; n > 8 {
		t.Errorf("each lease looked for its own parked messages: %d statements", n)
	}
}

// What somebody changes about a parked message is noticed, by the lease that it
// concerns. Messages for tomorrow do not hide it.
func TestIdleLeasesNoticeWhatBecomesDue(t *testing.T) {
	t.Parallel()
	i := newIdleLeases(t)
	i.exec(`INSERT INTO postrider.log_2 (id, topic, payload) SELECT gen_random_uuid(), 't', '' FROM generate_series(1, 3)`)
	for _, at := range []int{2, 2, 2, 6, 6, 6} {
		d := i.next(at)
		if err := i.leases[at].Settle(t.Context(), []storage.Outcome{{Delivery: d, State: outbox.StateRetrying, Attempts: 1, RetryAfter: 24 * time.Hour}}); err != nil {
			t.Fatal(err)
		}
	}
	began := i.db.parkedLooks.Load()
	for i.db.parkedLooks.Load() < began+2 { // until it is at rest again
		time.Sleep(10 * time.Millisecond)
	}
	i.exec(`UPDATE postrider.parked SET due_at = now() WHERE route = 'two' AND seq = 2`)
	if d := i.nextWithin(4, 6); !d.Parked || d.Attempts != 1 {
		t.Errorf("%+v came", d)
	}
	select {
	case d := <-i.got[2]:
		t.Errorf("route one got %+v", d)
	default:
	}
	i.exec(`UPDATE postrider.parked SET due_at = now() WHERE route = 'one' AND seq = 2`)
	i.nextWithin(4, 2)
}

// Whichever lease ends, the others go on, and each is woken by its own shard.
func TestAnotherLeaseAsksWhenOneEnds(t *testing.T) {
	t.Parallel()
	i := newIdleLeases(t)
	for at := range i.leases {
		shard := at % 4
		i.exec(`INSERT INTO postrider.log_` + string(rune('0'+shard)) + ` (id, topic, payload) VALUES (gen_random_uuid(), 't', '')`)
		i.next(at)
		if at < 4 {
			i.next(at + 4)
		}
		i.stops[at]()
		err := <-i.ended[at]
		if i.ended[at] <- err; !errors.Is(err, context.Canceled) {
			t.Fatal(err)
		}
		if err := i.leases[at].Close(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}

// Each further call would look at all message tables again.
func TestCleaningNothingTakesOneCall(t *testing.T) {
	t.Parallel()
	i := newIdleLeases(t)
	cleaned, err := postgres.NewCleaner(i.db, postgres.DefaultSchema, 4).Clean(t.Context(), storage.Retention{Sent: time.Hour, Failed: time.Hour})
	if cleaned.More || err != nil {
		t.Errorf("got %+v and %v", cleaned, err)
	}
}
