package relay

import (
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/outbox"
)

// In a backlog, the oldest message is always about to expire, so a route could refuse every call. From the third
// refusal of a series, the calls that it builds within expiryRespite of a refusal are therefore not checked for expiry.
const (
	refusalsBeforeRespite = 3
	expiryRespite         = time.Second
	refusalSeriesGap      = time.Minute
)

// expiredCalls is a series of calls that were refused because a message had expired. Concurrent ones count once.
type expiredCalls struct {
	count int
	last  time.Time
}

func (e *expiredCalls) add(c *call, now time.Time) {
	if c.began.Before(e.last) {
		return
	}
	if c.began.Sub(e.last) > refusalSeriesGap {
		e.count = 0
	}
	e.count++
	e.last = now
}

func (e *expiredCalls) hasRespite(c *call) bool {
	return e.count >= refusalsBeforeRespite && !c.began.Before(e.last) && c.began.Sub(e.last) < expiryRespite
}

// checkStart implements contract.CheckStart. A refusal is final, whatever a middleware makes of the error.
func (w *worker) checkStart(c *call) error {
	r := w.r
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	switch {
	case c.refused || isClosed(w.done): // an erasure waits only for the lease
	case now.Sub(c.began) < contract.PromptStart: // the checks of waitToStart stand
		return nil
	case !w.mayStart(c, now):
	case r.expiredCalls.hasRespite(c) || !w.hasExpired(c, now):
		return nil
	default:
		r.expiredCalls.add(c, now)
	}
	c.refused = true
	return outbox.Unsent(outbox.Unavailable(contract.ErrUnstarted))
}
