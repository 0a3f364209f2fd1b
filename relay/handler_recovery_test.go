package relay_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// liveUntilCrash runs a relay until a handler calls crash, or for the given time.
func liveUntilCrash(t *testing.T, inner *memstore.Store, lifetime time.Duration, routes func(crash func()) []relay.Route) {
	store, crashed := &faultyStore{Store: inner}, make(chan struct{})
	crash := sync.OnceFunc(func() { store.die(); close(crashed) })
	_, stop := start(t, relay.Config{Store: store, Routes: routes(crash)})
	select {
	case <-crashed:
	case <-time.After(lifetime):
	}
	_ = stop() // it may be dead
}

func TestPoisonMessageBesideAHungHandlerFailsAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		inner := memstore.New(memstore.Options{Shards: 1})
		enqueue(t, inner, message("a", 1), message("poison", 2), message("b", 3))
		var healthy atomic.Int64
		for life := range 5 { // two crashes cost no attempt, and two cost one each
			liveUntilCrash(t, inner, time.Minute, func(crash func()) []relay.Route {
				poisoned := handlerRoute("poisoned", func(_ context.Context, m outbox.Message) error {
					time.Sleep(100 * time.Millisecond)
					if m.Key == "poison" {
						crash()
					}
					return nil
				})
				routes := []relay.Route{poisoned, handlerRoute("hung", taking(24*time.Hour)), handlerRoute("healthy", func(ctx context.Context, m outbox.Message) error {
					err := taking(time.Second)(ctx, m)
					if life == 4 && m.Key == "late" {
						healthy.Add(1)
					}
					return err
				})}
				for i := range routes {
					routes[i].Retry.MaxAttempts = 2
				}
				if life == 4 {
					enqueue(t, inner, message("late", 4))
				}
				return routes
			})
		}
		if p := inner.Parked("poisoned"); len(p) != 1 || p[0].Message.Key != "poison" || p[0].State != outbox.StateFailed {
			t.Errorf("parked: %+v, want only the poison, as failed", p)
		}
		if p := inner.Parked("healthy"); len(p) != 0 || healthy.Load() != 1 {
			t.Errorf("the healthy route has not resumed; parked: %+v", p)
		}
		for _, p := range inner.Parked("hung") {
			if p.State == outbox.StateFailed || p.Attempts > 0 {
				t.Errorf("a message of the hung handler was charged: %+v", p)
			}
		}
	})
}

func TestHungTrialDoesNotStopItsRouteForever(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		inner := memstore.New(memstore.Options{Shards: 1})
		enqueue(t, inner, message("hung", 1), message("other", 2))
		var handled atomic.Bool
		for life := range 3 {
			liveUntilCrash(t, inner, 15*time.Minute, func(crash func()) []relay.Route {
				return []relay.Route{handlerRoute("billing", func(ctx context.Context, m outbox.Message) error {
					if life < 2 {
						time.Sleep(time.Second)
						crash()
					} else if m.Key == "hung" {
						return taking(24*time.Hour)(ctx, m)
					} else {
						handled.Store(true)
					}
					return nil
				})}
			})
		}
		if !handled.Load() {
			t.Error("the other message still waits for its trial")
		}
	})
}

func TestCommittedMessageIsSentAfterACrash(t *testing.T) {
	for name, c := range map[string]struct {
		lifetime time.Duration // of the message
		commitIn int           // the life of the relay that commits, and then crashes
		held     bool          // the commit is still open when the next relay starts
	}{
		"in its last attempt":       {commitIn: 2},
		"still committing":          {commitIn: 2, held: true},
		"expired before a takeover": {lifetime: 5 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				inner, m := memstore.New(memstore.Options{Shards: 1}), message("a", 1)
				if c.lifetime > 0 {
					m.Expires = time.Now().Add(c.lifetime)
				}
				enqueue(t, inner, m)
				for life := range c.commitIn + 2 {
					committed := life > c.commitIn
					inbox := contract.Inbox{Name: "billing", Store: "billing", Recorded: func(context.Context, uuid.UUID) (bool, error) {
						if committed && c.held {
							return false, fmt.Errorf("inbox: %w", contract.ErrRecordHeld)
						}
						return committed, nil
					}}
					liveUntilCrash(t, inner, time.Minute, func(crash func()) []relay.Route {
						route := orders(bareHandler{func(context.Context, outbox.Message) error {
							time.Sleep(time.Second)
							if !committed {
								crash()
							}
							return nil
						}, inbox})
						route.Retry.MaxAttempts = 1
						return []relay.Route{route}
					})
				}
				if p := inner.Parked("orders"); len(p) != 0 {
					t.Errorf("the committed message is %s: %s", p[0].State, p[0].Error)
				}
			})
		})
	}
}
