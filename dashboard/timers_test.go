package dashboard

import (
	"context"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/timers"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
)

// withTimers starts a dashboard with the timers of anna, on route payouts, and of ben. It returns their IDs.
func withTimers(t *testing.T, c Config) (d *Dashboard, anna, ben string) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ctx, store := t.Context(), memstore.New(memstore.Options{Shards: 1})
	schedule := func(topic, key string) string {
		m := outbox.Message{
			ID: uuid.New(), Topic: topic, Key: key, NotBefore: time.Now().Add(time.Hour),
			Payload: []byte("secret-of-" + key), Headers: map[string]string{"iban": "number-of-" + key},
		}
		tx := store.Begin()
		check(outbox.NewWriter(store).Schedule(ctx, tx, outbox.Timer{Message: m, Latest: time.Now().Add(2 * time.Hour)}))
		check(tx.Commit())
		return m.ID.String()
	}
	anna, ben = schedule("payouts", "anna"), schedule("mail", "ben")
	for _, topics := range [][]string{{"payouts", "mail"}, {"payouts"}} {
		lease, err := store.Acquire(ctx, storage.Claim{Route: "payouts", Owner: "o", TTL: time.Hour, Topics: topics})
		check(err)
		check(lease.Close(ctx))
	}
	time.Sleep(time.Second)
	c.Store = memstore.NewAdmin(store)
	return start(t, c), anna, ben
}

func lacks(t *testing.T, d *Dashboard, line, text string) {
	t.Helper()
	if w := ask(d, line); w.Code != http.StatusOK || strings.Contains(w.Body.String(), text) {
		t.Errorf("%s: status %d, want 200 without %q: %s", line, w.Code, text, w.Body)
	}
}

func TestTimersHaveATabAndPages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, anna, ben := withTimers(t, Config{})
		lacks(t, d, "GET /messages", anna)
		shows(t, d, "GET /messages?route=payouts", `<a href="messages?state=timer"`, `<b data-figure="timer">2</b>`)
		shows(t, d, "GET /messages?q=anna&state=failed", `<a href="messages?q=anna&amp;state=timer">Search timers`)
		shows(t, d, "GET /messages?state=timer", "2 timers, sorted by key", "message?id="+anna, "message?id="+ben, "secret-of-ben", "due 2000-01-01 01:00:00 UTC", "Discard all that match")
		lacks(t, d, "GET /messages?state=timer", `value="retry"`)
		shows(t, d, "GET /messages?state=timer&q="+ben, "1 timer,")
		shows(t, d, "GET /messages?state=timer&q=2/4711", "No timers match")
		shows(t, d, "GET /message?id="+anna, "<h1>Timer</h1>", "in 59m", "<dt>Latest</dt><dd>2000-01-01 02:00:00", "api/v1/payload?id="+anna, "Discard…")
		lacks(t, d, "GET /message?id="+anna, "0/0")
	})
}

func TestOverdueTimersAreMarked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, anna, _ := withTimers(t, Config{})
		time.Sleep(time.Hour + 30*time.Second)
		lacks(t, d, "GET /messages?state=timer", "overdue")
		lacks(t, d, "GET /message?id="+anna, "overdue")
		time.Sleep(5*time.Minute - 31*time.Second)
		shows(t, d, "GET /messages?state=timer", ">2 overdue<", ">overdue by 5m<")
		shows(t, d, "GET /message?id="+anna, "It is overdue by 5m.")
	})
}

