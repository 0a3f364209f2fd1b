package poll_test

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

	"github.com/postrider/postrider/internal/batching"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/testsize"
)

const (
	crowdSize = 20
	odd       = 7 // the route that has a problem
)

// crowd is a relay whose routes all make their calls at once. It is also the relay's pool.
type crowd struct {
	postgres.DB
	t       *testing.T
	claim   storage.Claim
	queue   batching.Queue
	cursors [crowdSize]*postgres.Cursor

	gate         sync.RWMutex // closed until all calls are under way
	transactions atomic.Int64
}

func newCrowd(t *testing.T, db postgres.DB, owner string) *crowd {
	return &crowd{DB: db, t: t, claim: storage.Claim{Owner: owner, TTL: time.Hour, Topics: []string{"**"}}}
}

func (c *crowd) Batches() *batching.Queue { return &c.queue }

func (c *crowd) pass(ctx context.Context) postgres.DB {
	ctx.Done()
	c.gate.RLock()
	defer c.gate.RUnlock()
	c.transactions.Add(1)
	return c.DB
}

func (c *crowd) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	return c.pass(ctx).Query(ctx, sql, args...)
}

func (c *crowd) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	return c.pass(ctx).QueryRow(ctx, sql, args...)
}

func (c *crowd) SendBatch(ctx context.Context, b *pgx.Batch) pgx.BatchResults {
	return c.pass(ctx).SendBatch(ctx, b)
}

func (c *crowd) BeginTx(ctx context.Context, o pgx.TxOptions) (pgx.Tx, error) {
	return c.pass(ctx).BeginTx(ctx, o)
}

// tellingContext tells when a call begins to wait, at the gate or for its batch.
type tellingContext struct {
	context.Context
	waits func()
}

func (c tellingContext) Done() <-chan struct{} {
	c.waits()
	return c.Context.Done()
}

type routeCall func(ctx context.Context, route int) error

// start makes the call for each route. The first runs alone, and the others in at most two batches.
func (c *crowd) start(call routeCall) (results [crowdSize]func() error) {
	c.transactions.Store(0)
	c.gate.Lock()
	defer c.gate.Unlock()
	for i := range results {
		waits, result := make(chan struct{}), make(chan error, 1)
		go func() {
			ctx, cancel := context.WithTimeout(c.t.Context(), maxWait)
			defer cancel()
			result <- call(tellingContext{ctx, sync.OnceFunc(func() { close(waits) })}, i)
		}()
		<-waits
		results[i] = func() error { return <-result }
	}
	return results
}

// allBut wants the call to succeed for all routes but one. It does not wait for that one.
func (c *crowd) allBut(route int, call routeCall) (its func() error) {
	c.t.Helper()
	for i, result := range c.start(call) {
		if i == route {
			its = result
		} else if err := result(); err != nil {
			c.t.Fatalf("route %d: %v", i, err)
		}
	}
	return its
}

func (c *crowd) all(call routeCall) { c.t.Helper(); c.allBut(-1, call) }

func (c *crowd) wantBatches() {
	c.t.Helper()
	if n := c.transactions.Load(); n > crowdSize/2 {
		c.t.Errorf("%d transactions for %d routes", n, crowdSize)
	}
}

func (c *crowd) acquire(ctx context.Context, i int) (err error) {
	claim := c.claim
	claim.Route, claim.To = fmt.Sprint(i), fmt.Sprint(`"to" `, i)
	c.cursors[i], err = postgres.Acquire(ctx, c, "", claim, nil)
	return err
}

// settle gives each route its own number as position.
func (c *crowd) settle(ctx context.Context, i int) error {
	_, err := c.cursors[i].Settle(ctx, postgres.Progress{Pos: int64(i), Seen: 1 << 62}, nil)
	return err
}

func (c *crowd) heal(ctx context.Context, i int) error {
	_, err := c.cursors[i].Heal(ctx, "")
	return err
}

func (c *crowd) check(ctx context.Context, i int) error { return c.cursors[i].CheckReuse(ctx) }
func (c *crowd) close(ctx context.Context, i int) error { return c.cursors[i].Close(ctx) }

// leases takes the lease of each route from one store.
func (c *crowd) leases(pool postgres.DB) (leases [crowdSize]storage.Lease) {
	store, err := poll.New(poll.Config{Pool: pool})
	must(c.t, err)
	for i := range leases {
		c.claim.Route = fmt.Sprint(i)
		leases[i], err = store.Acquire(c.t.Context(), c.claim)
		must(c.t, err)
	}
	return leases
}

// crowdWorld has a message for each position of crowd.settle.
func crowdWorld(t *testing.T) (*world, *crowd) {
	t.Parallel()
	w := newWorld(t)
	w.exec(`SELECT postrider.enqueue('t', '') FROM generate_series(1, $1::int)`, crowdSize)
	return w, newCrowd(t, w.pool, "a")
}

