package browser

import (
	"context"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/postrider/postrider/dashboard"
	"github.com/postrider/postrider/test/internal/incident"
)

// The server outlasts the dashboard, as that of a relay does until its calls have ended.
func TestOpenPageSaysThatTheDashboardHasStopped(t *testing.T) {
	t.Parallel()
	d, err := dashboard.New(dashboard.Config{Store: incident.SQLite(t).Admin, Access: dashboard.Access{NoLogin: true}})
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(d)
	t.Cleanup(server.Close)
	b := newTab(t, laptop)
	b.visit(server.URL)
	b.sees("No relay has run yet")
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if err := d.Run(ended); err != nil {
		t.Fatal(err)
	}
	b.until(`/dashboard is unreachable|database unavailable/.test(document.body.innerText)`)
	if page := b.text("body"); strings.Contains(page, "database unavailable") {
		t.Errorf("the page blames the database: %s", page)
	}
	b.leave()
}

func TestErrorsInTablesFitOnAPhone(t *testing.T) {
	t.Parallel()
	o := incident.SQLite(t)
	o.Relay("one")
	m := incident.Order("customer-7")
	o.Poison(m, "the address has no postcode, so the carrier cannot print a label for it")
	b := newTab(t, phone)
	fits := func(table string) {
		t.Helper()
		b.until(`document.querySelector("td.error")`)
		if !eval[bool](b, `[...document.querySelectorAll("td.error")].every(e => e.getBoundingClientRect().right <= innerWidth)`) {
			t.Errorf("%s: an error is off the screen", table)
		}
	}
	b.visit(o.Dashboard(dashboard.Config{}) + "message?id=" + m.ID.String())
	fits("the failed attempts")
	b.follow("Discard", "")
	fits("the messages of an action")
	b.follow("Discard 1 message", "")
	b.sees("Discard is done")
	fits("the changed messages")
	b.leave()
}
