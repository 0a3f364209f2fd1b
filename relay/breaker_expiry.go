package relay

import "time"

// Only a message can close a circuit breaker. If the last one has expired, was discarded or has moved to
// another relay, the outage would be reported forever, and no relay would yield to this one. So the
// verdict expires. If the outage goes on, the next message opens the breaker again.

const (
	// verdictLifetime is how long a breaker stays open without a message. It exceeds suspectWaitMax
	// with its jitter, so a parked suspect comes back in time.
	verdictLifetime = 40 * time.Second
	verdictTick     = 5 * time.Second
)

// watchVerdict expires the breaker when its time has come. active is when it last had a message.
func (d *destination) watchVerdict(b *breaker, active time.Time) {
	time.AfterFunc(verdictTick, func() {
		r := d.r
		r.mu.Lock()
		defer r.mu.Unlock()
		switch now := time.Now(); {
		case r.closed || d.breaker != b || r.destinations[d.name] != d:
		case d.hasMessages() || now.Sub(d.used) <= verdictTick || r.choice.Yielded():
			d.watchVerdict(b, now)
		case now.Sub(active) < verdictLifetime:
			d.watchVerdict(b, active)
		default:
			d.logger().Info("no messages are left for the unavailable destination; the next one will show whether it is back")
			r.errors.end(d.name)
			d.evidence.answered()
			d.closeBreaker()
		}
	})
}

// hasMessages reports whether messages are in flight or parked for the destination.
func (d *destination) hasMessages() bool { return d.inFlight() || d.parked() > 0 }
