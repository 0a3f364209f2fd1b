package relay_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// eventHandler is a handler with a give-up function, which records its calls.
type eventHandler struct {
	events         *contract.Events
	batchSize      int
	handle, giveUp error // their results

	mu      sync.Mutex
	handled []int    // the size of each call
	givenUp []string // the error that each call was told
}

func (h *eventHandler) Inbox() contract.Inbox {
	return contract.Inbox{Name: "charge", Events: h.events, BatchSize: h.batchSize, GivesUp: h.events.Takes}
}

func (h *eventHandler) CallLimits(concurrency int) (int, time.Duration) { return concurrency, 0 }

func (h *eventHandler) Publish(ctx context.Context, msgs []outbox.Message) []outbox.Result {
	h.mu.Lock()
	defer h.mu.Unlock()
	if failure := contract.AttemptOf(ctx, 0).Failure; failure != nil {
		h.givenUp = append(h.givenUp, failure.Error)
		return []outbox.Result{{Err: h.giveUp}}
	}
	h.handled = append(h.handled, len(msgs))
	return slices.Repeat([]outbox.Result{{Err: h.handle}}, len(msgs))
}

// serve runs a relay with the handler for a time. route has its further settings.
func (h *eventHandler) serve(t *testing.T, store *memstore.Store, route relay.Route, d time.Duration) {
	route.Name, route.Topics, route.Publisher = "charge", []string{"**"}, h
	_, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{route}})
	time.Sleep(d)
	if err := stop(); err != nil {
		t.Error(err)
	}
}

func TestAnotherRelayContinuesToGiveUp(t *testing.T) {
	const declined = `card "4242": declined`
	for _, postponed := range []error{outbox.Snooze(time.Minute, nil), outbox.Unavailable(errors.New("down"))} {
		synctest.Test(t, func(t *testing.T) {
			store := memstore.New(memstore.Options{Shards: 1})
			enqueue(t, store, message("k", 1))
			(&eventHandler{handle: outbox.Permanent(errors.New(declined)), giveUp: postponed}).serve(t, store, relay.Route{}, 30*time.Second)
			next := &eventHandler{}
			next.serve(t, store, relay.Route{}, 10*time.Minute)
			if len(next.handled) > 0 || !slices.Equal(next.givenUp, []string{declined}) {
				t.Errorf("after %v, the next relay handles %v and gives up %q", postponed, next.handled, next.givenUp)
			}
		})
	}
}

func TestNeitherFewerAttemptsNorAnErrorsWordsGiveAMessageUp(t *testing.T) {
	for _, text := range []string{"refused", `its give-up function is next, after the error "refused"`} {
		synctest.Test(t, func(t *testing.T) {
			store := memstore.New(memstore.Options{Shards: 1})
			enqueue(t, store, message("k", 1))
			broken, fixed := &eventHandler{handle: outbox.Retryable(errors.New(text))}, &eventHandler{}
			broken.serve(t, store, relay.Route{}, 30*time.Second)
			fixed.serve(t, store, relay.Route{Retry: relay.RetryPolicy{MaxAttempts: 2}}, 10*time.Minute)
			if len(broken.handled) < 2 || len(fixed.handled) != 1 || len(broken.givenUp)+len(fixed.givenUp) > 0 {
				t.Errorf("%s: handled %v and %v, given up %q and %q", text, broken.handled, fixed.handled, broken.givenUp, fixed.givenUp)
			}
		})
	}
}