func TestLeasesShareTransactions(t *testing.T) {
	w, c := crowdWorld(t)
	for _, call := range []routeCall{c.acquire, c.settle, c.settle, c.check, c.heal, c.close, c.acquire, c.close} {
		c.all(call)
		c.wantBatches()
	}
	w.waitFor(`SELECT count(*) = $1 FROM postrider.cursor JOIN postrider.mark USING (route, shard)
		WHERE pos::text = route AND destination = '"to" ' || route AND deaths = 0 AND lease_until = '-infinity'`, crowdSize)
}

func TestLeasesOfAStoreAreRenewedTogether(t *testing.T) {
	_, c := crowdWorld(t)
	leases := c.leases(struct{ postgres.DB }{c})
	c.all(func(ctx context.Context, i int) error { return leases[i].Settle(ctx, nil) })
	c.wantBatches()
}

func TestABatchLoadsTheStateOfEachRoute(t *testing.T) {
	w, c := crowdWorld(t)
	open := w.begin()
	defer open.Rollback(t.Context())
	w.enqueue(open, "", "commits later")
	c.claim.Start = storage.StartNow
	c.all(c.acquire)
	c.wantBatches()
	w.exec(`INSERT INTO postrider.gap (route, shard, id, numbers) VALUES ('7', 0, 1, '{[2,3)}')`)
	c.all(c.acquire)
	for i, cursor := range c.cursors {
		unsettled := slices.Collect(cursor.Unsettled.All())
		if cursor.Pos != crowdSize+1 || !slices.Equal(unsettled, []int64{crowdSize + 1}) || len(cursor.Gaps) > 0 != (i == odd) || cursor.Deaths() != 1 {
			t.Errorf("route %d: position %d, unsettled %v, gaps %v, %d crashes", i, cursor.Pos, unsettled, cursor.Gaps, cursor.Deaths())
		}
	}
}

func TestALockedCursorDelaysOnlyItsRoute(t *testing.T) {
	w, c := crowdWorld(t)
	beside := func(lock string, call routeCall) {
		tx := w.begin()
		defer tx.Rollback(t.Context())
		_, err := tx.Exec(t.Context(), lock)
		must(t, err)
		locked := c.allBut(odd, call)
		must(t, tx.Rollback(t.Context()))
		if err := locked(); err != nil && strings.Contains(err.Error(), "another session holds a lock") { // a takeover waits only 5 s
			must(t, call(t.Context(), odd))
		} else {
			must(t, err)
		}
	}
	beside(`INSERT INTO postrider.cursor (route, shard, pos, token, owner, lease_until, topics, topics_from, started)
		VALUES ('7', 0, 0, gen_random_uuid(), 'frozen', now(), '{}', 0, 0)`, c.acquire)
	for _, call := range []routeCall{c.settle, c.close, c.acquire} {
		beside(`SELECT FROM postrider.cursor WHERE route = '7' FOR UPDATE`, call)
		c.wantBatches()
	}
}

func TestABrokenRouteFailsAlone(t *testing.T) {
	w, c := crowdWorld(t)
	fails := func(call routeCall, want string) {
		t.Helper()
		if err := c.allBut(odd, call)(); err == nil || !strings.Contains(err.Error(), want) {
			t.Fatalf("the error is %v, want %q", err, want)
		}
	}
	c.all(c.acquire)
	w.exec(`ALTER TABLE postrider.cursor ADD CONSTRAINT refusal CHECK (pos <> 7)`)
	fails(c.settle, "refusal")
	w.exec(`ALTER TABLE postrider.cursor DROP CONSTRAINT refusal`)

	w.exec(`UPDATE postrider.cursor SET pos = 5`) // route 7 has not seen these messages
	fails(c.check, "used twice")
	fails(c.acquire, "has repaired this")

	c.all(c.acquire)
	w.exec(`DELETE FROM postrider.mark WHERE route = '7'`)
	fails(c.settle, "lost recent commits")

	w.exec(`UPDATE postrider.cursor SET token = gen_random_uuid(), owner = 'b' WHERE route = '7'`)
	for _, call := range []routeCall{c.settle, c.check, c.heal} {
		fails(call, storage.ErrFenced.Error())
		c.wantBatches()
	}
	c.all(c.close)
	fails(c.acquire, storage.ErrHeld.Error())
}

