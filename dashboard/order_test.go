package dashboard

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/memstore"
)

func TestActionsRejectEmptyAndRepeatedFilters(t *testing.T) {
	d := start(t, Config{})
	lines := []string{"POST /actions?state=failed&topic= action=discard", "POST /actions?state=failed&error=+ action=discard", "POST /actions?state=failed&message=, action=discard"}
	for _, fields := range []string{`"topic":""`, `"ids":[]`, `"ids":null`, `"key":null`, `"until":"0001-01-01T00:00:00Z"`, `"key":"x","key":"y"`, `"kye":"x"`} {
		lines = append(lines, `POST /api/v1/actions {"action":"discard","filter":{"states":["failed"],`+fields+`}}`)
	}
	for _, line := range lines {
		if w := ask(d, line); w.Code != http.StatusBadRequest {
			t.Errorf("%s: status %d", line, w.Code)
		}
	}
}

func TestConfirmationAndResultShowTheSameCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		check := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		ctx, store := t.Context(), memstore.New(memstore.Options{Shards: 1})
		tx := store.Begin()
		check(outbox.NewWriter(store).Enqueue(ctx, tx,
			outbox.Message{Topic: "a", NotBefore: time.Now().Add(time.Hour)}, outbox.Message{Topic: "b", Expires: time.Now().Add(time.Second)}, outbox.Message{Topic: "c"}))
		check(tx.Commit())
		lease, err := store.Acquire(ctx, relay.Claim{Route: "r", Owner: "o", TTL: time.Hour, Topics: []string{"**"}})
		check(err)
		check(lease.Close(ctx))
		time.Sleep(2 * time.Second)

		d := start(t, Config{Store: memstore.NewAdmin(store)})
		act := func(form string, texts ...string) {
			t.Helper()
			page := ask(d, "POST /actions?topic=a,b&"+form).Header().Get("Location")[1:]
			shows(t, d, "GET "+page, texts...)
			ask(d, "POST "+page+" step=start")
			synctest.Wait()
			shows(t, d, "GET "+page, `data-state="done"`, texts[0])
		}
		act("state=pending action=discard", "By state: 2 pending")
		act("state=discarded action=retry", "scheduled for the original time: 1", "Left out: 1 expired message", "Send now instead")
		act("state=scheduled action=discard", "Not yet due: 1")
		act("state=discarded action=retry&now=true&include_expired=true", "sent now: 1<br>Expired, but sent anyway: 1")
	})
}

func TestNamedMessagesAllowUnsetFields(t *testing.T) {
	var f strictFilter
	err := f.UnmarshalJSON([]byte(`{"ids":["0198c0de-0000-7000-8000-000000004711"],"key":null,"topic":"","states":[]}`))
	if err != nil || len(f.IDs) != 1 {
		t.Errorf("%+v, %v", f, err)
	}
}
