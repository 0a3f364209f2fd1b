package telemetry_test

import (
	"testing"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/telemetry"
)

func TestTimerMetrics(t *testing.T) {
	now := time.Now()
	got := gather(t, collectorOf(func() admin.Status {
		return admin.Status{At: now, Timers: admin.TimerStatus{Waiting: 5, Overdue: 2, OverdueSince: now.Add(-90 * time.Second)}}
	}))
	if got["postrider_waiting_timers"] != 5 || got["postrider_overdue_timer_age_seconds"] != 90 {
		t.Errorf("got %v", got)
	}
	got = gather(t, telemetry.NewCollector(func() relay.Stats { return relay.Stats{Timers: relay.TimerStats{Fired: 7}} }))
	if got["postrider_fired_timers_total"] != 7 {
		t.Errorf("got %v", got)
	}
}

func TestUnreadTimersHaveNoMetrics(t *testing.T) {
	for _, status := range []admin.Status{{Timers: admin.TimerStatus{Denied: true}}, {Unknown: []admin.Figure{admin.FigureTimers}}} {
		if n, present := gather(t, collectorOf(func() admin.Status { return status }))["postrider_waiting_timers"]; present {
			t.Errorf("%+v: got %v", status, n)
		}
	}
}
