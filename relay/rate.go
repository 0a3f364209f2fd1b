package relay

import (
	"slices"
	"time"
)

// rateCreditLifetime is short, so that a credit allows no burst after a pause.
const rateCreditLifetime = 100 * time.Millisecond

// rateCredit is the share of Route.Rate that a call has waited for and not used. The next call gets it.
// Otherwise an overloaded route could send nothing, because its oldest message expires during each wait.
type rateCredit struct {
	messages int
	until    time.Time
}

func (c *rateCredit) add(messages int, now time.Time) {
	messages += c.take(c.messages, now)
	*c = rateCredit{messages, now.Add(rateCreditLifetime)}
}

// take returns how many of the messages need not wait.
func (c *rateCredit) take(messages int, now time.Time) int {
	if now.After(c.until) {
		return 0
	}
	messages = min(messages, c.messages)
	c.messages -= messages
	return messages
}

// waitForRate waits until Route.Rate allows the call. It returns false if the messages may no
// longer be published.
func (r *route) waitForRate(c *call) bool {
	if r.limiter == nil || c.probe {
		return true
	}
	w, d := c.outlet.w, c.outlet.to
	begun := time.Now()
	err := w.ctx.Err()
	if n := len(c.items) - c.credit; n > 0 {
		err = r.limiter.WaitN(w.ctx, n)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	r.figures.rateWait.Add(int64(now.Sub(begun)))
	if err != nil || d.isAway() || !w.mayPublish(now) || slices.ContainsFunc(c.items, w.discarded) {
		return false
	}
	if slices.ContainsFunc(c.items, func(it *item) bool { return w.expired(it, now) }) {
		r.rateCredit.add(len(c.items), now)
		return false
	}
	w.stamp(c)
	d.stamp(c)
	return true
}
