package spill

import (
	"math"
	"time"
)

const (
	// deferredPerSlot limits Backlog.Entries, unless the limit of parked messages is explicit. The entries then take about
	// as much memory as the default room for messages.
	deferredPerSlot = 100
	// Each settle writes the ranges of unsettled numbers. From ParkFragments ranges on, it is cheaper to
	// park deferred messages. If they are too many for that, the limit is maxFragmentsFactor times as high.
	ParkFragments, maxFragmentsFactor = 500, 20
	// fragmentPause is the pause between two settles for each range. It limits their writes to about 1 MB/s.
	fragmentPause = 20 * time.Microsecond
	// resumeBelow is the part of a limit below which the route no longer counts as stopped. Without a margin,
	// each sent message would end and begin that state.
	resumeBelow = 0.9
)

// Totals counts what the leases of a route have spilled.
type Totals struct {
	Parked int // messages that are parked because their destination is unavailable or slow
	// Binding counts the parked messages of destinations with a message in flight. Only reading can bring a
	// message for the others, so they must not stop it.
	Binding   int
	Deferred  int
	Entries   int // see Backlog.Entries
	Fragments int // ranges of unsettled numbers, on the shard with the most
}

// Capacity tracks how many more messages a route may spill, because spilled messages cost memory and writes, too. At
// the limit, the route stops reading.
type Capacity struct {
	evictable, parkable int
	full                bool
	stoppedAt           time.Time
}

// Review recomputes the capacity from a route's totals, and decides whether the route must stop reading.
func (c *Capacity) Review(t Totals, l Limits, now time.Time) {
	maxEntries := max(deferredPerSlot*min(l.Slots, math.MaxInt32/deferredPerSlot), l.Parked)
	c.parkable = l.Parked - t.Parked
	c.evictable = maxEntries - t.Entries
	load := max(ratio(t.Binding, l.Parked), ratio(t.Entries, maxEntries))
	if l.ParkedIncludesDeferred {
		c.evictable = c.parkable - t.Deferred
		load = ratio(t.Binding+t.Deferred, l.Parked)
	}
	load = max(load, ratio(t.Fragments, maxFragmentsFactor*l.Fragments))

	c.full = load >= 1
	switch {
	case c.full && c.stoppedAt.IsZero():
		c.stoppedAt = now
	case max(load, ratio(t.Parked, l.Parked)) <= resumeBelow:
		c.stoppedAt = time.Time{}
	}
}

func ratio(n, limit int) float64 { return float64(n) / float64(limit) }

// Full reports whether the route must not read now.
func (c *Capacity) Full() bool { return c.full }

// StoppedAt returns when the route reached its limit. It is zero once the route is clearly below it.
func (c *Capacity) StoppedAt() time.Time { return c.stoppedAt }

// Evictable returns how many more messages may be deferred or parked.
func (c *Capacity) Evictable() int { return c.evictable }

// Parkable returns how many more messages may be parked.
func (c *Capacity) Parkable() int { return c.parkable }

// Use records that messages have entered the state Deferred or Parked since the last Review.
func (c *Capacity) Use(s State, messages int) {
	c.evictable -= messages
	if s == Parked {
		c.parkable -= messages
	}
}

// SettlePause returns how long a settle must wait after one that has written the given number of ranges.
func (l Limits) SettlePause(fragments int) time.Duration {
	return time.Duration(max(fragments-l.Fragments, 0)) * fragmentPause
}
