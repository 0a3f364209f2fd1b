package browser

import (
	"context"
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/postrider/postrider/dashboard"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/incident"
)

// tour shows every page of the dashboard to a test. say may replace each text that comes from users.
func tour(b *tab, o *incident.Outbox, say func(string) string, look func(name string)) {
	b.t.Helper()
	address := o.Dashboard(dashboard.Config{
		Name: say("postgres://shop@db.example:5432/shop, schema postrider"), Access: dashboard.Access{LocalName: say("anna")},
		Consumers: consumers(say),
		Doctor: func(context.Context) ([]dashboard.Check, error) {
			return []dashboard.Check{
				{Name: "server", Level: "ok", Text: "PostgreSQL 18"},
				{Name: say("rights"), Level: "error", Text: say("shop may not read log_1"), Mend: []string{say("GRANT SELECT ON postrider.log_1 TO shop;")}},
			}, nil
		},
	})
	b.visit(address)
	b.sees("No relay has run yet")
	stop := o.Relay(say("relay-1"))
	b.sees("is behind")
	look("behind")
	o.Fail(20)
	head := incident.Order(say("customer-4711"))
	head.Topic, head.Type, head.ContentType, head.Payload = "orders"+say(""), say(head.Type), say("application/json"), []byte(say(incident.Payload))
	head.Headers = map[string]string{"tenant": say("north")}
	o.Poison(head, say("the request timed out after 7.5s"))
	sent, unrouted := incident.Order(say("customer")+"-8"), incident.Order("k")
	unrouted.Topic = say("shipping")
	o.Enqueue(sent, unrouted)
	if _, err := admin.New(o.Admin).Pause(b.t.Context(), "billing", say("ben"), say("the topic moves")); err != nil {
		b.t.Fatal(err)
	}
	b.sees("3 problems") // these came through the stream
	b.sees("Messages per second")
	b.sees("was sent, but is not handled yet")
	look("overview")
	for text, m := range map[string]outbox.Message{"may still be on its way": sent, "matches no route": unrouted} {
		b.visit(address + "message?id=" + m.ID.String())
		b.sees(text)
		look(strings.ReplaceAll(text, " ", "-"))
	}
	for _, page := range []string{"failures", "routes", "resume?route=billing", "relays", "doctor", "messages?key=" + url.QueryEscape(head.Key), "message?id=" + head.ID.String(), "keys"} {
		b.visit(address + page)
		name, _, _ := strings.Cut(page, "?")
		look(name)
	}
	b.follow("Retry", "")
	look("confirm")
	b.fill("[name=note]", say("once more"))
	b.follow("Retry 1 message", "")
	b.sees("probably not fixed")
	b.until(complete)
	look("done")
	b.follow("See each message", "")
	look("entry")
	b.follow("Audit", "")
	look("audit")
	stop()
	b.visit(address)
	b.sees("no relay is running")
	look("no-relay")
	b.expect("status of 401")
	b.visit(o.Dashboard(dashboard.Config{Access: dashboard.Access{Token: "sixteen-characters"}}))
	b.fill("[name=name]", say("anna"))
	b.fill("[name=token]", "wrong")
	b.follow("Log in", "")
	look("login")
}

func TestDashboardIsAccessible(t *testing.T) {
	t.Parallel()
	o := incident.SQLite(t)
	b := newTab(t, desktop)
	names := []string{"desktop", "phone-dark", "zoom"}
	looks := []look{desktop, {width: 375, height: 700, dark: true}, {width: 640, height: 450, scale: 2}}
	next := testsize.Rand(testsize.Seed(t), "looks").IntN(len(looks))
	tour(b, o, func(text string) string { return text }, func(page string) {
		for range testsize.Pick(1, 3) { // in the short size the pages take turns
			next = (next + 1) % len(looks)
			name, l := names[next], looks[next]
			b.see(l)
			b.audit(page + ", " + name)
			if wider := b.overflow(); wider > 0 {
				t.Errorf("%s, %s: %d pixels too wide", page, name, wider)
			}
			b.shoot(fmt.Sprintf("dashboard-%s-%s", page, name))
		}
	})
}

func TestDashboardKeepsTextAsText(t *testing.T) {
	t.Parallel()
	const hostile = `"'></code><img src=x class=evil onerror=alert()>{{.}}&lt;` + "\u202e\n\ndata: x"
	o := incident.SQLite(t)
	b := newTab(t, look{width: 375, height: 700})
	tour(b, o, func(string) string { return hostile }, func(page string) {
		if eval[bool](b, `!!document.querySelector(".evil, [onerror]") || document.body.innerText.includes("\u202e")`) || b.overflow() > 0 {
			t.Errorf("%s: the text has changed the page", page)
		}
		if shown := b.text("main"); page != "login" && !strings.Contains(shown, hostile[:57]) {
			t.Errorf("%s does not show the text: %s", page, shown)
		}
	})
}
