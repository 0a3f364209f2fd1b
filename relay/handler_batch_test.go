package relay_test

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// batchTime is how long the handler of a batchFixture takes for each call.
const batchTime = 100 * time.Millisecond

// batchFixture is a batch handler on a store with one shard, in fake time.
type batchFixture struct {
	*testing.T
	store  *memstore.Store
	config relay.Config
	route  *relay.Route
	inbox  contract.Inbox
	handle func(context.Context, []outbox.Message) error // may be nil
	stop   func() error

	enqueued int

	mu        sync.Mutex
	calls     []batchCall
	committed []outbox.Message
}

type batchCall struct {
	began    time.Time
	messages []outbox.Message
	attempt  contract.Attempt // of the first message
}

func withBatchHandler(t *testing.T, size int, test func(*batchFixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &batchFixture{T: t, store: memstore.New(memstore.Options{Shards: 1}), inbox: contract.Inbox{Name: "stats", BatchSize: size}}
		f.config = relay.Config{Store: f.store, Routes: []relay.Route{orders(f)}}
		f.route, f.stop = &f.config.Routes[0], func() error { return nil }
		defer func() { _ = f.stop() }() // calls may hang
		test(f)
	})
}

func (f *batchFixture) Inbox() contract.Inbox { return f.inbox }

func (*batchFixture) CallLimits(concurrency int) (int, time.Duration) { return concurrency, 0 }

func (f *batchFixture) Publish(ctx context.Context, msgs []outbox.Message) []outbox.Result {
	f.mu.Lock()
	f.calls = append(f.calls, batchCall{time.Now(), msgs, contract.AttemptOf(ctx, 0)})
	f.mu.Unlock()
	err := workFor(ctx, batchTime)
	if err == nil && f.handle != nil {
		err = f.handle(ctx, msgs)
	}
	if err == nil {
		f.mu.Lock()
		f.committed = append(f.committed, msgs...)
		f.mu.Unlock()
	} else if ctx.Err() != nil {
		err = outbox.Unavailable(err)
	}
	return slices.Repeat([]outbox.Result{{Err: err}}, len(msgs))
}

// enqueue commits the next numbered messages, over so many keys in turn. With 0 they have no key.
func (f *batchFixture) enqueue(count, keys int, changes ...func(*outbox.Message)) {
	msgs := make([]outbox.Message, count)
	for i := range msgs {
		f.enqueued++
		msgs[i] = message("", f.enqueued)
		if keys > 0 {
			msgs[i].Key = fmt.Sprint("k", i%keys)
		}
		for _, change := range changes {
			change(&msgs[i])
		}
	}
	enqueue(f, f.store, msgs...)
}

// runFor starts the relay.
func (f *batchFixture) runFor(d time.Duration) {
	_, stop := start(f, f.config)
	f.stop = sync.OnceValue(stop)
	time.Sleep(d)
}

func hasNumber(msgs []outbox.Message, number int) bool {
	return slices.Contains(payloads(msgs), strconv.Itoa(number))
}

// onNumber makes each batch with a certain message do something more.
func (f *batchFixture) onNumber(number int, do func(context.Context) error) {
	f.handle = func(ctx context.Context, msgs []outbox.Message) error {
		if hasNumber(msgs, number) {
			return do(ctx)
		}
		return nil
	}
}

func (f *batchFixture) allCalls() []batchCall {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.calls)
}

func (f *batchFixture) callsWith(number int) []batchCall {
	return slices.DeleteFunc(f.allCalls(), func(c batchCall) bool { return !hasNumber(c.messages, number) })
}

func sizesOf(calls []batchCall) (sizes []int) {
	for _, c := range calls {
		sizes = append(sizes, len(c.messages))
	}
	return sizes
}

// wantCalls checks the size of the largest batch, and limits the number of calls. The first ones
// may be small, because a new lease reads small pages.
func (f *batchFixture) wantCalls(largest, most int) {
	f.Helper()
	if sizes := sizesOf(f.allCalls()); slices.Max(sizes) != largest || len(sizes) > most {
		f.Errorf("%d calls with the sizes %v; want at most %d, and %d messages in the largest", len(sizes), sizes, most, largest)
	}
}

