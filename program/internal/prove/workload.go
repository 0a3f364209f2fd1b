package prove

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/backoff"
)

const (
	producers = 3
	// hugePerKey is how many messages of a huge transaction have the same key.
	hugePerKey = 50
	// With a larger backlog the producers slow down, so that a slow broker can catch up.
	largestBacklog = 2000
)

// workload is the application. Each producer has a random source of its own, so a seed gives it
// the same transactions in each run.
type workload struct {
	db       *Database
	recorder *recorder
	plan     Plan
	bulk     *producer // writes the huge transactions and the bursts

	mu      sync.Mutex
	commits map[string]map[string]*transaction // on a cluster: those that have got as far as COMMIT, by the server's port and by name
}

// producer writes one transaction after the other.
type producer struct {
	*workload
	name   string
	random *rand.Rand
	count  int // of its transactions
}

func newWorkload(db *Database, r *recorder, plan Plan) *workload {
	w := &workload{db: db, recorder: r, plan: plan, commits: map[string]map[string]*transaction{}}
	w.bulk = w.producer(producers + 1)
	return w
}

func (w *workload) producer(number int) *producer {
	return &producer{workload: w, name: string(rune('a' + number)), random: rand.New(rand.NewPCG(w.plan.Seed, uint64(1+number)))}
}

// run writes until ctx ends.
func (w *workload) run(ctx context.Context) {
	var running sync.WaitGroup
	for number := range producers {
		running.Go(func() { w.producer(number).writeShort(ctx) })
	}
	running.Go(func() { w.producer(producers).writeLong(ctx) })
	running.Wait()
}

func (p *producer) writeShort(ctx context.Context) {
	for {
		pause := between(p.random, 0, 80*time.Millisecond)
		if n := p.recorder.counts(); n.committed-n.delivered > largestBacklog {
			pause *= 5
		}
		if !backoff.Pause(ctx, pause) {
			return
		}
		kind, key, n := "plain", fmt.Sprint("key-", p.random.IntN(100)), 1+p.random.IntN(4)
		work := func(t *transaction) error { return t.enqueue(key, n) }
		switch p.random.IntN(10) {
		case 0:
			kind, work = "rollback", func(t *transaction) error { return errors.Join(t.enqueue(key, n), errRollBack) }
		case 1:
			kind, work = "savepoint", func(t *transaction) error { return t.enqueueAndUndo(key, n) }
		case 2:
			kind, key = "no key", ""
		case 3, 4:
			kind, key, n = "hot key", "hot", 1
		}
		p.transact(ctx, kind, work)
	}
}

// writeLong keeps transactions open while later ones commit. SQLite has one writer at a time, so
// there they are shorter: they stop everybody else.
func (p *producer) writeLong(ctx context.Context) {
	lease := p.plan.Lease
	for pause := lease / 2; backoff.Pause(ctx, pause); pause = between(p.random, lease, 2*lease) {
		key, open := fmt.Sprint("long-", p.random.IntN(8)), between(p.random, lease/2, 3*lease/2)
		if p.db.kind == config.SQLite {
			open /= 10
		}
		p.transact(ctx, "long", func(t *transaction) error {
			if err := t.enqueue(key, 2); err != nil {
				return err
			}
			backoff.Pause(ctx, open)
			return t.enqueue(key, 1)
		})
	}
}

// huge writes one huge transaction.
func (w *workload) huge(ctx context.Context) {
	w.bulk.transact(ctx, "huge", func(t *transaction) error {
		for done := 0; done < w.plan.Huge; done += hugePerKey {
			if err := t.enqueue(fmt.Sprint("huge-", done/hugePerKey), min(hugePerKey, w.plan.Huge-done)); err != nil {
				return err
			}
		}
		return nil
	})
}

func between(random *rand.Rand, least, most time.Duration) time.Duration {
	return least + time.Duration(random.Int64N(int64(most-least)))
}
