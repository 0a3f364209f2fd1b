package simulation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/relay"
)

// process is a running relay. It cannot really be killed or frozen, so these faults act on each of its
// calls to the store and the receivers.
type process struct {
	*lifetime
	w       *world
	relays  []*relay.Relay // nil if it could not start
	cancel  func()
	exited  chan struct{}
	joined  sync.Once   // the roster
	blocked atomic.Bool // see contract.Inbox.Blocked

	// The world's mutex guards these.
	dead                          bool
	frozenUntil, partitionedUntil time.Duration
	hasCutSettle                  bool // the end of the drain has cancelled a settle
}

// start runs a relay. Of life it needs routes, refused and once.
func (w *world) start(life lifetime) *process {
	ctx := contract.WithSizes(context.Background(), w.plan.Sizes)
	ctx = contract.WithInvariantReporter(ctx, func(err error) { w.ok("an invariant of the relay is broken", err) })
	ctx, cancel := context.WithCancel(ctx)
	p := &process{lifetime: &life, w: w, cancel: cancel, exited: make(chan struct{})}
	w.locked(func() {
		p.name, p.span, p.serving = fmt.Sprint("relay", len(w.relays)), span{w.now(), forever}, span{forever, forever}
		p.busy = make([][]span, len(p.routes))
		w.relays, w.processes = append(w.relays, p.lifetime), append(w.processes, p)
	})
	inner, disconnect, err := w.db.connect()
	if err == nil {
		var relays []*relay.Relay
		relays, err = newRelays(p.config(&store{p: p, inner: inner}))
		w.locked(func() { p.relays = relays })
	}
	if !w.ok("start a relay", err) {
		close(p.exited)
		return p
	}
	w.logf("%s starts", p.name)
	go p.watchStalls()
	go func() {
		defer close(p.exited)
		defer disconnect()
		err := p.run(ctx)
		w.logf("%s exits: %v", p.name, err)
		stats := p.relays[0].Stats() // another one only prints
		w.locked(func() {
			p.noteGivenUp(stats.Routes)
			p.to, p.serving.to = w.now(), min(p.serving.to, w.now())
			p.exitErr = err
			p.noteExpiredDrain()
			for l := range w.openLeases {
				if l.store.p == p {
					p.leasesLeft++
				}
			}
			w.handovers = append(w.handovers, span{p.serving.to, p.to})
		})
	}()
	return p
}

// running returns the process's relays, unless it is starting or has exited.
func (p *process) running() (relays []*relay.Relay) {
	p.w.locked(func() {
		if p.to == forever {
			relays = p.relays
		}
	})
	return relays
}

func (p *process) run(ctx context.Context) error {
	errs := make([]error, len(p.relays))
	var running sync.WaitGroup
	for i, r := range p.relays {
		running.Go(func() { errs[i] = p.runRelay(ctx, r) })
	}
	running.Wait()
	return errors.Join(errs...)
}

func (p *process) runRelay(ctx context.Context, r *relay.Relay) error {
	if !p.once {
		return r.Run(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, p.w.scale(50*time.Second))
	defer cancel()
	_, err := r.RunOnce(ctx)
	return err
}

// noteReady records when all routes have begun. That is what a rolling deploy waits for.
func (p *process) noteReady() {
	isStarting := func(r *relay.Relay) bool {
		routes := r.Stats().Routes
		return len(routes) == 0 || slices.ContainsFunc(routes, func(s relay.RouteStats) bool { return !s.Begun })
	}
	for end := p.w.now() + patience; slices.ContainsFunc(p.relays, isStarting); {
		if p.w.now() > end {
			p.w.ok("wait until "+p.name+" is ready", context.DeadlineExceeded)
			return
		}
		select {
		case <-p.exited:
			return
		case <-time.After(10 * time.Millisecond):
		}
	}
	p.w.locked(func() { p.serving.from = p.w.now() })
}

func (p *process) config(s relay.Store) relay.Config {
	w := p.w
	c := relay.Config{
		Store: s, Owner: p.name, Lease: w.scale(w.plan.lease()), Limits: w.plan.Limits, Logger: w.logger().With("relay", p.name),
		Retention: relay.Retention{Sent: w.scale(w.plan.Retention.Sent), Failed: w.scale(w.plan.Retention.Failed)}, Drain: w.scale(w.plan.Drain),
	}
	for _, s := range schedulesOf(p.routes) {
		c.Schedules = append(c.Schedules, relay.Schedule{Topic: s.Topic, Cron: w.expression(s)})
	}
	for i, r := range p.routes {
		s := r.Settings
		if r.LacksContinue {
			s.Name += "x"
		} else if r.Off {
			continue
		}
		s.Publisher = newPublisher(p, i)
		s.Rate /= w.scale(time.Second).Seconds()
		s.TotalRate /= w.scale(time.Second).Seconds()
		s.PublishTimeout, s.InboxRetention = w.scale(s.PublishTimeout), w.scale(s.InboxRetention)
		if !r.LongRetries {
			s.Retry.Initial, s.Retry.Max = w.scale(time.Second), w.scale(10*time.Second)
		}
		c.Routes = append(c.Routes, s)
	}
	return c
}

// stop is SIGTERM, and waits for the exit.
func (p *process) stop() {
	p.w.locked(p.signal)
	<-p.exited
}

// signal needs the world's mutex.
func (p *process) signal() {
	p.serving.to = min(p.serving.to, p.w.now())
	p.cancel()
}

// kill is SIGKILL: neither the store nor a receiver hears of the process again.
func (p *process) kill() {
	p.w.logf("%s is killed", p.name)
	p.w.locked(func() {
		p.dead = true
		p.disable(0)
		p.signal()
	})
}

// fault records that the process may lose its leases in the given time. It needs the world's mutex.
func (p *process) fault(length time.Duration) {
	p.faults = append(p.faults, span{p.w.now(), p.w.now() + length})
}

// cut records the loss of a connection. It needs the world's mutex.
func (p *process) cut() {
	p.fault(0)
	p.cuts = append(p.cuts, p.w.now())
}

// disable records a fault that keeps the process from the store. It needs the world's mutex.
func (p *process) disable(length time.Duration) {
	p.fault(length)
	p.disabled = append(p.disabled, p.faults[len(p.faults)-1])
}

// alive waits while the process is frozen. It returns false if the process is dead.
func (p *process) alive() bool {
	for {
		p.w.mu.Lock()
		dead, left := p.dead, p.frozenUntil-p.w.now()
		p.w.mu.Unlock()
		if dead || left <= 0 {
			return !dead
		}
		time.Sleep(left)
	}
}

// connected is like alive, and also returns false if the process cannot reach the database.
func (p *process) connected() (ok bool) {
	if p.alive() {
		p.w.locked(func() { ok = p.w.now() >= p.partitionedUntil })
	}
	return ok
}