// wantCommitted checks that each message but the given ones has committed once, in the order of its key.
func (f *batchFixture) wantCommitted(except ...int) {
	f.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	got := slices.Clone(f.committed)
	for _, number := range except {
		got = append(got, message("", number)) // it counts twice if it has committed
	}
	wantInOrder(f, got, f.enqueued)
}

func (f *batchFixture) wantParked(want string) {
	f.Helper()
	if got := parkedAs(f.store); got != want {
		f.Errorf("parked: %q, want %q", got, want)
	}
}

func failing(context.Context) error { return errTest }

func hanging(ctx context.Context) error { return workFor(ctx, 24*time.Hour) }

func TestBacklogFillsBatches(t *testing.T) {
	for name, keys := range map[string]int{"no keys": 0, "one key": 1, "few keys": 5, "many keys": 500} {
		t.Run(name, func(t *testing.T) {
			withBatchHandler(t, 50, func(f *batchFixture) {
				f.route.Concurrency = 2
				f.enqueue(1000, keys)
				f.runFor(time.Minute)
				f.wantCommitted()
				f.wantCalls(50, 25)
			})
		})
	}
}

func TestBusyKeysLeaveWorkForEachCall(t *testing.T) {
	withBatchHandler(t, 50, func(f *batchFixture) {
		f.route.Concurrency = 4
		f.enqueue(2000, 4)
		f.runFor(15 * batchTime) // four calls at a time need ten rounds
		f.wantCommitted()
	})
}

func TestQuietMessageDoesNotWaitForABatchToFill(t *testing.T) {
	withBatchHandler(t, 50, func(f *batchFixture) {
		f.runFor(time.Second)
		f.enqueue(1, 1)
		synctest.Wait()
		if calls := f.allCalls(); len(calls) != 1 {
			f.Errorf("%d calls have begun, want one at once", len(calls))
		}
	})
}

func TestBatchHasAtMostFourMebibytes(t *testing.T) {
	withBatchHandler(t, 50, func(f *batchFixture) {
		f.route.Concurrency = 1
		ballast := make([]byte, 900<<10)
		f.enqueue(20, 2, func(m *outbox.Message) { m.Payload = ballast })
		f.runFor(time.Minute)
		f.wantCalls(4, 10)
	})
}

func TestBatchStaysWithinABurstOfTheRate(t *testing.T) {
	withBatchHandler(t, 50, func(f *batchFixture) {
		f.route.Rate = 100
		f.enqueue(200, 0)
		f.runFor(3 * time.Second)
		f.wantCommitted()
		f.wantCalls(10, 25)
	})
}

// The odd numbers have one key, and the even ones another. The first batch has four messages.
func TestBatchThatCommitsHalfwayFailsWhatItWasGiven(t *testing.T) {
	for _, c := range []struct {
		onFailure relay.OnFailure
		given     []int
		want      string
	}{
		{relay.Hold, []int{1, 2, 3, 4}, "1 failed, 2 failed, 3 failed, 4 failed, 5 blocked, 6 blocked"},
		{relay.Hold, []int{1}, "1 failed, 5 blocked"},
		{relay.Hold, []int{4}, "4 failed, 6 blocked"},
		{relay.Release, []int{1, 2, 3, 4}, "1 failed, 2 failed, 3 failed, 4 failed"},
		{relay.Release, []int{1, 4}, "1 failed, 4 failed"},
	} {
		withBatchHandler(t, 4, func(f *batchFixture) {
			f.route.Concurrency, f.route.OnFailure = 1, c.onFailure
			f.handle = func(_ context.Context, msgs []outbox.Message) error {
				if !hasNumber(msgs, 1) {
					return nil
				}
				incomplete := &contract.IncompleteBatch{Err: outbox.Permanent(contract.ErrIncomplete)}
				for _, number := range c.given {
					incomplete.Given = append(incomplete.Given, msgs[number-1].ID)
				}
				return incomplete
			}
			f.enqueue(6, 2)
			f.runFor(time.Minute)
			f.wantParked(c.want)
			if sizes := sizesOf(f.callsWith(1)); !slices.Equal(sizes, []int{4}) {
				f.Errorf("the first message was in batches of %v", sizes)
			}
		})
	}
}

