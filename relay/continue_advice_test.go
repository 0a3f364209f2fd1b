package relay_test

import (
	"fmt"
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

// The name under which a route is stored may have been freed, and may mean another route now.
func TestAdviceHasTheCurrentNames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New(memstore.Options{})
		route := func(name, from, topic string) relay.Route {
			return relay.Route{Name: name, Continue: from, Topics: []string{topic}, Publisher: &membroker.Publisher{Broker: membroker.New()}}
		}
		_, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{route("a", "", "orders"), route("b", "", "mail")}})
		scheduled := message("k", 1)
		scheduled.NotBefore = time.Now().Add(time.Hour)
		enqueue(t, store, scheduled)
		time.Sleep(time.Second)
		if err := stop(); err != nil {
			t.Error(err)
		}
		_, stop = start(t, relay.Config{Store: store, Routes: []relay.Route{route("former", "a", "mail"), route("heir", "b", "orders")}})
		time.Sleep(5 * time.Minute)
		if err := stop(); err != nil {
			t.Error(err)
		}

		status, err := admin.New(memstore.NewAdmin(store)).Status(t.Context(), admin.StatusOptions{})
		i := slices.IndexFunc(status.Found, func(f admin.Finding) bool { return f.Kind == "dropped" && f.Route == "former" })
		if err != nil || i < 0 {
			t.Fatalf("found %+v, %v", status.Found, err)
		}
		if advice := fmt.Sprint(status.Found[i].Next); !strings.Contains(advice, "replay --route heir ") || !strings.Contains(advice, "discard --route former ") {
			t.Errorf("the advice is %s", advice)
		}
	})
}
