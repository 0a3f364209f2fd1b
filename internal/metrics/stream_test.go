package metrics_test

import (
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/postrider/postrider/internal/metrics"
)

func TestStreamCollector(t *testing.T) {
	stats := metrics.StreamStats{State: "streaming", Streaming: true, Retained: 4096, Limit: 1 << 20, Begun: 3, Lost: 2, GivenUp: 1}
	c := metrics.NewStreamCollector(metrics.StreamConfig{
		States: []string{"standby", "streaming"}, Stats: func() metrics.StreamStats { return stats },
	})
	if problems, err := testutil.CollectAndLint(c); err != nil || len(problems) > 0 {
		t.Errorf("lint: %v, %v", problems, err)
	}
	compare := func(text string, names ...string) {
		t.Helper()
		if err := testutil.CollectAndCompare(c, strings.NewReader(text), names...); err != nil {
			t.Error(err)
		}
	}
	compare(`
# HELP postrider_wal_streaming 1 while this relay streams messages from the write-ahead log; 0 while it only polls.
# TYPE postrider_wal_streaming gauge
postrider_wal_streaming 1
# HELP postrider_wal_state 1 for the current state of this relay's stream: streaming, behind, standby, waiting or refused (the server or role does not allow streaming, so the relay polls).
# TYPE postrider_wal_state gauge
postrider_wal_state{state="standby"} 0
postrider_wal_state{state="streaming"} 1
# HELP postrider_wal_retained_bytes Bytes of write-ahead log that the replication slot retains; absent without a slot.
# TYPE postrider_wal_retained_bytes gauge
postrider_wal_retained_bytes 4096
# HELP postrider_wal_retained_limit_bytes Bytes of write-ahead log above which the relay drops the slot.
# TYPE postrider_wal_retained_limit_bytes gauge
postrider_wal_retained_limit_bytes 1.048576e+06
# HELP postrider_wal_begun_total Times that this relay started streaming.
# TYPE postrider_wal_begun_total counter
postrider_wal_begun_total 3
# HELP postrider_wal_lost_total Times that this relay fell back from streaming to polling.
# TYPE postrider_wal_lost_total counter
postrider_wal_lost_total 2
# HELP postrider_wal_given_up_total Times that this relay dropped the slot because it retained too much write-ahead log.
# TYPE postrider_wal_given_up_total counter
postrider_wal_given_up_total 1
`)
	stats = metrics.StreamStats{State: "standby", Retained: -1}
	compare(`
# HELP postrider_wal_streaming 1 while this relay streams messages from the write-ahead log; 0 while it only polls.
# TYPE postrider_wal_streaming gauge
postrider_wal_streaming 0
# HELP postrider_wal_state 1 for the current state of this relay's stream: streaming, behind, standby, waiting or refused (the server or role does not allow streaming, so the relay polls).
# TYPE postrider_wal_state gauge
postrider_wal_state{state="standby"} 1
postrider_wal_state{state="streaming"} 0
`, "postrider_wal_streaming", "postrider_wal_state", "postrider_wal_retained_bytes")
}
