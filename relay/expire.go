package relay

import (
	"time"

	"github.com/postrider/postrider/outbox"
)

// The database's clock decides when a message expires. The relay checks when it builds a call, and again after
// waiting for a rate limit or a handler's connection. A retry is due at the expiry at the latest, which
// unblocks its key.

// endIfObsolete ends a message that was discarded, or whose Expires has passed. It returns false for any
// other message. Requires route.mu.
func (w *worker) endIfObsolete(it *item, now time.Time) bool {
	if w.dropIfDiscarded(it) {
		return true
	}
	if !w.expired(it, now) {
		return false
	}
	w.endExpired(it)
	return true
}

// endExpired records a message as expired. Requires route.mu.
func (w *worker) endExpired(it *item) {
	w.recordUnsent(it, Outcome{State: outbox.StateExpired, Attempts: it.delivery.Attempts})
}

// expired reports whether the message's Expires has passed by the store's clock. Requires route.mu.
func (w *worker) expired(it *item, now time.Time) bool {
	at := it.delivery.Message.Expires
	switch {
	case at.IsZero():
		return false
	case w.can.clock != nil:
		return !at.After(w.can.clock.StoreTime())
	default:
		return w.r.clock.expired(at, now)
	}
}

// storeClock is a lower bound for the store's clock. No message was created later than the
// store's present time. With this bound the relay notices that a message in flight has
// expired. It does not trust the time on this machine's clock, but only how much time
// passes on it. It is used only for leases without a contract.Clock.
//
// The store's clock may be ahead and be corrected later. So if the store says that a
// message has not expired, that counts more than the bound.
type storeClock struct {
	latest time.Time // the latest time of creation seen so far, by the store's clock
	at     time.Time // when it was seen, by this machine's clock
}

// see raises the bound if a message was created after it.
func (c *storeClock) see(created, now time.Time) {
	if created.After(c.now(now)) {
		c.latest, c.at = created, now
	}
}

// alive notes that the store handed the message out as not expired. If the bound
// contradicts this, it goes back to the message's time of creation.
func (c *storeClock) alive(created, expires, now time.Time) {
	if !c.expired(expires, now) {
		return
	}
	*c = storeClock{}
	if created.Before(expires) {
		c.latest, c.at = created, now
	}
}

// now returns the bound at the given time of this machine.
func (c *storeClock) now(now time.Time) time.Time { return c.latest.Add(now.Sub(c.at)) }

// expired reports whether the deadline has certainly passed.
func (c *storeClock) expired(expires, now time.Time) bool {
	return !expires.IsZero() && !c.at.IsZero() && !expires.After(c.now(now))
}

func (r *route) newExpiredLog() *summaryLog {
	return &summaryLog{
		log:  r.log,
		text: "messages expired before they could be sent; they are not sent unless you retry them",
		fix:  "to see which ones, run " + r.listCommand(outbox.StateExpired),
	}
}

// logExpired counts the expired messages among outcomes that were committed.
func (r *route) logExpired(outcomes []Outcome) {
	for i := range outcomes {
		if outcomes[i].State == outbox.StateExpired {
			r.expired.add(1, &outcomes[i])
		}
	}
}