func TestFewCallsIsolateAPoisonMessage(t *testing.T) {
	for name, keys := range map[string]int{"no keys": 0, "one key": 1} {
		t.Run(name, func(t *testing.T) {
			withBatchHandler(t, 100, func(f *batchFixture) {
				f.route.Concurrency, f.route.Retry.MaxAttempts, f.route.OnFailure = 1, 1, relay.Release
				f.onNumber(150, failing)
				f.enqueue(300, keys)
				f.runFor(time.Minute)
				f.wantCommitted(150)
				f.wantParked("150 failed")
				f.wantCalls(100, 30)
				calls := f.callsWith(150)
				if sizes := sizesOf(calls); !slices.Equal(sizes, []int{100, 25, 6, 1}) {
					f.Errorf("it was in batches of %v", sizes)
				}
				for _, c := range calls {
					if alone := len(c.messages) == 1; c.attempt.Number != 1 || c.attempt.Last != alone {
						f.Errorf("a batch of %d has %+v", len(c.messages), c.attempt)
					}
				}
			})
		})
	}
}

func TestRetriedAndSnoozedMessagesRunAlone(t *testing.T) {
	for name, refusal := range map[string]error{"retried": errTest, "snoozed": outbox.Snooze(time.Second, errTest)} {
		t.Run(name, func(t *testing.T) {
			withBatchHandler(t, 10, func(f *batchFixture) {
				f.route.Concurrency = 1
				var refusing atomic.Bool
				refusing.Store(true)
				f.handle = func(context.Context, []outbox.Message) error {
					if refusing.Load() {
						return refusal
					}
					return nil
				}
				f.enqueue(4, 0)
				f.runFor(6 * batchTime)
				f.wantParked("1 retrying, 2 retrying, 3 retrying, 4 retrying")
				refusing.Store(false)
				f.enqueue(300, 0) // they come due behind a backlog
				time.Sleep(time.Minute)
				f.wantCommitted()
				for number := 1; number <= 4; number++ {
					if sizes := sizesOf(f.callsWith(number)); !slices.Equal(sizes, []int{4, 1, 1}) {
						f.Errorf("message %d was in batches of %v", number, sizes)
					}
				}
			})
		})
	}
}

func TestExpiredFollowerJoinsNoBatch(t *testing.T) {
	withBatchHandler(t, 10, func(f *batchFixture) {
		f.enqueue(1, 1)
		f.runFor(batchTime / 4)
		f.enqueue(1, 1)
		f.enqueue(1, 1, func(m *outbox.Message) { m.Expires = time.Now().Add(batchTime / 2) })
		f.enqueue(1, 1)
		time.Sleep(time.Second)
		f.wantCommitted(3)
		f.wantParked("3 expired")
	})
}

func TestDiscardCancelsARunningBatch(t *testing.T) {
	withBatchHandler(t, 10, func(f *batchFixture) {
		f.onNumber(3, hanging)
		f.enqueue(4, 1)
		f.runFor(time.Second)
		discardSeq(f.T, f.store, 3)
		time.Sleep(5 * time.Second)
		f.wantCommitted(3)
		f.wantParked("3 discarded")
	})
}

// Parked messages are discarded without a new lease.
func TestDiscardOfAParkedFollowerCancelsARunningBatch(t *testing.T) {
	withBatchHandler(t, 10, func(f *batchFixture) {
		var failures atomic.Int64
		f.handle = func(ctx context.Context, msgs []outbox.Message) error {
			switch {
			case hasNumber(msgs, 1) && failures.Add(1) <= 2: // in the batch, and alone
				return errTest
			case hasNumber(msgs, 3):
				return hanging(ctx)
			}
			return nil
		}
		f.enqueue(4, 1)
		f.runFor(10 * time.Second)
		if sizes := sizesOf(f.callsWith(3)); !slices.Equal(sizes, []int{4, 3}) {
			f.Fatalf("it was in batches of %v", sizes)
		}
		discardSeq(f.T, f.store, 3)
		time.Sleep(5 * time.Second)
		f.wantCommitted(3)
	})
}

