package relay_test

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/broker/membroker"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/memstore"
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
					return f.Kind == admin.KindAway && f.Error == c.err.Error() && f.Since.Sub(began) < 30*time.Second
				}
				for time.Since(began) < 6*time.Minute {
					numbers(t, store, 26, strings.Split("abcdefghijklmnopqrstuvwxyz", "")...)
					time.Sleep(5 * time.Second)
					got := slices.DeleteFunc(statusErrors(t, store), func(f admin.Finding) bool { return f.Kind == admin.KindRetrying })
					if !c.late && len(got) > 0 || c.late && time.Since(began) > 3*time.Minute && (len(got) != 1 || !isIncident(got[0])) {
						t.Fatalf("after %s: %+v", time.Since(began), got)
					}
				}
				if len(log.with("available again")) > 1 || len(log.with("destination unavailable")) > 2 || len(log.with("unavailable repeatedly")) < 5 {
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
