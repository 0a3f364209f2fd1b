package telemetry_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/metrics"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/telemetry"
)

func TestStoreCollector(t *testing.T) {
	now := time.Unix(1_700_000_000, 0)
	status := admin.Status{At: now, Unrouted: []admin.Unrouted{{Topic: "x", Messages: 2}, {Topic: "y", Messages: 3}}, Routes: []admin.RouteStatus{
		{Name: "orders", Pending: 12, OldestPending: now.Add(-90 * time.Second), Parked: []admin.StateCount{{State: outbox.StateFailed, Count: 4, Oldest: now.Add(-time.Hour)}},
			Troubles: []storage.Trouble{{Class: "unavailable", Since: now.Add(-time.Minute)}, {Class: "unavailable", Relay: "other", Since: now.Add(-2 * time.Minute)}}},
		{Name: "bad \xff name", Paused: true, Orphaned: true, OldestPending: now.Add(time.Hour)}, // a clock that was set back
		{Name: "old", Orphaned: true},
	}}
	c := telemetry.NewStoreCollector(telemetry.StoreConfig{Status: func(context.Context, admin.StatusOptions) (admin.Status, error) { return status, nil }})
	if problems, err := testutil.CollectAndLint(c); err != nil || len(problems) > 0 {
		t.Errorf("lint: %v, %v", problems, err)
	}
	err := testutil.CollectAndCompare(c, strings.NewReader(`
# HELP postrider_oldest_pending_age_seconds Age of the oldest pending message; 0 if there is none. It ignores retrying and blocked messages.
# TYPE postrider_oldest_pending_age_seconds gauge
postrider_oldest_pending_age_seconds{route="bad � name"} 0
postrider_oldest_pending_age_seconds{route="old"} 0
postrider_oldest_pending_age_seconds{route="orders"} 90
# HELP postrider_oldest_parked_age_seconds Time since the oldest message in the state was enqueued; absent if there is none.
# TYPE postrider_oldest_parked_age_seconds gauge
postrider_oldest_parked_age_seconds{route="orders",state="failed"} 3600
# HELP postrider_route_orphaned 1 if no relay serves the route and it is not paused.
# TYPE postrider_route_orphaned gauge
postrider_route_orphaned{route="bad � name"} 0
postrider_route_orphaned{route="old"} 1
postrider_route_orphaned{route="orders"} 0
# HELP postrider_trouble_seconds Duration of ongoing errors by class: unavailable, retryable or permanent (destination), or store (database); absent without errors.
# TYPE postrider_trouble_seconds gauge
postrider_trouble_seconds{class="unavailable",route="orders"} 120
# HELP postrider_unrouted_messages Stored messages that no route has sent or will send.
# TYPE postrider_unrouted_messages gauge
postrider_unrouted_messages 5
# HELP postrider_store_up 1 if the last status query to the database succeeded.
# TYPE postrider_store_up gauge
postrider_store_up 1
`), "postrider_oldest_pending_age_seconds", "postrider_oldest_parked_age_seconds", "postrider_route_orphaned", "postrider_trouble_seconds", "postrider_unrouted_messages", "postrider_store_up")
	if err != nil {
		t.Error(err)
	}
}

// A figure that the database could not tell in time is absent: 0 would end an alert.
func TestUnknownFiguresAreAbsent(t *testing.T) {
	route := admin.RouteStatus{Name: "orders", Pending: 7}
	for _, unknown := range [][]admin.Figure{nil, {admin.FigureParked, admin.FigureOldestPending, admin.FigureUnrouted, admin.FigureStored}} {
		got := gather(t, telemetry.NewStoreCollector(telemetry.StoreConfig{Status: func(context.Context, admin.StatusOptions) (admin.Status, error) {
			return admin.Status{Routes: []admin.RouteStatus{route}, Unknown: unknown}, nil
		}}))
		if got["postrider_store_up"] != 1 || got["postrider_pending_messages"] != 7 || got["postrider_unknown_figures"] != float64(len(unknown)) {
			t.Errorf("unknown %v: %v", unknown, got)
		}
		for _, name := range []string{"postrider_backlog_messages", "postrider_held_messages", "postrider_parked_messages", "postrider_oldest_pending_age_seconds", "postrider_unrouted_messages", "postrider_oldest_stored_age_seconds"} {
			if _, there := got[name]; there != (unknown == nil) {
				t.Errorf("unknown %v: %s is there: %v", unknown, name, there)
			}
		}
	}
}

