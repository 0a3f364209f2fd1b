package poll

import "time"

// A transaction that has enqueued and stays open could fill any later gap, so it keeps them all alive:
// each rollback, and each number that the trigger at commit has given up. A group that waits only for such
// long transactions rests. No page looks for it, and a pass does so when one of them has ended.
//
// Other groups are looked for with each page. Their rows come soon, and a pass would cost a statement more.

const (
	// longTransaction is how long a transaction must have been open before groups rest on it.
	longTransaction = time.Second
	// maxMergedRanges keeps the row of a merged group below 2 kB. A settle writes the whole row, and the
	// server would compress a larger one, and unpack it for each message that it looks up.
	maxMergedRanges = 90
)

// rest decides which groups rest. s is the lastProbe of all groups.
//
// It merges neighbours that rest on the same transactions, since they will always be searched together.
// Otherwise nearly each page would leave a group, and a row.
func (g *gaps) rest(s *snapshot, tail int64) {
	longBelow := g.horizonAt(time.Now().Add(-longTransaction))
	kept := g.groups[:0]
	for _, group := range g.groups {
		awaited := group.awaited(s, tail)
		group.resting = len(awaited) > 0 && awaited[len(awaited)-1] < longBelow
		if n := len(kept); n > 0 && kept[n-1].absorb(group, s) {
			g.deleteRow(group)
			continue
		}
		kept = append(kept, group)
	}
	clear(g.groups[len(kept):])
	g.groups = kept
}

// horizonAt returns the highest horizon that was set before the given time, or 0.
func (g *gaps) horizonAt(t time.Time) (horizon uint64) {
	for _, group := range g.groups {
		if group.horizonAt.Before(t) {
			horizon = max(horizon, group.horizon)
		}
	}
	return horizon
}

// awaited returns the open transactions that could fill the group, in order. It returns none if the
// snapshot may not list them all.
func (g *group) awaited(s *snapshot, tail int64) []uint64 {
	if g.horizon > s.xmax || g.noWriters || g.anyAbove(tail) {
		return nil
	}
	return s.listedBelow(g.horizon)
}

// absorb takes over the numbers of a newer group, if both rest on the same transactions and fit into one row.
// Those transactions are below both horizons, so either horizon serves.
func (g *group) absorb(newer *group, s *snapshot) bool {
	fit := len(g.numbers.Ranges())+len(newer.numbers.Ranges()) <= maxMergedRanges
	if !g.resting || !newer.resting || !fit || len(s.listedBelow(g.horizon)) != len(s.listedBelow(newer.horizon)) {
		return false
	}
	for _, r := range newer.numbers.Ranges() {
		g.numbers.Add(r.First, r.Last)
	}
	g.changed = true
	return true
}
