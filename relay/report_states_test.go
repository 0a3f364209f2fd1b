package relay_test

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

func reportedStatus(t *testing.T, store *memstore.Store) admin.RouteStatus {
	t.Helper()
	s, err := admin.New(memstore.NewAdmin(store)).Status(t.Context(), admin.StatusOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return s.Routes[0]
}

func unavailableRoute() relay.Route {
	return picky(membroker.New(), func(context.Context, int) error { return outbox.Unavailable(errAway) })
}

func enqueueExpiring(t *testing.T, store *memstore.Store, n int, after time.Duration, key string) {
	t.Helper()
	for i := range n {
		m := message(key, i)
		m.Expires = time.Now().Add(after)
		enqueue(t, store, m)
	}
}

func TestExpiredMessagesAreLogged(t *testing.T) {
	for name, c := range map[string]struct {
		route       relay.Route
		key         string
		beforeStart time.Duration
	}{
		"before they are read":     {route: unavailableRoute(), beforeStart: time.Minute},
		"during an outage":         {route: unavailableRoute()},
		"behind their key's first": {route: unavailableRoute(), key: "k"},
		"between attempts":         {route: picky(membroker.New(), func(context.Context, int) error { return errTest })},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store, log := memstore.New(memstore.Options{}), &lines{}
				enqueueExpiring(t, store, 30, 10*time.Second, c.key)
				time.Sleep(c.beforeStart)
				_, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{c.route}, Logger: slog.New(slog.NewTextHandler(log, nil))})
				defer stop()
				time.Sleep(5 * time.Minute)
				if got := log.with("messages expired"); len(got) == 0 || !strings.Contains(got[len(got)-1], "total=30") {
					t.Errorf("logged %q", got)
				}
			})
		})
	}
}

func TestExpiredMessagesAreLoggedOnceAMinuteAndAtTheStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, log := memstore.New(memstore.Options{}), &lines{}
		_, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{unavailableRoute()}, Logger: slog.New(slog.NewTextHandler(log, nil))})
		for range 90 {
			enqueueExpiring(t, store, 1, time.Millisecond, "")
			time.Sleep(time.Second)
		}
		time.Sleep(20 * time.Second)
		if got := log.with("messages expired"); len(got) != 2 {
			t.Errorf("logged %q", got)
		}
		if err := stop(); err != nil {
			t.Error(err)
		}
		if got := log.with("messages expired"); len(got) != 3 {
			t.Errorf("after the stop, logged %q", got)
		}
	})
}

func TestOutageEndsSoonAfterItsPendingMessagesAreDiscarded(t *testing.T) {
	for name, discarded := range map[string]*string{"all": nil, "not while others are left": new("k1")} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := memstore.New(memstore.Options{Shards: 1})
				ownKeys(t, store, 1, 3)
				_, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{unavailableRoute()}})
				defer stop()
				time.Sleep(20 * time.Second)
				began := reportedStatus(t, store).Troubles[0].Since
				filter := admin.Filter{Route: "orders", Key: discarded, States: []outbox.State{outbox.StatePending}}
				if _, err := admin.New(memstore.NewAdmin(store)).Act(t.Context(), admin.Request{Action: admin.Discard, Filter: filter}); err != nil {
					t.Fatal(err)
				}
				time.Sleep(15 * time.Second)
				troubles := reportedStatus(t, store).Troubles
				lasts := len(troubles) == 1 && troubles[0].Since.Equal(began)
				if discarded == nil && len(troubles) > 0 || discarded != nil && !lasts {
					t.Errorf("troubles %+v", troubles)
				}
			})
		})
	}
}

func TestStalledHandlerShowsInTheStatus(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, finish := memstore.New(memstore.Options{}), make(chan struct{})
		numbers(t, store, 1, "")
		route := handlerRoute("billing", func(ctx context.Context, _ outbox.Message) error {
			contract.ProgressOf(ctx).SetWaiting(true)
			<-finish
			return nil
		})
		_, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{route}})
		defer stop()
		time.Sleep(time.Minute)
		if got := reportedStatus(t, store).Traffic[0].Stalled; !strings.Contains(got, "database connection") {
			t.Errorf("while it waits: %q", got)
		}
		close(finish)
		time.Sleep(15 * time.Second)
		if got := reportedStatus(t, store).Traffic[0].Stalled; got != "" {
			t.Errorf("afterwards: %q", got)
		}
	})
}

