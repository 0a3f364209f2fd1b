package conformance

import (
	"slices"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/erasure"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/outbox"
)

// callTests test calls that outlive the lease on their shard.
func callTests[Tx any]() []storeTest[Tx] {
	var tests []storeTest[Tx]
	add := func(name string, run func(*callFixture[Tx])) {
		tests = append(tests, storeTest[Tx]{name: name, run: func(r *storeRig[Tx]) { run(newCallFixture(r)) }})
	}
	add("the holder settles a success", (*callFixture[Tx]).testSuccess)
	add("the holder settles a batch in order", (*callFixture[Tx]).testBatch)
	add("a failed batch loses its token", (*callFixture[Tx]).testFailedBatch)
	add("a retry keeps its attempt and its delay", (*callFixture[Tx]).testRetry)
	add("a failure opens its key", (*callFixture[Tx]).testFailure)
	add("a failure follows the holder's rule", (*callFixture[Tx]).testFailureWithHold)
	add("a renewal moves the due time", (*callFixture[Tx]).testRenewal)
	add("a due row takes only a success", (*callFixture[Tx]).testDueRow)
	add("another token changes nothing", (*callFixture[Tx]).testOtherToken)
	add("a call that is cut off keeps its give-up", (*callFixture[Tx]).testGiveUpInLeftCall)

	add("a discard keeps the key closed", (*callFixture[Tx]).testDiscard)
	add("a retry skips the discarded follower of a running batch", (*callFixture[Tx]).testRetryOfFollower)
	add("a discarded message gets a lease", (*callFixture[Tx]).testDiscardBeforeHandover)
	add("a discarded message can succeed", (*callFixture[Tx]).testSuccessAfterDiscard)
	add("a message without a key can be discarded, and succeed", (*callFixture[Tx]).testDiscardWithoutKey)
	add("an erasure keeps the key closed", (*callFixture[Tx]).testErasure)
	add("an erasure keeps a success", (*callFixture[Tx]).testErasureAfterSuccess)
	add("an erasure can remove the key", (*callFixture[Tx]).testErasureOfKey)
	add("retried messages wait for one whose discard is being settled", (*callFixture[Tx]).testRetryDuringSettleOfDiscard)
	add("a revoked lease can be released", (*callFixture[Tx]).testCloseOfRevokedLease)
	add("a revoked lease hands results back", (*callFixture[Tx]).testHandBackOfResults)
	add("a failure that is handed back holds its key", func(f *callFixture[Tx]) { f.testHandBackOfFailure(true) })
	add("a failure that is handed back opens its key", func(f *callFixture[Tx]) { f.testHandBackOfFailure(false) })
	add("a hand-back keeps a discard", (*callFixture[Tx]).testHandBackOfDiscardedFailure)
	add("a hand-back keeps a key erased", (*callFixture[Tx]).testHandBackOfErasedCall)
	add("a hand-back passes no late commit", (*callFixture[Tx]).testHandBackBesideLateCommit)
	add("a hand-back skips a reissued number", (*callFixture[Tx]).testHandBackOfReissuedNumber)
	add("a hand-back keeps a later retry and replay", (*callFixture[Tx]).testHandBackKeepsLaterActions)
	add("a hand-back lists an attempt once", (*callFixture[Tx]).testHandBackListsAnAttemptOnce)
	add("a takeover refuses a hand-back", (*callFixture[Tx]).testHandBackAfterTakeover)
	return tests
}

// callToken is that of the left calls in all tests, and inCall are their facts.
const callToken = "A-1"

var inCall = waits.Facts{Wait: waits.Wait{Reason: waits.Running, For: "one", Call: waits.Call{Token: callToken}}}

// because returns facts that have only a reason.
func because(reason waits.Reason) waits.Facts { return waits.Facts{Wait: waits.Wait{Reason: reason}} }

// callFixture has a lease that has received m1 and m2, which have the same key. m1 is in a call.
type callFixture[Tx any] struct {
	*storeRig[Tx]
	lease  storage.Lease
	first  storage.Lease // it has left the calls behind
	m1, m2 storage.Delivery
}

