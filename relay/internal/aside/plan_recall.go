package aside

import "time"

// Groups is the Usage of one shard's parked messages. Its moves recall them.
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
			moves = append(moves, Move{Recall, i, quota - used})
		}
	}
	return moves
}
