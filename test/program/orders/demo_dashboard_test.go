package orders

import (
	"html"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/postrider/postrider/test/internal/programs"
)

// demo is a running demo, as a visitor and an operator see it.
type demo struct {
	*shop
	*programs.Process
	database string // its URL
}

func startDemo(t *testing.T, args ...string) *demo {
	t.Helper()
	running := programs.Start(t, environment(t, "TMPDIR="+keepDir(t)), "orders", append([]string{"demo", "--addr", "127.0.0.1:0"}, args...)...)
	d := &demo{shop: &shop{t: t, url: running.Said("  orders        ")}, Process: running}
	d.database = running.Said("  database      ")
	running.Said("Ctrl-C")
	d.shows("/", `data-part="relay" data-state="(running|held)"`)
	return d
}

// startDemoOn starts a demo on a database of onEach. For SQLite the demo makes its own.
func startDemoOn(t *testing.T, url string, args ...string) *demo {
	t.Helper()
	kind, _, _ := strings.Cut(url, ":")
	if kind == "sqlite" {
		return startDemo(t, args...)
	}
	d := startDemo(t, append(args, "--"+kind, url)...)
	d.database = url
	return d
}

// operate runs a command of postrider on the demo's database.
func (d *demo) operate(args ...string) outcome {
	d.t.Helper()
	return run(d.t, environment(d.t, "POSTRIDER_DB="+d.database), "postrider", args...)
}

// shows waits until the page at path matches the pattern, and returns the submatches.
func (s *shop) shows(path, pattern string) (found []string) {
	s.t.Helper()
	eventually(s.t, path+" shows "+pattern, func() error {
		page := html.UnescapeString(s.send(http.MethodGet, path, "").body)
		found = regexp.MustCompile(pattern).FindStringSubmatch(page)
		return programs.Unless(found != nil, "it says %q", regexp.MustCompile(`data-figure="verdict">[^<]*|<p class="(good|bad|running)">.*`).FindAllString(page, -1))
	})
	return found
}

// says waits until a figure of the page is this text.
func (s *shop) says(figure, text string) {
	s.t.Helper()
	s.shows("/", `data-figure="`+figure+`">`+regexp.QuoteMeta(text)+"<")
}

func (s *shop) begin(experiment string) {
	s.t.Helper()
	if started := s.send(http.MethodPost, "/experiments/"+experiment, ""); started.status != http.StatusOK {
		s.t.Fatalf("%s: status %d: %s", experiment, started.status, started.body)
	}
}

// outcome waits until the experiment has ended, which it must do as expected.
func (s *shop) outcome(experiment string) string {
	s.t.Helper()
	found := s.shows("/", `id="outcome-`+experiment+`"[^>]*><p class="(good|bad)">([^<]*)`)
	if found[1] != "good" {
		s.t.Errorf("%s: %s", experiment, found[2])
	}
	return strings.TrimSpace(found[2])
}

// failOne returns the id of an order whose message has failed.
func (s *shop) failOne() string {
	s.t.Helper()
	s.begin("fail-message")
	s.shows("/", `retry it\. <a href="/dashboard/failures"`)
	return s.shows("/", `title="([0-9a-f-]{36})"><code>[^<]*</code></a></td><td class="customer"><span class="clamp">refused-.*>failed<`)[1]
}

// A visitor breaks an order, finds the cause in the dashboard, and repairs it.
func TestDemoFailsAndRepairsAMessage(t *testing.T) {
	t.Parallel()
	onEach(t, func(t *testing.T, url string) {
		d := startDemoOn(t, url)
		refused := d.failOne()
		d.post(valid).order(t) // another key passes
		d.says("verdict", "1 of 2 orders reached all four services. 1 message failed, blocking 2 more.")
		d.says("waiting", "1 failed, 2 waiting")
		d.shows("/dashboard/failures", "InvalidParameter")
		d.shows("/orders/"+refused+"/message", `(?s)order\.created.*InvalidParameter`)
		if status := d.operate("status").must(t).stdout; !strings.Contains(status, "InvalidParameter") {
			t.Errorf("the status:\n%s", status)
		}

		d.operate("retry", "--key", refused, "--yes").must(t)
		const want = "The order is in all four services. The broker accepted its events in this order: order.created, order.paid, order.shipped."
		if got := d.outcome("fail-message"); got != want {
			t.Errorf("the outcome: %s", got)
		}
		d.says("verdict", "Nothing is lost: 2 orders in all four services, each once.")
		d.says("commits", "4")
		d.says("delivered-search", "4")
		d.says("repeats-search", "0")
		d.Stop()
	})
}

// The page shows the outbox's backlog, also one from before its start.
func TestDemoShowsTheOutbox(t *testing.T) {
	t.Parallel()
	onEach(t, func(t *testing.T, url string) {
		keep := keepDir(t)
		d := startDemoOn(t, url, "--plain", "--keep", keep)
		d.operate("pause", "orders").must(t)
		d.Stop() // the next relay is sure to know of the pause
		d = startDemoOn(t, url, "--plain", "--keep", keep)
		for range 3 {
			d.post(valid).order(t)
		}
		d.Stop()

		d = startDemoOn(t, url, "--plain", "--keep", keep, "--orders", "1")
		d.says("waiting", "4 waiting")
		d.says("verdict", "0 of 4 orders reached fulfilment. The route is paused, with 4 messages waiting.")
		d.begin("kill-relay")
		if got := d.outcome("kill-relay"); !strings.Contains(got, "the route is paused") {
			t.Errorf("the outcome: %s", got)
		}
		d.operate("resume", "orders").must(t)
		d.says("verdict", "Nothing is lost: 4 orders in fulfilment, each once.")
		d.Stop()
	})
}

func TestDemoShowsADiscardedOrder(t *testing.T) {
	t.Parallel()
	d := startDemo(t)
	run(t, environment(t), "postrider", "discard", "--key", d.failOne(), "--state", "failed", "--yes", "--db", d.Said("  postrider status --db ")).must(t)
	if got := d.outcome("fail-message"); !strings.HasPrefix(got, "The message was discarded") {
		t.Errorf("the outcome: %s", got)
	}
	d.says("verdict", "0 of 1 order reached all four services. An operator discarded 1 message.")
	d.shows("/", `refused-.*>discarded<`)
	d.begin("deliver-twice") // it does not miss the discarded order
	d.outcome("deliver-twice")
	d.Stop()
}

// The dashboard has no login, so the pages of other sites must not reach it under their own names.
func TestDemoServesItsDashboardOnlyLocally(t *testing.T) {
	t.Parallel()
	d := startDemo(t, "--plain")
	o := d.post(valid).order(t)
	d.shows("/", `href="/dashboard/"`)
	d.shows(d.shows("/", `href="(/orders/`+o.ID+`[^"]*)"`)[1], `(?s)<html.*without a login.*order\.created`)
	own, err := url.Parse(d.url)
	if err != nil {
		t.Fatal(err)
	}
	for host, want := range map[string]int{
		own.Host: http.StatusOK, "localhost:" + own.Port(): http.StatusOK,
		"shop.example:" + own.Port(): http.StatusForbidden, "localhost.example": http.StatusForbidden,
	} {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, d.url+"/dashboard/api/v1/status", nil)
		if err != nil {
			t.Fatal(err)
		}
		request.Host = host
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		if response.Body.Close(); response.StatusCode != want {
			t.Errorf("as %s: status %d, want %d", host, response.StatusCode, want)
		}
	}
	d.Stop()
}