func newCallFixture[Tx any](r *storeRig[Tx]) *callFixture[Tx] {
	r.enqueue(messages("k", "m1", "m2")...)
	lease := r.acquire()
	got := r.expect(lease, "m1", "m2")
	return &callFixture[Tx]{storeRig: r, lease: lease, first: lease, m1: got[0], m2: got[1]}
}

func (f *callFixture[Tx]) leased(length time.Duration) storage.Outcome {
	return storage.Outcome{Delivery: f.m1, State: outbox.StatePending, RetryAfter: length, Facts: inCall}
}

// leave parks m1 with a lease of this length, blocks m2, and releases the shard.
func (f *callFixture[Tx]) leave(length time.Duration) {
	f.handBack(f.leased(length), blocked(f.m2)[0])
}

func (f *callFixture[Tx]) holder(edit ...func(*storage.Claim)) storage.Lease {
	return f.acquire(append(edit, owner("two"))...)
}

// renews checks which messages the call still holds.
func (f *callFixture[Tx]) renews(want ...storage.Delivery) {
	f.tb.Helper()
	held, err := f.first.RenewCalls(f.ctx, callToken, []int64{f.m1.Seq, f.m2.Seq})
	f.ok("renew the calls", err)
	slices.Sort(held)
	if !slices.EqualFunc(held, want, func(seq int64, d storage.Delivery) bool { return seq == d.Seq }) {
		f.tb.Fatalf("the call holds the numbers %v, want %v", held, names(want))
	}
}

func (f *callFixture[Tx]) end(outcomes ...storage.Outcome) {
	f.tb.Helper()
	f.ok("end the calls", f.first.EndCalls(f.ctx, callToken, outcomes))
}

// settles checks the holder's next delivery, and settles it with its state.
func (f *callFixture[Tx]) settles(holder storage.Lease, name string, state outbox.State) {
	f.tb.Helper()
	d := f.expect(holder, name)[0]
	if d.State != state {
		f.tb.Fatalf("%s came as %s, want %s", name, d.State, state)
	}
	f.settle(holder, as(state, d)...)
}

// applies checks whether an action changes m1.
func (f *callFixture[Tx]) applies(action admin.Action, want bool) {
	f.tb.Helper()
	changed := f.operate(admin.Operation{Action: action, Route: "route", Seqs: []int64{f.m1.Seq}})
	if (len(changed) > 0) != want {
		f.tb.Fatalf("%s changed %v, want a change: %t", action, changed, want)
	}
}

// standing returns the standing of m1, which must have the state.
func (f *callFixture[Tx]) standing(state outbox.State) admin.Standing {
	f.tb.Helper()
	items := f.list(admin.Filter{Type: "m1", States: []outbox.State{state}}, 10)
	if len(items) != 1 {
		f.tb.Fatalf("m1 is not %s", state)
	}
	return items[0].Standing
}

// erase erases m1, and reports whether the store can.
func (f *callFixture[Tx]) erase(keys bool) bool {
	store, ok := f.h.Admin.(contract.Erasable[erasure.Store])
	if !ok {
		return false
	}
	var page erasure.Page
	page.Add(f.m1.Seq, f.m1.Message.ID, f.m1.Message.Topic)
	_, err := store.Eraser().Erase(f.ctx, page, keys, &admin.Entry{By: "conformance", Action: "erase"}, 1)
	f.ok("erase", err)
	return true
}

func (f *callFixture[Tx]) testSuccess() {
	f.leave(time.Hour)
	holder := f.holder()
	f.renews(f.m1)
	f.applies(admin.Retry, false)
	f.quiet(holder)
	if text := f.routeStatus("route").LastError; text != "" {
		f.tb.Errorf("a running call counts as the error %q", text)
	}
	f.end(sent(f.m1)...)
	f.applies(admin.Discard, false)
	f.settles(holder, "m1", outbox.StateSent)
	f.settles(holder, "m2", outbox.StatePending)
}

func (f *callFixture[Tx]) testBatch() {
	f.handBack(f.leased(time.Hour), storage.Outcome{Delivery: f.m2, State: outbox.StateBlocked, Facts: inCall})
	f.renews(f.m1, f.m2)
	f.end(sent(f.m1, f.m2)...)
	holder := f.holder()
	f.settles(holder, "m1", outbox.StateSent)
	f.settles(holder, "m2", outbox.StateSent)
}

