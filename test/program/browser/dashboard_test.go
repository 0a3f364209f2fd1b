package browser

import (
	"cmp"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/postrider/postrider/dashboard"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/incident"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/redisserver"
)

// until waits until an expression is true. Unlike await, it goes on when another page is loaded.
func (b *tab) until(expression string) {
	b.t.Helper()
	programs.Eventually(b.t, expression, nil, func() error {
		page, err := chromedp.Run(b.ctx, chromedp.Evaluate[string](`document.readyState === "complete" && (`+expression+`) ? "" : "the page says: " + document.body.innerText`))
		return cmp.Or(err, programs.Unless(page == "", "%s", page))
	})
}

func (b *tab) sees(text string) {
	b.t.Helper()
	b.until(`document.body.innerText.includes(` + quote(text) + `)`)
}

const complete = `!document.querySelector("[data-incomplete]")`

func (b *tab) visit(address string) {
	b.t.Helper()
	b.do(chromedp.Navigate(address))
	b.until(complete)
}

// reach presses Tab until a link, button or field has the focus. Its text or name begins with label,
// and its card contains the text near.
func (b *tab) reach(label, near string) {
	b.t.Helper()
	fits := `(e => (e.innerText || e.name || "").startsWith(` + quote(label) + `) && (e.closest(".card") ?? e).innerText.includes(` + quote(near) + `))`
	b.until(`[...document.querySelectorAll("a, button, input")].some(` + fits + `)`)
	for range 100 {
		b.do(chromedp.KeyEvent("\t"))
		if eval[bool](b, fits+`(document.activeElement) && getComputedStyle(document.activeElement).outlineStyle === "solid"`) {
			return
		}
	}
	b.t.Fatalf("the keyboard does not reach %q with a visible focus", label)
}

// follow uses a link or a button with the keyboard alone, and waits for the next page.
func (b *tab) follow(label, near string) {
	b.t.Helper()
	b.reach(label, near)
	eval[bool](b, `window.left = true`)
	b.do(chromedp.KeyEvent("\r"))
	b.until(`!window.left && ` + complete)
}

func (b *tab) write(field, text string) {
	b.t.Helper()
	b.reach(field, "")
	b.do(chromedp.KeyEvent(text))
}

// agrees checks that the page of the routes has the database's figures.
func (b *tab) agrees(o *incident.Outbox) {
	b.t.Helper()
	b.follow("Routes", "")
	for _, state := range []string{"retrying", "blocked", "failed", "discarded"} {
		b.until(fmt.Sprintf(`document.querySelector('[data-figure="orders %s"]').innerText.replace(",", "") === "%d"`, state, o.Count("parked WHERE state = '"+state+"'")))
	}
}

// An operator retries one of three groups, discards another, and releases a key.
func TestDashboardClearsAnIncident(t *testing.T) {
	incident.OnOne(t, func(t *testing.T, o *incident.Outbox) {
		o.Relay("one")
		o.Fail(2000)
		o.Mended.Store(true) // so a wrong message would go, too
		b := newTab(t, desktop)
		b.visit(o.Dashboard(dashboard.Config{}))
		b.follow("See the causes", "")
		b.sees("2,000 messages in 3 groups")
		b.follow("Retry", "no leader")
		b.follow("Retry 600 messages", "")
		b.until(figureIs("before", "600") + " && " + figureIs("changed", "600") + " && " + figureIs("after", "0"))
		o.Await(1400, "parked")
		if sent, left := o.Sent.Load(), o.Count("parked WHERE error LIKE '%leader%'"); sent != 600 || left != 0 {
			t.Errorf("%d were sent, and %d of the group are left", sent, left)
		}
		b.agrees(o)

		b.follow("failed", "orders")
		b.write("error", "schema")
		b.follow("Apply filters", "")
		b.until(`location.search === "?error=schema&route=orders&state=failed"`)
		b.follow("Discard all", "")
		b.follow("Discard 200 messages", "")
		o.Await(200, "parked WHERE state = 'discarded' AND error LIKE '%schema'")
		b.agrees(o)

		o.Mended.Store(false)
		b.follow("Blocked keys", "")
		o.Poison(incident.Order("customer-7"), "try later")
		b.follow("Release", "customer-7")
		b.follow("Release 2 blocked messages", "")
		o.Await(1, "parked WHERE key = 'customer-7'")
		if sent := o.Sent.Load(); sent != 602 {
			t.Errorf("%d were sent after the release", sent)
		}
		b.agrees(o)
		b.leave()
	})
}