func TestTheAPIListsTimers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, anna, ben := withTimers(t, Config{})
		const list = "GET /api/v1/messages?state=timer&limit=1"
		shows(t, d, list, anna, `"state":"timer"`, `"latest":"2000-01-01T02:00:00`)
		after := regexp.MustCompile(`"after":"(.*?)"`).FindStringSubmatch(ask(d, list).Body.String())[1]
		shows(t, d, list+"&after="+after, ben)
		shows(t, d, "GET /api/v1/message?id="+ben, `"timer":{"state":"timer"`)
		shows(t, d, "GET /api/v1/payload?id="+ben, "secret-of-ben")
		for _, line := range []string{
			list + "&route=payouts", list + "&state=failed", list + "&after=payouts/0/1", "GET /api/v1/failures?state=timer",
			`POST /api/v1/actions {"action":"retry","filter":{"states":["timer"]}}`,
		} {
			if w := ask(d, line); w.Code != http.StatusBadRequest {
				t.Errorf("%s: status %d", line, w.Code)
			}
		}
	})
}

func TestDiscardingATimerSaysThatThereIsNoUndo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, anna, ben := withTimers(t, Config{})
		page := ask(d, "POST /actions?key=anna action=discard").Header().Get("Location")[1:]
		shows(t, d, "GET "+page, "There is nothing to discard", "Discard 1 timer…")

		page = ask(d, "POST /actions?state=timer action=discard&chosen="+anna).Header().Get("Location")[1:]
		shows(t, d, "GET "+page, "Discard 1 timer?", "This cannot be undone", "message?id="+anna)
		ask(d, "POST "+page+" step=start")
		synctest.Wait()
		shows(t, d, "GET "+page, `data-state="done"`, `data-figure="changed">1<`, `data-figure="after">0<`)
		shows(t, d, "GET /entry?id=1", "1 timer", "Deleted timers are counted")
		shows(t, d, "GET /messages?state=timer", ben, `<b data-figure="timer">1</b>`)
	})
}

// The topic of ben's timer has left the hidden route.
func TestHiddenPayloadsIncludeThoseOfTimers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, anna, ben := withTimers(t, Config{HidePayloads: []string{"payouts"}})
		for _, id := range []string{anna, ben} {
			for _, page := range []string{"/messages?state=timer", "/api/v1/messages?state=timer&preview=true", "/message?id=" + id, "/api/v1/message?id=" + id} {
				shows(t, d, "GET "+page, id)
				lacks(t, d, "GET "+page, "secret-of-")
				lacks(t, d, "GET "+page, "number-of-")
			}
			lacks(t, d, "GET /messages?state=timer&q=secret", id)
			for _, line := range []string{"payload?id=" + id, "messages?state=timer&payload=secret", "messages?state=timer&header=iban"} {
				if w := ask(d, "GET /api/v1/"+line); w.Code != http.StatusForbidden {
					t.Errorf("%s has status %d", line, w.Code)
				}
			}
		}
	})
}

// brokenTimers is a store whose timers have failed with an error that quotes a payload.
type brokenTimers struct{ *memstore.Admin }

const quotingError = "cannot cast secret-of-anna"

func (b brokenTimers) Status(ctx context.Context, o admin.StatusOptions) (admin.Status, error) {
	s, err := b.Admin.Status(ctx, o)
	s.Timers.Broken, s.Timers.FirstBroken.Error = 1, quotingError
	return s, err
}

func (b brokenTimers) TimerTable() timers.Table[admin.Entry] {
	return brokenTable{b.Admin.TimerTable()}
}

type brokenTable struct{ timers.Table[admin.Entry] }

func (b brokenTable) Scan(ctx context.Context, q timers.Query) ([]timers.Timer, error) {
	rows, err := b.Table.Scan(ctx, q)
	for i := range rows {
		rows[i].Error = quotingError
	}
	return rows, err
}

func TestHiddenPayloadsIncludeTheErrorsOfTimers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		plain, anna, _ := withTimers(t, Config{})
		store := brokenTimers{plain.config.Store.(*memstore.Admin)}
		showing, hiding := start(t, Config{Store: store}), start(t, Config{Store: store, HidePayloads: []string{"payouts"}})
		for _, page := range []string{"/", "/api/v1/status", "/messages?state=timer", "/api/v1/messages?state=timer", "/message?id=" + anna} {
			shows(t, showing, "GET "+page, quotingError)
			lacks(t, hiding, "GET "+page, quotingError)
		}
	})
}
