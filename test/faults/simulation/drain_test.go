package simulation

import "time"

// shortestDrain returns the earliest time after a signal at which a relay cancels its calls and takes no further lease.
func (b backend) shortestDrain(p plan) time.Duration {
	drain := 5 * time.Second // the default is longer
	if p.Drain > 0 {
		drain = b.scale(p.Drain)
	}
	return drain - min(drain/2, 5*time.Second)
}

// noteExpiredDrain records a stop as a fault if it had no chance to record its results: an operator was still revoking
// its leases, or a real database was still working on a settle. It needs the world's mutex.
//
// Guarantee 2: "a drain time that ends before the results are recorded".
func (p *process) noteExpiredDrain() {
	w := p.w
	stop := span{p.serving.to, p.to}
	if p.exitErr == nil || stop.length() < w.shortestDrain(w.plan) {
		return
	}
	isStillRevoked := p.revokedAt > 0 && p.to-p.revokedAt < actionDelay
	if isStillRevoked || (p.hasCutSettle && !w.fakeTime) {
		p.faults = append(p.faults, stop)
	}
}

// noteLastSettle records how long a real database has taken for a settle of a stopping relay.
func (l *lease) noteLastSettle(began time.Duration) {
	p, w := l.store.p, l.store.p.w
	w.mu.Lock()
	defer w.mu.Unlock()
	if r := w.routes[l.route]; !w.fakeTime && p.serving.to <= w.now() {
		r.lastSettles = append(r.lastSettles, span{began, w.now()})
	}
}
