package relay_test

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/relay"
)

// A route that gets another name begins anew, and says what it sends again; or it
// goes on where the other one stood, and sends nothing again.
func TestARouteGetsAnotherName(t *testing.T) {
	for name, tc := range map[string]struct {
		edit     func(*relay.Route)
		arrive   int
		log, not string
	}{
		"without a word":  {func(*relay.Route) {}, 61, "messages=30 fix=\"to continue from the position of default", ""},
		"start now":       {func(r *relay.Route) { r.Start = relay.StartNow }, 31, "", "sends again"},
		"it continues":    {func(r *relay.Route) { r.Continue = "default" }, 31, "continues from the old name's position", "sends again"},
		"it only prints":  {func(r *relay.Route) { r.To = "stdout:" }, 61, "", "continue"},
		"it has its name": {func(r *relay.Route) { r.Name = "default" }, 31, "", "sends again"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store, broker, log := memstore.New(memstore.Options{}), membroker.New(), &lines{}
				route := relay.Route{Name: "default", Topics: []string{"**"}, Publisher: &membroker.Publisher{Broker: broker}}
				_, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{route}})
				numbers(t, store, 30, "a", "b", "c")
				time.Sleep(time.Second)
				began := make(chan func() error)
				go func() { // while the relay of before still runs
					second := route
					second.Name, second.Topics = "orders", []string{"orders"}
					tc.edit(&second)
					_, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{second}, Logger: slog.New(slog.NewTextHandler(log, nil))})
					began <- stop
				}()
				stopSecond := <-began
				time.Sleep(3 * time.Second)
				if err := stop(); err != nil {
					t.Error(err)
				}
				time.Sleep(3 * time.Second)
				enqueue(t, store, message("d", 1))
				time.Sleep(3 * time.Second)
				if err := stopSecond(); err != nil {
					t.Error(err)
				}
				if n := len(broker.Messages("orders")); n != tc.arrive {
					t.Errorf("%d messages arrived, want %d", n, tc.arrive)
				}
				if text := strings.Join(log.with(""), ""); !strings.Contains(text, tc.log) || tc.not != "" && strings.Contains(text, tc.not) {
					t.Errorf("log: %s", text)
				}
			})
		})
	}
	if _, err := relay.New(relay.Config{Store: memstore.New(memstore.Options{}), Routes: []relay.Route{
		{Name: "a", Topics: []string{"**"}, Publisher: &membroker.Publisher{}}, {Name: "b", Continue: "a", Topics: []string{"**"}, Publisher: &membroker.Publisher{}},
	}}); err == nil || !strings.Contains(err.Error(), "cannot continue") {
		t.Errorf("a route that is there itself: %v", err)
	}
}

// Relays with the old and the new name divide the shards, and take over from each other.
func TestBothNamesOfARouteWorkTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, broker := memstore.New(memstore.Options{}), membroker.New()
		old := relay.Route{Name: "old", Topics: []string{"**"}, Publisher: &membroker.Publisher{Broker: broker}}
		renamed := old
		renamed.Name, renamed.Continue = "new", "old"
		stopLast := func() error { return nil }
		for i, route := range []relay.Route{old, renamed, old, renamed} {
			r, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{route}})
			numbers(t, store, 10, "a", "b", "c")
			time.Sleep(10 * time.Second)
			if stats := r.Stats().Routes[0]; stats.ShardsHeld == 0 || stats.Name != route.Name {
				t.Errorf("relay %d is %s with %d shards", i, stats.Name, stats.ShardsHeld)
			}
			if err := stopLast(); err != nil {
				t.Error(err)
			}
			stopLast = stop
		}
		if n := len(broker.Messages("orders")); n != 40 {
			t.Errorf("%d messages arrived, want 40", n)
		}
		if err := stopLast(); err != nil {
			t.Error(err)
		}

		renamed.Continue = ""
		both, err := relay.New(relay.Config{Store: store, Routes: []relay.Route{renamed, old}})
		if err == nil {
			err = both.Run(t.Context())
		}
		if err == nil || !strings.Contains(err.Error(), "postrider route remove old") {
			t.Errorf("a relay with both names: %v", err)
		}
	})
}

// The store keeps the pause under the route's first name.
func TestARenamedRouteIsPausedAndResumed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, broker := memstore.New(memstore.Options{Shards: 1}), membroker.New()
		operator := admin.New(memstore.NewAdmin(store))
		route := relay.Route{Name: "old", Topics: []string{"**"}, Publisher: &membroker.Publisher{Broker: broker}}
		if _, _, err := runOnce(t, store, route); err != nil {
			t.Fatal(err)
		}
		route.Name, route.Continue = "new", "old"
		r, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{route}})
		defer stop()
		time.Sleep(time.Second)

		if _, err := operator.Pause(t.Context(), "new", "", ""); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Second)
		numbers(t, store, 3, "k")
		time.Sleep(time.Minute)
		if s, n := r.Stats().Routes[0], len(broker.Messages("orders")); !s.Paused || s.ShardsHeld > 0 || n > 0 {
			t.Errorf("paused: %t, with %d shards; %d messages arrived", s.Paused, s.ShardsHeld, n)
		}
		if got, _, err := runOnce(t, store, route); err != nil || got.Sent > 0 || !slices.Equal(got.Paused, []string{"new"}) {
			t.Errorf("a single run returns %+v, %v", got, err)
		}

		if _, err := operator.Resume(t.Context(), "new", "", ""); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Second)
		if s, got := r.Stats().Routes[0], payloads(broker.Messages("orders")); s.Paused || !slices.Equal(got, []string{"1", "2", "3"}) {
			t.Errorf("after the resume, paused: %t; arrived %q", s.Paused, got)
		}
	})
}

// As two names of one route, each of the two destinations would get only some of the messages.
func TestOnlyOneRouteContinuesAName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New(memstore.Options{})
		route := relay.Route{Name: "search", Continue: "default", Topics: []string{"**"}, Publisher: &membroker.Publisher{Broker: membroker.New()}}
		_, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{route}})
		time.Sleep(time.Second)
		if err := stop(); err != nil {
			t.Error(err)
		}

		route.Name = "billing"
		second, err := relay.New(relay.Config{Store: store, Routes: []relay.Route{route}})
		if err == nil {
			_, err = second.RunOnce(t.Context())
		}
		if err == nil || !strings.Contains(err.Error(), `"billing" cannot continue "default"`) || !strings.Contains(err.Error(), "set continue: search") {
			t.Errorf("the second relay: %v", err)
		}
	})
}
