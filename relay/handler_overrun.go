package relay

import (
	"context"
	"errors"
	"time"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
)

// A handler that holds SQLite's write lock, or the only connection of a pool, prevents the renewal of
// its own lease. It would be cancelled and restarted forever, so such an overrun spends an attempt. The
// lease may be lost by then. Therefore the route remembers the attempt until a lease has committed it.

var errOverrun = outbox.Retryable(errors.New(
	"the handler was cancelled because it held SQLite's write lock or the pool's only connection for longer than the lease: make it faster"))

// overrun identifies an attempt that may not be committed yet.
type overrun struct {
	shard   int
	message identity
	attempt int
}

// chargeOverrun spends an attempt and returns true if the withdrawn call is an overrun. Requires route.mu.
func (c *call) chargeOverrun(err error) bool {
	w := c.queue.w
	blocksRenewals := w.r.pool.Connections == 1
	leaseHasFailed := c.cancelledFor == leaseLapsed || w.leaseBroken
	spansRenewal := time.Since(c.began) >= w.r.relay.config.Lease/3
	if !blocksRenewals || !leaseHasFailed || !spansRenewal {
		return false
	}
	var unavailableStore interface{ Probe(context.Context) error }
	if errors.As(err, &unavailableStore) { // someone else has the lock
		return false
	}
	it := c.items[0]
	w.r.overruns[w.nextAttempt(it.delivery)] = true
	w.retry(it, errOverrun)
	return true
}

// hasOverrun reports whether an earlier lease could not commit the message's overrun. Requires route.mu.
func (w *worker) hasOverrun(d *storage.Delivery) bool {
	return len(w.r.overruns) > 0 && w.r.overruns[w.nextAttempt(d)]
}

func (w *worker) nextAttempt(d *storage.Delivery) overrun {
	return overrun{w.shard, identityOf(d), d.Attempts + 1}
}

// forgetOverruns forgets the attempts among the committed outcomes.
func (s *settler) forgetOverruns(committed []storage.Outcome) {
	w := s.w
	if w.r.pool.Connections != 1 {
		return
	}
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	for i := range committed {
		delete(w.r.overruns, overrun{w.shard, identityOf(&committed[i].Delivery), committed[i].Attempts})
	}
}
