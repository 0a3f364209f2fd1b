// Package pacing decides when the relay may make its next call. RateLimit enforces a configured rate,
// Pace finds the rate of a destination that answers "too many requests", and StoreBackoff spaces the
// requests to a store that fails.
package pacing

import (
	"cmp"
	"context"
	"math"
	"time"

	"golang.org/x/time/rate"
)

const (
	// burstsPerSecond makes a burst a tenth of a second's worth of messages.
	burstsPerSecond = 10
	// creditLifetime is short, so that a credit allows no burst after a pause.
	creditLifetime = 100 * time.Millisecond
)

// RateLimit limits the messages per second of one route in one relay. It is safe for concurrent use,
// but only one caller at a time may be in Wait.
type RateLimit struct {
	perRelay, perShard float64 // messages per second; +Inf: no limit
	bucket             *rate.Limiter

	// A reservation keeps the rate at which it was made, so Wait makes a new one when the rate changes.
	changed chan struct{} // of capacity one
}

// NewRateLimit returns the lower of two limits, in messages per second: perRelay, and the part of
// total that belongs to the shards that the relay holds. Zero means no limit. Without any, it returns nil.
func NewRateLimit(perRelay, total float64, shards int) *RateLimit {
	unlimited := math.Inf(1)
	l := &RateLimit{
		perRelay: cmp.Or(perRelay, unlimited),
		perShard: cmp.Or(total, unlimited) / float64(shards),
		changed:  make(chan struct{}, 1),
	}
	if min(l.perRelay, l.perShard) == unlimited {
		return nil
	}
	l.bucket = rate.NewLimiter(l.forShards(1))
	return l
}

// forShards returns the limit of a relay that holds the given number of shards.
func (l *RateLimit) forShards(held int) (limit rate.Limit, burst int) {
	perSecond := min(l.perRelay, l.perShard*float64(max(held, 1)))
	burst = int(min(perSecond/burstsPerSecond, math.MaxInt32))
	return rate.Limit(perSecond), max(burst, 1)
}

// SetShards adapts the limit to the number of shards that the relay holds. l may be nil.
func (l *RateLimit) SetShards(held int) {
	if l == nil {
		return
	}
	limit, burst := l.forShards(held)
	if limit == l.bucket.Limit() {
		return
	}
	l.bucket.SetLimit(limit)
	l.bucket.SetBurst(burst)
	select {
	case l.changed <- struct{}{}:
	default:
	}
}

// Burst returns the maximum number of messages in a call.
func (l *RateLimit) Burst() int { return l.bucket.Burst() }

// Charge counts a message that was sent without Wait, so that later ones wait for longer. l may be nil.
func (l *RateLimit) Charge() {
	if l != nil {
		l.bucket.Reserve()
	}
}

// Wait blocks until n messages may be sent. It returns false if ctx ends, or if n exceeds the burst, which SetShards
// may lower during the wait.
func (l *RateLimit) Wait(ctx context.Context, n int) bool {
	for ctx.Err() == nil {
		reservation := l.bucket.ReserveN(time.Now(), n)
		if !reservation.OK() {
			return false
		}
		delay := reservation.Delay()
		if delay == 0 {
			return true
		}
		select {
		case <-time.After(delay):
			return true
		case <-l.changed:
		case <-ctx.Done():
		}
		reservation.Cancel()
	}
	return false
}

// Credit is the part of a RateLimit that a call has waited for and not used. The next call gets it.
// Otherwise an overloaded route could send nothing, because its oldest message expires during each wait.
// The zero value is no credit. It has no lock.
type Credit struct {
	messages int
	until    time.Time
}

// Add credits messages that have waited for the rate limit but were not sent, and restarts the credit's lifetime.
func (c *Credit) Add(messages int, now time.Time) {
	left := c.Take(c.messages, now)
	c.messages = left + messages
	c.until = now.Add(creditLifetime)
}

// Take uses up credit for at most the given number of messages, and returns how many of them need not wait.
func (c *Credit) Take(messages int, now time.Time) int {
	if now.After(c.until) {
		return 0
	}
	messages = min(messages, c.messages)
	c.messages -= messages
	return messages
}
