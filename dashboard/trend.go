package dashboard

import (
	"slices"
	"sync"
	"time"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/text/admintext"
)

// trendOver is about how far a trend looks back. So a route that hangs looks stuck after this time.
const trendOver = 15 * time.Second

// looks are the recent Statuses that trends are measured against, the oldest first.
type looks struct {
	mu  sync.Mutex
	all []*admin.Status
}

// setTrends gives a new Status its trends, and keeps it for later ones.
func (l *looks) setTrends(now *admin.Status) {
	l.mu.Lock()
	defer l.mu.Unlock()
	// A look from the future means that the clock was set back.
	l.all = slices.DeleteFunc(l.all, func(old *admin.Status) bool { return now.At.Sub(old.At) > maxSample || old.At.Sub(now.At) > minSample })
	for len(l.all) > 1 && now.At.Sub(l.all[1].At) >= trendOver {
		l.all = slices.Delete(l.all, 0, 1)
	}
	now.SetTrends(l.all...)
	if len(l.all) == 0 || now.At.Sub(l.all[len(l.all)-1].At) >= minSample {
		l.all = append(l.all, now)
	}
}

// Course says what the route's backlog does. It is empty if the route has no Trend.
func (r *route) Course() string {
	if r.Trend == nil {
		return ""
	}
	return admintext.Trend(r.Trend)
}
