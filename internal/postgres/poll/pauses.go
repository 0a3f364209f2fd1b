package poll

import (
	"cmp"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/batching"
)

const (
	// intervalDivisor is the factor by which the pause becomes shorter when a poll finds something new.
	// Two such polls lead from the longest pause to the shortest. A single message costs two polls more
	// than no message.
	intervalDivisor = 4
	// While the stream is faster than the polls, the pause is streamedInterval. In a silence it grows
	// to streamedFactor times the pause without a stream.
	streamedInterval, streamedFactor = 200 * time.Millisecond, 4
	// checkSpacing separates the regular checks of neighbouring shards, so that they need only one
	// connection. All fit into inspectionValidFor.
	checkSpacing = inspectionValidFor / 4
	// renewalSpacing does the same for the renewals in a long silence. All fit into maxRenewalDelay.
	renewalSpacing, maxRenewalDelay = 25 * time.Millisecond, 200 * time.Millisecond
	// checksPostponedBy is how long the regular checks wait for the message that has ended a sleep.
	checksPostponedBy = 50 * time.Millisecond
)

// pauses adapts the pause between two polls to the traffic. It is safe for concurrent use.
type pauses struct {
	min, max, idleInterval, idleAfter time.Duration // see Config
	// grows means that the pause exceeds max in a silence, because Config has chosen no limit.
	grows   bool
	silence *backoff.Silence
	// headStart makes the first regular checks come earlier. It is random if the
	// process reads many databases. Otherwise they would all be inspected at the same moment.
	headStart time.Duration

	createdAt   time.Time
	hadMessages atomic.Bool
	checksFrom  atomic.Int64 // in ns after createdAt; see postponeChecks
}

func newPauses(c Config) *pauses {
	p := &pauses{min: c.MinInterval, max: c.MaxInterval, idleInterval: c.IdleInterval, idleAfter: c.IdleAfter}
	p.createdAt, p.silence = time.Now(), backoff.NewSilence()
	if c.IdleInterval > 0 {
		p.headStart = rand.N(inspectEvery)
	}
	return p
}

// nextCheck returns the time of a regular check. It is the same for all leases of a shard, so they
// share statements.
func (p *pauses) nextCheck(shard int, now time.Time, every time.Duration) time.Time {
	earlier := p.headStart + time.Duration(shard)*checkSpacing%inspectionValidFor
	return batching.Next(p.createdAt.Add(-earlier), now, every)
}

// postponeChecks lets the next messages go before the checks that have become due in a silence. They are then as
// late as they can be under load, where they do not precede each read either.
func (p *pauses) postponeChecks() {
	p.checksFrom.Store(int64(time.Since(p.createdAt) + checksPostponedBy))
}

func (p *pauses) checksPostponed() bool {
	return time.Since(p.createdAt) < time.Duration(p.checksFrom.Load())
}

// growing reports whether the silence is long enough for the pause to grow, and the limit lets it.
func (p *pauses) growing() bool { return p.silence.LongestPause() > backoff.BusyPollInterval }

// renewalDelay returns how long a shard's renewals wait for those of other shards. The relay asks for all at once.
func (p *pauses) renewalDelay(shard int) time.Duration {
	if !p.silence.Quiet() {
		return 0
	}
	return time.Duration(shard) * renewalSpacing % maxRenewalDelay
}

// noteMessages notes that there are messages.
func (p *pauses) noteMessages() {
	p.silence.Break()
	p.hadMessages.Store(true)
}

// idle reports whether Config.IdleInterval applies.
func (p *pauses) idle() bool {
	return p.idleInterval > 0 && (!p.hadMessages.Load() || p.silence.Length() >= p.idleAfter)
}

// longest returns how long the pause may be now.
func (p *pauses) longest() time.Duration {
	switch {
	case p.idle():
		return p.limit(p.idleInterval)
	case p.grows:
		return p.limit(max(p.max, p.silence.LongestPause()))
	default:
		return p.limit(p.max)
	}
}

// streamed returns the pause while the stream feeds all leases.
func (p *pauses) streamed() time.Duration {
	if !p.grows {
		return streamedInterval
	}
	return min(max(streamedInterval, streamedFactor*p.longest()), backoff.LongestPollInterval)
}

// limit applies relay.Config.MaxPollInterval, if it is set.
func (p *pauses) limit(pause time.Duration) time.Duration {
	return min(pause, cmp.Or(p.silence.Limit(), pause))
}

// next returns the pause after a poll. last is the pause before it.
func (p *pauses) next(last time.Duration, moved bool) time.Duration {
	if moved {
		p.noteMessages()
		return max(p.min, min(last, p.longest())/intervalDivisor)
	}
	return min(2*last, p.longest())
}
