package dashboard

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
)

func TestOverviewShowsTimers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New(memstore.Options{Shards: 1})
		d := start(t, Config{Store: memstore.NewAdmin(store)})
		if body := ask(d, "GET /").Body.String(); strings.Contains(body, `data-figure="timers"`) {
			t.Errorf("there are no timers, but the overview counts them: %s", body)
		}
		tx, timer := store.Begin(), outbox.Timer{Message: outbox.Message{Topic: "t", Key: "k", NotBefore: time.Now()}}
		if err := errors.Join(outbox.NewWriter(store).Schedule(t.Context(), tx, timer), tx.Commit()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Minute)
		d = start(t, Config{Store: memstore.NewAdmin(store)})
		shows(t, d, "GET /", `data-figure="timers">1<`, `href="messages?state=timer"`, "1 timer is overdue by 2m")
		shows(t, d, "GET /api/v1/status", `"timers_overdue"`)
	})
}
