package dashboard

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
)

func TestPagesShowBacklogsAndDueTimes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, store := t.Context(), memstore.New(memstore.Options{Shards: 1})
		_, acquireErr := store.Acquire(ctx, storage.Claim{Route: "r", Owner: "o", TTL: time.Hour, Topics: []string{"**"}})
		_, joinErr := store.Look(ctx, storage.Member{Owner: "o", Routes: []string{"r"}}, time.Hour)
		report := storage.Report{Traffic: []storage.RouteReport{{Route: "r", To: "sqs://q"}}, Backlogs: []storage.Backlog{{
			Route: "r", LimitReached: true,
			Keys: []storage.BacklogEntry{{Name: "<i>hot", Messages: 500}}, Tenants: []storage.BacklogEntry{{Name: "acme", Messages: 700}, {Messages: 100}},
		}}}
		tx, later := store.Begin(), outbox.Message{Topic: "t", NotBefore: time.Now().Add(time.Hour)}
		if err := errors.Join(acquireErr, joinErr, store.Report(ctx, "o", report), outbox.NewWriter(store).Enqueue(ctx, tx, later), tx.Commit()); err != nil {
			t.Fatal(err)
		}
		d := start(t, Config{Store: memstore.NewAdmin(store)})
		shows(t, d, "GET /", `class="verdict warn"`, "limits.parked_pending", "at its limit")
		shows(t, d, "GET /messages", "due 2000-01-01 01:00:00 UTC")
		for _, page := range []string{"GET /", "GET /keys"} {
			shows(t, d, page, "&lt;i&gt;hot", "acme", "No tenant", "order: none")
		}
		hiding := start(t, Config{Store: memstore.NewAdmin(store), HidePayloads: []string{"r"}})
		for _, page := range []string{"GET /", "GET /keys", "GET /api/v1/status"} {
			if body := ask(hiding, page).Body.String(); strings.Contains(body, "acme") || !strings.Contains(body, "(hidden)") {
				t.Errorf("%s does not hide the tenant: %s", page, body)
			}
		}
	})
}
