package spill

import (
	"slices"
	"time"

	"github.com/postrider/postrider/relay/internal/schedule"
)

const (
	// A slow key is evicted even while all calls are busy if it has more than 1/hotPart of the memory, or more than
	// 1/competingHotPart where other destinations or tenants compete for the memory.
	hotPart, competingHotPart = 16, 128
	// crowdDepth is the average number of slots per key from which followers, and not keys, fill the memory.
	crowdDepth = 4
)

// Keys is the Usage of the keys of a route whose memory is full. A move evicts the followers of a key that exceed
// Move.Slots.
type Keys struct {
	Rows     []Key // the keys with at least MinEvicted messages
	Total    int   // all keys in memory
	Deferred int   // keys that have a List
}

// Key is the first message of a key in memory, with its followers.
type Key struct {
	To    *Target
	Slots int
	Since time.Time // when the first message was read
}

func (u Keys) plan(l Limits, now time.Time) (moves []Move) {
	crowded := u.crowded(l, now)
	var rows, demands []int
	for i, k := range u.Rows {
		readingHelps := k.To.Siblings || !k.To.Unavailable || k.To.Searching
		if readingHelps && (crowded || k.isHot(l, now)) {
			rows = append(rows, i)
			demands = append(demands, k.Slots)
		}
	}
	share := schedule.FairShare(demands, l.Shared())
	for _, i := range rows {
		if Exceeds(u.Rows[i].Slots, share) {
			moves = append(moves, Move{i, share})
		}
	}
	return moves
}

// isHot reports whether the key alone is in the way of others.
func (k Key) isHot(l Limits, now time.Time) bool {
	switch {
	case now.Sub(k.Since) <= l.Patience():
		return false
	case k.To.Underused:
		return true
	case k.To.competes(l):
		return k.Slots > l.Slots/competingHotPart
	}
	return k.Slots > l.Slots/hotPart
}

// crowded reports whether keys that outnumber the calls fill the memory with their followers. Once more keys
// are deferred than there are calls, it is known that further followers would wait long, too.
func (u Keys) crowded(l Limits, now time.Time) bool {
	if u.Deferred > l.Calls {
		return true
	}
	slots := 0
	slow := false
	for _, k := range u.Rows {
		slots += k.Slots
		if !k.To.Unavailable && now.Sub(k.Since) > l.crowdPatience() {
			slow = true
		}
	}
	return slow && slots >= crowdDepth*u.Total
}

// Line is the messages of one flow that wait for a destination on one shard.
type Line struct {
	To    *Target
	Flow  schedule.Flow
	Slots int
	Since time.Time // when the first was read
}

// Lines is the Usage of the lines of a route whose memory is full. A move evicts the messages of a line that exceed
// Move.Slots, with their followers.
type Lines []Line

func (u Lines) plan(l Limits, now time.Time) []Move {
	rows := u.slow(l, now.Add(-l.Patience()))
	if u.crowded(rows, l, now) {
		return u.planFlows(rows, l)
	}
	return u.divide(rows, l.Shared())
}

// slow returns the rows that may be evicted, and have waited since before the given time.
func (u Lines) slow(l Limits, before time.Time) (rows []int) {
	for i, line := range u {
		if line.Since.Before(before) && line.To.mayEvict(line.Flow.Class, l) {
			rows = append(rows, i)
		}
	}
	return rows
}

// divide gives each of the rows a fair share of the room, and returns a move for each that clearly exceeds it.
func (u Lines) divide(rows []int, room int) (moves []Move) {
	demands := make([]int, len(rows))
	for n, i := range rows {
		demands[n] = u[i].Slots
	}
	share := schedule.FairShare(demands, room)
	for _, i := range rows {
		if Exceeds(u[i].Slots, share) {
			moves = append(moves, Move{i, share})
		}
	}
	return moves
}

// crowded reports whether the lines to a slow destination are too many to have a share each.
func (u Lines) crowded(rows []int, l Limits, now time.Time) bool {
	return len(rows) > l.MaxLines() && slices.ContainsFunc(rows, func(i int) bool {
		return !u[i].To.Unavailable && now.Sub(u[i].Since) > l.crowdPatience()
	})
}

// planFlows gives each flow one share for all its shards. The oldest lines keep it, and the others become empty.
func (u Lines) planFlows(rows []int, l Limits) (moves []Move) {
	type owner struct {
		to   *Target
		flow schedule.Flow
	}
	totals := map[owner]int{}
	for _, i := range rows {
		totals[owner{u[i].To, u[i].Flow}] += u[i].Slots
	}
	demands := make([]int, 0, len(totals))
	for _, slots := range totals {
		demands = append(demands, slots)
	}
	share := schedule.FairShare(demands, l.Shared())

	slices.SortStableFunc(rows, func(a, b int) int { return u[a].Since.Compare(u[b].Since) })
	kept := map[owner]int{}
	for _, i := range rows {
		o := owner{u[i].To, u[i].Flow}
		keep := min(u[i].Slots, share-kept[o])
		kept[o] += keep
		if keep < u[i].Slots && totals[o] > withTolerance(share) {
			moves = append(moves, Move{i, keep})
		}
	}
	return moves
}

