package relay_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// decliningHandler fails for good in its first call, and would succeed in another. Its give-up function hangs in its
// first call, until that is cancelled.
type decliningHandler struct {
	lacksGiveUp atomic.Bool // in the relays that start from now on
	cancelled   atomic.Bool

	mu    sync.Mutex
	calls []string
}

func (h *decliningHandler) Inbox() contract.Inbox {
	has := !h.lacksGiveUp.Load()
	return contract.Inbox{Name: "charge", GivesUp: func(contract.Event) bool { return has }}
}

func (*decliningHandler) CallLimits(concurrency int) (int, time.Duration) { return concurrency, 0 }

func (h *decliningHandler) Publish(ctx context.Context, _ []outbox.Message) []outbox.Result {
	call := "handle"
	if failure := contract.AttemptOf(ctx, 0).Failure; failure != nil {
		call = "give up: " + failure.Error
	}
	h.mu.Lock()
	h.calls = append(h.calls, call)
	n := len(h.calls)
	h.mu.Unlock()
	switch n {
	case 1:
		return []outbox.Result{{Err: outbox.Permanent(errors.New("declined"))}}
	case 2:
		<-ctx.Done()
		h.cancelled.Store(true)
		return []outbox.Result{{Err: outbox.Unavailable(ctx.Err())}}
	}
	return []outbox.Result{{}}
}

// givingUp is a store with a message whose give-up function is running.
type givingUp struct {
	*testing.T
	store   *memstore.Store
	handler decliningHandler
	first   *deployedWorker // only its store is used, which can die
	stop    func() error    // of the first relay
}

func withRunningGiveUp(t *testing.T, test func(*givingUp)) {
	synctest.Test(t, func(t *testing.T) {
		g := &givingUp{T: t, store: memstore.New(memstore.Options{Shards: 1})}
		g.first = &deployedWorker{Store: g.store, d: &deployment{}}
		enqueue(t, g.store, message("k", 1))
		g.stop = g.start(g.first)
		time.Sleep(5 * time.Second)
		test(g)
	})
}

func (g *givingUp) start(store relay.Store) (stop func() error) {
	route := relay.Route{Name: "charge", Topics: []string{"**"}, Publisher: &g.handler, Retry: relay.RetryPolicy{MaxAttempts: 1}}
	_, stop = start(g.T, relay.Config{Store: store, Routes: []relay.Route{route}})
	stop = sync.OnceValue(stop)
	g.Cleanup(func() { _ = stop() })
	return stop
}

func (g *givingUp) want(parked string, calls ...string) {
	g.Helper()
	time.Sleep(2 * time.Minute)
	states := ""
	for _, p := range g.store.Parked("charge") {
		states += string(p.State) + ": " + p.Error
	}
	g.handler.mu.Lock()
	defer g.handler.mu.Unlock()
	if !slices.Equal(g.handler.calls, calls) || states != parked {
		g.Errorf("the calls are %q, want %q; parked: %q, want %q", g.handler.calls, calls, states, parked)
	}
}

func TestAnInterruptedGiveUpFunctionRunsAgain(t *testing.T) {
	for name, interrupt := range map[string]func(*givingUp){
		"stop": func(g *givingUp) {
			_ = g.stop() // the call is cut off
			g.start(g.store)
		},
		"handover": func(g *givingUp) {
			g.start(g.store)
			time.Sleep(time.Second)
			_ = g.stop()
		},
		"kill": func(g *givingUp) {
			g.first.dead.Store(true)
			_ = g.stop()
			g.start(g.store)
		},
		"pause": func(g *givingUp) {
			operator := admin.New(memstore.NewAdmin(g.store))
			if _, err := operator.Pause(g.Context(), "charge", "anna", ""); err != nil {
				g.Fatal(err)
			}
			time.Sleep(time.Minute)
			if _, err := operator.Resume(g.Context(), "charge", "anna", ""); err != nil {
				g.Fatal(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			withRunningGiveUp(t, func(g *givingUp) {
				interrupt(g)
				g.want("", "handle", "give up: declined", "give up: declined")
			})
		})
	}
}

func TestAWorkerWithoutTheGiveUpFunctionFailsTheMessage(t *testing.T) {
	withRunningGiveUp(t, func(g *givingUp) {
		_ = g.stop() // the call is cut off
		g.handler.lacksGiveUp.Store(true)
		g.start(g.store)
		g.want("failed: declined; then a worker without its give-up function got it", "handle", "give up: declined")
	})
}

func TestADiscardReachesAGiveUpFunction(t *testing.T) {
	withRunningGiveUp(t, func(g *givingUp) {
		request := admin.Request{Action: admin.Discard, By: "anna", Filter: admin.Filter{Route: "charge", States: []outbox.State{outbox.StatePending}}}
		if _, err := admin.New(memstore.NewAdmin(g.store)).Act(g.Context(), request); err != nil {
			g.Fatal(err)
		}
		time.Sleep(2 * time.Second)
		if !g.handler.cancelled.Load() {
			g.Error("its call goes on")
		}
		g.want(`discarded: its give-up function is next, after the error "declined"`, "handle", "give up: declined")
	})
}

func TestARunningGiveUpFunctionIsNoProblem(t *testing.T) {
	withRunningGiveUp(t, func(g *givingUp) {
		s, err := admin.New(memstore.NewAdmin(g.store)).Status(g.Context(), admin.StatusOptions{})
		if found := s.Findings(0); err != nil || len(found) > 0 {
			g.Errorf("%v: %+v", err, found)
		}
	})
}
