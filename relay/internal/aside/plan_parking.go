package aside

import (
	"time"

	"github.com/postrider/postrider/relay/internal/schedule"
)

const (
	// keptForProbes is how many messages of an unavailable destination stay in memory, if there is room.
	keptForProbes = 10
	// outagePart is the part of the memory that unavailable destinations may take. So a short outage causes no writes.
	outagePart = 4
)

// Outages is the Usage of the unavailable destinations of a route with several. Their messages are parked, so
// that operators see the error. Its one move applies to each of them.
type Outages struct {
	Troubled   int   // destinations that are unavailable or slow
	Waiting    int   // messages in memory
	Longest    int   // those of the destination with the most
	Bytes      int64 // their size
	Returned   int   // parked messages in memory, on one shard and for any destination
	MemoryFull bool
	// SearchFailed means that destinations in doubt keep too much memory after an eviction.
	SearchFailed bool
}

// SparesDoubt reports whether the destinations are left out whose messages may be the cause of their outage. Their
// backlog is deferred instead, which lets probes choose from all of it. It is parked only if it would still keep
// other destinations from the memory, or from their parked messages.
func (u Outages) SparesDoubt(l Limits) bool { return !u.SearchFailed && !u.fillsWindow(l) }

// fillsWindow is about the parked messages that a lease hands out.
func (u Outages) fillsWindow(l Limits) bool { return u.Returned > l.Page/8 }

func (u Outages) plan(l Limits, _ time.Time) []Move {
	fillsMemory := u.Waiting > l.Slots/outagePart || u.Bytes > l.Bytes/outagePart
	fillsWindow := u.Longest > keptForProbes && u.fillsWindow(l)
	if u.Waiting > 0 && (u.MemoryFull || fillsMemory || fillsWindow) {
		return []Move{{Kind: Park, Slots: min(l.Slots/outagePart/u.Troubled, keptForProbes)}}
	}
	return nil
}

// Scattered is the Usage of one shard after a settle. If its deferred messages lie among sent ones, its moves
// park the most scattered lists.
type Scattered struct {
	Lists     []*List
	Fragments int // ranges of unsettled numbers
	Parkable  int // messages
}

// IsScattered reports whether so many ranges of unsettled numbers may be worth a Scattered plan.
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
			moves = append(moves, Move{Kind: Park, Row: i})
			parkable -= cost
		}
	}
	return moves
}

// Arrival describes a message that is about to join its flow's line.
type Arrival struct {
	Origin    Origin
	WasParked bool // it comes from the parked messages, and was not just scheduled
	MayProbe  bool // it is doubted and was reloaded, perhaps for a probe

	FlowParked   bool // messages of its flow wait for a recall
	FlowDeferred bool
	// ReturnedAt reports whether the message so many places before the end of the line was parked before.
	ReturnedAt func(back int) bool
	Groups     int // on the shard, that wait for a recall
}

// Parks reports whether the message joins the parked ones of its flow instead. Unlike Plan, it runs for
// single messages.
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

// Wait returns how long a message stays in the store by itself, if so many others are parked with it.
func Wait(others int, recallable bool) time.Duration {
	limit := MaxWait
	if recallable {
		limit = maxWaitForRecall
	}
	return min(max(time.Duration(others)*time.Second/backPerSecond, MinWait), limit)
}