// An operator cannot see which message of a batch hangs.
func TestCancelledBatchIsSplitUnderTheNextLease(t *testing.T) {
	for name, c := range map[string]struct {
		cancel func(*batchFixture)
		unsent []int
	}{
		"discard of another message": {func(f *batchFixture) { discardSeq(f.T, f.store, 1) }, []int{1, 3}},
		"pause": {func(f *batchFixture) {
			f.store.SetPaused("orders", true)
			time.Sleep(time.Minute)
			f.store.SetPaused("orders", false)
		}, []int{3}},
	} {
		t.Run(name, func(t *testing.T) {
			withBatchHandler(t, 10, func(f *batchFixture) {
				f.onNumber(3, hanging)
				f.enqueue(4, 0)
				f.runFor(time.Second)
				c.cancel(f)
				time.Sleep(time.Minute)
				f.wantCommitted(c.unsent...)
			})
		})
	}
}

// The store's writes fail while the handler runs, as after SQLite's busy timeout.
func TestOverrunOfABatchSpendsOnlyTheSlowMessagesAttempts(t *testing.T) {
	withBatchHandler(t, 10, func(f *batchFixture) {
		store := &lockedStore{Store: f.store}
		f.config.Store, f.route.Retry.MaxAttempts, f.route.OnFailure = store, 2, relay.Release
		f.inbox.Pool = func() contract.HandlerPool { return contract.HandlerPool{ID: store, Connections: 1, Handlers: 1} }
		f.onNumber(3, func(ctx context.Context) error {
			store.locked.Store(true)
			defer store.locked.Store(false)
			return hanging(ctx)
		})
		f.enqueue(4, 1)
		f.runFor(5 * time.Minute)
		f.wantCommitted(3)
		f.wantParked("3 failed")
	})
}

// crashOnNumber restarts the relay until a life has no crash. The message causes at most so many.
func (f *batchFixture) crashOnNumber(number int, most int64) {
	var crashes atomic.Int64
	for crashed := true; crashed; {
		store := &faultyStore{Store: f.store}
		f.config.Store = store
		f.onNumber(number, func(ctx context.Context) error {
			if crashes.Add(1) > most {
				return nil
			}
			time.Sleep(10 * time.Second) // the relay reads the whole backlog meanwhile
			store.die()
			return hanging(ctx)
		})
		f.runFor(3 * time.Minute)
		_ = f.stop() // it may be dead
		crashed = store.died.Load()
	}
}

func TestOnlyTheMessageThatCrashesABatchFails(t *testing.T) {
	withBatchHandler(t, 100, func(f *batchFixture) {
		f.route.Concurrency, f.route.Retry.MaxAttempts = 1, 1
		f.enqueue(100, 0)
		f.crashOnNumber(95, 100) // beyond the first trials
		f.wantParked("95 failed")
		if crashes := len(f.callsWith(95)); crashes > 4 {
			f.Errorf("it has crashed the relay %d times", crashes)
		}
	})
}

func TestBatchesResumeAfterCrashes(t *testing.T) {
	withBatchHandler(t, 20, func(f *batchFixture) {
		f.config.Limits.InFlightMessages = 100
		f.enqueue(1000, 1)
		f.crashOnNumber(1, 2)
		f.wantCommitted()
		if calls := len(f.allCalls()); calls > 300 {
			f.Errorf("the backlog took %d calls", calls)
		}
	})
}

func TestBatchesResumeAfterALongOutage(t *testing.T) {
	withBatchHandler(t, 20, func(f *batchFixture) {
		f.config.Limits.InFlightMessages = 200
		outageEnds := time.Now().Add(2 * time.Minute)
		f.handle = func(context.Context, []outbox.Message) error {
			if time.Now().Before(outageEnds) {
				return outbox.Unavailable(errTest)
			}
			return nil
		}
		f.enqueue(2000, 0)
		f.runFor(5 * time.Minute)
		f.wantCommitted()
		f.wantCalls(20, 500)
	})
}

