package browser

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/postrider/postrider/dashboard"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/test/internal/incident"
)

// backlogs is a store whose routes are an hour behind. Five seconds pass from one look to the next.
// The route orders catches up, and billing falls behind.
type backlogs struct {
	admin.Store
	began time.Time
	looks atomic.Int64
}

func (b *backlogs) Status(ctx context.Context, o admin.StatusOptions) (admin.Status, error) {
	s, err := b.Store.Status(ctx, o)
	seconds := 5 * b.looks.Add(1)
	s.At = b.began.Add(time.Duration(seconds) * time.Second)
	for i := range s.Routes {
		r := &s.Routes[i]
		if r.Pending, r.OldestPending = 1314+12*seconds, b.began.Add(-time.Hour); r.Name == "orders" {
			r.Pending = 900_000 - 450*seconds
			r.Traffic = []admin.RelayTraffic{{Relay: "relay-1", Sent: uint64(450 * seconds), Rate: 450, At: s.At}}
		} else if len(r.Shards) > 0 {
			r.Shards[0].Tail += 12 * seconds // the growth comes from new messages
		}
	}
	return s, err
}

func TestDashboardTellsWhenItIsDone(t *testing.T) {
	t.Parallel()
	o := incident.SQLite(t)
	o.Relay("relay-1")
	address := o.Dashboard(dashboard.Config{Store: &backlogs{Store: o.Admin, began: time.Now()}})
	b := newTab(t, desktop)
	for page, l := range map[string]look{"": desktop, "routes": {width: 375, height: 700, dark: true}} {
		b.see(l)
		b.visit(address + page)
		b.sees("The backlog shrinks by 450 a second")
		b.sees("will be done in about")
		b.sees("The backlog grows by 12 a second")
		b.until(`document.querySelector("[data-key=orders] .badge.warn")?.innerText == "catching up" && document.querySelector("[data-key=billing] .badge.bad")?.innerText == "late"`)
		b.audit("trends on /" + page)
		if wider := b.overflow(); wider > 0 {
			t.Errorf("/%s: %d pixels too wide", page, wider)
		}
		b.shoot("dashboard-trends-" + page)
	}
}
