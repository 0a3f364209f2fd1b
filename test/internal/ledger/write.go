package ledger

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/programs"
)

// transaction collects the numbers of its messages.
type transaction struct {
	pgx.Tx
	l       *Ledger
	padding string
	numbers map[string][]int64 // by key
}

// write runs work in a transaction. Then it records the messages in their rows, and commits.
func (l *Ledger) write(ctx context.Context, pool *pgxpool.Pool, work func(*transaction) error) error {
	return pgx.BeginFunc(ctx, pool, func(begun pgx.Tx) error {
		tx := &transaction{Tx: begun, l: l, numbers: map[string][]int64{}}
		if err := work(tx); err != nil {
			return err
		}
		for _, key := range slices.Sorted(maps.Keys(tx.numbers)) { // so that no two transactions deadlock
			if _, err := tx.Exec(ctx, `INSERT INTO public.ledger VALUES ($1::text, $2::bigint[])
				ON CONFLICT (key) DO UPDATE SET history = ledger.history || excluded.history`, key, tx.numbers[key]); err != nil {
				return err
			}
		}
		return nil
	})
}

// enqueue enqueues a message for each key.
func (tx *transaction) enqueue(ctx context.Context, keys ...string) error {
	for _, key := range keys {
		n := tx.l.numbers.Add(1)
		data, err := json.Marshal(payload{N: n, Padding: tx.padding})
		if err != nil {
			return err
		}
		if err := tx.l.Ways[int(n)%len(tx.l.Ways)](ctx, tx.Tx, key, data); err != nil {
			return err
		}
		tx.numbers[key] = append(tx.numbers[key], n)
	}
	return nil
}

// Cross commits two transactions against the order of their enqueueing. The first enqueues for each key. The second
// does the same, and commits. The first enqueues for each key again, and commits.
func (l *Ledger) Cross(keys ...string) {
	l.t.Helper()
	l.cross("", keys)
}

// CrossLarge is Cross with a first transaction of more than 1 MiB, which the stream hands over before its end.
func (l *Ledger) CrossLarge(key string) {
	l.t.Helper()
	l.cross(strings.Repeat(" ", 400<<10), slices.Repeat([]string{key}, 4))
}

func (l *Ledger) cross(padding string, keys []string) {
	l.t.Helper()
	ctx := l.t.Context()
	l.must(l.write(ctx, l.App, func(first *transaction) error {
		first.padding = padding
		if err := first.enqueue(ctx, keys...); err != nil {
			return err
		}
		if err := l.write(ctx, l.App, func(second *transaction) error { return second.enqueue(ctx, keys...) }); err != nil {
			return err
		}
		return first.enqueue(ctx, keys...)
	}))
}

const (
	writers = 4
	// quota is how many transactions a load makes after its start, or after a call of AwaitCrossings has ended.
	// Without it, a busy machine would get a larger backlog.
	quota = 40
)

// Load is a number of writers that share their keys.
type Load struct {
	l         *Ledger
	keys      []string
	left      atomic.Int64 // of the quota
	mayFail   atomic.Bool
	stop      chan struct{}
	stopOnce  sync.Once
	goroutine sync.WaitGroup
}

// Load starts writers. Each transaction enqueues up to three messages with these keys, and a tenth roll back.
// A write that fails is an error of the test.
func (l *Ledger) Load(keys ...string) *Load {
	if l.loads++; l.loads == 1 {
		l.seed = testsize.Seed(l.t)
	}
	load := &Load{l: l, keys: keys, stop: make(chan struct{})}
	load.left.Store(quota)
	for writer := range writers {
		pool, random := l.App, testsize.Rand(l.seed, fmt.Sprint("load ", l.loads, ", writer ", writer))
		load.goroutine.Go(func() { load.run(pool, random) })
	}
	l.t.Cleanup(load.Stop)
	return load
}

var errRollback = errors.New("the writer rolls back")

func (load *Load) run(pool *pgxpool.Pool, random *rand.Rand) {
	ctx := load.l.t.Context()
	for {
		select {
		case <-load.stop:
			return
		case <-time.After(5 * time.Millisecond):
		}
		if load.left.Add(-1) < 0 {
			continue
		}
		err := load.l.write(ctx, pool, func(tx *transaction) error {
			for range 1 + random.IntN(3) {
				if err := tx.enqueue(ctx, load.keys[random.IntN(len(load.keys))]); err != nil {
					return err
				}
			}
			backoff.Pause(ctx, time.Duration(random.IntN(20))*time.Millisecond) // others overtake it meanwhile
			if random.IntN(10) == 0 {
				return errRollback
			}
			return nil
		})
		if err != nil && !errors.Is(err, errRollback) {
			if !load.mayFail.Load() && ctx.Err() == nil {
				load.l.t.Errorf("a write has failed: %v", err)
			}
			return
		}
	}
}

// Resume gives the writers a new quota.
func (load *Load) Resume() { load.left.Store(quota) }

// AwaitCrossings waits until ten more commits have followed one that had enqueued later with their key.
func (load *Load) AwaitCrossings() {
	t := load.l.t
	t.Helper()
	goal := load.crossings() + 10
	programs.Eventually(t, "transactions cross", nil, func() error {
		if t.Failed() {
			t.FailNow()
		}
		load.Resume()
		n := load.crossings()
		return programs.Unless(n >= goal, "%d more must", goal-n)
	})
}

func (load *Load) crossings() (n int) {
	for _, r := range load.l.rows() {
		for i := 1; i < len(r.History) && slices.Contains(load.keys, r.Key); i++ {
			if r.History[i] < r.History[i-1] {
				n++
			}
		}
	}
	return n
}

// MayFail lets each writer end quietly at its next error.
func (load *Load) MayFail() { load.mayFail.Store(true) }

// Stop waits until each writer has ended its transaction. It may be called again.
func (load *Load) Stop() {
	load.stopOnce.Do(func() { close(load.stop) })
	load.goroutine.Wait()
}

// Exercise crosses transactions on each shard before a relay starts, while it runs, and under load. start gets the
// source, which is "poll" or "wal". A relay that streams must join the stream again after each round.
// Exercise returns the running relay, for Finish.
func (l *Ledger) Exercise(source string, start func(source string) *programs.Process) *programs.Process {
	l.t.Helper()
	l.Cross(l.Keys("backlog")...) // one read finds both transactions, so only their numbers order them
	relay := start(source)
	settle := func() {
		l.t.Helper()
		l.AwaitArrival()
		if source == "wal" {
			l.AwaitStream()
		}
	}
	settle()
	l.Cross(l.Keys("running")...)
	settle()
	l.CrossLarge("large")
	for range testsize.Pick(1, 20) {
		settle()
		load := l.Load(l.Keys("load")[:2]...)
		load.AwaitCrossings()
		load.Stop()
	}
	settle()
	return relay
}
