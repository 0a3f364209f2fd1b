package relay_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/relay"
)

// threeRoutes are nine shards on a store with three.
func threeRoutes() (routes []relay.Route) {
	for _, name := range []string{"a", "b", "c"} {
		route := orders(&membroker.Publisher{Broker: membroker.New()})
		route.Name = name
		routes = append(routes, route)
	}
	return routes
}

// want compares the log with what its lines must have, in this order.
func (l *lines) want(t *testing.T, want ...[]string) {
	t.Helper()
	got := l.with("")
	if len(got) != len(want) {
		t.Fatalf("%d lines, want %d:\n%s", len(got), len(want), strings.Join(got, ""))
	}
	for i, texts := range want {
		for _, text := range texts {
			if !strings.Contains(got[i], text) {
				t.Errorf("line %d lacks %q: %s", i+1, text, got[i])
			}
		}
	}
}

// A store that goes away and comes back makes a line when it goes, one a minute, and one
// when it is back, however many shards stand still.
func TestAStoreThatIsAwayMakesOneLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, log := &faultyStore{Store: memstore.New(memstore.Options{Shards: 3})}, &lines{}
		_, stop := start(t, relay.Config{Store: store, Routes: threeRoutes(), Logger: slog.New(slog.NewTextHandler(log, nil))})
		time.Sleep(64900 * time.Millisecond) // just before a renewal, because a lease in memory does not poll
		store.set(errAway)
		time.Sleep(90 * time.Second)
		store.set(nil)
		time.Sleep(2 * time.Minute)
		if err := stop(); err != nil {
			t.Error(err)
		}
		log.want(t,
			[]string{"level=WARN", "lease lost", "shards=9", "away, says the test"},
			[]string{"level=WARN", "cannot get the lease", "shards=9", "down=1m", "away, says the test"},
			[]string{"level=INFO", "all shards work again", "shards=9", "down=1m"})
	})
}

// unconnected is a store that gives no lease while it is away, for want of a connection.
type unconnected struct{ *faultyStore }

func (s unconnected) Acquire(ctx context.Context, claim storage.Claim) (storage.Lease, error) {
	lease, err := s.faultyStore.Acquire(ctx, claim)
	if errors.Is(err, errAway) {
		err = &storage.UnreachableError{Err: errors.New("connection refused, says the test")}
	}
	return lease, err
}

// The first line says that the database cannot be reached, not that leases were lost because
// of that. It comes at once, even if another trouble has just had a line.
func TestADatabaseThatCannotBeReached(t *testing.T) {
	for _, before := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			away, log := &faultyStore{Store: memstore.New(memstore.Options{Shards: 3})}, &lines{}
			_, stop := start(t, relay.Config{Store: unconnected{away}, Routes: threeRoutes(), Logger: slog.New(slog.NewTextHandler(log, nil))})
			time.Sleep(64900 * time.Millisecond) // just before a renewal, because a lease in memory does not poll
			var want [][]string
			if before {
				away.set(errTest)
				time.Sleep(10 * time.Second)
				want = append(want, []string{"level=WARN", "lease lost"})
			}
			away.set(errAway)
			time.Sleep(12 * time.Second)
			want = append(want, []string{"level=WARN", "the database cannot be reached; messages wait, and none is lost", "shards=9", "since=", "connection refused"})
			log.want(t, want...)
			away.set(nil)
			time.Sleep(2 * time.Minute)
			if err := stop(); err != nil {
				t.Error(err)
			}
			log.want(t, append(want, []string{"level=INFO", "the database can be reached again, and delivery continues", "shards=9", "down="})...)
		})
	}
}

// A relay that starts while a dead one's leases run says what it waits for.
func TestTheLeasesOfADeadRelayMakeOneLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, log := memstore.New(memstore.Options{Shards: 3}), &lines{}
		for _, route := range threeRoutes() {
			for shard := range 3 {
				if _, err := store.Acquire(t.Context(), storage.Claim{Route: route.Name, Shard: shard, Owner: "dead", TTL: 30 * time.Second, Topics: route.Topics}); err != nil {
					t.Fatal(err)
				}
			}
		}
		_, stop := start(t, relay.Config{Store: store, Routes: threeRoutes(), Logger: slog.New(slog.NewTextHandler(log, nil))})
		time.Sleep(time.Minute)
		if err := stop(); err != nil {
			t.Error(err)
		}
		log.want(t,
			[]string{"level=INFO", "waiting for another relay's leases", "shards=9"},
			[]string{"level=INFO", "another relay's leases are free", "shards=9", "down=3"})
	})
}

// countless is a store that does not say how many shards it has.
type countless struct{ relay.Store }

func (countless) Shards(context.Context) (int, error) { return 0, errAway }

func TestAStoreWithoutAnAnswerMakesOneLineAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := &lines{}
		_, stop := start(t, relay.Config{Store: countless{memstore.New(memstore.Options{})}, Routes: threeRoutes(), Logger: slog.New(slog.NewTextHandler(log, nil))})
		time.Sleep(150 * time.Second)
		if err := stop(); err != nil {
			t.Error(err)
		}
		if got := log.with("cannot read the outbox tables"); len(got) != 3 || len(log.with("")) != 3 {
			t.Errorf("two and a half minutes make %d lines: %q", len(got), log.with(""))
		}
	})
}

// A shard that has failed for long does not hide that all others fail, too.
func TestASecondTroubleIsToldAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		away, log := &faultyStore{Store: memstore.New(memstore.Options{Shards: 4})}, &lines{}
		store := &oneShardFails{Store: away, shard: 2, acquire: errTest}
		_, stop := start(t, relay.Config{Store: store, Routes: threeRoutes()[:1], Logger: slog.New(slog.NewTextHandler(log, nil))})
		time.Sleep(72 * time.Second) // between two renewals
		away.set(errAway)
		time.Sleep(10 * time.Second)
		if err := stop(); err != nil {
			t.Error(err)
		}
		log.want(t, []string{"cannot get the lease", "shard=2"}, []string{"cannot get the lease", "shard=2", "down=1m"},
			[]string{"lease lost", "shards=4", "away, says the test"}, []string{"could not deregister"})
	})
}

// The leases are lost, and then each shard stands still for a reason of its own. The log does not
// say that they work again.
func TestShardsThatStayStoppedDoNotWorkAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, log := &faultyStore{Store: memstore.New(memstore.Options{Shards: 3})}, &lines{}
		_, stop := start(t, relay.Config{Store: store, Routes: threeRoutes(), Logger: slog.New(slog.NewTextHandler(log, nil))})
		time.Sleep(time.Second)
		store.set(errAway)
		time.Sleep(10 * time.Second)
		store.set(&storage.ShardError{Err: errAway})
		time.Sleep(2 * time.Minute)
		if said := log.with("work again"); len(said) > 0 || len(log.with("lease lost")) == 0 {
			t.Errorf("the log says %q", log.with(""))
		}
		_ = stop()
	})
}