func (f *callFixture[Tx]) testFailedBatch() {
	f.settle(f.lease, blocked(f.m2)...) // the follower is parked already
	f.handBack(f.leased(time.Hour), storage.Outcome{Delivery: f.m2, State: outbox.StateBlocked, Facts: inCall})
	f.renews(f.m1, f.m2)
	for _, d := range []storage.Delivery{f.m1, f.m2} {
		f.end(storage.Outcome{Delivery: d, State: outbox.StatePending, RetryAfter: time.Millisecond, Facts: because(waits.Undecided)})
	}
	holder := f.holder()
	for _, name := range []string{"m1", "m2"} {
		d := f.expect(holder, name)[0]
		if d.Wait.Reason != waits.Undecided {
			f.tb.Errorf("%s has %+v", name, d.Wait)
		}
		f.settle(holder, sent(d)...)
	}
}

func (f *callFixture[Tx]) testRetry() {
	f.leave(time.Hour)
	o := retrying(f.m1, 3*time.Hour)
	o.Class = outbox.ClassRetryable.String()
	f.end(o)
	f.end(o) // as after a lost answer
	f.renews()
	f.quiet(f.holder())
	s := f.standing(outbox.StateRetrying)
	if s.Attempts != 1 || s.Error != o.Error || s.DueAt.Sub(f.now()) < 2*time.Hour {
		f.tb.Errorf("m1 is %+v", s)
	}
	f.applies(admin.Retry, true)
}

func (f *callFixture[Tx]) testFailure() {
	f.acquire(route("other"), hold(true)) // its rule must not apply
	f.leave(time.Hour)
	holder := f.holder()
	f.end(failed(f.m1))
	f.settles(holder, "m1", outbox.StateFailed)
	f.settles(holder, "m2", outbox.StatePending)
	if s := f.standing(outbox.StateFailed); s.Holds || s.Attempts != 1 || s.Error != failed(f.m1).Error {
		f.tb.Errorf("m1 is %+v", s)
	}
}

func (f *callFixture[Tx]) testFailureWithHold() {
	f.acquire(route("other"), hold(false)) // its rule must not apply
	f.leave(time.Hour)
	f.holder(hold(true))
	f.end(failed(f.m1))
	f.quiet(f.holder(hold(true)))
	f.applies(admin.Release, true)
}

func (f *callFixture[Tx]) testRenewal() {
	f.leave(patience)
	before := f.now().Truncate(time.Microsecond) // as the stores report times
	f.renews(f.m1)
	if left := f.standing(outbox.StatePending).DueAt.Sub(before); left < longTTL {
		f.tb.Errorf("m1 is due in %v, want %v", left, longTTL)
	}
}

func (f *callFixture[Tx]) testDueRow() {
	f.leave(time.Millisecond)
	if d := f.expect(f.holder(), "m1")[0]; d.State != outbox.StatePending || d.Wait != inCall.Wait {
		f.tb.Errorf("m1 came as %s with %+v", d.State, d.Wait)
	}
	f.renews()
	f.end(failed(f.m1))
	f.settles(f.holder(), "m1", outbox.StatePending)
	f.end(sent(f.m1)...)
	f.settles(f.holder(), "m1", outbox.StateSent)
}

func (f *callFixture[Tx]) testOtherToken() {
	// The call has lost m1 to a later handover, and still has m2.
	later := f.leased(time.Hour)
	later.Wait.Call.Token = "A-2"
	f.handBack(later, storage.Outcome{Delivery: f.m2, State: outbox.StateBlocked, Facts: inCall})
	f.renews(f.m2)
	f.end(failed(f.m1), failed(f.m2))
	f.end(sent(f.m1, f.m2)...)
	if s := f.standing(outbox.StatePending); s.Wait != later.Wait {
		f.tb.Errorf("m1 is %+v", s)
	}
}

