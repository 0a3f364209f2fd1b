package simulation

import (
	"fmt"
	"time"
)

// kill ends a relay without warning. Its supervisor restarts it.
type kill struct{ Relay int }

func (k kill) run(w *world) { w.crash(w.replica(k.Relay).Load()) }

// freeze suspends a relay, as SIGSTOP or a paused virtual machine does.
type freeze struct {
	Relay int
	For   time.Duration
}

func (f freeze) run(w *world) {
	p := w.replica(f.Relay).Load()
	w.locked(func() {
		p.frozenUntil = max(p.frozenUntil, w.now()+w.scale(f.For))
		p.disable(w.scale(f.For))
	})
	w.sleep(f.For)
}

// block tells a relay that the process of its handlers does not respond. It is no fault: the relay must hand its shards
// over, and the calls that it has begun must go on undisturbed. All routes must be handlers, and another relay must run.
type block struct {
	Relay int
	For   time.Duration
}

func (b block) run(w *world) {
	p := w.replica(b.Relay).Load()
	w.locked(func() { w.handOver(0) })
	p.blocked.Store(true)
	w.sleep(b.For)
	for _, route := range p.running()[0].Stats().Routes {
		if route.ShardsHeld > 0 {
			w.ok("hand the shards of a blocked process over", fmt.Errorf("%s still holds %d", p.name, route.ShardsHeld))
		}
	}
	p.blocked.Store(false)
	w.locked(func() { w.handOver(0) })
}

// partition cuts one relay off from the database, or all that are running.
type partition struct {
	Relay int
	All   bool
	For   time.Duration
}

func (e partition) run(w *world) {
	w.locked(func() {
		for _, p := range w.processes {
			if p.to == forever && (e.All || p == w.replica(e.Relay).Load()) {
				p.partitionedUntil = max(p.partitionedUntil, w.now()+w.scale(e.For))
				p.disable(w.scale(e.For))
			}
		}
	})
	w.sleep(e.For)
}

// misconfigured adds a relay with a wrong address or secret. Without For it stays until the next deploy,
// or until the other relays have sent everything.
type misconfigured struct {
	Answer answer
	For    time.Duration
}

func (m misconfigured) run(w *world) {
	w.deploying.do(func() {
		p := w.start(lifetime{routes: w.config(), refused: m.Answer})
		if m.For > 0 {
			w.sleep(m.For)
			p.stop()
		}
	})
}
