package spill

import (
	"time"

	"github.com/postrider/postrider/relay/internal/schedule"
)

// When the memory is full, the slow keys divide an eighth of it by max-min fairness, and so do the slow flows.
// The rest of their messages is evicted, and reading continues. A route's only flow is left alone, unless one
// key has a sixteenth of the memory or calls are idle.
//
// A message is parked instead of deferred if it came from the parked messages, and so cannot be reloaded.

const (
	// slowAfter is how long a message may wait in the default memory before its key or flow counts as slow.
	// A backlog that moves faster is left alone. A smaller memory, or one with tenants, allows less.
	slowAfter, MinPatience = time.Second, 200 * time.Millisecond
	// defaultSlots is the memory for which slowAfter holds.
	defaultSlots = 10_000
	// crowdFactor is how many times longer a backlog of many small owners is left alone. Their eviction costs
	// more reads and writes, which only a slow destination leaves time for.
	crowdFactor = 4
	// MinEvicted is the smallest number of slots from which one key or flow is worth an eviction.
	MinEvicted = 3
	// minQuota keeps a second message ready while the first is being published.
	minQuota = 2
	// Slow keys divide 1/sharedPart of the memory, and so do slow flows. With the tolerance of Exceeds, both
	// together take toleratedParts of these parts.
	sharedPart, toleratedParts = 8, 3
	// returnedPart is the part of a page, 1/8, that the returned messages of slow or unavailable flows may take.
	returnedPart = 8
	// fewestLists and mostLists bound Limits.MaxLists.
	fewestLists, mostLists = 32, 2000
)

// Usage describes a part of a route's messages, as a table with one row for each key, line, list or group.
type Usage interface {
	plan(Limits, time.Time) []Move
}

// Plan decides which messages move. It changes nothing.
func Plan(u Usage, l Limits, now time.Time) []Move { return u.plan(l, now) }

// Move is one decision of Plan. The type of the Usage says whether messages leave the memory or come back. After a
// move of Keys or Lines, package relay decides for each evicted message whether it is deferred or parked.
type Move struct {
	Row   int // index of the row in the Usage
	Slots int // how many stay in memory after an eviction, or come back with a reload or a recall
}

// Limits are the settings of a route.
type Limits struct {
	Slots   int   // messages in flight
	Bytes   int64 // their size
	Page    int   // messages that a lease reads at once
	Calls   int   // concurrent calls to a destination
	Tenants bool  // tenants take turns

	Fragments              int  // ranges of unsettled numbers from which deferred messages are parked
	Parked                 int  // messages that may be parked
	ParkedIncludesDeferred bool // the operator has set Parked, so deferred messages count towards it
}

// Shared returns the slots that slow keys divide among themselves. Slow flows get as many. With the tolerance of
// Exceeds, both together take three eighths of the memory. Readers reserve up to half, and leave an eighth for
// reloads.
func (l Limits) Shared() int { return max(l.Slots/sharedPart, 1) }

// Spare returns how many more slots messages can take before a shard may have to stop reading.
func (l Limits) Spare(used int) int { return toleratedParts*l.Shared() - used }

// StopsReaders reports whether the used slots exceed three eighths of the memory, so that a shard may have to stop
// reading. In a memory of fewer than eight slots, any used slot does.
func (l Limits) StopsReaders(used int) bool { return used > l.Slots/sharedPart*toleratedParts }

// Quota returns the slots of each key or flow that has evicted messages on a shard.
func (l Limits) Quota(owners int) int { return max(l.Shared()/max(owners, 1), minQuota) }

// MaxLines returns how many lines can each have a share that is worth an eviction.
func (l Limits) MaxLines() int { return l.Shared() / MinEvicted }

// MaxLists returns for how many keys and flows a lease may defer messages. Each reload visits all lists.
func (l Limits) MaxLists() int { return min(max(l.Slots, fewestLists), mostLists) }

// ReturnedRoom returns how many parked messages the slow flows of a shard may have in memory. It stays well below
// what a lease hands out of each kind; see storage.Lease.
func (l Limits) ReturnedRoom() int { return max(l.Page/returnedPart, l.Calls/2, minQuota) }

// returnedQuota returns each group's part of ReturnedRoom.
func (l Limits) returnedQuota(groups int) int { return max(l.ReturnedRoom()/max(groups, 1), minQuota) }

// Patience returns how long a message may wait in memory before its key or flow counts as slow.
func (l Limits) Patience() time.Duration {
	if l.Tenants {
		return MinPatience
	}
	return l.basePatience()
}

// crowdPatience returns how long a message may wait in memory before a backlog of many small owners counts as slow.
func (l Limits) crowdPatience() time.Duration { return crowdFactor * l.basePatience() }

// basePatience scales slowAfter down for a memory of fewer than defaultSlots, but not below MinPatience.
func (l Limits) basePatience() time.Duration {
	return max(MinPatience, slowAfter/defaultSlots*time.Duration(min(l.Slots, defaultSlots)))
}

// Exceeds reports whether an owner has clearly more than its share. The tolerance saves small evictions.
func Exceeds(slots, share int) bool { return slots >= MinEvicted && slots > withTolerance(share) }

// withTolerance returns the most slots that an owner with this share may have without an eviction.
func withTolerance(share int) int { return share + share/2 }

// Target describes the destination of some messages.
type Target struct {
	Siblings    bool // the route has other destinations
	Unavailable bool
	Searching   bool // it is unavailable, and the route reads on to find a message that gets through
	Selective   bool // it refuses a burst of messages, and accepts others
	Underused   bool // it works, and no message waits for a call that it could get
	InFlight    bool // it has messages in memory
	Waiting     int  // messages in memory that wait for a call
}

// competes reports whether unread messages could pass those that wait for the destination.
func (t *Target) competes(l Limits) bool {
	tenantsTakeTurns := l.Tenants && !t.Unavailable
	return t.Siblings || tenantsTakeTurns
}

// mayEvict reports whether an eviction from a line of this class helps other messages.
func (t *Target) mayEvict(class schedule.Class, l Limits) bool {
	switch {
	case t.Unavailable:
		return t.Searching && (class == schedule.Demoted || class == schedule.Suspect)
	case class == schedule.Replay: // the store limits them
		return false
	case class == schedule.Suspect:
		return true
	case class == schedule.Demoted && t.Selective:
		return true
	}
	return t.competes(l)
}
