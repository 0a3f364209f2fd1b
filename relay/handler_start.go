package relay

import (
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/outbox"
)

// expiryRespite is for how long new calls are not checked for expiry again, after one was refused for it. In a backlog,
// the oldest message is always about to expire, so a route would otherwise refuse every call.
const expiryRespite = time.Second

// checkStart implements contract.CheckStart. A refusal is final, whatever a middleware makes of the error.
func (w *worker) checkStart(c *call) error {
	r := w.r
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	hasRespite := !c.began.Before(r.lastExpiredCall) && c.began.Sub(r.lastExpiredCall) < expiryRespite
	switch {
	case c.refused || isClosed(w.done): // an erasure waits only for the lease
	case now.Sub(c.began) < contract.PromptStart: // the checks of waitToStart stand
		return nil
	case !w.mayStart(c, now):
	case hasRespite || !w.hasExpired(c, now):
		return nil
	case c.began.After(r.lastExpiredCall):
		r.lastExpiredCall = now
	}
	c.refused = true
	return outbox.Unsent(outbox.Unavailable(contract.ErrUnstarted))
}
