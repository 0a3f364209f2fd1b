package aside

import "maps"

// Turns remembers when each flow of a route was last reloaded, on any shard. So a tenant with messages on all
// shards gets no more turns than one with a single list. The zero value is empty.
type Turns struct {
	last  map[Owner]uint64
	count uint64
}

// Last returns a lower number for a flow that was reloaded longer ago.
func (t *Turns) Last(o Owner) uint64 { return t.last[o] }

// Use records a reload. It forgets flows whose last one is further back than two rounds of so many owners,
// because they go first anyway.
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
