package conformance

import (
	"errors"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
)

// handBack does it twice, as after a lost response, and releases the shard.
func (f *callFixture[Tx]) handBack(outcomes ...storage.Outcome) {
	f.tb.Helper()
	f.ok("hand back", f.first.HandBack(f.ctx, outcomes))
	f.ok("hand back again", f.first.HandBack(f.ctx, outcomes))
	f.close(f.lease)
}

// revoke discards a third message, and so revokes the lease.
func (f *callFixture[Tx]) revoke() {
	f.tb.Helper()
	f.enqueue(message("other", "m3"))
	m3 := f.expect(f.lease, "m3")[0]
	f.operate(admin.Operation{Action: admin.Discard, Route: "route", Seqs: []int64{m3.Seq}})
	f.fenced(f.lease)
}

func (f *callFixture[Tx]) testCloseOfRevokedLease() {
	f.revoke()
	f.close(f.lease)
	f.expect(f.holder(), "m1", "m2")
}

func (f *callFixture[Tx]) testHandBackOfResults() {
	f.revoke()
	f.handBack(sent(f.m1)[0], retrying(f.m2, time.Hour))
	holder := f.holder()
	f.closedKeys(holder, map[string]int{"k": 1})
	f.quiet(holder)
	f.standing(outbox.StateSent)
}

// m1 comes from the message table, and "again" is parked already. The next holder has Hold in both cases, because a
// lease without it would open the keys itself.
func (f *callFixture[Tx]) testHandBackOfFailure(holds bool) {
	f.close(f.lease)
	f.enqueue(message("j", "again"))
	f.lease = f.acquire(hold(holds))
	got := f.expect(f.lease, "m1", "m2", "again")
	f.first, f.m1 = f.lease, got[0]
	f.settle(f.lease, retryNow(got[2]))
	again := f.expect(f.lease, "again")[0]
	f.revoke()
	f.handBack(failed(f.m1), failed(again))

	holder := f.holder(hold(true))
	if s := f.standing(outbox.StateFailed); s.Holds != holds || s.Attempts != 1 || s.Error != failed(f.m1).Error {
		f.tb.Errorf("m1 is %+v", s)
	}
	if !holds {
		f.closedKeys(holder, nil)
		f.settles(holder, "m2", outbox.StatePending)
		return
	}
	f.closedKeys(holder, map[string]int{"k": 1, "j": 1})
	f.settle(holder, blocked(f.expect(holder, "m2")...)...)
	f.quiet(holder)
	f.applies(admin.Retry, true)
	f.settle(holder, sent(f.expect(holder, "m1")...)...)
	f.expect(holder, "m2")
}

func (f *callFixture[Tx]) testHandBackOfDiscardedFailure() {
	f.applies(admin.Discard, true)
	f.handBack(retrying(f.m1, time.Millisecond))
	f.standing(outbox.StateDiscarded)
	f.expect(f.holder(), "m2")
}

func (f *callFixture[Tx]) testHandBackOfErasedCall() {
	if !f.erase(true) {
		return
	}
	f.handBack(f.leased(time.Hour))
	f.renews()
	f.closedKeys(f.holder(), map[string]int{})
	f.standing(outbox.StateDiscarded)
}

func (f *callFixture[Tx]) testHandBackBesideLateCommit() {
	late := f.begin()
	f.enqueueIn(late, message("", "late"))
	want := []string{"m3"}
	if !f.h.ConcurrentWriters {
		f.commit(late)
		want = []string{"late", "m3"}
	}
	f.enqueue(message("", "m3"))
	got := f.expect(f.lease, want...)
	f.applies(admin.Discard, true)
	f.handBack(sent(got[len(got)-1])...)
	holder := f.holder()
	if f.h.ConcurrentWriters {
		f.expect(holder, "m2")
		f.commit(late)
		f.expect(holder, "late")
	} else {
		f.expect(holder, "m2", "late")
	}
	f.quiet(holder)
}

func (f *callFixture[Tx]) testHandBackOfReissuedNumber() {
	f.m1.Message.ID = uuid.New() // the message that had the number before a failover
	f.m2.Message.ID = uuid.New()
	f.handBack(sent(f.m1)[0], failed(f.m2))
	f.expect(f.holder(), "m1", "m2")
}

func (f *callFixture[Tx]) testHandBackKeepsLaterActions() {
	results := []storage.Outcome{sent(f.m1)[0], failed(f.m2)}
	f.settle(f.lease, results...)
	f.operate(admin.Operation{Action: admin.Replay, Route: "route", Seqs: []int64{f.m1.Seq}})
	f.operate(admin.Operation{Action: admin.Retry, Route: "route", Seqs: []int64{f.m2.Seq}})
	f.handBack(results...)
	if items := f.list(admin.Filter{States: []outbox.State{outbox.StatePending, outbox.StateRetrying}}, 10); len(items) != 2 {
		f.tb.Fatalf("%d of the replay and the retry are left", len(items))
	}
}

func (f *callFixture[Tx]) testHandBackListsAnAttemptOnce() {
	o := retrying(f.m1, time.Hour)
	o.Class = outbox.ClassRetryable.String()
	f.settle(f.lease, o)
	f.handBack(o)
	if s := f.standing(outbox.StateRetrying); s.Attempts != 1 {
		f.tb.Errorf("m1 is %+v", s)
	}
	history, err := f.h.Admin.History(f.ctx, admin.Place{Seq: f.m1.Seq}, f.m1.Message.ID)
	f.ok("read the history", err)
	if len(history.Attempts) != 1 {
		f.tb.Errorf("the history is %+v, want one attempt", history)
	}
}

func (f *callFixture[Tx]) testHandBackAfterTakeover() {
	f.close(f.lease)
	holder := f.holder()
	f.applies(admin.Discard, true)
	if err := f.first.HandBack(f.ctx, sent(f.m2)); !errors.Is(err, storage.ErrFenced) {
		f.tb.Fatalf("a hand-back after a takeover: %v", err)
	}
	f.close(f.lease)
	if err := holder.Settle(f.ctx, nil); !errors.Is(err, contract.ErrRevoked) {
		f.tb.Fatalf("the old lease has released the new one: %v", err)
	}
}
