package browser

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"math"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/postrider/postrider/dashboard"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/testkit/findings"
	"github.com/postrider/postrider/store/sqlitestore"
	"github.com/postrider/postrider/test/internal/incident"
)

var screenshots = flag.String("screenshots", "", "keep a picture of each page in this folder, with 0 and with 20 problems")

var (
	laptop = look{width: 1280, height: 800}
	phone  = look{width: 375, height: 667}
)

const (
	historySamples = 40
	historyStep    = 30 * time.Second
	unroutedTopics = 12
)

// staged is a real store whose Status gets example problems. Its first looks lie in the past, so that
// the charts have a history.
type staged struct {
	*sqlitestore.Admin
	problems int // in all
	began    time.Time
	looks    atomic.Int64
}

func (f *staged) Status(ctx context.Context, o admin.StatusOptions) (admin.Status, error) {
	s, err := f.Admin.Status(ctx, o)
	if err != nil {
		return s, err
	}
	look := min(f.looks.Add(1)-1, historySamples)
	s.At = f.began
	if f.problems > 0 {
		f.addProblems(&s)
	}
	s.At = f.began.Add(time.Duration(look-historySamples) * historyStep)
	billing := s.Route("billing")
	total := 3000*look + int64(2000*math.Sin(float64(look)/3))
	unsent, rate := int64(0), 118.0
	if f.problems > 0 {
		unsent, rate = 1500*max(look-25, 0), 68
	}
	billing.Shards[0].Tail += total
	billing.Pending, billing.OldestPending = 40+unsent, s.At.Add(-time.Second)
	billing.Traffic = []admin.RelayTraffic{{Relay: "relay-1", Sent: uint64(total - unsent), Rate: rate, At: s.At}}
	return s, nil
}

func (f *staged) addProblems(s *admin.Status) {
	for i := range unroutedTopics {
		s.Unrouted = append(s.Unrouted, admin.Unrouted{Topic: fmt.Sprint("shipping.region-", i), Messages: 120, Newest: s.At})
	}
	count := func(s *admin.Status) int {
		return len(adminview.Problems(s, s.Findings(admin.DefaultMaxAge), admin.Groups{}))
	}
	for _, e := range findings.Examples() {
		have := count(s)
		if have == f.problems {
			return
		}
		if len(e.Status.Routes) != 1 {
			continue
		}
		// Each example must add one problem, also when the dashboard measures its own trend.
		r := e.Status.Routes[0]
		if s.Route(r.Name) != nil || r.Trend != nil || slices.Contains(r.Topics, "**") {
			continue
		}
		shiftTimes(reflect.ValueOf(&e.Status).Elem(), s.At.Sub(findings.Now))
		more := *s
		more.Routes = slices.Concat(s.Routes, e.Status.Routes)
		more.Backlogs = slices.Concat(s.Backlogs, e.Status.Backlogs)
		if count(&more) == have+1 {
			*s = more
		}
	}
}

func shiftTimes(v reflect.Value, by time.Duration) {
	switch {
	case !v.CanSet():
	case v.Type() == reflect.TypeFor[time.Time]():
		if !v.IsZero() {
			v.Set(reflect.ValueOf(v.Interface().(time.Time).Add(by)))
		}
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			shiftTimes(v.Field(i), by)
		}
	case v.Kind() == reflect.Slice:
		for i := range v.Len() {
			shiftTimes(v.Index(i), by)
		}
	}
}

// stage serves a dashboard with this many problems and full charts.
func stage(t *testing.T, o *incident.Outbox, problems int) (address string) {
	address = o.Dashboard(dashboard.Config{
		Store: &staged{Admin: o.Admin.(*sqlitestore.Admin), problems: problems, began: time.Now()}, Name: "postgres://db.example/shop",
		Access: dashboard.Access{LocalName: "anna"},
		Doctor: func(context.Context) ([]dashboard.Check, error) {
			checks := []dashboard.Check{{Name: "server", Level: "ok", Text: "PostgreSQL 18"}}
			if problems > 0 {
				checks = append(checks, dashboard.Check{Name: "rights", Level: "error", Text: "Role shop cannot read table log_1.", Mend: []string{"GRANT SELECT ON postrider.log_1 TO shop;"}})
			}
			return checks, nil
		},
	})
	for range historySamples + 1 {
		answer, err := http.Get(address + "api/v1/status")
		if err != nil {
			t.Fatal(err)
		}
		answer.Body.Close()
	}
	return address
}

// inFirstScreen fails unless an element is visible in full without scrolling.
func (b *tab) inFirstScreen(selector string) {
	b.t.Helper()
	box := eval[[]float64](b, `(r => [r.height, r.bottom + scrollY, innerHeight])(document.querySelector(`+quote(selector)+`).getBoundingClientRect())`)
	if height, bottom, screen := box[0], box[1], box[2]; height == 0 || bottom > screen {
		b.t.Errorf("%s is %.0f pixels high, and ends at %.0f of %.0f", selector, height, bottom, screen)
	}
}

