package telemetry_test

import (
	"context"
	"fmt"
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/telemetry"
)

// problemsOf returns the values of postrider_problems by "kind level route".
func problemsOf(t *testing.T, c prometheus.Collector) map[string]float64 {
	t.Helper()
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(c)
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]float64{}
	for _, family := range families {
		if family.GetName() != "postrider_problems" {
			continue
		}
		for _, m := range family.GetMetric() {
			labels := m.GetLabel()
			got[labels[0].GetValue()+" "+labels[1].GetValue()+" "+labels[2].GetValue()] = m.GetGauge().GetValue()
		}
	}
	return got
}

func collectorOf(status func() admin.Status) prometheus.Collector {
	return telemetry.NewStoreCollector(telemetry.StoreConfig{Status: func(context.Context, admin.StatusOptions) (admin.Status, error) { return status(), nil }})
}

// The collector may be given a store's own Status, which has no Backlog.
func TestBacklogIncludesRetryingAndBlockedMessages(t *testing.T) {
	route := admin.RouteStatus{Name: "orders", Pending: 7, Parked: []admin.StateCount{
		{State: outbox.StateRetrying, Count: 20}, {State: outbox.StateBlocked, Count: 300}, {State: outbox.StateFailed, Count: 4000},
	}}
	got := gather(t, collectorOf(func() admin.Status { return admin.Status{Routes: []admin.RouteStatus{route}} }))
	if got["postrider_backlog_messages"] != 327 || got["postrider_pending_messages"] != 7 {
		t.Errorf("got %v", got)
	}
}

func TestUnroutedTopicsShareOneSeries(t *testing.T) {
	var status admin.Status
	for i := range 100 {
		status.Unrouted = append(status.Unrouted, admin.Unrouted{Topic: fmt.Sprint("topic", i), Messages: 1})
	}
	got := problemsOf(t, collectorOf(func() admin.Status { return status }))
	if want := map[string]float64{"unrouted error ": 100, "unknown error ": 0}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestDrainingBacklogIsLateAndNoError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		c := collectorOf(func() admin.Status {
			sent := 100 * int64(time.Since(start).Seconds())
			route := admin.RouteStatus{Name: "orders"}
			route.Add(admin.ShardStatus{Owner: "relay", Position: sent, Tail: 9000, LeaseUntil: time.Now().Add(time.Minute)})
			route.Pending, route.OldestPending = 9000-sent, time.Now().Add(-time.Hour)
			route.Traffic = []admin.RelayTraffic{{Relay: "relay", Rate: 100}}
			return admin.Status{At: time.Now(), Shards: 1, Routes: []admin.RouteStatus{route}}
		})
		if got := problemsOf(t, c); got["stuck error orders"] != 1 {
			t.Errorf("without a trend: %v", got)
		}
		time.Sleep(15 * time.Second)
		if got := problemsOf(t, c); got["stuck late orders"] != 1 || got["stuck error orders"] != 0 {
			t.Errorf("with a trend: %v", got)
		}
	})
}