// ReturnedLines is the Usage of one shard's lines, whose Slots count only messages that were parked before. A lease
// hands out only a limited number of such messages, so the retries of other flows would wait behind them in the
// store, even if the memory has room. A move parks a line's returned messages again, except for the first Move.Slots.
type ReturnedLines []Line

func (u ReturnedLines) plan(l Limits, now time.Time) []Move {
	lines := Lines(u)
	rows := slices.DeleteFunc(lines.slow(l, now.Add(-slowAfter)), func(i int) bool { return u[i].To.Unavailable })
	return lines.divide(rows, l.ReturnedRoom())
}

const (
	// keptForProbes is how many messages of an unavailable destination stay in memory, if there is room.
	keptForProbes = 10
	// outagePart is the part of the memory that unavailable destinations may take. So a short outage causes no writes.
	outagePart = 4
)

// Outages is the Usage of the unavailable destinations of a route with several destinations. It has at most one move,
// whose Row is unused: each of these destinations keeps up to Move.Slots waiting messages for probes, and the rest is
// parked, so that operators see the error.
type Outages struct {
	Stuck      int   // destinations that are unavailable or slow
	Waiting    int   // messages that wait for a call to an unavailable destination
	Longest    int   // the most waiting messages of one unavailable destination
	Bytes      int64 // the size of the waiting messages
	Returned   int   // parked messages in memory, on one shard and for any destination
	MemoryFull bool  // there is no room to read more messages
	// SearchFailed means that destinations with an unconfirmed outage keep too much memory after an eviction.
	SearchFailed bool
}

// SparesUnconfirmed reports whether destinations with an unconfirmed outage are exempt from parking. Their messages
// may be the cause of the outage, so their backlog is deferred instead, which lets probes choose from all of it. It
// is parked only if it would still keep other destinations from the memory, or from their parked messages.
func (u Outages) SparesUnconfirmed(l Limits) bool { return !u.SearchFailed && !u.fillsWindow(l) }

// fillsWindow reports whether returned messages take so much of the limited number that a lease hands out that the
// parked messages of other destinations may have to wait.
func (u Outages) fillsWindow(l Limits) bool { return u.Returned > l.Page/returnedPart }

func (u Outages) plan(l Limits, _ time.Time) []Move {
	fillsMemory := u.Waiting > l.Slots/outagePart || u.Bytes > l.Bytes/outagePart
	fillsWindow := u.Longest > keptForProbes && u.fillsWindow(l)
	if u.Waiting > 0 && (u.MemoryFull || fillsMemory || fillsWindow) {
		return []Move{{Slots: min(l.Slots/outagePart/u.Stuck, keptForProbes)}}
	}
	return nil
}

// Scattered is the Usage of one shard after a settle, if its deferred messages lie among sent ones. A move selects
// one of the most scattered lists to be parked as a whole. Move.Slots is unused.
type Scattered struct {
	Lists     []*List
	Fragments int // ranges of unsettled numbers
	Parkable  int // how many more messages this shard may park
}

// IsScattered reports whether this number of ranges of unsettled numbers may be worth a Scattered plan.
func (l Limits) IsScattered(fragments int) bool { return fragments >= l.Fragments }

func (u Scattered) plan(Limits, time.Time) (moves []Move) {
	parkable := u.Parkable
	for i, list := range u.Lists {
		cost := list.Len()
		if list.Owner.Key != "" {
			cost = 0 // blocked messages take no memory
		}
		if cost > parkable || list.Owner.Class == schedule.Suspect {
			continue
		}
		halfOfAverage := 2*list.Ranges()*len(u.Lists) >= u.Fragments
		if halfOfAverage {
			moves = append(moves, Move{Row: i})
			parkable -= cost
		}
	}
	return moves
}

// Arrival describes a message that is about to join its flow's line.
type Arrival struct {
	Origin    Origin
	WasParked bool // it comes from the parked messages, and was not just scheduled
	MayProbe  bool // it is demoted and not from the parked messages, so a probe may want it

	FlowParked   bool // messages of its flow wait for a recall
	FlowDeferred bool // its flow has deferred messages
	// ReturnedAt reports whether the message back places before the line's last one was parked before.
	ReturnedAt func(back int) bool
	Groups     int // on the shard, that wait for a recall
}

// Parks reports whether the message is parked with the others of its flow instead of joining the line. Unlike Plan,
// it runs for single messages.
func (a Arrival) Parks(l Limits) bool {
	switch {
	case a.WasParked:
		return a.Origin != OnRequest && a.FlowParked && a.ReturnedAt(l.returnedQuota(a.Groups))
	case a.Origin == ForParking:
		return true
	case a.MayProbe:
		return false
	}
	return a.FlowParked && !a.FlowDeferred
}

const (
	// Parked messages also come back by themselves, in case no relay recalls them. Their waits are chosen so that
	// about backPerSecond come back per second and destination.
	backPerSecond = 100
	MinWait       = time.Second
	// MaxWait is the longest wait without a recall, and maxWaitForRecall that with one.
	MaxWait, maxWaitForRecall = time.Minute, 10 * time.Minute
)

// Wait returns how long a parked message stays in the store if nobody recalls it. others is the number of messages
// that are parked for its destination.
func Wait(others int, recallable bool) time.Duration {
	limit := MaxWait
	if recallable {
		limit = maxWaitForRecall
	}
	return min(max(time.Duration(others)*time.Second/backPerSecond, MinWait), limit)
}
