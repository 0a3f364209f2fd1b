package aside

import (
	"slices"
	"time"

	"github.com/postrider/postrider/relay/internal/schedule"
)

// Line is the messages of one flow that wait for a destination on one shard.
type Line struct {
	To    *Target
	Flow  schedule.Flow
	Slots int
	Since time.Time // when the first was read
}

// Lines is the Usage of a route whose memory is full. Its moves defer messages with their followers.
type Lines []Line

func (u Lines) plan(l Limits, now time.Time) []Move {
	rows := u.slow(l, now.Add(-l.Patience()))
	if u.crowded(rows, l, now) {
		return u.planFlows(rows, l)
	}
	return u.divide(rows, l.Shared(), Defer)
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

// divide gives each of the rows a fair share of the room.
func (u Lines) divide(rows []int, room int, kind Kind) (moves []Move) {
	demands := make([]int, len(rows))
	for n, i := range rows {
		demands[n] = u[i].Slots
	}
	share := schedule.FairShare(demands, room)
	for _, i := range rows {
		if Exceeds(u[i].Slots, share) {
			moves = append(moves, Move{kind, i, share})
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
			moves = append(moves, Move{Defer, i, keep})
		}
	}
	return moves
}

// ReturnedLines is the Usage of one shard, whose Slots count only messages that were parked before. A lease hands
// out only so many of them, so the retries of other flows would wait behind them in the store, even if the
// memory has room. Its moves park them again.
type ReturnedLines []Line

func (u ReturnedLines) plan(l Limits, now time.Time) []Move {
	lines := Lines(u)
	rows := slices.DeleteFunc(lines.slow(l, now.Add(-slowAfter)), func(i int) bool { return u[i].To.Unavailable })
	return lines.divide(rows, l.ReturnedRoom(), Park)
}
