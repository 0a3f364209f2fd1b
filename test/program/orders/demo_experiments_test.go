package orders

import (
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"testing"
)

// Each experiment of the demo's page compares the services with the orders at its end, and the
// page shows whether it went as expected.
func TestDemoExperiments(t *testing.T) {
	t.Parallel()
	d := startDemo(t)
	for _, name := range []string{"deliver-twice", "kill-relay", "broker-away", "fail-notification", "poison"} {
		d.begin(name)
		d.outcome(name)
	}

	d.says("letters", "4 dead letters")
	letters := d.send(http.MethodGet, d.shows("/", `href="([^"]+)" data-figure="letters"`)[1], "").body
	if strings.Count(letters, "<pre>{&#34;orderId&#34;: &#34;none&#34;") != 4 || !strings.Contains(letters, "<h2>orders-dlq</h2>") {
		t.Errorf("the dead letters:\n%s", letters)
	}
	d.send(http.MethodPost, "/dead-letters/clear", "")
	d.says("letters", "0 dead letters")
	d.Stop()
}

// press sends the page's form as its script does.
func (s *shop) press(press, customer, amount string, orders int) answer {
	s.t.Helper()
	form := url.Values{"press": {press}, "customer": {customer}, "amount": {amount}, "orders": {strconv.Itoa(orders)}}
	return s.send(http.MethodPost, "/place", form.Encode(), "Content-Type", "application/x-www-form-urlencoded", "HX-Request", "true")
}

func TestDemoForm(t *testing.T) {
	t.Parallel()
	d := startDemo(t)
	for _, c := range []struct {
		press, customer, amount string
		orders                  int
		want                    string
	}{
		{"a", "grace", "1,234.56", 1, "Placed"},
		{"a", "grace", "1,234.56", 1, "Placed"}, // the same order
		{"a", "linus", "1,234.56", 1, "Placed"}, // the form was changed
		{"b", "grace", "1,234.56", 1, "Placed"},
		{"c", "many", "2", 5, "5 orders placed"},
		{"c", "many", "2", 5, "5 orders placed"},
		{"d", " ", "2", 1, "Not placed: the customer must not be empty."},
	} {
		if got := d.press(c.press, c.customer, c.amount, c.orders).body; !strings.Contains(got, c.want) {
			t.Errorf("%+v: %s", c, got)
		}
	}
	d.says("verdict", "Nothing is lost: 8 orders in all four services, each once.")
	short := d.shows("/", `<code>(…[0-9a-f]{8})</code>`)[1]
	for query, want := range map[string]string{
		short: "1 order found", "gra": "2 orders found", "many": "5 orders found", "1,234.56": "3 orders found",
		strings.Repeat("ü", 200): "Nothing found", strings.Repeat("ü", 201): "at most 200 characters",
	} {
		if got := d.send(http.MethodGet, "/find?q="+url.QueryEscape(query), "").body; !strings.Contains(got, want) {
			t.Errorf("%s: %s", query, got)
		}
	}
	d.Stop()
}

// An experiment counts the visitor's orders, too.
func TestDemoCountsAllOrdersOfAnExperiment(t *testing.T) {
	t.Parallel()
	d := startDemo(t, "--plain")
	d.begin("broker-away")
	d.shows("/", `The broker is cut off|id="outcome-broker-away"[^>]*><p class="(good|bad)">`)
	d.post(valid).order(t)
	meanwhile := strings.Contains(d.send(http.MethodGet, "/", "").body, "The broker is cut off") // not if this test was held up
	var counted int
	_, text, _ := strings.Cut(d.outcome("broker-away"), " s. ")
	if _, err := fmt.Sscanf(text, "%d orders were placed meanwhile", &counted); err != nil {
		t.Fatal(text, err)
	}
	if meanwhile {
		d.says("commits", strconv.Itoa(counted))
	}
	d.Stop()
}