// awaitUpdate waits until a live update has corrected the page.
func (b *tab) awaitUpdate() {
	b.t.Helper()
	eval[bool](b, `document.querySelector("h1").dataset.old = "true", true`)
	b.until(`!document.querySelector("h1").dataset.old`)
}

func (b *tab) centreOf(selector string) (x, y float64) {
	at := eval[[]float64](b, `(r => [r.x + r.width / 2, r.y + r.height / 2])(document.querySelector(`+quote(selector)+`).getBoundingClientRect())`)
	return at[0], at[1]
}

func TestOverviewWithTwentyProblems(t *testing.T) {
	t.Parallel()
	o := incident.SQLite(t)
	o.Relay("relay-1")
	b := newTab(t, laptop)
	b.visit(stage(t, o, 20))
	if verdict := b.text("h1"); verdict != "20 problems" {
		t.Fatalf("%s: %s", verdict, b.text("#problems"))
	}

	b.inFirstScreen(".chart")
	b.inFirstScreen("#charts")
	b.inFirstScreen(".problem summary")
	if rows := eval[int](b, `document.querySelectorAll('.problem[data-key^=unrouted]').length`); rows != 1 {
		t.Errorf("%d unrouted topics have %d rows", unroutedTopics, rows)
	}
	if height := eval[int](b, `document.documentElement.scrollHeight`); height > 2800 {
		t.Errorf("the page is %d pixels high", height)
	}

	// The values under the pointer, and what the user has folded and unfolded, outlast an update.
	const tooltip = `(document.querySelector(".cursor dl")?.innerText.replace(/\s+/g, " ") ?? "")`
	const hasValues = `/^time [\d:]+ UTC sent [\d,.]+\/s enqueued [\d,.]+\/s backlog [\d,]+\+? oldest \w+$/.test(` + tooltip + `)`
	eval[bool](b, `document.querySelectorAll(".problem summary").forEach(s => s.click()), true`)
	x, y := b.centreOf(".cursor")
	b.do(chromedp.MouseEvent("mouseMoved", x, y))
	b.until(hasValues)
	hovered := eval[string](b, tooltip)
	b.awaitUpdate()
	if now := eval[string](b, tooltip); now != hovered {
		t.Errorf("an update changed the values from %q to %q", hovered, now)
	}
	if !eval[bool](b, `[...document.querySelectorAll(".problem")].every((p, i) => p.open === (i > 0))`) {
		t.Error("an update has folded or unfolded a problem")
	}
	b.do(chromedp.Focus(chromedp.CSS(".cursor")), chromedp.KeyEvent(kb.End), chromedp.KeyEvent(kb.ArrowLeft))
	b.until(fmt.Sprintf(`%s && document.activeElement.ariaValueNow === "%d"`, hasValues, historySamples-2))
	b.do(chromedp.KeyEvent(kb.Escape))
	b.until(tooltip + ` === ""`)
	b.audit("20 problems")

	b.see(phone)
	b.inFirstScreen(".problem summary")
	if wider := b.overflow(); wider > 0 {
		t.Errorf("%d pixels too wide", wider)
	}
	if broken := eval[[]string](b, brokenFlags); len(broken) > 0 {
		t.Errorf("lines break inside of %q", broken)
	}
	eval[bool](b, `document.querySelector("#charts").scrollIntoView(), true`)
	x, y = b.centreOf(".cursor")
	for _, touch := range []input.DispatchTouchEventParams{{Type: "touchStart", TouchPoints: []*input.TouchPoint{{X: x, Y: y}}}, {Type: "touchEnd", TouchPoints: []*input.TouchPoint{}}} {
		if _, err := chromedp.Call(b.ctx, input.DispatchTouchEvent, touch); err != nil {
			t.Fatal(err)
		}
	}
	b.until(hasValues)

	// A browser has no navigator.clipboard on plain http, except on localhost.
	for i, prepare := range []string{`true`, `delete Navigator.prototype.clipboard`} {
		box := fmt.Sprintf(`document.querySelectorAll(".problem[open] .command")[%d]`, i)
		shown := eval[string](b, prepare+`, `+box+`.querySelector("button").focus(), `+box+`.querySelector("pre").textContent`)
		b.do(chromedp.KeyEvent("\r"))
		b.until(`document.activeElement.textContent === "Copied"`)
		if pasted := b.paste(); pasted != shown || !strings.HasPrefix(pasted, "postrider ") || strings.Contains(pasted, "#") {
			t.Errorf("%s: copied %q from %q", prepare, pasted, shown)
		}
	}
}