// halfBrokenStore gives leases that cannot read, or cannot record results.
type halfBrokenStore struct {
	*memstore.Store
	recording bool
}

func (s halfBrokenStore) Acquire(ctx context.Context, claim storage.Claim) (storage.Lease, error) {
	lease, err := s.Store.Acquire(ctx, claim)
	return halfBrokenLease{lease, s.recording}, err
}

type halfBrokenLease struct {
	storage.Lease
	recording bool
}

func (l halfBrokenLease) Receive(ctx context.Context, limit int) ([]storage.Delivery, error) {
	if !l.recording {
		return nil, errTest
	}
	return l.Lease.Receive(ctx, limit)
}

func (l halfBrokenLease) Settle(context.Context, []storage.Outcome) error { return errTest }

func (l halfBrokenLease) HandBack(context.Context, []storage.Outcome) error { return errTest }

func TestTroubleOfTheStoreSaysWhetherRecordingFailed(t *testing.T) {
	for _, recording := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			store := memstore.New(memstore.Options{Shards: 1})
			numbers(t, store, 1, "")
			route := picky(membroker.New(), func(context.Context, int) error { return nil })
			_, stop := start(t, relay.Config{Store: halfBrokenStore{store, recording}, Routes: []relay.Route{route}})
			defer stop()
			time.Sleep(20 * time.Second)
			if got := reportedStatus(t, store).Troubles; len(got) != 1 || got[0].Recording != recording {
				t.Errorf("recording fails: %t, but the troubles are %+v", recording, got)
			}
		})
	}
}

// fullStore fails the next Acquire while full is set, and then works again.
type fullStore struct {
	*memstore.Store
	full *atomic.Bool
}

const noSharedMemory = `could not resize shared memory segment "/PostgreSQL.1" to 8388608 bytes: No space left on device`

func (s fullStore) Acquire(ctx context.Context, claim storage.Claim) (storage.Lease, error) {
	if s.full.Swap(false) {
		return nil, fmt.Errorf("%w: %s", contract.ErrDiskFull, noSharedMemory)
	}
	return s.Store.Acquire(ctx, claim)
}

func TestAFullDiskStaysInTheStatusAfterOtherWritesSucceed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, broker := fullStore{memstore.New(memstore.Options{Shards: 1}), &atomic.Bool{}}, membroker.New()
		store.full.Store(true)
		numbers(t, store.Store, 1, "")
		_, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{picky(broker, func(context.Context, int) error { return nil })}})
		defer stop()
		findings := func() []admin.Finding {
			s := admin.Status{At: time.Now(), Routes: []admin.RouteStatus{reportedStatus(t, store.Store)}}
			return s.Findings(0)
		}
		time.Sleep(4 * time.Minute)
		got := findings()
		if len(got) != 1 || got[0].Kind != admin.KindDisk || !got[0].Bad {
			t.Fatalf("after 4m: %+v", got)
		}
		if text := got[0].Text; !strings.Contains(text, "4m ago") || !strings.Contains(text, noSharedMemory) {
			t.Errorf("the text lacks the time or the server's words: %s", text)
		}
		time.Sleep(90 * time.Second)
		if got := findings(); len(got) != 0 {
			t.Errorf("after 5m30s: %+v", got)
		}
	})
}

// byTopic gives each topic a destination of its own.
type byTopic struct{ outbox.Publisher }

func (byTopic) Destination(m *outbox.Message) string { return m.Topic }

func TestStatusCountsAllUnavailableDestinations(t *testing.T) {
	for _, destinations := range []int{4, 20, 21, 150} {
		synctest.Test(t, func(t *testing.T) {
			store, route := memstore.New(memstore.Options{}), unavailableRoute()
			route.Topics, route.Publisher = []string{"**"}, byTopic{route.Publisher}
			for i := range destinations {
				enqueue(t, store, outbox.Message{Topic: fmt.Sprint("topic", i)})
			}
			_, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{route}})
			defer stop()
			time.Sleep(2 * time.Minute)
			s := admin.Status{At: time.Now(), Routes: []admin.RouteStatus{reportedStatus(t, store)}}
			if got := s.Findings(0); len(got) == 0 || !strings.HasPrefix(got[0].Title, fmt.Sprint(destinations, " destinations are unavailable")) {
				t.Errorf("with %d destinations: %+v", destinations, got)
			}
		})
	}
}