func TestTwoRelaysAskInOppositeOrder(t *testing.T) {
	w, a := crowdWorld(t)
	b := newCrowd(t, w.pool, "b")
	for range 3 { // the first round creates the rows
		first := a.start(a.acquire)
		second := b.start(func(ctx context.Context, i int) error { return b.acquire(ctx, crowdSize-1-i) })
		for i := range crowdSize {
			if x, y := first[i](), second[crowdSize-1-i](); x != nil && y != nil || !errors.Is(errors.Join(x, y), storage.ErrHeld) {
				t.Fatalf("route %d: %v and %v, want one lease and one refusal", i, x, y)
			}
		}
		w.exec(`UPDATE postrider.cursor SET lease_until = '-infinity'`)
	}
}

// intercepted calls functions before a transaction begins, and before it commits.
type intercepted struct {
	postgres.DB
	begin, commit func()
}

func (db intercepted) BeginTx(ctx context.Context, o pgx.TxOptions) (pgx.Tx, error) {
	db.begin()
	tx, err := db.DB.BeginTx(ctx, o)
	return interceptedTx{tx, db.commit}, err
}

type interceptedTx struct {
	pgx.Tx
	commit func()
}

func (tx interceptedTx) Commit(ctx context.Context) error {
	tx.commit()
	return tx.Tx.Commit(ctx)
}

// A relay may freeze before a commit. It must not have locked a row that another relay has just taken.
func TestABatchLocksNoRowOfAnotherRelay(t *testing.T) {
	w, other := crowdWorld(t)
	var looking sync.Mutex
	c := newCrowd(t, intercepted{w.pool, sync.OnceFunc(func() {
		if err := other.acquire(t.Context(), odd); err != nil {
			t.Error(err)
		}
	}), func() {
		looking.Lock()
		defer looking.Unlock()
		if _, err := w.pool.Exec(t.Context(), `SELECT FROM postrider.cursor WHERE route = '7' FOR UPDATE NOWAIT`); err != nil {
			t.Error(err)
		}
	}}, "b")
	if err := c.allBut(odd, c.acquire)(); !errors.Is(err, storage.ErrHeld) {
		t.Errorf("the other relay's route: %v", err)
	}
}

func TestABatchWritesNothingIntoAnotherHistory(t *testing.T) {
	testsize.Slow(t)
	eachFork(t, func(t *testing.T, f *fork) {
		c := newCrowd(t, f, "a")
		c.all(c.acquire)
		f.divide()
		before := f.next.state()
		f.mislead("")
		for _, call := range []routeCall{c.settle, c.check, c.heal} {
			for i, result := range c.start(call) {
				if err := result(); err == nil || !strings.Contains(err.Error(), "failed over") {
					t.Errorf("route %d: %v", i, err)
				}
			}
		}
		if after := f.next.state(); after != before {
			t.Errorf("the state was %s, and is %s", before, after)
		}
	})
}

// More rows are locked than the pool has connections.
func TestLockedCursorsLeaveConnectionsFree(t *testing.T) {
	w, c := crowdWorld(t)
	leases := c.leases(poolOf(t, w, 8))
	var locked sync.WaitGroup
	defer locked.Wait()
	tx := w.begin()
	defer tx.Rollback(t.Context())
	_, err := tx.Exec(t.Context(), `SELECT FROM postrider.cursor WHERE route <> '0' FOR UPDATE`)
	must(t, err)
	for i, lease := range leases[1:] {
		locked.Go(func() {
			call := lease.Close
			if i%2 == 0 {
				call = func(ctx context.Context) error { return lease.Settle(ctx, nil) }
			}
			if err := call(t.Context()); err != nil {
				t.Error(err)
			}
		})
	}
	renewsBesideWaiters(t, w, leases[0])
}

func TestSlowReadsLeaveRoomForRenewals(t *testing.T) {
	w, c := crowdWorld(t)
	leases := c.leases(poolOf(t, w, 14))
	var reading sync.WaitGroup
	defer reading.Wait()
	tx := w.begin()
	defer tx.Rollback(t.Context())
	_, err := tx.Exec(t.Context(), `LOCK postrider.log_0`)
	must(t, err)
	for _, lease := range leases[1:] {
		reading.Go(func() {
			if _, err := lease.Receive(t.Context(), 1); err != nil {
				t.Error(err)
			}
		})
	}
	renewsBesideWaiters(t, w, leases[0])
}

func poolOf(t *testing.T, w *world, connections int32) *pgxpool.Pool {
	config := w.pool.Config()
	config.MaxConns = connections
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	must(t, err)
	t.Cleanup(pool.Close)
	return pool
}

func renewsBesideWaiters(t *testing.T, w *world, lease storage.Lease) {
	w.waitFor(`SELECT count(*) > 0 FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'`)
	ctx, cancel := context.WithTimeout(t.Context(), maxWait)
	defer cancel()
	for range 100 {
		must(t, lease.Settle(ctx, nil))
	}
}
