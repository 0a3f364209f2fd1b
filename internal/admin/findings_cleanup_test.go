package admin

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestARouteWithoutARelayThatStopsAllCleanup(t *testing.T) {
	hourAgo := noon.Add(-time.Hour)
	for name, c := range map[string]struct {
		dropped, served RouteStatus
		isBad           bool
	}{
		"it has kept all messages":  {dropped: RouteStatus{RetentionSent: "keep"}, isBad: true},
		"so has a paused one":       {dropped: RouteStatus{RetentionSent: "keep", Paused: true, PausedAt: hourAgo}, isBad: true},
		"a paused one has messages": {dropped: RouteStatus{Paused: true, PausedAt: hourAgo, Pending: 1, OldestPending: hourAgo}, isBad: true},
		"a longer time":             {dropped: RouteStatus{RetentionSent: "168h0m0s"}},
		"the others keep them too":  {dropped: RouteStatus{RetentionSent: "keep"}, served: RouteStatus{RetentionSent: "keep"}},
		"the others have a time":    {dropped: RouteStatus{RetentionSent: "keep"}, served: RouteStatus{RetentionSent: "1h0m0s"}},
		"no route has a relay":      {dropped: RouteStatus{RetentionSent: "keep"}, served: RouteStatus{Orphaned: true}},
	} {
		c.dropped.Name, c.dropped.Orphaned, c.served.Name = "job", true, "orders"
		s := Status{At: noon, Routes: []RouteStatus{c.dropped, c.served}, Relays: []RelayStatus{{Owner: "a"}}}
		for _, f := range s.Findings(time.Minute) {
			if f.Route == "job" && (f.Bad != c.isBad || c.isBad && !strings.Contains(fmt.Sprint(f), "route remove job")) {
				t.Errorf("%s: got %+v", name, f)
			}
		}
	}
}
