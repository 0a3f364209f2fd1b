package admin_test

import (
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/admin"
)

func TestRelaysThatDisagree(t *testing.T) {
	now := time.Date(2026, 11, 30, 3, 0, 0, 0, time.UTC)
	const to = "redis://shop@a/0?stream=orders"
	for name, c := range map[string]struct {
		second admin.ShardStatus // of relay-2
		report string            // the destination in its report
		joined time.Duration     // how long ago
		want   string
	}{
		"the same":         {second: admin.ShardStatus{Owner: "relay-2", To: to, OnFailure: "hold"}, joined: time.Hour},
		"not known":        {second: admin.ShardStatus{Owner: "relay-2"}, joined: time.Hour},
		"stopped":          {second: admin.ShardStatus{To: "stdout:", OnFailure: "release"}, joined: time.Hour},
		"login and tuning": {second: admin.ShardStatus{Owner: "relay-2", To: "redis://[redacted]@a/0?maxlen=9&stream=orders"}, joined: time.Hour},
		"a rollout": {second: admin.ShardStatus{Owner: "relay-2", To: "redis://a/0?stream=mail"}, joined: 9 * time.Minute,
			want: "note: its relays have had different destinations for 9m. Each destination gets only a part of the messages, so you may have to replay the others afterwards. Now relay-1 sends to " + to + ", relay-2 sends to redis://a/0?stream=mail"},
		"without a shard": {report: "sqs://orders", joined: 11 * time.Minute, want: "bad: its relays have had different destinations for 11m"},
		"on_failure": {second: admin.ShardStatus{Owner: "relay-2", OnFailure: "release"}, joined: 48 * time.Hour,
			want: "bad: its relays have had a different on_failure for 2h. Later messages can overtake a failed message that should block its key. Now relay-1 has hold, relay-2 has release"},
	} {
		s := admin.Status{At: now,
			Relays: []admin.RelayStatus{{Owner: "relay-1", JoinedAt: now.Add(-2 * time.Hour)}, {Owner: "relay-2", JoinedAt: now.Add(-c.joined)}},
			Routes: []admin.RouteStatus{{Name: "orders", Traffic: []admin.RelayTraffic{{Relay: "relay-2", To: c.report}},
				Shards: []admin.ShardStatus{{Owner: "relay-1", To: to, OnFailure: "hold"}, c.second}}},
		}
		got := ""
		for _, f := range s.Findings(0) {
			got += map[bool]string{false: "note: ", true: "bad: "}[f.Bad] + f.Text
		}
		if !strings.HasPrefix(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