func TestTheLastAttemptIsGivenUpOnlyIfItIsSpent(t *testing.T) {
	for name, c := range map[string]struct {
		result  error
		givenUp []string
	}{
		"an error":  {outbox.Retryable(errors.New("refused")), []string{"refused"}},
		"a snooze":  {outbox.Snooze(time.Minute, nil), nil},
		"an outage": {outbox.Unavailable(errors.New("down")), nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := memstore.New(memstore.Options{Shards: 1})
				enqueue(t, store, message("k", 1))
				route := relay.Route{Retry: relay.RetryPolicy{MaxAttempts: 1}}
				first, next := &eventHandler{handle: c.result}, &eventHandler{}
				first.serve(t, store, route, 90*time.Second)
				next.serve(t, store, route, 2*time.Minute)

				isSpent, wantNext := c.givenUp != nil, []int{1}
				if isSpent {
					wantNext = nil
				}
				if calls := len(first.handled); calls == 0 || (calls == 1) != isSpent || !slices.Equal(first.givenUp, c.givenUp) {
					t.Errorf("the first relay makes %d calls and gives up %q, want %q", calls, first.givenUp, c.givenUp)
				}
				if !slices.Equal(next.handled, wantNext) || len(next.givenUp) > 0 {
					t.Errorf("the next relay handles %v and gives up %q, want %v and nothing", next.handled, next.givenUp, wantNext)
				}
				if parked := store.Parked("charge"); len(parked) > 0 {
					t.Errorf("parked: %+v", parked)
				}
			})
		})
	}
}

func TestGivingUpLeavesTheRateToTheHandler(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New(memstore.Options{Shards: 1})
		h := &eventHandler{}
		var serving sync.WaitGroup
		serving.Go(func() { h.serve(t, store, relay.Route{Rate: 5}, time.Minute) })
		for i := range 400 { // at twice the rate
			m := message(fmt.Sprint(i), i)
			m.Expires = time.Now().Add(3 * time.Second)
			enqueue(t, store, m)
			time.Sleep(100 * time.Millisecond)
		}
		serving.Wait()
		if handled := len(h.handled); handled < 180 || handled+len(h.givenUp) != 400 {
			t.Errorf("%d are handled and %d given up, want about 200 each", handled, len(h.givenUp))
		}
	})
}

// The backlog is larger than the memory, and waits for the rate.
func TestGivingUpWaitsForNoBacklogAndParksNoFollower(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New(memstore.Options{Shards: 1})
		var backlog []outbox.Message
		for i := range 3000 {
			backlog = append(backlog, message(fmt.Sprint(i%500), i))
		}
		enqueue(t, store, backlog...)
		h := &eventHandler{handle: outbox.Permanent(errors.New("declined"))}
		route := relay.Route{Name: "charge", Topics: []string{"**"}, Publisher: h, Rate: 5}
		r, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{route}, Limits: relay.Limits{InFlightMessages: 1000}})
		time.Sleep(10 * time.Second)
		blocked := r.Stats().Routes[0].Blocked
		if err := stop(); err != nil {
			t.Error(err)
		}
		if handled := len(h.handled); handled < 45 || len(h.givenUp) < handled-2 || blocked > 0 {
			t.Errorf("%d have failed, %d are given up, and %d were blocked", handled, len(h.givenUp), blocked)
		}
	})
}

func TestAnOldBacklogWaitsForItsFunctionAndSplitsNoBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New(memstore.Options{Shards: 1})
		var backlog []outbox.Message
		for i := range 400 {
			m := message("", i)
			m.Type = []string{"", "refunded"}[i%2]
			backlog = append(backlog, m)
		}
		enqueue(t, store, backlog...)
		time.Sleep(24 * time.Hour)
		h := &eventHandler{batchSize: 100, events: &contract.Events{Taken: []contract.Event{contract.EventOf(&backlog[0])}}}
		h.serve(t, store, relay.Route{Concurrency: 1}, 59*time.Minute)
		parked := store.Parked("charge")
		hasSpent := slices.ContainsFunc(parked, func(p memstore.Parked) bool {
			return p.Attempts > 0 || !strings.Contains(p.Error, errortext.NoFunction)
		})
		if len(h.handled) > 20 || len(parked) != 200 || hasSpent {
			t.Errorf("the calls have %v messages, and %d wait; one has spent an attempt: %t", h.handled, len(parked), hasSpent)
		}
	})
}
