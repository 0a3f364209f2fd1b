package cli_test

import (
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
)

// Relays repeat their last errors in each report. Their clocks may be wrong.
func TestEraseHidesReportedErrors(t *testing.T) {
	onBoth(t, func(t *testing.T, db string) {
		s := openShop(t, db)
		s.put(outbox.Message{Topic: "t", Key: "k"})
		store := s.store()
		then := time.Now().Add(-5 * time.Hour).In(time.FixedZone("", 3600))
		report := func(age time.Duration) {
			t.Helper()
			for _, owner := range []string{"a", "b"} {
				_, err := store.Look(t.Context(), storage.Member{Owner: owner, Routes: []string{"r"}}, time.Hour)
				if err == nil {
					err = store.Report(t.Context(), owner, storage.Report{At: then.Add(age), Troubles: []storage.Trouble{
						{Route: "r", Error: marker, LastAt: then}, {Route: "r", Error: "later", LastAt: then.Add(age + time.Hour)},
					}})
				}
				if err != nil {
					t.Fatal(err)
				}
			}
		}
		check := func() {
			t.Helper()
			all, err := store.Reports(t.Context())
			for _, owner := range []string{"a", "b"} {
				if text := string(all[owner]); err != nil || strings.Contains(text, marker) || !strings.Contains(text, "hidden by an erasure") || !strings.Contains(text, "later") {
					t.Errorf("the report of %s: %s, %v", owner, text, err)
				}
			}
		}
		report(0)
		s.run("erase", "--key", "k", "--yes")
		check()
		report(10 * time.Minute)
		check()
	})
}
