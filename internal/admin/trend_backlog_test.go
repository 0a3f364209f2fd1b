package admin_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/outbox"
)

// parkedLook is a look at a route that has read all its messages. Its relay has sent the given number.
func parkedLook(seconds int, sent uint64, pending int64, parked ...admin.StateCount) *admin.Status {
	return lookAt(seconds, 10_000, 10_000, func(r *admin.RouteStatus) {
		r.Pending, r.Parked, r.Traffic = pending, parked, []admin.RelayTraffic{{Relay: "one", Sent: sent}}
		if pending == 0 {
			r.OldestPending = time.Time{}
		}
	})
}

func parkedAs(state outbox.State, n int64) admin.StateCount {
	return admin.StateCount{State: state, Count: n, Oldest: noon.Add(-time.Hour)}
}

func TestTrendsFollowTheWholeBacklog(t *testing.T) {
	const blocked, retrying, failed = outbox.StateBlocked, outbox.StateRetrying, outbox.StateFailed
	capped := parkedAs(blocked, 100)
	capped.AtLeast = true
	estimated := func(s *admin.Status) *admin.Status {
		s.Routes[0].PendingEstimated = s.Routes[0].Pending
		return s
	}
	withoutTraffic := func(s *admin.Status) *admin.Status {
		s.Routes[0].Traffic = nil
		return s
	}
	start := parkedLook(0, 0, 500)
	for name, c := range map[string]struct {
		before, now *admin.Status
		want        *admin.Trend
	}{
		"messages become blocked":  {start, parkedLook(10, 0, 50, parkedAs(blocked, 450)), &admin.Trend{}},
		"messages are rejected":    {start, parkedLook(10, 0, 100, parkedAs(retrying, 400)), &admin.Trend{}},
		"messages fail":            {start, parkedLook(10, 0, 400, parkedAs(failed, 100)), &admin.Trend{PerSecond: -10}},
		"fail without a report":    {start, withoutTraffic(parkedLook(10, 0, 400, parkedAs(failed, 100))), &admin.Trend{PerSecond: -10}},
		"messages expire":          {start, parkedLook(10, 0, 400, parkedAs(outbox.StateExpired, 100)), &admin.Trend{PerSecond: -10}},
		"a count is capped":        {start, parkedLook(10, 0, 50, capped), nil},
		"an estimate was too high": {estimated(parkedLook(0, 0, 500)), parkedLook(10, 0, 50, parkedAs(blocked, 400)), &admin.Trend{}},
		"blocked messages are sent": {
			parkedLook(0, 0, 0, parkedAs(blocked, 500)), parkedLook(10, 100, 0, parkedAs(blocked, 400)), &admin.Trend{PerSecond: -10, SecondsLeft: 40},
		},
		"most wait for a rejected one": {
			parkedLook(0, 0, 200, parkedAs(retrying, 1), parkedAs(blocked, 500)),
			parkedLook(10, 100, 100, parkedAs(retrying, 1), parkedAs(blocked, 500)), &admin.Trend{PerSecond: -10},
		},
	} {
		c.now.SetTrends(c.before)
		if got := c.now.Routes[0].Trend; (got == nil) != (c.want == nil) || got != nil && *got != *c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}

func TestParkedMessagesGetASecondLookOnlyIfTheyMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		blocked, rejected := parkedAs(outbox.StateBlocked, 500), parkedAs(outbox.StateRetrying, 1)
		for want, parked := range map[bool][]admin.StateCount{true: {blocked}, false: {rejected, blocked}} {
			store := draining{began: time.Now(), edit: func(r *admin.RouteStatus) { *r = parkedLook(0, 0, 0, parked...).Routes[0] }}
			_, err := admin.New(store).StatusWithTrends(t.Context(), admin.StatusOptions{})
			if waited := time.Since(store.began) > 0; err != nil || waited != want {
				t.Errorf("with %+v: waited %t, %v", parked, waited, err)
			}
		}
	})
}

func TestAGroupShowsARealError(t *testing.T) {
	const answered = "webhookbroker: http://10.0.0.1:8080/hooks: the receiver answered 500 Internal Server Error: "
	for body, want := range map[string]string{
		`"{\"error\":\"KeyError: currency\"}"`: `{"error":"KeyError: currency"}`,
		`"{\n  \"order\": 4711\n}\n"`:          `{ "order": 4711 }`,
		`"{\"error\":\"cut`:                    `{"error":"cut`,
		`"{\"error\":\"\x1b[2J\"}"`:            `"{\"error\":\"\x1b[2J\"}"`,
		`"try again"`:                          `"try again"`,
	} {
		g := admin.Group{Common: answered + body, Error: "of the latest message"}
		if got, want := g.Title(), "500 Internal Server Error: "+want+", from http://10.0.0.1:8080/hooks"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
