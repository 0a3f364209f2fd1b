package relay_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/defaults"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// badFindings returns those for which an operator is paged.
func badFindings(t *testing.T, store *memstore.Store) []admin.Finding {
	t.Helper()
	s, err := admin.New(memstore.NewAdmin(store)).Status(t.Context(), admin.StatusOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(s.Findings(0), func(f admin.Finding) bool { return !f.Bad })
}

// wantNothingLateFor looks every few seconds.
func wantNothingLateFor(t *testing.T, store *memstore.Store, d time.Duration) {
	t.Helper()
	for began := time.Now(); time.Since(began) < d; time.Sleep(7 * time.Second) {
		if bad := badFindings(t, store); len(bad) > 0 {
			t.Errorf("after %s: %s", time.Since(began), bad[0].Text)
			return
		}
	}
}

func TestLongCallsWithinTheirTimeoutAreNotLate(t *testing.T) {
	for name, prepare := range map[string]func(*testing.T, *memstore.Store){
		"one call":              func(t *testing.T, store *memstore.Store) { numbers(t, store, 1, "") },
		"a call in each slot":   func(t *testing.T, store *memstore.Store) { numbers(t, store, defaults.Concurrency, "") },
		"more of the key":       func(t *testing.T, store *memstore.Store) { numbers(t, store, 6, "a", "b") },
		"more than memory fits": func(t *testing.T, store *memstore.Store) { numbers(t, store, 500, "a") },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := memstore.New(memstore.Options{Shards: 2})
				prepare(t, store)
				for n := range 2 {
					_, stop := start(t, relay.Config{
						Store: store, Owner: fmt.Sprint("relay-", n), Limits: relay.Limits{InFlightMessages: 100},
						Routes: []relay.Route{newPool(t, 20).route("billing", taking(3*time.Minute))},
					})
					defer stop()
				}
				time.Sleep(time.Second)
				wantNothingLateFor(t, store, 7*time.Minute)
			})
		})
	}
}

func TestLongCallThatOutlivesItsLeaseIsNotLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New(memstore.Options{Shards: 1})
		numbers(t, store, 2, "a")
		config := relay.Config{Store: store, Drain: 10 * time.Minute}
		config.Owner, config.Routes = "old", []relay.Route{newPool(t, 10).route("billing", taking(4*time.Minute))}
		_, stopOld := start(t, config)
		time.Sleep(time.Minute)
		config.Owner, config.Routes = "new", []relay.Route{newPool(t, 10).route("billing", taking(0))}
		_, stopNew := start(t, config)
		defer stopNew()
		time.Sleep(10 * time.Second)
		stopped := make(chan error)
		go func() { stopped <- stopOld() }()
		time.Sleep(10 * time.Second)
		wantNothingLateFor(t, store, 5*time.Minute)
		if err := <-stopped; err != nil {
			t.Error(err)
		}
	})
}

// deafStore's leases receive once, and then wait without an error.
type deafStore struct{ relay.Store }

type deafLease struct {
	storage.Lease
	hasReceived bool
}

func (s deafStore) Acquire(ctx context.Context, claim storage.Claim) (storage.Lease, error) {
	lease, err := s.Store.Acquire(ctx, claim)
	return &deafLease{Lease: lease}, err
}

func (l *deafLease) Receive(ctx context.Context, limit int) ([]storage.Delivery, error) {
	if l.hasReceived {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	l.hasReceived = true
	return l.Lease.Receive(ctx, limit)
}

func TestOtherWaitsOfAHandlerAreLate(t *testing.T) {
	slow := taking(5 * time.Minute)
	ignoring := func(ctx context.Context, m outbox.Message) error {
		return taking(4*time.Minute)(context.WithoutCancel(ctx), m)
	}
	for name, c := range map[string]struct {
		messages, pool int
		handle         inbox.Handler
		around         []inbox.Middleware
		key            string
		deaf           bool
	}{
		"for a slot":                {messages: defaults.Concurrency + 1, pool: 20, handle: slow},
		"for a connection":          {messages: 4, pool: 4, handle: slow},
		"for the relay to read":     {messages: 5, pool: 20, handle: slow, deaf: true},
		"without a timeout":         {messages: 1, pool: 20, handle: slow, around: []inbox.Middleware{inbox.Timeout(inbox.NoTimeout)}},
		"past the timeout":          {messages: 1, pool: 20, handle: ignoring, around: []inbox.Middleware{inbox.Timeout(100 * time.Second)}},
		"behind many quicker calls": {messages: 300, pool: 20, handle: taking(time.Second), key: "hot"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := memstore.New(memstore.Options{Shards: 1})
				numbers(t, store, c.messages, c.key)
				config := relay.Config{Store: store, Routes: []relay.Route{newPool(t, c.pool).route("billing", c.handle, c.around...)}}
				if c.deaf {
					config.Store = deafStore{store}
				}
				_, stop := start(t, config)
				time.Sleep(2 * time.Minute)
				if len(badFindings(t, store)) == 0 {
					t.Error("nothing is late")
				}
				time.Sleep(2 * time.Minute)
				_ = stop() // it may cancel calls
			})
		})
	}
}

func TestLongCallsExplainNoWaitBeyondTheirTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New(memstore.Options{Shards: 1})
		numbers(t, store, 300, "hot")
		route := newPool(t, 20).route("billing", taking(30*time.Second), inbox.Timeout(3*time.Minute))
		_, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{route}})
		time.Sleep(time.Second)
		wantNothingLateFor(t, store, 230*time.Second)
		time.Sleep(20 * time.Second)
		if len(badFindings(t, store)) == 0 {
			t.Error("nothing is late")
		}
		_ = stop() // it may cancel a call
	})
}
