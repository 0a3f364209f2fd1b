package admin_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/admin"
)

func TestLongCallExplainsOldMessagesOnlyIfEachShardsRelayReports(t *testing.T) {
	now := time.Date(2026, 11, 30, 3, 0, 0, 0, time.UTC)
	const relayClock = `"at": "2026-11-30T09:00:00Z"`
	for name, c := range map[string]struct {
		owner, calls string // of the second shard
		isLate       bool
	}{
		"it has nothing to do":     {"b", `{"shards": [1]}`, false},
		"its messages wait a bit":  {"b", `{"shards": [1], "delayed_since": "2026-11-30T08:59:30Z"}`, false},
		"its messages wait long":   {"b", `{"shards": [1], "delayed_since": "2026-11-30T08:58:30Z"}`, true},
		"it gives the shard up":    {"b", `{}`, true},
		"it reports no calls":      {"b", `null`, true},
		"the shard has no relay":   {"", `{"shards": [1]}`, true},
		"its relay has no reports": {"c", `{"shards": [1]}`, true},
	} {
		s := admin.Status{At: now, Routes: []admin.RouteStatus{{
			Name: "billing", Pending: 2, OldestPending: now.Add(-5 * time.Minute),
			Shards: []admin.ShardStatus{{Owner: "a"}, {Shard: 1, Owner: c.owner}},
		}}}
		for owner, calls := range map[string]string{"a": `{"shards": [0], "long_at": "2026-11-30T08:59:58Z", "timeout": 600000000000}`, "b": c.calls} {
			s.AddReport(owner, now, fmt.Appendf(nil, `{%s, "traffic": [{"route": "billing", "calls": %s}]}`, relayClock, calls))
		}
		if found := s.Findings(0); (len(found) > 0) != c.isLate {
			t.Errorf("%s: found %+v", name, found)
		}
	}
}