// keyWaitsForDiscardedCall checks that m2 goes on only when the call has ended, and that its error is not stored.
func (f *callFixture[Tx]) keyWaitsForDiscardedCall() {
	f.tb.Helper()
	f.renews()
	f.applies(admin.Retry, false)
	f.end(storage.Outcome{Delivery: f.m1, State: outbox.StatePending, RetryAfter: time.Hour, Facts: because(waits.CutOff)})
	holder := f.holder()
	f.closedKeys(holder, map[string]int{"k": 2})
	f.quiet(holder)
	all, err := f.h.Admin.BlockedKeys(f.ctx, "", nil, 1)
	f.ok("list the blocked keys", err)
	if len(all.Keys) != 1 || all.Keys[0].Head == nil {
		f.tb.Errorf("the blocked keys are %+v, want one that waits for m1", all.Keys)
	}
	f.end(failed(f.m1))
	f.settles(holder, "m1", outbox.StateDiscarded)
	f.settles(holder, "m2", outbox.StatePending)
	if s := f.standing(outbox.StateDiscarded); s.Error != "" {
		f.tb.Errorf("m1 has the error %q", s.Error)
	}
}

func (f *callFixture[Tx]) testDiscard() {
	f.leave(time.Hour)
	f.applies(admin.Discard, true)
	f.keyWaitsForDiscardedCall()
}

func (f *callFixture[Tx]) testRetryOfFollower() {
	f.handBack(f.leased(time.Hour), storage.Outcome{Delivery: f.m2, State: outbox.StateBlocked, Facts: inCall})
	head := f.m1
	f.m1 = f.m2 // for applies
	f.applies(admin.Discard, true)
	f.applies(admin.Retry, false)
	f.end(failed(head), failed(f.m2))
	f.applies(admin.Retry, true)
}

func (f *callFixture[Tx]) testDiscardBeforeHandover() {
	f.applies(admin.Discard, true)
	f.leave(time.Hour)
	f.keyWaitsForDiscardedCall()
}

func (f *callFixture[Tx]) testRetryDuringSettleOfDiscard() {
	both := admin.Operation{Action: admin.Discard, Route: "route", Seqs: []int64{f.m1.Seq, f.m2.Seq}}
	f.operate(both)
	f.handBack(f.leased(time.Hour))
	f.end(failed(f.m1))
	holder := f.holder()
	discarded := f.expect(holder, "m1")
	both.Action = admin.Retry
	f.operate(both)
	f.quiet(holder)
	f.settle(holder, as(outbox.StateDiscarded, discarded...)...)
	f.expect(holder, "m1", "m2")
}

func (f *callFixture[Tx]) testSuccessAfterDiscard() {
	f.leave(time.Hour)
	f.applies(admin.Discard, true)
	f.erase(false)
	holder := f.holder()
	f.end(sent(f.m1)...)
	f.settles(holder, "m1", outbox.StateSent)
	f.settles(holder, "m2", outbox.StatePending)
}

func (f *callFixture[Tx]) testDiscardWithoutKey() {
	f.settle(f.lease, sent(f.m1, f.m2)...)
	f.enqueue(message("", "m3"))
	f.m1 = f.expect(f.lease, "m3")[0]
	f.handBack(f.leased(time.Hour))
	f.applies(admin.Discard, true)
	f.renews()
	f.end(sent(f.m1)...)
	f.settles(f.holder(), "m3", outbox.StateSent)
}

func (f *callFixture[Tx]) testErasure() {
	f.leave(time.Hour)
	if f.erase(false) {
		f.keyWaitsForDiscardedCall()
	}
}

func (f *callFixture[Tx]) testErasureAfterSuccess() {
	f.leave(time.Hour)
	holder := f.holder()
	f.end(sent(f.m1)...)
	if f.erase(false) {
		f.fenced(holder)
		f.standing(outbox.StateSent)
		f.settles(f.holder(), "m2", outbox.StatePending)
	}
}

// A row without a key cannot close one, whether it is erased before the handover or after it.
func (f *callFixture[Tx]) testErasureOfKey() {
	f.applies(admin.Discard, true)
	if !f.erase(true) {
		return
	}
	f.leave(time.Hour)
	f.erase(true)
	f.renews()
	holder := f.holder()
	f.closedKeys(holder, map[string]int{"k": 1})
	f.settles(holder, "m2", outbox.StatePending)
}
