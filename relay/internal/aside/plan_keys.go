package aside

import (
	"time"

	"github.com/postrider/postrider/relay/internal/schedule"
)

const (
	// A slow key is evicted even while all calls are busy if it has one of so many parts of the memory. The
	// second number holds where other destinations or tenants compete for it.
	hotPart, competingHotPart = 16, 128
	// crowdDepth is the average number of slots per key from which followers, and not keys, fill the memory.
	crowdDepth = 4
)

// Keys is the Usage of a route whose memory is full. Its moves defer followers.
type Keys struct {
	Rows     []Key // the keys with at least MinEvicted messages
	Total    int   // all keys in memory
	Deferred int   // keys that have a List
}

// Key is the first message of a key in memory, with its followers.
type Key struct {
	To    *Target
	Slots int
	Since time.Time // when the first was read
}

func (u Keys) plan(l Limits, now time.Time) (moves []Move) {
	crowded := u.crowded(l, now)
	var rows, demands []int
	for i, k := range u.Rows {
		readingHelps := k.To.Siblings || !k.To.Unavailable || k.To.Searching
		if readingHelps && (crowded || k.isHot(l, now)) {
			rows, demands = append(rows, i), append(demands, k.Slots)
		}
	}
	share := schedule.FairShare(demands, l.Shared())
	for _, i := range rows {
		if Exceeds(u.Rows[i].Slots, share) {
			moves = append(moves, Move{Defer, i, share})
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
	slots, slow := 0, false
	for _, k := range u.Rows {
		slots += k.Slots
		if !k.To.Unavailable && now.Sub(k.Since) > l.crowdPatience() {
			slow = true
		}
	}
	return slow && slots >= crowdDepth*u.Total
}