// A scrape asks seldom, waits no longer than the time-out, and goes on without the
// figures when the database does not answer.
func TestScrapesSpareTheDatabase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		asked, hang, takes := 0, false, time.Duration(0)
		c := telemetry.NewStoreCollector(telemetry.StoreConfig{Status: func(ctx context.Context, o admin.StatusOptions) (admin.Status, error) {
			asked++
			if o.CountUpTo != 10_000 {
				t.Errorf("counts up to %d", o.CountUpTo)
			}
			if hang {
				<-ctx.Done()
				return admin.Status{}, ctx.Err()
			}
			time.Sleep(takes)
			return admin.Status{}, nil
		}})
		scrape := func(up float64) time.Duration {
			t.Helper()
			start := time.Now()
			if got := gather(t, c)["postrider_store_up"]; got != up {
				t.Errorf("up is %v, want %v", got, up)
			}
			return time.Since(start)
		}
		for range 100 {
			scrape(1)
		}
		if asked != 1 {
			t.Errorf("asked %d times", asked)
		}
		time.Sleep(6 * time.Second)
		takes = time.Second
		scrape(1)
		time.Sleep(9 * time.Second) // an answer that took a second is used for ten
		scrape(1)
		if asked != 2 {
			t.Errorf("asked %d times, want 2", asked)
		}
		time.Sleep(2 * time.Second)
		hang = true
		if took := scrape(0); took != 2*time.Second {
			t.Errorf("a scrape took %v", took)
		}
		if took := scrape(0); took != 0 {
			t.Errorf("the next scrape took %v", took)
		}
		time.Sleep(time.Minute)
		hang, takes = false, 0
		scrape(1)
	})
}

func gather(t *testing.T, c prometheus.Collector) map[string]float64 {
	t.Helper()
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(c)
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]float64{}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			name := f.GetName()
			for _, l := range m.GetLabel() {
				if l.GetName() == "result" {
					name += " " + l.GetValue()
				}
			}
			got[name] = m.GetGauge().GetValue() + m.GetCounter().GetValue() + float64(m.GetHistogram().GetSampleCount())
		}
	}
	return got
}

type broker struct{ results []outbox.Result }

func (b broker) Publish(context.Context, []outbox.Message) []outbox.Result { return b.results }

func TestTimings(t *testing.T) {
	timings := metrics.NewTimings()
	if problems, err := testutil.CollectAndLint(timings); err != nil || len(problems) > 0 {
		t.Errorf("lint: %v, %v", problems, err)
	}
	fail := errors.New("no")
	b := broker{[]outbox.Result{{}, {Err: fail}, {Err: outbox.Unavailable(fail)}, {Err: outbox.Permanent(fail)}, {}, {}}}
	now := time.Now()
	p := timings.Publisher("r", b)
	if got := p.Publish(t.Context(), []outbox.Message{{CreatedAt: now}, {}, {}, {}, {CreatedAt: now, NotBefore: now}, {CreatedAt: now, Replay: 3}}); len(got) != 6 || got[1].Err == nil {
		t.Errorf("results %v", got)
	}
	got := gather(t, timings)
	for name, want := range map[string]float64{
		"postrider_publish_duration_seconds": 1, "postrider_delivery_duration_seconds": 1, "postrider_publish_results_total sent": 3,
		"postrider_publish_results_total retryable": 1, "postrider_publish_results_total unavailable": 1, "postrider_publish_results_total permanent": 1,
	} {
		if got[name] != want {
			t.Errorf("%s is %v, want %v", name, got[name], want)
		}
	}
}

func TestSettlesAreTimed(t *testing.T) {
	timings, outer := metrics.NewTimings(), memstore.New(memstore.Options{Shards: 1})
	store := timings.Store(outer)
	tx := outer.Begin()
	if err := outbox.NewWriter(outer).Enqueue(t.Context(), tx, outbox.Message{Topic: "t"}); err != nil {
		t.Fatal(err)
	}
	if err := tx.Commit(); err != nil {
		t.Fatal(err)
	}
	lease, err := store.Acquire(t.Context(), storage.Claim{Route: "r", Owner: "o", TTL: time.Minute, Topics: []string{"**"}})
	if err != nil {
		t.Fatal(err)
	}
	got, err := lease.Receive(t.Context(), 1)
	if err != nil {
		t.Fatal(err)
	}
	for _, outcomes := range [][]storage.Outcome{nil, {{Delivery: got[0], State: outbox.StateSent}}} {
		if err := lease.Settle(t.Context(), outcomes); err != nil {
			t.Fatal(err)
		}
	}
	if n := gather(t, timings)["postrider_settle_duration_seconds"]; n != 1 {
		t.Errorf("%v settles, want 1: renewing a lease is none", n)
	}
}
