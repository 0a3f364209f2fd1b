package relay_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/relay"
)

// deployed is a relay that runs until the test ends, unless it is stopped.
type deployed struct {
	*relay.Relay
	log  *logFixture
	stop func()
}

// deployRoutes starts a relay, and gives it the time to do its work.
func deployRoutes(t *testing.T, store relay.Store, routes ...relay.Route) deployed {
	log := &logFixture{}
	r, stop := start(t, relay.Config{Store: store, Logger: log.logger(), Routes: routes})
	d := deployed{r, log, sync.OnceFunc(func() { _ = stop() })}
	t.Cleanup(d.stop)
	time.Sleep(5 * time.Second)
	return d
}

func deployHandlers(t *testing.T, store relay.Store, names string) deployed {
	return deployRoutes(t, store, handlersNamed(names)...)
}

// expect checks what the route has sent, and whether it waits for one of the two options.
func (d deployed) expect(t *testing.T, name string, sent uint64, waits bool) {
	t.Helper()
	routes := d.Stats().Routes
	s := routes[slices.IndexFunc(routes, func(s relay.RouteStats) bool { return s.Name == name })]
	if s.Sent != sent || namesBothOptions(s.Stalled) != waits || !s.Begun {
		t.Errorf("%s has sent %d, begun: %t, stalled: %q; want %d, waiting: %t", name, s.Sent, s.Begun, s.Stalled, sent, waits)
	}
}

func namesBothOptions(text string) bool {
	return strings.Contains(text, "continue: billing") && strings.Contains(text, "start: beginning")
}

func storeWithThreeOrders(t *testing.T) *memstore.Store {
	store := memstore.New(memstore.Options{})
	numbers(t, store, 3, "a", "b", "c")
	return store
}

func TestNewHandlerWaitsIfItMayBeRenamed(t *testing.T) {
	for name, tc := range map[string]struct {
		stopped, running []string
		deployed         string
		sent             uint64
		waits            bool
	}{
		"renamed after a stop":         {stopped: []string{"billing"}, deployed: "invoices", waits: true},
		"renamed while the old runs":   {running: []string{"billing"}, deployed: "invoices", waits: true},
		"renamed beside another":       {running: []string{"billing mail"}, deployed: "invoices mail", waits: true},
		"stopped and renamed beside":   {stopped: []string{"billing mail"}, deployed: "invoices mail", waits: true},
		"restarted beside a new one":   {running: []string{"billing", "invoices audit!"}, deployed: "invoices audit!", waits: true},
		"given continue afterwards":    {stopped: []string{"billing", "invoices"}, deployed: "invoices<billing"},
		"a misspelled continue":        {stopped: []string{"billing"}, deployed: "invoices<biling", waits: true},
		"a corrected continue":         {stopped: []string{"billing", "invoices<biling"}, deployed: "invoices<billing"},
		"continue in a new database":   {deployed: "invoices<billing", sent: 3},
		"given start afterwards":       {stopped: []string{"billing"}, running: []string{"invoices"}, deployed: "invoices!", sent: 3},
		"the old one returns":          {stopped: []string{"billing", "invoices"}, deployed: "billing invoices", sent: 3},
		"added to the only worker":     {running: []string{"billing"}, deployed: "billing invoices", sent: 3},
		"added to another application": {running: []string{"billing", "mail!"}, deployed: "mail invoices", sent: 3},
		"added to a stopped one":       {stopped: []string{"mail"}, running: []string{"billing!"}, deployed: "mail invoices", sent: 3},
		"added beside a rename":        {running: []string{"billing"}, deployed: "charges<billing invoices", sent: 3},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := storeWithThreeOrders(t)
				for _, names := range tc.stopped {
					deployHandlers(t, store, names).stop()
				}
				for _, names := range tc.running {
					deployHandlers(t, store, names)
				}
				d := deployHandlers(t, store, tc.deployed)
				d.expect(t, "invoices", tc.sent, tc.waits)
				if text := d.log.String(); namesBothOptions(text) != tc.waits {
					t.Errorf("the log:\n%s", text)
				}
			})
		})
	}
}

