//go:build unix

package contract

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/programs"
)

const (
	shortCallEvery = 50 * time.Millisecond
	shortCallKeys  = 50
	// A long call takes one to two minutes, so four or five are running at any time.
	longCallEvery = 20 * time.Second
	// rolloutPause is the time between two replacements. As in Kubernetes, the old worker may still be draining.
	rolloutPause = 30 * time.Second
	// joinPatience is how long the long calls go on while the fourth worker has no shard.
	joinPatience = 3 * time.Minute
)

// It measures time, so it does not run beside other scenarios.
func TestRolloutUnderLongCalls(t *testing.T) {
	const longestWait = 5 * time.Second
	testsize.Soak(t)
	runVariants(t, withoutTransaction.variants(), func(t *testing.T, v variant) {
		r := newRollout(t, v, thisCheckout)
		r.run()
		if repeats := r.repeats(); len(repeats) > 0 {
			t.Errorf("these calls have started more than once: %v", repeats)
		}
		r.db.expectEffectsInOrder()
		if wait := r.longestWait(); wait > longestWait {
			t.Errorf("a short message has waited for %v, want at most %v", wait, longestWait)
		}
	})
}

// Every other worker is of the latest release, so shards move in both directions.
func TestRolloutAmongReleasedWorkersLosesNothing(t *testing.T) {
	testsize.Soak(t)
	each(t, withoutTransaction.except("it has no package to replace", golang), func(t *testing.T, v variant) {
		r := newRollout(t, v, programs.LatestRelease, thisCheckout)
		r.run()
		t.Logf("these calls have started more than once: %v", r.repeats())
		r.longestWait()
	})
}

// rollout replaces three workers one by one, and then adds a fourth. Meanwhile short and long calls never cease.
type rollout struct {
	t        *testing.T
	v        variant
	db       *database
	releases []string  // those that the workers get in turn
	gates    string    // of all workers
	workers  []*worker // also those that have stopped
	enqueued int       // belongs to produce, until that returns
}

func newRollout(t *testing.T, v variant, releases ...string) *rollout {
	db := v.use(postgresWithShards(t, pgstore.DefaultShards))
	db.execute("ALTER TABLE effects ADD at timestamptz DEFAULT clock_timestamp()")
	db.execute("CREATE TABLE short_calls (k text, n int, enqueued timestamptz DEFAULT clock_timestamp())")
	return &rollout{t: t, v: v, db: db, releases: releases, gates: t.TempDir()}
}

// run checks that every message takes effect, and that the replaced workers exit.
func (r *rollout) run() {
	const replicas = 3
	for range replicas {
		r.addWorker()
	}
	ctx, stopProducing := context.WithCancel(r.t.Context())
	defer stopProducing()
	produced := make(chan error, 1)
	seed := testsize.Seed(r.t)
	go func() { produced <- r.produce(ctx, seed) }()

	replaced := r.workers[:replicas]
	time.Sleep(rolloutPause)
	for _, old := range replaced {
		time.Sleep(rolloutPause)
		r.addWorker()
		old.terminate()
	}
	time.Sleep(rolloutPause)
	r.watchJoin(r.addWorker())
	time.Sleep(rolloutPause)

	stopProducing()
	check(r.t, <-produced)
	r.db.awaitSent("mail", r.enqueued)
	check(r.t, r.db.has(r.enqueued, "SELECT count(DISTINCT (k, n)) FROM effects"))
	for _, old := range replaced {
		if code := old.exitCode(); code != 0 {
			r.t.Errorf("exit code %d after SIGTERM", code)
		}
	}
}

