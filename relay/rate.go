package relay

import "time"

// waitForRate waits until the rate limit allows the call. It returns false if the call must be put back.
// The next call is chosen only afterwards, so that a backlog cannot book the rate ahead of other flows.
func (r *route) waitForRate(c *call) bool {
	n, begun := len(c.items)-c.credit, time.Now()
	allowed := n <= 0 || r.limiter.Wait(c.outlet.w.ctx, n)
	r.figures.rateWait.Add(int64(time.Since(begun)))
	r.mu.Lock()
	defer r.mu.Unlock()
	r.awaitsRate = false
	r.wakePublisher()
	return allowed
}
