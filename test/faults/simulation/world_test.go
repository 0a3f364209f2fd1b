package simulation

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/defaults"
	"github.com/postrider/postrider/internal/testkit/testsize"
)

// world runs one plan.
type world struct {
	backend
	options
	journal
	plan  plan
	ctx   context.Context
	db    database
	admin *admin.Admin

	replicas  []*replica
	deployed  atomic.Pointer[[]route]
	deploying lock
	operating lock
	firing    lock         // see timerLoad.act
	events    atomic.Int64 // that are running
	closing   atomic.Bool
	observed  *observation // last, by settle
	notes     sync.Map     // see note

	mu sync.Mutex // guards what follows, and all that it points to
	history
	receivers  []receiverState
	processes  []*process
	openLeases map[*lease]bool
	interrupts []*interrupt // that wait for their statement
	losesRuns  bool         // see lossyFailover
	arrivals   int
	progressed time.Duration // when something new arrived last
	acted      time.Duration // when an operator last did something new
	errors     []violation
}

// options say how strictly a run is checked.
type options struct {
	// timed checks how long things take. In real time that needs a machine that is not overloaded.
	timed bool
}

// simulate runs a plan, and returns the world at its end.
func simulate(t *testing.T, b backend, p plan, o options) (w *world) {
	run := func(t *testing.T) {
		if b.fakeTime && p.Runs.FirstMinute > 0 { // fake time begins at a whole minute
			time.Sleep(time.Minute - p.Runs.FirstMinute)
		}
		w = newWorld(t, b, p, o)
		w.run()
	}
	if b.fakeTime {
		synctest.Test(t, run)
	} else {
		run(t)
	}
	return w
}

func newWorld(t *testing.T, b backend, p plan, o options) *world {
	p.Shards, p.Relays = max(p.Shards, 1), max(p.Relays, 1)
	if o.timed && !b.fakeTime { // a shorter lease would leave a statement only 200 ms
		p.Lease = max(p.lease(), defaults.Lease)
	}
	w := &world{
		backend: b, options: o, plan: p, ctx: t.Context(), db: b.create(t, p.Shards),
		deploying: newLock(), operating: newLock(), firing: newLock(), openLeases: map[*lease]bool{},
	}
	w.admin, w.epoch, w.byID = admin.New(w.db.admin), time.Now(), map[uuid.UUID]*message{}
	w.origin, w.outcomes = w.epoch, map[string]bool{}
	w.deployed.Store(&p.Routes)
	for range p.Routes {
		w.receivers = append(w.receivers, receiverState{epochs: map[int]int{}})
		w.routes = append(w.routes, &routeHistory{began: forever, shards: map[int]bool{}})
	}
	for range p.Relays {
		w.replicas = append(w.replicas, &replica{changing: newLock()})
	}
	return w
}

func (w *world) run() {
	w.declareEarlier()
	for _, r := range w.replicas {
		r.Store(w.start(lifetime{routes: w.plan.Routes}))
	}
	w.awaitRoute(w.plan.Routes[0].Settings.Name)
	time.Sleep(time.Second) // for the first handovers
	for _, s := range w.plan.Steps {
		w.spawn(func() {
			w.sleep(s.At)
			w.logf("%s", literal(s.Do))
			s.Do.run(w)
		})
	}
	watched := w.watchBacklog()
	w.awaitEvents()
	<-watched

	// Everything must arrive beside a misconfigured relay. Then Status must be true: first with the failed
	// messages, and again after an operator has dealt with them.
	w.settle((*checker).progress, func() {})
	w.settle((*checker).atRest, w.stopMisconfigured)
	w.settle(func(c *checker) { c.atRest(); c.noFailures() }, w.resolveFailures)

	w.close()
	w.errors = append(w.errors, w.check(nil, (*checker).history)...)
}

func (w *world) close() {
	w.closing.Store(true)
	w.awaitEvents()
	for _, p := range w.started() {
		p.stop()
	}
	w.awaitEvents()
	for l := range w.openLeases { // of relays that could not close them
		_ = l.inner.Close(w.ctx)
	}
}

func (w *world) spawn(event func()) {
	w.events.Add(1)
	go func() {
		defer w.events.Add(-1)
		event()
	}()
}

// awaitEvents polls, because a crash can add an event at any time. A sync.WaitGroup does not allow that.
func (w *world) awaitEvents() {
	for w.events.Load() > 0 {
		w.sleep(time.Second)
	}
}

func (w *world) await(what string, holds func() bool) {
	for end := w.now() + patience; !holds(); w.sleep(500 * time.Millisecond) {
		if w.now() > end {
			w.ok("wait until "+what, context.DeadlineExceeded)
			return
		}
	}
}

func (w *world) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *world) started() []*process {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.processes)
}

func (w *world) sleep(d time.Duration) { time.Sleep(w.scale(d)) }

// random returns numbers that depend only on the seed and the subject, not on the order of goroutines.
func (w *world) random(subject ...any) *rand.Rand {
	return testsize.Rand(w.plan.Seed, fmt.Sprintln(subject...))
}

// handOver records a handover that begins now. It needs the mutex.
func (w *world) handOver(length time.Duration) {
	w.handovers = append(w.handovers, span{w.now(), w.now() + length})
}

// ok records the error of a call that must succeed.
func (w *world) ok(what string, err error) bool {
	if err != nil {
		w.locked(func() { w.errors = append(w.errors, violation{rule: ruleError, text: what + ": " + err.Error()}) })
	}
	return err == nil
}
