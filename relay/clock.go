package relay

import "time"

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

func (c *storeClock) now(now time.Time) time.Time { return c.latest.Add(now.Sub(c.at)) }

// expired reports whether the deadline has certainly passed.
func (c *storeClock) expired(expires, now time.Time) bool {
	return !expires.IsZero() && !c.at.IsZero() && !expires.After(c.now(now))
}