func TestAPhoneShowsTheAdviceBeforeTheCharts(t *testing.T) {
	t.Parallel()
	o := incident.SQLite(t)
	o.Relay("relay-1")
	o.Poison(incident.Order("customer-7"), "the request timed out after 7.5s")
	b := newTab(t, look{width: 390, height: 844})
	b.visit(o.Dashboard(dashboard.Config{Name: "postgres://db.example/shop"}))
	b.sees("What to do")
	b.inFirstScreen(".todo .button")
	b.inFirstScreen(".todo .command")
	b.shoot("dashboard-phone-advice")
}

// brokenFlags lists the flags in commands that stand on two lines, or says that it has found no flag.
const brokenFlags = `(() => {
	const flags = [...document.querySelectorAll(".problem[open] pre span")].filter(word => word.textContent.startsWith("--"));
	const isBroken = word => {
		const range = new Range();
		range.setStart(word.firstChild, 0);
		range.setEnd(word.firstChild, word.textContent.search(/[ =]|$/));
		return range.getClientRects().length > 1;
	};
	return flags.length ? flags.filter(isBroken).map(word => word.textContent) : ["no flag"];
})()`

// paste returns what the clipboard has.
func (b *tab) paste() string {
	b.t.Helper()
	eval[bool](b, `document.body.appendChild(document.createElement("textarea")).focus(), true`)
	if _, err := chromedp.Call(b.ctx, input.DispatchKeyEvent, input.DispatchKeyEventParams{Type: "keyDown", Commands: []string{"paste"}}); err != nil {
		b.t.Fatal(err)
	}
	b.until(`document.activeElement.value`)
	return eval[string](b, `document.activeElement.value`)
}

func TestMessagesOpensWithCountsAndOneField(t *testing.T) {
	t.Parallel()
	o := incident.SQLite(t)
	o.Relay("relay-1")
	o.Fail(3)
	b := newTab(t, phone)
	b.visit(o.Dashboard(dashboard.Config{}) + "messages")
	const fields = `[...document.querySelectorAll("#filter input")].filter(field => field.checkVisibility()).length`
	if n := eval[int](b, fields); n != 1 {
		t.Fatalf("%d fields are visible", n)
	}
	b.until(figureIs("failed", "3"))
	b.inFirstScreen("#rows tbody td")
	b.follow("Failed", "")
	b.write("q", "HORN")
	b.follow("Search", "")
	b.sees("Messages whose payload contains HORN")
	b.until(`location.search === "?q=HORN&state=failed" && ` + fields + ` === 1`)
	b.visit(eval[string](b, `location.href`) + "&route=orders")
	b.until(fields + ` > 1`)
}

// Without -screenshots, this visits only the overview without problems, and without scripts.
func TestScreenshotsOfTheDashboard(t *testing.T) {
	t.Parallel()
	o := incident.SQLite(t)
	o.Relay("relay-1")
	message := incident.Order("customer-4711")
	o.Enqueue(message)
	o.Await(1, "receipt")
	b := newTab(t, laptop)
	shoot := func(problems int, pages ...string) {
		address := stage(t, o, problems)
		for _, page := range pages {
			for size, l := range map[string]look{"desktop": laptop, "phone": phone} {
				b.see(l)
				b.visit(address + page)
				if wider := b.overflow(); wider > 0 {
					t.Errorf("/%s, %s: %d pixels too wide", page, size, wider)
				}
				if page == "" && (problems == 0 || l == laptop) {
					b.inFirstScreen(".chart:last-child")
				}
				if *screenshots != "" {
					name, _, _ := strings.Cut(page, "?")
					b.savePicture(*screenshots, fmt.Sprintf("%s-%d-%s", cmp.Or(name, "overview"), problems, size))
					if page == "" && problems > 0 {
						eval[bool](b, `document.querySelectorAll(".problem").forEach(p => p.open = true), true`)
						b.do(chromedp.Focus(chromedp.CSS(".cursor")), chromedp.KeyEvent(kb.PageDown))
						b.savePicture(*screenshots, "overview-unfolded-"+size)
					}
				}
			}
		}
	}
	if *screenshots == "" {
		b.withoutScripts()
		shoot(0, "")
		b.until(`!document.querySelector(".cursor[role]") && [...document.querySelectorAll(".plot path")].every(line => line.getBBox().width > 500)`)
		return
	}
	pages := []string{"", "failures", "keys", "messages", "routes", "pause?route=orders", "relays", "doctor", "audit"}
	shoot(0, append(pages, "message?id="+message.ID.String())...)
	message = incident.Order("customer-7")
	o.Fail(10)
	o.Poison(message, "the request timed out after 7.5s")
	shoot(20, append(pages, "message?id="+message.ID.String())...)
}
