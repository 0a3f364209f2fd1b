package admin

import (
	"slices"
	"time"

	"github.com/postrider/postrider/internal/storage"
)

// afterLongCall is the time that the messages behind a long call get once it has ended.
const afterLongCall = time.Minute

// explainedByLongCalls returns how much of a message's wait a call within its timeout explains. The relay of each shard
// must have read its messages, and report that they wait for nothing else. No call explains more than its timeout: such
// a wait means that a key falls behind, or that the call starts again and again.
func (r routeCheck) explainedByLongCalls() (timeout time.Duration) {
	hasOutage := slices.ContainsFunc(r.Troubles, func(t storage.Trouble) bool { return t.Stops() || t.Alarm })
	if hasOutage || r.tooOld(r.OldestUnread) {
		return 0
	}
	served := map[string][]int{} // by relay
	for _, t := range r.Traffic {
		if t.Calls == nil {
			continue
		}
		if r.tooOld(t.Calls.DelayedSince) {
			return 0
		}
		served[t.Relay] = t.Calls.Shards
		if r.now.Sub(t.Calls.LongAt) <= afterLongCall {
			timeout = max(timeout, t.Calls.Timeout)
		}
	}
	isUnserved := func(s ShardStatus) bool { return !slices.Contains(served[s.Owner], s.Shard) }
	if slices.ContainsFunc(r.Shards, isUnserved) {
		return 0
	}
	return timeout
}
