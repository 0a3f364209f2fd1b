package dashboard

import (
	"encoding/json"
	"html"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
)

// twoRoutes is a dashboard whose message 0/1 has failed on route billing, and is pending on route mail.
// Message 0/2 is unrouted.
type twoRoutes struct {
	*testing.T
	d *Dashboard
}

func withTwoRoutes(t *testing.T, test func(twoRoutes)) {
	synctest.Test(t, func(t *testing.T) {
		f := twoRoutes{T: t}
		ctx, store := t.Context(), memstore.New(memstore.Options{Shards: 1})
		tx := store.Begin()
		f.check(outbox.NewWriter(store).Enqueue(ctx, tx, outbox.Message{Topic: "orders", Key: "k"}, outbox.Message{Topic: "lost"}))
		f.check(tx.Commit())
		for _, route := range []string{"billing", "mail"} {
			lease, err := store.Acquire(ctx, storage.Claim{Route: route, Owner: "o", TTL: time.Hour, Topics: []string{"orders"}})
			f.check(err)
			if route == "billing" {
				got, err := lease.Receive(ctx, 1)
				f.check(err)
				f.check(lease.Settle(ctx, []storage.Outcome{{Delivery: got[0], State: outbox.StateFailed, Attempts: 1, Error: "rejected"}}))
			}
			f.check(lease.Close(ctx))
		}
		time.Sleep(time.Second)
		f.d = start(t, Config{Store: memstore.NewAdmin(store)})
		test(f)
	})
}

func (f twoRoutes) check(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

// prepare posts a form, and returns the address of the action's page.
func (f twoRoutes) prepare(form string) string {
	return ask(f.d, "POST "+form).Header().Get("Location")[1:]
}

// follow presses the button with this text on a page, and returns the address of the next page.
func (f twoRoutes) follow(page, label string) string {
	f.Helper()
	body := ask(f.d, "GET "+page).Body.String()
	button := regexp.MustCompile(`formaction="([^"]+)" name="action" value="(\w+)">` + label).FindStringSubmatch(body)
	if button == nil {
		f.Fatalf("no button %q in %s", label, body)
	}
	return f.prepare("/" + html.UnescapeString(button[1]) + " action=" + button[2])
}

func (f twoRoutes) confirm(page string) {
	ask(f.d, "POST "+page+" step=start")
	synctest.Wait()
}

func (f twoRoutes) wantStates(want ...outbox.State) {
	f.Helper()
	detail, err := f.d.admin.ShowPlace(f.Context(), admin.Place{Seq: 1})
	f.check(err)
	var got []outbox.State
	for _, r := range detail.Routes {
		got = append(got, r.State)
	}
	if !slices.Equal(got, want) {
		f.Errorf("the message is %q, want %q", got, want)
	}
}

func TestDiscardPageOffersTheRouteOfTheFailure(t *testing.T) {
	withTwoRoutes(t, func(f twoRoutes) {
		page := f.prepare("/actions?message=0/1 action=discard")
		shows(f.T, f.d, "GET "+page, "Route mail would still send 1 message that has failed on another route.", "By route: 1 on billing, 1 on mail")
		f.confirm(f.follow(page, "Discard only on route billing"))
		f.wantStates(outbox.StateDiscarded, outbox.StatePending)
		shows(f.T, f.d, "GET /audit", "1 on billing")
	})
}

func TestDiscardPageCanDiscardOnAllRoutes(t *testing.T) {
	withTwoRoutes(t, func(f twoRoutes) {
		f.confirm(f.prepare("/actions?message=0/1 action=discard"))
		f.wantStates(outbox.StateDiscarded, outbox.StateDiscarded)
	})
}

func TestAPINeedsForceToDiscardWhereAMessageHasNotFailed(t *testing.T) {
	withTwoRoutes(t, func(f twoRoutes) {
		discard := func(more string) (code int, body string) {
			var a struct{ ID string }
			prepared := ask(f.d, `POST /api/v1/actions {"action":"discard","filter":{"places":[{"shard":0,"seq":1}]}`+more+`}`)
			f.check(json.Unmarshal(prepared.Body.Bytes(), &a))
			w := ask(f.d, "POST /api/v1/actions/"+a.ID+"/start")
			synctest.Wait()
			return w.Code, w.Body.String()
		}
		if code, body := discard(""); code != http.StatusConflict || !strings.Contains(body, "filter.route") {
			f.Errorf("status %d: %s", code, body)
		}
		f.wantStates(outbox.StateFailed, outbox.StatePending)
		discard(`,"force":true`)
		f.wantStates(outbox.StateDiscarded, outbox.StateDiscarded)
		shows(f.T, f.d, "GET /api/v1/actions", `"routes":{"billing":1,"mail":1}`, `"failed_elsewhere":{"mail":1}`)
		shows(f.T, f.d, "GET /api/v1/audit", `"routes":{"billing":1,"mail":1}`)
	})
}

func TestActionPageSaysWhatDoesMatch(t *testing.T) {
	withTwoRoutes(t, func(f twoRoutes) {
		page := f.prepare("/actions?key=k&state=scheduled&route=mail action=discard")
		shows(f.T, f.d, "GET "+page, "There is nothing to discard", "1 failed on route billing")
		f.confirm(f.follow(page, "Discard 1 pending on route mail"))
		f.wantStates(outbox.StateFailed, outbox.StateDiscarded)
	})
}

func TestDiscardPageSaysHowToRestoreUnroutedMessages(t *testing.T) {
	withTwoRoutes(t, func(f twoRoutes) {
		body := ask(f.d, "GET "+f.prepare("/actions?state=unrouted action=discard")).Body.String()
		if !strings.Contains(body, "replay those that it lists as skipped") || strings.Contains(body, "retry the discarded") {
			f.Errorf("the page is %s", body)
		}
	})
}

func TestAnActionLeadsBackToItsList(t *testing.T) {
	for _, step := range []string{"start", "stop"} {
		withTwoRoutes(t, func(f twoRoutes) {
			page := f.prepare("/actions?key=k&route=billing&state=failed action=discard&chosen=0/1")
			ask(f.d, "POST "+page+" step="+step)
			synctest.Wait()
			shows(f.T, f.d, "GET "+page, `href="messages?key=k&amp;route=billing&amp;state=failed">Back to the list`)
		})
	}
	withTwoRoutes(t, func(f twoRoutes) {
		page := f.prepare(`/actions?key=//example.com/"><b>&state=failed action=discard`)
		shows(f.T, f.d, "GET "+page, `href="messages?key=%2F%2Fexample.com%2F%22%3E%3Cb%3E&amp;state=failed">Back to the list`)
	})
}
