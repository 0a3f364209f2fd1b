package spill

import (
	"slices"
	"testing"
	"time"
)

func parkRange(r *Record, first, last int64, why Reason) {
	for seq := first; seq <= last; seq++ {
		r.Park(Message{Seq: seq}, why)
	}
}

// retried returns a retried message of the key "k".
func retried(seq, arrival int64) Message { return Message{Seq: seq, Key: "k", Arrival: arrival} }

func TestDeferredMessagesCountAsEvicted(t *testing.T) {
	var r Record
	r.Deferred.Prepend(Owner{}, refs("", 1, 2, 3))
	parkRange(&r, 4, 5, forTurn)

	check(t, "owners", r.Owners(), 2)
}

func TestAccountIsForgottenOnlyWhenItIsEmpty(t *testing.T) {
	var r Record
	account := r.Account("a")
	r.Park(Message{Seq: 1}, forTurn)
	r.Forget("a")
	check(t, "account with a message", r.Account("a"), account)
	r.End(1)
	r.Forget("a")
	check(t, "accounts", len(r.accounts), 0)
}

func TestRecallFillsOneRequestAtMost(t *testing.T) {
	var r Record
	parkRange(&r, 1, 5, forTurn)
	parkRange(&r, 6, 6+MaxRecall, forOutage)
	seqs := r.Recall(nil, r.groups[forTurn], 2, noneUnavailable, now)
	check(t, "as many as wanted", len(seqs), 2)
	seqs = r.Recall(seqs, r.groups[forTurn], 9, noneUnavailable, now)
	checkSlice(t, "the rest", slices.Sorted(slices.Values(seqs)), []int64{1, 2, 3, 4, 5})
	seqs = r.Recall(seqs, r.groups[forOutage], MaxRecall, noneUnavailable, now)
	check(t, "a full request", len(seqs), MaxRecall)
}

func TestRecalledMessageIsExpectedForASecond(t *testing.T) {
	var r Record
	parkRange(&r, 1, 9, forTurn)
	g := r.groups[forTurn]
	seqs := r.Recall(nil, g, 3, noneUnavailable, now)
	r.Return(seqs[0])
	check(t, "after one has returned", g.Expected(now.Add(time.Second)), 2)

	later := now.Add(time.Second + 1)
	check(t, "after a second", g.Expected(later), 0)
	r.Recall(nil, g, 1, noneUnavailable, later)
	check(t, "after another recall", g.Expected(later), 1)
	r.Return(seqs[1])
	r.Return(seqs[2])
	check(t, "after the late ones have returned", g.Expected(later), 0)
}

func TestRetriedMessagesAreRecalledInTheirOrder(t *testing.T) {
	var r Record
	for _, m := range []Message{retried(1, 40), retried(4, 20), retried(3, 20), retried(2, 30), retried(5, 10)} {
		r.Park(m, forTurn)
	}
	r.Park(retried(6, 25), forOutage)
	g := r.groups[forTurn]
	checkSlice(t, "first", r.Recall(nil, g, 2, noneUnavailable, now), []int64{5, 3})
	checkSlice(t, "second", r.Recall(nil, g, 9, noneUnavailable, now), []int64{4, 6, 2, 1})
}

func TestRetriedMessagesStayParkedBehindARefusedOne(t *testing.T) {
	var r Record
	r.Park(retried(1, 10), forTurn)
	r.Park(retried(2, 20), forRefusal)
	r.Park(retried(3, 30), forTurn)
	g := r.groups[forTurn]
	checkSlice(t, "before its end", r.Recall(nil, g, 9, noneUnavailable, now), []int64{1})
	r.End(2)
	checkSlice(t, "after its end", r.Recall(nil, g, 9, noneUnavailable, now), []int64{3})
}

func TestAuditEndsMessagesWhoseRowsAreGone(t *testing.T) {
	var r Record
	parkRange(&r, 1, 5, forTurn)
	r.Park(retried(6, 10), forTurn)
	r.Park(Message{Seq: 7, Key: "closed", Closes: true}, forTurn)
	r.Block(Message{Seq: 8, Key: "closed", Closes: true}, Reason{})
	r.Return(3)

	r.BeginAudit()
	r.Confirm(1)
	r.Confirm(99)
	r.Park(Message{Seq: 4}, forOutage) // its outcome is not committed yet
	r.End(5)
	checkSlice(t, "first audit", slices.Sorted(slices.Values(r.EndAudit())), []int64{2, 6})

	r.BeginAudit()
	checkSlice(t, "second audit", slices.Sorted(slices.Values(r.EndAudit())), []int64{1, 4})
	check(t, "needs another", r.NeedsAudit(), false)
	check(t, "messages left", r.Account("a").Count(Turn), 3)
}

func TestAwaitedMessagesCanBeReadInPart(t *testing.T) {
	var r Record
	parkRange(&r, 1, 3, forTurn)
	for _, why := range r.Awaited() {
		check(t, "reason", why, forTurn)
		break
	}
}

func TestEmptyRecordTakesAMessageThatAnEarlierLeaseHasParked(t *testing.T) {
	var r Record
	r.Return(1)
	checkSlice(t, "in memory", r.InMemory(), []int64{1})
}

func noneUnavailable(string) bool { return false }

func TestRetriedMessagesStayParkedBehindAnUnavailableDestination(t *testing.T) {
	var r Record
	r.Park(retried(1, 10), Reason{Cause: Outage, Destination: "down"})
	r.Park(retried(2, 20), forTurn)
	g := r.groups[forTurn]
	checkSlice(t, "in the outage", r.Recall(nil, g, 9, func(name string) bool { return name == "down" }, now), nil)
	checkSlice(t, "after it", r.Recall(nil, g, 9, noneUnavailable, now), []int64{1, 2})
}
