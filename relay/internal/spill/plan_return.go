package spill

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/postrider/postrider/relay/internal/schedule"
)

// Lists is the Usage of one shard's deferred messages. A move reloads Move.Slots from the front of a list, and the
// most urgent move comes first. A move without slots means that the list waits for spare memory.
type Lists struct {
	Rows        []ListUse
	Owners      int  // of the whole route; see Record.Owners
	Spare       int  // see Limits.Spare
	Fragments   int  // ranges of unsettled numbers
	MayPark     bool // the route has the capacity to park messages
	Pinned      bool // deferred messages that cannot be reloaded stay in memory
	Uncommitted bool // outcomes wait for a settle
	Samples     int  // messages that probes want of each list of demoted ones
}

// ListUse describes a List, and what its owner has in memory.
type ListUse struct {
	*List
	To     *Target // nil for a key
	Slots  int     // an estimate for the whole list
	Used   int     // slots in memory, up to about the quota
	Turn   uint64  // see Turns.Last
	InLine bool    // messages of its flow wait for a call
	Closed bool    // parked messages close the key
}

func (u Lists) plan(l Limits, _ time.Time) (moves []Move) {
	quota := l.Quota(u.Owners)
	spare := u.Spare
	rows := u.reloadable(l)
	crowded := u.Owners > l.Shared()
	turns := 0
	if crowded {
		turns = u.freeTurns(l)
		slices.SortStableFunc(rows, func(a, b int) int { return cmp.Compare(u.Rows[a].Turn, u.Rows[b].Turn) })
	}
	for _, i := range rows {
		row := u.Rows[i]
		slots, wantsSpare := u.demand(row, quota)
		if crowded && row.To != nil && !row.To.Underused {
			empty := slots == quota
			slots = 0
			if empty && turns > 0 {
				slots = 1
				turns--
			}
		}
		if wantsSpare {
			slots = max(slots, min(spare, l.Page))
		}
		if row.Owner.Class == schedule.Demoted {
			slots = max(slots, u.Samples)
		}
		if slots > 0 || wantsSpare {
			moves = append(moves, Move{i, slots})
			spare -= min(slots, row.Slots)
		}
	}
	return moves
}

// reloadable returns the rows that may be reloaded. These are all, unless the unsettled numbers have too many ranges.
// Then they are only the oldest list and those to be parked, because other reloads could add ranges.
func (u Lists) reloadable(l Limits) (rows []int) {
	oldest := 0
	for i, row := range u.Rows {
		if row.First() < u.Rows[oldest].First() {
			oldest = i
		}
	}
	mayAddRanges := u.Fragments < maxFragmentsFactor*l.Fragments
	for i, row := range u.Rows {
		if mayAddRanges || i == oldest || row.Parking {
			rows = append(rows, i)
		}
	}
	return rows
}

// freeTurns returns how many flows may reload a message, if they are too many to have a quota each. They take
// turns in this shard's part of the shared memory.
func (u Lists) freeTurns(l Limits) int {
	turns := max(minQuota*l.Shared()*len(u.Rows)/u.Owners, 1)
	for _, row := range u.Rows {
		if row.To != nil && !row.To.Unavailable {
			turns -= row.Used
		}
	}
	return turns
}

// demand returns how many slots an owner needs, once it has used up half of its quota. wantsSpare means that
// it has a use for spare memory, too.
func (u Lists) demand(row ListUse, quota int) (slots int, wantsSpare bool) {
	used := row.Used
	parking := row.Parking && u.MayPark
	switch {
	case row.Closed && u.Uncommitted:
		return 0, false
	case row.Closed: // its messages are blocked at once
		used = 0
	case row.To == nil: // an open key gets its quota, and no spare memory
	case row.To.Unavailable && row.To.InFlight && !row.InLine && !parking: // other flows supply the probes
		return 0, false
	default:
		if parking && u.Pinned && !u.Uncommitted {
			used = 0
		}
		wantsSpare = parking || row.To.Underused
	}
	if used > quota/2 {
		return 0, wantsSpare
	}
	return quota - used, wantsSpare
}

// Turns remembers when each flow of a route was last reloaded, on any shard. So a tenant with messages on all
// shards gets no more turns than one with a single list. The zero value is empty.
type Turns struct {
	last  map[Owner]uint64
	count uint64
}

// Last returns a lower number for a flow that was reloaded longer ago.
func (t *Turns) Last(o Owner) uint64 { return t.last[o] }

// Use records a reload of a flow. owners is the number of keys and flows with evicted messages. Use forgets flows
// that were last reloaded more than two rounds of all owners ago, because they go first anyway.
func (t *Turns) Use(o Owner, owners int) {
	if t.last == nil {
		t.last = map[Owner]uint64{}
	}
	t.count++
	t.last[o] = t.count
	recent := 2 * max(owners, 1)
	if len(t.last) > 2*recent {
		maps.DeleteFunc(t.last, func(_ Owner, turn uint64) bool { return t.count-turn >= uint64(recent) })
	}
}

// Groups is the Usage of one shard's parked messages. A move recalls up to Move.Slots messages of a group.
type Groups struct {
	Rows   []GroupUse
	Owners int // of the whole route; see Record.Owners
}

// GroupUse describes a Group with messages that wait for a recall.
type GroupUse struct {
	Reason
	To       *Target
	InLine   int // messages of its flow that wait for a call
	Returned int // its own messages in memory
	Expected int // see Group.Expected
}

func (u Groups) plan(l Limits, _ time.Time) (moves []Move) {
	share, returnedShare := l.Quota(u.Owners), l.returnedQuota(len(u.Rows))
	for i, row := range u.Rows {
		if row.To.Unavailable {
			continue
		}
		quota := min(share, returnedShare)
		switch {
		case row.Cause == Outage:
			quota = share
		case row.To.Waiting < l.Calls: // calls are about to be idle
			quota = min(2*share, 4*returnedShare)
		}
		used := row.InLine
		if row.Flow == AnyFlow { // the lines have other messages, too, which must not starve the group
			used = min(used, row.Returned)
		}
		used += row.Expected
		if used <= quota/2 {
			moves = append(moves, Move{i, quota - used})
		}
	}
	return moves
}
