package dashboard

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/outbox"
)

// In an outage, most messages of a key become blocked. A small CountUpTo cuts their count off.
func TestBacklogDoesNotShrinkInAnOutage(t *testing.T) {
	for countUpTo, want := range map[int]string{1000: "500", 20: "500+"} {
		inFakeTime(t, func(t *testing.T, s *system, _ *Dashboard) {
			d := start(t, Config{Store: s.Store, Status: admin.StatusOptions{CountUpTo: countUpTo}})
			s.away.Store(true)
			tx := s.store.Begin()
			var err error
			for i := range 500 {
				err = errors.Join(err, outbox.NewWriter(s.store).Enqueue(t.Context(), tx, outbox.Message{Topic: "orders", Key: fmt.Sprint(i % 50)}))
			}
			if err := errors.Join(err, tx.Commit()); err != nil {
				t.Fatal(err)
			}
			for range 60 {
				if page := ask(d, "GET /").Body.String(); strings.Contains(page, "shrinks") {
					t.Fatal(page)
				}
				time.Sleep(minSample)
			}
			all := d.samples.list()
			for _, sample := range all {
				if sample.Backlog != 500 {
					t.Fatalf("the backlog is %d in %+v", sample.Backlog, all)
				}
			}
			if last := all[len(all)-1]; atLeast(last.Backlog, last.BacklogAtLeast) != want {
				t.Errorf("%+v, want %s", last, want)
			}
			if countUpTo > 500 {
				shows(t, d, "GET /routes", `data-figure="orders backlog">500<`)
				shows(t, d, "GET /messages", `data-figure="backlog">500<`)
			}
		})
	}
}

func TestAxesHaveRoundValues(t *testing.T) {
	for n, want := range map[float64]string{1: "2", 7.3: "16", 550: "1.2k", 1000: "2k", 2_400_000: "6M"} {
		if top := shortCount(2 * countStep(n)); top != want {
			t.Errorf("%v: %s, want %s", n, top, want)
		}
	}
	for n, want := range map[float64]string{1: "1s", 31: "1m", 200: "5m", 4000: "2h", 200_000: "3d"} {
		if step := seconds(secondsStep(n)); step != want {
			t.Errorf("%v seconds: %s, want %s", n, step, want)
		}
	}
}
