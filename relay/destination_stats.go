package relay

import (
	"cmp"
	"slices"
	"time"

	"github.com/postrider/postrider/relay/internal/trouble"
)

// mostListed is the maximum number of destinations in RouteStats.
const mostListed = 20

// DestinationStats describes a destination that is unavailable or slow.
type DestinationStats struct {
	// Name is the destination's human-readable name. It is empty if all messages of the route go
	// there.
	Name string
	// Since is when the outage began. It is zero if the destination is only slow.
	Since time.Time
	// Alarm means that an operator must act. Waiting does not help.
	Alarm bool
	// Error is the last error that indicated the outage. Passwords in URLs are removed.
	Error string
	// Parked is the number of messages that are set aside because of this destination. Messages
	// that are blocked behind them count too. The relay counts only what it has seen since it
	// acquired the shard.
	Parked int
}

// destinationStats fills in what the relay knows about the route's destinations. While this
// relay publishes nothing on the route, it cannot know whether destinations are still away,
// so it fills in only DestinationsKnown and Pending.
func (r *route) destinationStats(out *RouteStats) {
	out.DestinationsKnown = len(r.destinations)
	if out.Paused || len(r.workers) == 0 {
		return
	}
	for d := range r.aside.stuck { // a backlog that flows is no reason to fail a readiness check
		if d.name != "" && (d.isAway() || r.TenantHeader == "" && len(r.destinations) > 1) {
			out.ReadingStopped = r.aside.StoppedAt()
		}
	}
	// Messages that cannot be prepared raise an alarm although their destination works.
	out.Alarm = slices.ContainsFunc(r.errors.List(time.Now()), func(row trouble.Series) bool { return row.Alarm })
	deferred := r.deferredByDestination()
	for _, d := range r.destinations {
		if !d.isAway() && (d.name == "" || !d.stuck() && deferred[d.name] == 0) {
			continue
		}
		s := DestinationStats{Name: describeName(d.name), Parked: d.parked() + deferred[d.name]}
		if row := r.errors.Of(d.name); row.Away() {
			s.Since, s.Alarm, s.Error = row.AwaySince, row.Alarm, describe(row.Err)
			out.DestinationsAway++
			out.BreakerOpen = true
			if out.BreakerSince.IsZero() || row.AwaySince.Before(out.BreakerSince) {
				out.BreakerSince = row.AwaySince
			}
		}
		out.Destinations = append(out.Destinations, s)
	}
	slices.SortFunc(out.Destinations, func(a, b DestinationStats) int {
		if a.Since.IsZero() != b.Since.IsZero() {
			if a.Since.IsZero() {
				return 1
			}
			return -1
		}
		return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.Name, b.Name))
	})
	if len(out.Destinations) > mostListed {
		out.Destinations = slices.Clip(out.Destinations[:mostListed])
	}
}

// deferredByDestination counts the deferred messages of a hot key for the destination of its head.
func (r *route) deferredByDestination() map[string]int {
	counts := map[string]int{}
	for _, w := range r.workers {
		for owner, l := range w.aside.Deferred.Lists() {
			if head := w.order.heads[owner.Key]; head != nil && head.delivery != &noDelivery {
				owner.Destination = r.destinationOf(&head.delivery.Message)
			}
			counts[owner.Destination] += l.Len()
		}
	}
	return counts
}
