package relay

import (
	"cmp"
	"context"
	"math"
	"time"

	"golang.org/x/time/rate"
)

// rateLimit enforces Route.Rate and this relay's share of Route.TotalRate. Only one call at a time may wait.
type rateLimit struct {
	perRelay, perShard float64
	bucket             *rate.Limiter

	// A reservation keeps the rate at which it was made, so wait makes a new one when the rate changes.
	changed chan struct{} // of capacity one
}

// newRateLimit returns nil if the route has no limit.
func newRateLimit(r *Route, shards int) *rateLimit {
	l := &rateLimit{
		perRelay: cmp.Or(r.Rate, math.Inf(1)), perShard: cmp.Or(r.TotalRate, math.Inf(1)) / float64(shards),
		changed: make(chan struct{}, 1),
	}
	if math.IsInf(min(l.perRelay, l.perShard), 1) {
		return nil
	}
	l.bucket = rate.NewLimiter(l.forShards(1))
	return l
}

// forShards returns the limit of a relay that holds so many shards. A burst is a tenth of a second's worth.
func (l *rateLimit) forShards(held int) (limit rate.Limit, burst int) {
	perSecond := min(l.perRelay, l.perShard*float64(max(held, 1)))
	return rate.Limit(perSecond), max(1, int(min(perSecond/10, math.MaxInt32)))
}

// setShards adapts the limit to the number of shards that the relay holds. l may be nil.
func (l *rateLimit) setShards(held int) {
	if l == nil {
		return
	}
	if limit, burst := l.forShards(held); limit != l.bucket.Limit() {
		l.bucket.SetLimit(limit)
		l.bucket.SetBurst(burst)
		signal(l.changed)
	}
}

// burst returns the maximum number of messages in a call.
func (l *rateLimit) burst() int { return l.bucket.Burst() }

// wait waits until n messages may be sent. It returns false if ctx ends, or if n has come to exceed the burst.
func (l *rateLimit) wait(ctx context.Context, n int) bool {
	for ctx.Err() == nil {
		reservation := l.bucket.ReserveN(time.Now(), n)
		delay := reservation.Delay()
		if !reservation.OK() || delay == 0 {
			return reservation.OK()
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

// waitForRate waits until the rate limit allows the call. It returns false if the call must be put back.
// The next call is chosen only afterwards, so that a backlog cannot book the rate ahead of other flows.
func (r *route) waitForRate(c *call) bool {
	n, begun := len(c.items)-c.credit, time.Now()
	allowed := n <= 0 || r.limiter.wait(c.outlet.w.ctx, n)
	r.figures.rateWait.Add(int64(time.Since(begun)))
	r.mu.Lock()
	defer r.mu.Unlock()
	r.awaitsRate = false
	r.wakePublisher()
	return allowed
}