// Nothing may advise to remove the old name: its position and its unsent messages are what continue takes over.
func TestRenameWithoutContinueRepeatsAndLosesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := storeWithThreeOrders(t)
		problems := func() string {
			status, err := admin.New(memstore.NewAdmin(store)).Status(t.Context(), admin.StatusOptions{})
			if err != nil {
				t.Fatal(err)
			}
			return fmt.Sprint(slices.DeleteFunc(status.Findings(0), func(f admin.Finding) bool { return !f.Bad }))
		}
		old := deployHandlers(t, store, "billing mail")
		mistaken := deployHandlers(t, store, "invoices mail")
		if text := problems(); !namesBothOptions(text) {
			t.Errorf("beside the old worker, status finds %s", text)
		}
		old.stop()
		enqueue(t, store, message("a", 4))
		time.Sleep(10 * time.Minute)
		mistaken.expect(t, "mail", 1, false)
		mistaken.expect(t, "invoices", 0, true)
		if text := problems(); !namesBothOptions(text) || strings.Contains(text+mistaken.log.String(), "route remove") {
			t.Errorf("status finds %s, and the log has:\n%s", text, mistaken.log)
		}

		corrected := deployHandlers(t, store, "invoices<billing mail")
		mistaken.stop()
		time.Sleep(time.Minute)
		corrected.expect(t, "invoices", 1, false)
		if text := problems(); text != "[]" {
			t.Errorf("in the end, status finds %s", text)
		}
	})
}

func TestHandlerStillWaitsAfterTheOldOneWasRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := storeWithThreeOrders(t)
		deployHandlers(t, store, "billing").stop()
		deployHandlers(t, store, "invoices").stop()
		if _, err := admin.New(memstore.NewAdmin(store)).RemoveRoute(t.Context(), "billing", false, "", ""); err != nil {
			t.Fatal(err)
		}
		deployHandlers(t, store, "invoices").expect(t, "invoices", 0, true)
	})
}

func TestWaitingHandlerJoinsOnceAnotherWorkerHasBegunIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := storeWithThreeOrders(t)
		deployHandlers(t, store, "billing")
		waiting := deployHandlers(t, store, "invoices")
		deployHandlers(t, store, "invoices!").stop()
		enqueue(t, store, message("a", 4))
		time.Sleep(time.Minute)
		waiting.expect(t, "invoices", 1, false)
	})
}

func TestSingleRunFailsForAWaitingHandler(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := storeWithThreeOrders(t)
		deployHandlers(t, store, "billing mail").stop()
		enqueue(t, store, message("a", 4))
		result, took, err := runOnce(t, store, handlersNamed("invoices mail")...)
		if result.Sent != 1 || result.More || took > time.Second || !namesBothOptions(fmt.Sprint(err)) {
			t.Errorf("after %v: %+v, %v", took, result, err)
		}
	})
}

// storeWithFailingCount cannot tell which routes have read a topic, until it works.
type storeWithFailingCount struct {
	*memstore.Store
	works *atomic.Bool
}

func (s storeWithFailingCount) Before(ctx context.Context, route string, topics []string) ([]storage.Predecessor, error) {
	if !s.works.Load() {
		return nil, errAway
	}
	return s.Store.Before(ctx, route, topics)
}

func TestNewHandlerDoesNotBeginUnchecked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := storeWithFailingCount{storeWithThreeOrders(t), new(atomic.Bool)}
		deployHandlers(t, store.Store, "billing mail").stop()
		enqueue(t, store.Store, message("a", 4))
		d := deployHandlers(t, store, "invoices mail")
		time.Sleep(time.Minute)
		d.expect(t, "mail", 1, false)
		if s := d.Stats().Routes[0]; s.Begun || s.Sent > 0 {
			t.Errorf("begun: %t, sent %d", s.Begun, s.Sent)
		}
		store.works.Store(true)
		time.Sleep(time.Minute)
		d.expect(t, "invoices", 0, true)
	})
}

// withQuery is a webhook whose URL has a query.
type withQuery struct{ *membroker.Publisher }

func (withQuery) OmitsQuery() bool { return true }

func TestNewRouteWaitsOnlyIfItsDestinationIsTheOldOnes(t *testing.T) {
	for _, tc := range []struct {
		old, new        string
		hasQuery, waits bool
	}{
		{old: "sqs://orders", new: "sqs://orders", waits: true},
		{old: "amqp://[redacted]@host/orders", new: "amqp://[redacted]@host/orders", waits: true},
		{old: "https://host/hook", new: "https://host/hook", waits: true},
		{old: "https://host/hook", new: "https://host/hook", hasQuery: true},
		{old: "https://host/[redacted]", new: "https://host/[redacted]"},
		{old: "kafka:///orders", new: "kafka:///orders"},
		{old: "sqs://orders", new: "sqs://audit"},
		{old: "sqs://orders"},
		{new: "sqs://orders"},
		{},
	} {
		t.Run(fmt.Sprint(tc), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store, publisher := storeWithThreeOrders(t), &membroker.Publisher{Broker: membroker.New()}
				route := relay.Route{Name: "billing", Topics: []string{"orders"}, To: tc.old, Publisher: publisher}
				deployRoutes(t, store, route).stop()
				route.Name, route.To = "invoices", tc.new
				if tc.hasQuery {
					route.Publisher = withQuery{publisher}
				}
				sent := uint64(3)
				if tc.waits {
					sent = 0
				}
				deployRoutes(t, store, route).expect(t, "invoices", sent, tc.waits)
			})
		})
	}
}
