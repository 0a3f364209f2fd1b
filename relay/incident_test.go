package relay_test

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// statusErrors returns the findings that fail status --check.
func statusErrors(t *testing.T, store *memstore.Store) []admin.Finding {
	t.Helper()
	s, err := admin.New(memstore.NewAdmin(store)).Status(t.Context(), admin.StatusOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(s.Findings(0), func(f admin.Finding) bool { return !f.Bad })
}

func TestRepeatedOutagesAreOneIncident(t *testing.T) {
	testsize.Slow(t)
	for name, c := range map[string]struct {
		err   error
		every int64 // one of so many requests succeeds
		late  bool
	}{
		"502":     {outbox.Ambiguous(errors.New("502")), 20, true},
		"503":     {outbox.Unavailable(errors.New("503")), 8, true},
		"on time": {outbox.Unavailable(errors.New("503")), 2, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store, log := memstore.New(memstore.Options{}), &lines{}
				var requests atomic.Int64
				var recovered atomic.Bool
				route := picky(membroker.New(), func(context.Context, int) error {
					if recovered.Load() || requests.Add(1)%c.every == 0 {
						return nil
					}
					return c.err
				})
				r, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{route}, Logger: slog.New(slog.NewTextHandler(log, nil))})
				defer func() { _ = stop() }()
				began := time.Now()
				isIncident := func(f admin.Finding) bool {
					lasting := !strings.Contains(f.Title, "repeatedly") && time.Since(f.Since) > time.Minute
					return f.Kind == admin.KindAway && f.Error == c.err.Error() && (lasting || f.Since.Sub(began) < 30*time.Second)
				}
				for time.Since(began) < 6*time.Minute {
					numbers(t, store, 26, strings.Split("abcdefghijklmnopqrstuvwxyz", "")...)
					time.Sleep(5 * time.Second)
					got := slices.DeleteFunc(statusErrors(t, store), func(f admin.Finding) bool { return f.Kind == admin.KindRetrying })
					if !c.late && len(got) > 0 || c.late && time.Since(began) > 3*time.Minute && (len(got) != 1 || !isIncident(got[0])) {
						t.Fatalf("after %s: %+v", time.Since(began), got)
					}
				}
				reminders := len(log.with("unavailable repeatedly")) + len(log.with("still unavailable"))
				if len(log.with("available again")) > 1 || len(log.with("destination unavailable")) > 2 || reminders < 5 {
					t.Errorf("the log: %s", log.with("available"))
				}

				recovered.Store(true)
				time.Sleep(15 * time.Second)
				if r.Stats().Routes[0].BreakerOpen {
					t.Error("the route is not ready after the recovery")
				}
				time.Sleep(2 * time.Minute)
				all := log.with("available")
				if last := all[len(all)-1]; !strings.Contains(last, "available again") || !strings.Contains(last, "down=5m") && !strings.Contains(last, "down=6m") {
					t.Errorf("the last line: %s", last)
				}
				if got := reportedStatus(t, store).Troubles; len(got) > 0 {
					t.Errorf("afterwards: %+v", got)
				}
			})
		})
	}
}

// With a backlog, some message always gets through in time, so there may be no outage at all.
func TestLateBacklogNamesTheErrorsOfItsDestination(t *testing.T) {
	testsize.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New(memstore.Options{})
		var requests atomic.Int64
		route := picky(membroker.New(), func(context.Context, int) error {
			if requests.Add(1)%20 == 0 {
				return nil
			}
			return outbox.Ambiguous(errors.New("502"))
		})
		keys := make([]string, 6000)
		for i := range keys {
			keys[i] = strconv.Itoa(i)
		}
		numbers(t, store, len(keys), keys...)
		_, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{route}})
		defer func() { _ = stop() }()
		time.Sleep(45 * time.Second)
		if got := statusErrors(t, store); len(got) > 0 {
			t.Errorf("while messages are on time: %+v", got)
		}
		time.Sleep(30 * time.Second)
		if got := statusErrors(t, store); len(got) == 0 || got[0].Error != "502" {
			t.Errorf("once they are late: %+v", got)
		}
	})
}

func TestLastingOutageAfterAShortOneIsPlain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, log := memstore.New(memstore.Options{}), &lines{}
		var down atomic.Bool
		route := picky(membroker.New(), func(context.Context, int) error {
			if down.Load() {
				return outbox.Unavailable(errors.New("503"))
			}
			return nil
		})
		_, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{route}, Logger: slog.New(slog.NewTextHandler(log, nil))})
		defer func() { _ = stop() }()
		phase := func(isDown bool, length time.Duration) {
			down.Store(isDown)
			numbers(t, store, 1, "a")
			time.Sleep(length)
		}
		phase(true, 3*time.Second)
		phase(false, 15*time.Second)
		phase(true, 3*time.Minute)
		if got := statusErrors(t, store); len(got) != 1 || !strings.Contains(got[0].Title, "has been unavailable for") {
			t.Errorf("status: %+v", got)
		}
		if len(log.with("still unavailable")) != 2 || len(log.with("repeatedly")) > 1 {
			t.Errorf("the log: %s", log.with("available"))
		}
		phase(false, 3*time.Minute)
		if got := log.with("available again"); len(got) != 2 {
			t.Errorf("recoveries: %s", got)
		}
	})
}
