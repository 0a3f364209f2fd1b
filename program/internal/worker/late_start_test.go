package worker

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/contract"
)

func (f *prefetchFixture) wantMayStart(at int, want bool) {
	f.Helper()
	if got := f.parent.calls.mayStart(f.inHand[at].Call); got != want {
		f.Errorf("key %s may start: got %v, want %v", f.inHand[at].Message.Key, got, want)
	}
}

func TestCallMayStartAfterAnyWaitAndDuringAStop(t *testing.T) {
	withPrefetch(t, func(f *prefetchFixture) {
		f.enqueue(1, time.Now().Add(time.Hour))
		time.Sleep(10 * time.Minute)
		f.wantMayStart(0, true)
		f.stop()
		f.receive()
		f.wantMayStart(0, true)
	})
}

func TestExpiryStopsOnlyACallThatHasWaited(t *testing.T) {
	withPrefetch(t, func(f *prefetchFixture) {
		f.enqueue(1, time.Now().Add(time.Millisecond))
		time.Sleep(99 * time.Millisecond)
		f.wantMayStart(0, true)
		time.Sleep(time.Until(time.UnixMilli(f.inHand[0].AskAfter)))
		f.wantMayStart(0, false)
		f.respond(0, "unstarted")
		f.wantInHand("")
	})
}

func TestPermitDelaysTheNextLeaseWhileItIsValid(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var steps atomic.Int32
		ctx := contract.WithStepCounter(context.Background(), &steps)
		permitStart(ctx)
		permitStart(contract.WithCall(ctx, contract.Call{MayStart: func() error { return errUnstarted }}))
		time.Sleep(contract.PromptStart - time.Millisecond)
		during := steps.Load()
		time.Sleep(2 * time.Millisecond)
		if after := steps.Load(); during != 1 || after != 0 {
			t.Errorf("%d steps during the permit and %d after it, want 1 and 0", during, after)
		}
	})
}
