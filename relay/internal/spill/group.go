package spill

import (
	"iter"
	"maps"
	"time"
)

const (
	// MaxRecall is the number of messages that one request to the store recalls at most.
	MaxRecall = 1000
	// maxSeen is how many waiting messages of a group one Recall visits at most. Each search begins at a random
	// place.
	maxSeen = 2 * MaxRecall
	// recallTimeout is how long a recalled message counts as being on its way. An operator may have discarded it.
	recallTimeout = time.Second
)

// Group has the messages that are parked for one Reason.
type Group struct {
	Reason

	account    *Account // nil without a cause
	counts     [states]int
	waiting    map[int64]struct{} // for a recall
	asked      int                // recalled messages that are expected soon
	recalledAt time.Time          // when a message was last recalled
}

// group returns the group of a reason, and creates it if necessary. The caller must add an entry to a new group.
func (r *Record) group(why Reason) *Group {
	r.init()
	g := r.groups[why]
	if g != nil {
		return g
	}
	g = &Group{Reason: why, waiting: map[int64]struct{}{}}
	if why.Cause != NoCause {
		g.account = r.Account(why.Destination)
	}
	r.groups[why] = g
	return g
}

// Count returns the number of the group's messages in a state.
func (g *Group) Count(s State) int { return g.counts[s] }

// Expected counts the messages that were recalled recently, and are not back yet.
func (g *Group) Expected(now time.Time) int {
	if now.Sub(g.recalledAt) > recallTimeout {
		return 0
	}
	return g.asked
}

// Recallable yields the groups with messages that wait for a recall.
func (r *Record) Recallable() iter.Seq[*Group] { return maps.Keys(r.recallable) }

// RecallableLen returns the number of groups with messages that wait for a recall.
func (r *Record) RecallableLen() int { return len(r.recallable) }

// Waits reports whether messages wait for a recall for this reason.
func (r *Record) Waits(why Reason) bool {
	g := r.groups[why]
	return g != nil && len(g.waiting) > 0
}

// Recall chooses up to n waiting messages of a group, and appends their numbers to seqs.
func (r *Record) Recall(
	seqs []int64, g *Group, n int, isUnavailable func(destination string) bool, now time.Time,
) []int64 {
	limit := min(len(seqs)+n, MaxRecall)
	visited := map[*parkedKey]bool{}
	seen := 0
	for seq := range g.waiting {
		if len(seqs) >= limit || seen == maxSeen {
			break
		}
		seen++
		e := r.entries[seq]
		switch {
		case e.arrival == 0:
			seqs = r.recall(seqs, seq, now)
		case !visited[e.key]:
			visited[e.key] = true
			seqs = r.recallRetried(seqs, e.key, limit, isUnavailable, now)
		}
	}
	return seqs
}

// recallRetried recalls the retried messages of a key in their order, up to one that waits for a time or for
// its destination. Those behind it would only be parked again.
func (r *Record) recallRetried(
	seqs []int64, k *parkedKey, limit int, isUnavailable func(string) bool, now time.Time,
) []int64 {
	for _, p := range k.retried {
		e := r.entries[p.seq]
		if len(seqs) >= limit || !e.group.Cause.recallable() || isUnavailable(e.group.Destination) {
			break
		}
		if e.state == Parked {
			seqs = r.recall(seqs, p.seq, now)
		}
	}
	return seqs
}

// recall marks a message as Recalled and as expected soon, and appends its number to seqs.
func (r *Record) recall(seqs []int64, seq int64, now time.Time) []int64 {
	e := r.entries[seq]
	r.set(seq, e, Recalled)
	g := e.group
	g.asked = g.Expected(now) + 1
	g.recalledAt = now
	return append(seqs, seq)
}

// Awaited yields the parked messages that only a recall brings back soon. It includes those in the state
// Recalled, because the request may not have reached the store. It leaves out retried messages that wait for a
// refused one of their key.
func (r *Record) Awaited() iter.Seq2[int64, Reason] {
	return func(yield func(int64, Reason) bool) {
		for seq, e := range r.entries {
			awaited := e.state.pending() && e.group.Cause.recallable() && !r.behindRefusal(e)
			if awaited && !yield(seq, e.group.Reason) {
				return
			}
		}
	}
}
