package simulation

import "time"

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