func TestQuietTenantJoinsTheNextBatch(t *testing.T) {
	withBatchHandler(t, 20, func(f *batchFixture) {
		ofTenant := func(name string) func(*outbox.Message) {
			return func(m *outbox.Message) { m.Headers = map[string]string{"tenant": name} }
		}
		f.route.Concurrency, f.route.TenantHeader = 1, "tenant"
		f.enqueue(1000, 0, ofTenant("busy"))
		f.runFor(10*batchTime + batchTime/2)
		for _, name := range []string{"a", "b", "c"} {
			f.enqueue(1, 0, ofTenant(name))
		}
		time.Sleep(batchTime)
		for number := 1001; number <= 1003; number++ {
			if len(f.callsWith(number)) != 1 {
				f.Errorf("message %d still waits", number)
			}
		}
	})
}

func TestKeysShareABatch(t *testing.T) {
	withBatchHandler(t, 20, func(f *batchFixture) {
		f.route.Concurrency = 1
		f.enqueue(1000, 2)
		f.runFor(time.Minute)
		for _, c := range f.allCalls()[2:20] {
			if !slices.ContainsFunc(c.messages, func(m outbox.Message) bool { return m.Key != c.messages[0].Key }) {
				f.Fatal("one key has a whole batch while another waits")
			}
		}
	})
}

func TestBatchOfAHotKeyLeavesMemoryForOtherKeys(t *testing.T) {
	withBatchHandler(t, 1000, func(f *batchFixture) {
		f.config.Limits.InFlightMessages = 200
		f.handle = func(ctx context.Context, _ []outbox.Message) error { return workFor(ctx, 10*time.Second) }
		f.enqueue(3000, 1)
		f.enqueue(1, 0)
		f.runFor(5 * time.Second)
		if len(f.callsWith(3001)) != 1 {
			f.Errorf("the other message waits for batches of %v", sizesOf(f.allCalls()))
		}
	})
}

func TestEvictionSparesTheFollowersInARunningBatch(t *testing.T) {
	withBatchHandler(t, 100, func(f *batchFixture) {
		f.config.Limits.InFlightMessages = 240
		f.onNumber(60, func(ctx context.Context) error { return workFor(ctx, 10*time.Second) })
		f.enqueue(600, 3)
		f.runFor(time.Minute)
		f.wantCommitted()
	})
}

func TestHotKeyLeavesMemoryAfterItsBatchHasTimedOut(t *testing.T) {
	withBatchHandler(t, 10, func(f *batchFixture) {
		f.config.Limits.InFlightMessages = 32
		f.handle = func(ctx context.Context, msgs []outbox.Message) error {
			switch {
			case msgs[0].Key == "":
				return nil
			case len(msgs) > 1:
				return outbox.TimedOut(errTest)
			}
			return hanging(ctx)
		}
		f.enqueue(4, 1) // twice the share of one of two keys
		f.runFor(time.Second)
		f.enqueue(4, 1, ofKey("k1"))
		time.Sleep(time.Second)
		f.enqueue(100, 2)
		f.enqueue(1, 0)
		time.Sleep(5 * time.Second)
		if len(f.callsWith(f.enqueued)) != 1 {
			f.Error("the message without a key still waits")
		}
	})
}

func TestHotKeyLeavesMemoryAroundAScheduledFollower(t *testing.T) {
	withBatchHandler(t, 1, func(f *batchFixture) {
		const longCall = 20 * time.Second
		f.config.Limits.InFlightMessages = 32
		f.onNumber(1, func(ctx context.Context) error { return workFor(ctx, longCall) })
		f.enqueue(10, 1)
		f.enqueue(1, 1, func(m *outbox.Message) { m.NotBefore = time.Now().Add(time.Second) })
		f.runFor(2 * time.Second)
		f.enqueue(100, 1)
		f.enqueue(1, 0)
		time.Sleep(5 * time.Second)
		if len(f.callsWith(f.enqueued)) != 1 {
			f.Error("the message without a key still waits")
		}
		time.Sleep(2 * longCall)
		f.wantCommitted()
	})
}