// addWorker returns when the worker is on the roster.
func (r *rollout) addWorker() *worker {
	var known string
	check(r.t, r.db.QueryRow("SELECT coalesce(array_agg(owner), '{}')::text FROM postrider.member").Scan(&known))
	w := r.v.start(r.db, description{
		Handlers: []handler{{Name: "mail", Concurrency: 8}},
		DrainMS:  int((3 * time.Minute).Milliseconds()),
		Pool:     4,
		Release:  r.releases[len(r.workers)%len(r.releases)],
		Gates:    r.gates,
	})
	r.workers = append(r.workers, w)
	r.db.await(1, fmt.Sprintf("SELECT count(*) FROM @member WHERE owner <> ALL ('%s')", known))
	r.t.Logf("worker %d has joined at %s", len(r.workers), time.Now().Format(time.StampMilli))
	return w
}

// watchJoin logs how soon a worker that has just joined gets a shard.
func (r *rollout) watchJoin(w *worker) {
	joined := time.Now()
	err := programs.Wait(r.t.Context(), joinPatience, nil, func() error {
		return programs.Unless(len(w.events.linesWith("started")) > 0, "it has started no call")
	})
	if err != nil {
		r.t.Logf("the fourth worker gets no shard: %v", err)
		return
	}
	r.t.Logf("the fourth worker gets a shard after %v", time.Since(joined).Round(100*time.Millisecond))
}

// produce enqueues until ctx ends, and returns when it has ended the last long call.
func (r *rollout) produce(ctx context.Context, seed int64) error {
	random := testsize.Rand(seed, "durations")
	ends := map[string]time.Time{} // of the running long calls, by their key and gate
	began := time.Now()
	for tick := 0; ctx.Err() == nil || len(ends) > 0; tick++ {
		time.Sleep(time.Until(began.Add(time.Duration(tick) * shortCallEvery))) // a ticker would skip ticks
		for gate, end := range ends {
			if time.Now().Before(end) {
				continue
			}
			delete(ends, gate)
			if err := os.WriteFile(filepath.Join(r.gates, gate), nil, 0o600); err != nil {
				return err
			}
		}
		var long []outbox.Message
		if ctx.Err() == nil && tick%int(longCallEvery/shortCallEvery) == 0 {
			key := fmt.Sprint("long", tick)
			ends[key] = time.Now().Add(time.Minute + time.Duration(random.Int64N(int64(time.Minute))))
			long = append(long, numbered("mail", key, 0, hangUntil(key), insert), numbered("mail", key, 1, insert))
		}
		if err := r.enqueue(fmt.Sprint("short", tick%shortCallKeys), tick/shortCallKeys, long); err != nil {
			return err
		}
	}
	return nil
}

// enqueue writes a short message with its time, and the others.
func (r *rollout) enqueue(key string, n int, others []outbox.Message) error {
	tx, err := r.db.Begin()
	if err != nil {
		return err
	}
	defer tx.Rollback()
	if _, err := tx.Exec("INSERT INTO short_calls (k, n) VALUES ($1, $2)", key, n); err != nil {
		return err
	}
	msgs := append(others, numbered("mail", key, n, insert))
	if err := r.db.enqueueIn(tx, msgs...); err != nil {
		return err
	}
	r.enqueued += len(msgs)
	return tx.Commit()
}

// repeats names a message for each of its starts after the first.
func (r *rollout) repeats() (repeated []string) {
	started := map[string]bool{}
	for _, w := range r.workers {
		for _, call := range w.receipts("mail") {
			if started[call.ID] {
				repeated = append(repeated, fmt.Sprintf("%s/%d", call.Key, call.N))
			}
			started[call.ID] = true
		}
	}
	return repeated
}

// longestWait logs and returns the longest time from enqueueing a short message to its effect.
func (r *rollout) longestWait() time.Duration {
	var count int
	var enqueued, handled time.Time
	check(r.t, r.db.QueryRow(`SELECT count(*) OVER (), enqueued, at FROM short_calls JOIN effects USING (k, n)
		ORDER BY at - enqueued DESC LIMIT 1`).Scan(&count, &enqueued, &handled))
	wait := handled.Sub(enqueued).Round(time.Millisecond)
	r.t.Logf("the longest wait of %d short messages is %v, from %s", count, wait, enqueued.Format(time.StampMilli))
	return wait
}
