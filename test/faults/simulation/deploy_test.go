package simulation

import (
	"slices"
	"sync/atomic"
	"time"
)

// lock is a mutex that may be held while time passes. With a sync.Mutex, fake time would stand still.
type lock chan struct{}

func newLock() lock { return make(lock, 1) }

func (l lock) do(f func()) {
	l <- struct{}{}
	defer func() { <-l }()
	f()
}

// replica is a place for one supervised relay.
type replica struct {
	atomic.Pointer[process]
	changing lock
}

func (w *world) replica(i int) *replica { return w.replicas[i%len(w.replicas)] }

// config returns the configuration of the last finished deploy.
func (w *world) config() []route { return *w.deployed.Load() }

// crash kills a process, and restarts it if it is a replica.
func (w *world) crash(p *process) {
	p.kill()
	w.supervise(p, func() {})
}

// terminate tells a process to stop, and restarts it afterwards if it is a replica.
func (w *world) terminate(p *process) {
	from := w.now()
	w.locked(p.signal)
	w.supervise(p, func() {
		<-p.exited
		w.locked(func() { w.handovers = append(w.handovers, span{from, w.now()}) })
	})
}

// supervise replaces a process after a second, if it is still a replica then. It calls first before that.
func (w *world) supervise(p *process, first func()) {
	for _, r := range w.replicas {
		w.spawn(func() {
			w.sleep(time.Second)
			r.changing.do(func() {
				if r.Load() == p && !w.closing.Load() {
					first()
					r.Store(w.start(lifetime{routes: p.routes}))
				}
			})
		})
	}
}

// restart stops a relay cleanly, and starts it again.
type restart struct {
	Relay int
	Down  time.Duration
}

func (e restart) run(w *world) {
	r := w.replica(e.Relay)
	r.changing.do(func() {
		r.Load().stop()
		w.locked(func() { w.handOver(w.scale(e.Down)) })
		w.sleep(e.Down)
		r.Store(w.start(lifetime{routes: r.Load().routes}))
	})
}

// deploy changes one setting of a route in a rolling deploy.
type deploy struct {
	Route         int
	Change        string        // a key of changes
	Overlap       time.Duration // for which a new relay runs beside the one that it replaces
	RollbackAfter int           // this many relays; 0: never
}

func (d deploy) run(w *world) {
	w.deploying.do(func() {
		before, after := slices.Clone(w.config()), slices.Clone(w.config())
		from, to, history := &before[d.Route], &after[d.Route], w.routes[d.Route]
		if history.retired || from.Off && d.Change != "Name" {
			return
		}
		changes[d.Change](to)
		w.stopMisconfigured()
		if d.RollbackAfter == 0 {
			w.roll(after, w.replicas, d.Overlap)
			w.deployed.Store(&after)
		} else {
			changed := w.replicas[:min(d.RollbackAfter, len(w.replicas))]
			w.roll(after, changed, d.Overlap)
			if d.Change == "Continue" {
				from.Settings.Continue = to.Settings.Name
			}
			w.roll(before, changed, d.Overlap)
			w.deployed.Store(&before)
		}
		if w.config()[d.Route].Off {
			w.removeRoute(d.Route)
		}
		if d.Change == "Continue" {
			w.awaitRoute(w.config()[d.Route].Settings.Name)
		}
	})
}

// forgetContinue starts a relay that has the first route under a new name, without Continue. That relay never becomes
// ready, so the others go on, and it is killed.
type forgetContinue struct{ For time.Duration }

func (f forgetContinue) run(w *world) {
	w.deploying.do(func() {
		config := slices.Clone(w.config())
		config[0].Off, config[0].LacksContinue = true, true
		w.locked(func() { w.handOver(w.scale(f.For)) })
		p := w.start(lifetime{routes: config})
		w.sleep(f.For)
		p.kill()
		<-p.exited
	})
}

func (w *world) roll(config []route, replicas []*replica, overlap time.Duration) {
	for _, r := range replicas {
		r.changing.do(func() {
			w.locked(func() { w.handOver(w.scale(overlap)) })
			old := r.Swap(w.start(lifetime{routes: config}))
			w.sleep(overlap)
			old.stop()
		})
		w.sleep(overlap)
	}
}

func (w *world) stopMisconfigured() {
	for _, p := range w.started() {
		if p.refused != unanswered {
			p.stop()
		}
	}
}

// runOnce is `relay --once` beside whatever else runs.
type runOnce struct{}

func (runOnce) run(w *world) { w.deploying.do(w.runOnce) }

func (w *world) runOnce() { <-w.start(lifetime{routes: w.config(), once: true}).exited }

// shutdown stops all relays. For a while, only cron runs `relay --once`. Status is checked before each
// run, and before the relays return.
type shutdown struct {
	For  time.Duration
	Runs int
}

func (s shutdown) run(w *world) {
	w.deploying.do(func() {
		from := w.now()
		w.stopMisconfigured()
		w.without(w.replicas, func() {
			for i := range s.Runs + 1 {
				w.sleep(s.For / time.Duration(s.Runs+1))
				w.auditStopped()
				if i < s.Runs {
					w.runOnce()
				}
			}
		})
		w.locked(func() { w.handovers = append(w.handovers, span{from, w.now()}) })
	})
}

// without calls f while the replicas are stopped.
func (w *world) without(replicas []*replica, f func()) {
	if len(replicas) == 0 {
		f()
		return
	}
	r := replicas[0]
	r.changing.do(func() {
		r.Load().stop()
		w.without(replicas[1:], f)
		r.Store(w.start(lifetime{routes: w.config()}))
	})
}
