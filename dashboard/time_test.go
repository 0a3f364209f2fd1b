package dashboard

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// system is a relay in memory, with a broker that can go away and a store that can hang.
type system struct {
	admin.Store
	store                        *memstore.Store
	away, statusHangs, scanHangs atomic.Bool
	hanging                      atomic.Int32
}

func inFakeTime(t *testing.T, test func(*testing.T, *system, *Dashboard)) {
	synctest.Test(t, func(t *testing.T) {
		s := &system{store: memstore.New(memstore.Options{Shards: 1})}
		s.Store = memstore.NewAdmin(s.store)
		r, err := relay.New(relay.Config{Store: s.store, Logger: slog.New(slog.DiscardHandler), Routes: []relay.Route{
			{Name: "billing", Topics: []string{"billing"}, Publisher: s}, {Name: "orders", Topics: []string{"orders"}, Publisher: s, To: "sqs://orders"},
		}})
		if err != nil {
			t.Fatal(err)
		}
		untilEnd(t, r.Run)
		time.Sleep(5 * time.Second)
		test(t, s, start(t, Config{Store: s}))
	})
}

func (s *system) Publish(_ context.Context, msgs []outbox.Message) []outbox.Result {
	results := make([]outbox.Result, len(msgs))
	for i := 0; s.away.Load() && i < len(msgs); i++ {
		results[i].Err = outbox.Unavailable(errors.New("the disk is full"))
	}
	return results
}

func (s *system) hang(ctx context.Context) error {
	s.hanging.Add(1)
	defer s.hanging.Add(-1)
	<-ctx.Done()
	return ctx.Err()
}

func (s *system) Status(ctx context.Context, o admin.StatusOptions) (admin.Status, error) {
	if s.statusHangs.Load() {
		return admin.Status{}, s.hang(ctx)
	}
	return s.Store.Status(ctx, o)
}

func (s *system) Scan(ctx context.Context, scan admin.Scan) (admin.Window, error) {
	if s.scanHangs.Load() {
		return admin.Window{}, s.hang(ctx)
	}
	return s.Store.Scan(ctx, scan)
}

func (s *system) enqueue(t *testing.T) {
	tx := s.store.Begin()
	if err := errors.Join(outbox.NewWriter(s.store).Enqueue(t.Context(), tx, outbox.Message{Topic: "orders"}), tx.Commit()); err != nil {
		t.Error(err)
	}
}

// watch returns the first and the last event that an open overview gets within a time.
func watch(t *testing.T, d *Dashboard, lasts time.Duration) (first, last string) {
	ctx, cancel := context.WithTimeout(t.Context(), lasts)
	defer cancel()
	w := httptest.NewRecorder()
	d.ServeHTTP(w, request("GET /", "Accept", "text/event-stream").WithContext(ctx))
	events := strings.Split(strings.TrimSpace(w.Body.String()), "\n\n")
	return events[0], events[len(events)-1]
}

func TestOutageIsNamedWithinFiveSeconds(t *testing.T) {
	inFakeTime(t, func(t *testing.T, s *system, d *Dashboard) {
		s.away.Store(true)
		time.AfterFunc(time.Millisecond, func() { s.enqueue(t) })
		if first, last := watch(t, d, 5*time.Second); !strings.Contains(first, "All routes are healthy") || !strings.Contains(last, "<blockquote>the disk is full") {
			t.Errorf("%s\n%s", first, last)
		}
		ask(d, "POST /pause?route=billing note=moving")
		if now, err := d.readStatus(t.Context(), nil); err != nil || len(now.Problems) != 2 || now.Problems[0].Route != "orders" {
			t.Errorf("the older problem must come first: %+v, %v", now.Problems, err)
		}
	})
}

func TestSilentDatabaseIsNotShownAsFlowing(t *testing.T) {
	inFakeTime(t, func(t *testing.T, s *system, d *Dashboard) {
		shows(t, d, "GET /", "All routes are healthy")
		s.statusHangs.Store(true)
		if _, last := watch(t, d, 7*time.Second); !strings.Contains(last, "has not responded") {
			t.Error(last)
		}
		shows(t, d, "GET /", "for 7s", "The last successful read was at 2000-01-01 00:00:05 UTC")
		shows(t, d, "GET /audit", "<title>(!) Database unavailable")
		s.statusHangs.Store(false)
		if _, last := watch(t, d, statusTimeout); !strings.Contains(last, "All routes are healthy") {
			t.Error(last)
		}
	})
}

func TestSlowFiguresDelayNoPage(t *testing.T) {
	inFakeTime(t, func(t *testing.T, s *system, d *Dashboard) {
		s.scanHangs.Store(true)
		shows(t, d, "GET /failures", "Reading the database")
		shows(t, d, "GET /", "All routes are healthy")
		for path := range pages {
			began := time.Now()
			if ask(d, "GET /"+path+"?type=a"); time.Since(began) >= 200*time.Millisecond {
				t.Errorf("/%s took %v", path, time.Since(began))
			}
		}
		if n := s.hanging.Load(); n != 2 {
			t.Errorf("%d calls at the same time, want 2", n)
		}
		if time.Sleep(forgetAfter + time.Second); s.hanging.Load() != 0 {
			t.Error("reads go on although nobody waits for them")
		}
	})
}

func TestChartsShowTheLastHour(t *testing.T) {
	inFakeTime(t, func(t *testing.T, s *system, d *Dashboard) {
		time.Sleep(time.Hour)
		for range 480 {
			s.enqueue(t)
			time.Sleep(250 * time.Millisecond)
		}
		shows(t, d, "GET /", "Trend of the last 1h", ">00:30<", "sqs://orders")
		s.away.Store(true)
		s.enqueue(t)
		time.Sleep(61 * time.Second)
		all := d.samples.list()
		busy, last := all[len(all)-3], all[len(all)-1]
		if len(all) != 121 || math.Abs(busy.Sent-4) > 0.2 || math.Abs(busy.Enqueued-4) > 0.2 || last.Sent != 0 || last.Oldest != 60 {
			t.Errorf("%d samples; %+v; %+v", len(all), busy, last)
		}
	})
}

func TestOldCountsCannotBeConfirmed(t *testing.T) {
	inFakeTime(t, func(t *testing.T, _ *system, d *Dashboard) {
		var page string
		for range maxActions + 1 {
			page = ask(d, "POST /actions?state=failed action=discard").Header().Get("Location")[1:]
		}
		if n := len(d.actions.list()); n != maxActions {
			t.Errorf("%d actions are kept", n)
		}
		time.Sleep(confirmWithin + 1)
		shows(t, d, "POST "+page+" step=start", "choose the action again")
	})
}

func TestRateFollowsARepairAtOnce(t *testing.T) {
	inFakeTime(t, func(t *testing.T, s *system, d *Dashboard) {
		for range 5 {
			s.enqueue(t)
			time.Sleep(3 * time.Second)
			if now, err := d.readStatus(t.Context(), nil); err != nil || now.Rate("orders") == "0" || now.Rate("billing") != "0" {
				t.Fatalf("%+v, %v", now.Status, err)
			}
			time.Sleep(13 * time.Second)
		}
	})
}

func TestPanicOfTheStoreEndsNoProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := start(t, Config{Store: &system{}})
		shows(t, d, "GET /", "please report it")
		shows(t, d, "POST /actions?state=failed action=retry", "please report it")
		time.Sleep(sampleEvery + time.Second) // Run reads the status, too
	})
}
