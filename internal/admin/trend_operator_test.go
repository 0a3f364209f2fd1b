package admin_test

import (
	"testing"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/outbox"
)

func TestATrendDoesNotSpanARetryOrReplay(t *testing.T) {
	const retrying, failed = outbox.StateRetrying, outbox.StateFailed
	for name, looks := range map[string][3]*admin.Status{
		"a retry": {
			parkedLook(0, 0, 0, parkedAs(failed, 5000)), parkedLook(10, 0, 0, parkedAs(retrying, 5000)), parkedLook(15, 1000, 0, parkedAs(retrying, 4000)),
		},
		"a retry while the backlog shrinks": {
			parkedLook(0, 0, 6000, parkedAs(failed, 1000)), parkedLook(10, 2000, 5000), parkedLook(15, 3000, 4000),
		},
		"a replay": {parkedLook(0, 0, 0), parkedLook(10, 0, 5000), parkedLook(15, 1000, 4000)},
		"a replay that is mostly sent": {
			parkedLook(0, 0, 4500), parkedLook(10, 2000, 5000), parkedLook(15, 3000, 4000),
		},
	} {
		before, after, now := looks[0], looks[1], looks[2]
		if after.SetTrends(before); after.Routes[0].Trend != nil {
			t.Errorf("across %s: %+v", name, after.Routes[0].Trend)
		}
		if now.SetTrends(before, after); now.Routes[0].Trend == nil || now.Routes[0].Trend.PerSecond != -200 {
			t.Errorf("after %s: %+v", name, now.Routes[0].Trend)
		}
	}
}