func TestDashboardNamesABrokenBroker(t *testing.T) {
	t.Parallel()
	redis := redisserver.ForTest(t, redisserver.Options{})
	o := incident.Postgres(t, pgtest.Database(t))
	env := programs.Environment(t, "POSTRIDER_DB="+o.URL, "POSTRIDER_TO="+redis.URL()+"?stream=orders", programs.WithToken)
	b := newTab(t, desktop)
	b.visit(programs.Start(t, env, programs.Postrider, "relay", "--route", "orders", "--http", "127.0.0.1:0").Said("url=") + "login?name=anna&token=" + programs.Token)
	o.Await(4, "cursor")
	b.sees("All routes are healthy")
	redis.Kill()
	o.Enqueue(incident.Order("k"))
	broken := time.Now()
	b.until(`(q => q.innerText.includes("connection refused") && q.getBoundingClientRect().bottom < innerHeight)(document.querySelector(".problem blockquote"))`)
	took := time.Since(broken)
	t.Logf("the first screen named the cause after %v", took)
	if limit := time.Duration(testsize.Pick(120, 5)) * time.Second; took > limit { // the package dashboard checks this in fake time, too
		t.Errorf("that is more than %v", limit)
	}
	b.sees("Route orders: ")
	if strings.Contains(b.text("body"), redis.Password()) {
		t.Error("the page shows the password")
	}
	b.shoot("dashboard-broker-away")
	if err := redis.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	b.sees("All routes are healthy")
	b.shoot("dashboard-flows")
	b.leave()
}

func TestDashboardPauseOutlastsARestart(t *testing.T) {
	incident.OnOne(t, func(t *testing.T, o *incident.Outbox) {
		const token = "sixteen-characters"
		env := programs.Environment(t, "POSTRIDER_DB="+o.URL, "POSTRIDER_DASHBOARD_TOKEN="+token)
		start := func() *programs.Process {
			return programs.Start(t, env, programs.Postrider, "relay", "--to", "stdout:", "--route", "orders", "--http", "127.0.0.1:0", "--lease", "5s")
		}
		b, relay := newTab(t, desktop), start()
		b.expect("Failed to load resource") // the login, and the stream of the killed relay
		b.visit(relay.Said("url=") + "routes")
		b.write("name", "anna")
		b.write("token", token)
		b.follow("Log in", "")
		b.follow("Pause", "orders")
		b.write("note", "moving")
		b.follow("Pause the route", "")
		relay.Kill()
		b.sees("this page is out of date. It was last updated at 20")
		b.until(`document.title.startsWith("(!) Out of date")`)

		o.Enqueue(incident.Order("k"))
		relay = start()
		b.visit(relay.Said("url=") + "login?name=anna&token=" + token) // it has another port
		b.until(`document.querySelector(".problem[data-key^='paused orders']")`)
		b.until(figureIs("pending", "1"))
		b.follow("Resume", "anna")
		b.sees("Reason: moving")
		if strings.Contains(relay.Output.String(), "order.created") {
			t.Error("a paused route has sent a message")
		}
		b.follow("Resume the route", "")
		relay.Said("order.created")
		b.follow("Log out", "")
		b.sees("Access token")
	})
}

func TestLivePageLeavesAfterALogoutElsewhere(t *testing.T) {
	t.Parallel()
	b := newTab(t, desktop)
	b.expect("Failed to load resource") // the stream and the page need a login
	b.visit(incident.SQLite(t).Dashboard(dashboard.Config{Access: dashboard.Access{Token: programs.Token}}) + "login?name=anna&token=" + programs.Token)
	b.sees("anna · operator")
	b.until(`!location.search`)
	eval[bool](b, `!!fetch("logout", {method: "POST"})`)
	b.sees("Access token")
}

// The answer to a confirmation does not arrive, so the operator presses the button again. A replay
// shows a doubled action, because its message matches again after it was sent.
func TestDashboardOnASlowNetwork(t *testing.T) {
	t.Parallel()
	o := incident.SQLite(t)
	o.Relay("one")
	o.Enqueue(incident.Order("k"))
	o.Await(1, "receipt")
	target, _ := url.Parse(o.Dashboard(dashboard.Config{}))
	var confirmations atomic.Int32
	network := httptest.NewServer(&httputil.ReverseProxy{
		Rewrite:  func(r *httputil.ProxyRequest) { r.SetURL(target) },
		ErrorLog: log.New(t.Output(), "", 0),
		ModifyResponse: func(answer *http.Response) error {
			if r := answer.Request; r.Method == "POST" && strings.HasSuffix(r.URL.Path, "/action") && confirmations.Add(1) < 3 {
				<-r.Context().Done()
			}
			return nil
		},
	})
	t.Cleanup(network.Close)
	b := newTab(t, desktop)
	b.visit(network.URL + "/messages?state=sent")
	b.follow("Replay all", "")
	b.press("#live") // frozen, so the page does not learn that the action is done
	eval[bool](b, `setInterval(() => document.querySelector("#confirm").click(), 1500) > 0`)
	b.sees("Replay is done")
	o.Await(0, "parked")
	if n, sent, entries := confirmations.Load(), o.Sent.Load(), o.Count("audit"); n < 3 || sent != 2 || entries != 1 {
		t.Errorf("%d confirmations: the message was sent %d times, with %d audit entries", n, sent, entries)
	}
}

func TestDashboardRefusesAForeignPage(t *testing.T) {
	t.Parallel()
	o := incident.SQLite(t)
	o.Relay("one")
	address := o.Dashboard(dashboard.Config{})
	foreign := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `<html><form method="post" action="%spause?route=orders"><button>Win</button></form>`, address)
	}))
	t.Cleanup(foreign.Close)
	b := newTab(t, desktop)
	b.expect("Failed to load resource")
	b.expect("Content Security Policy") // the browser's own style for plain text
	b.visit(foreign.URL)
	b.press("button")
	b.sees("cross-origin request")
	o.Await(0, "route")
}
