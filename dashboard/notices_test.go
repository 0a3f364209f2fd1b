package dashboard

import (
	"context"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

func TestResumedNoticeEndsWithTheNextPause(t *testing.T) {
	inFakeTime(t, func(t *testing.T, _ *system, d *Dashboard) {
		ask(d, "POST /pause?route=orders note=moving")
		page := "GET " + ask(d, "POST /resume?route=orders").Header().Get("Location")[1:]
		ask(d, "POST /pause?route=billing note=moving")
		if !strings.Contains(ask(d, page).Body.String(), "Route <b>orders</b> is resumed") {
			t.Error("no notice names the route")
		}
		ask(d, "POST /pause?route=orders note=again")
		lacks(t, d, page, "is resumed")
		lacks(t, d, "GET /routes?resumed=zzz", "is resumed")
	})
}

func TestConfirmationsFollowTheirRoute(t *testing.T) {
	inFakeTime(t, func(t *testing.T, _ *system, d *Dashboard) {
		shows(t, d, "GET /resume?route=orders", "The route is not paused", "data-streams")
		shows(t, d, "GET /pause?route=orders", "data-streams")
	})
}

func TestRunningActionIsDatedOnAPageThatIsNotLive(t *testing.T) {
	withFailedOrder(t, relay.Release, func(f *failedOrder) {
		o := order{Action: admin.Retry, Filter: admin.Filter{Route: "r"}}
		if err := f.d.actions.add(&action{ID: "A", order: o, State: running, By: "anna", Matched: 9}); err != nil {
			f.Fatal(err)
		}
		shows(f.T, f.d, "GET /routes", "Retry on route r by anna is running: 0 of 9")
		shows(f.T, f.d, "GET /audit", "Retry on route r by anna was running at 2000-01-01 00:01:00 UTC: 0 of 9")
	})
}

func TestStoppedDashboardDoesNotBlameTheDatabase(t *testing.T) {
	inFakeTime(t, func(t *testing.T, s *system, d *Dashboard) {
		s.statusHangs.Store(true)
		time.AfterFunc(pageWaits/2, d.work.end) // while a page waits for the status
		if first, last := watch(t, d, time.Minute); first+last != "" {
			t.Errorf("an open page gets %.200s", last)
		}
		if w := ask(d, "GET /"); w.Code != http.StatusServiceUnavailable || !strings.Contains(w.Body.String(), "The dashboard has stopped") {
			t.Errorf("a new page has status %d: %.300s", w.Code, w.Body)
		}
		s.scanHangs.Store(true)
		shows(t, d, `POST /api/v1/actions {"action":"retry","filter":{"route":"orders"}}`, "the dashboard has stopped")
	})
}

func TestOutageMayBeOlderThanItsRelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &system{store: memstore.New(memstore.Options{Shards: 1})}
		s.away.Store(true)
		s.enqueue(t)
		newRelay := func() *relay.Relay {
			r, err := relay.New(relay.Config{Store: s.store, Logger: slog.New(slog.DiscardHandler), Routes: []relay.Route{{Name: "orders", Topics: []string{"orders"}, Publisher: s}}})
			if err != nil {
				t.Fatal(err)
			}
			return r
		}
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		defer cancel()
		if err := newRelay().Run(ctx); err != nil {
			t.Fatal(err)
		}
		untilEnd(t, newRelay().Run)
		time.Sleep(16 * time.Second)
		d := start(t, Config{Store: memstore.NewAdmin(s.store)})
		shows(t, d, "GET /", "has been unavailable for at least 1", ">for at least 1", "First seen at 2000-01-01 00:05:", "waiting for 5m")
	})
}

func TestSearchMentionsMatchingTimers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, _, _ := withTimers(t, Config{})
		for _, query := range []string{"q=anna", "key=anna", "key_prefix=an", "payload=of-anna"} {
			shows(t, d, "GET /messages?"+query, `<a href="messages?`+query+`&amp;state=timer">1 waiting timer</a>`)
		}
		for _, query := range []string{"", "?q=carl", "?q=anna&state=failed", "?q=anna&state=timer", "?route=payouts"} {
			lacks(t, d, "GET /messages"+query, "waiting timer")
		}
		hiding, _, _ := withTimers(t, Config{HidePayloads: []string{"payouts"}})
		lacks(t, hiding, "GET /messages?payload=of-anna", "waiting timer")
	})
}

func TestFilterWithoutARouteBlamesNoRelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := start(t, Config{Store: memstore.NewAdmin(storeWith(t, "t", outbox.Message{Topic: "t"}))})
		lacks(t, d, "GET /routes?route=zzz", "when its relay starts")
		shows(t, d, "GET /routes?route=zzz", "No route has <b>zzz</b> in its name")
		shows(t, start(t, Config{}), "GET /routes", "when its relay starts")
	})
}

// withAudit is a store with these entries in its audit log.
type withAudit struct {
	admin.Store
	entries []admin.Entry
}

func (s withAudit) Audit(context.Context, int64, int) ([]admin.Entry, error) { return s.entries, nil }

func TestAuditHasNoEmptyChip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := start(t, Config{Store: withAudit{memstore.NewAdmin(storeWith(t, "t")), []admin.Entry{{ID: 1, Action: "reshard"}}}})
		shows(t, d, "GET /audit", "#1 reshard")
		lacks(t, d, "GET /audit", `class="chip"`)
	})
}
