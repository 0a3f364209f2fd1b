package browser

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/postrider/postrider/dashboard"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/incident"
)

var pictures = flag.String("pictures", "", "keep the manual's pictures in this folder; make pictures sets it")

// picture checks that the page shows the texts and nothing of this machine, and then saves it.
func (b *tab) picture(name string, texts ...string) {
	b.t.Helper()
	for _, text := range texts {
		b.sees(text)
	}
	private := `127\.0\.0\.1|localhost|` + regexp.QuoteMeta(filepath.Clean(os.TempDir()))
	if found := regexp.MustCompile(private).FindString(b.text("body")); found != "" {
		b.t.Fatalf("%s shows %q", name, found)
	}
	dir := *pictures
	if dir == "" {
		dir = b.t.TempDir()
	}
	b.savePicture(dir, name)
	if data, err := os.ReadFile(filepath.Join(dir, name+".png")); err != nil || len(data) > 300<<10 {
		b.t.Errorf("%s has %d bytes, want at most 300 KiB: %v", name, len(data), err)
	}
}

func TestPicturesOfTheDashboard(t *testing.T) {
	t.Parallel()
	o := incident.Postgres(t, pgtest.Database(t))
	o.Relay("relay-1")
	address := o.Dashboard(dashboard.Config{Name: "postgres://db.example/shop", Access: dashboard.Access{LocalName: "anna"}})
	failed := incident.Order("customer-4711")
	failed.ContentType, failed.Headers = "application/json", map[string]string{"tenant": "north"}
	failed.Payload = []byte(`{"order":10482,"customer":4711,"currency":"EUR","cents":1990}`)
	o.Poison(failed, "the broker answered UNKNOWN_SERVER_ERROR")
	if _, err := admin.New(o.Admin).Pause(t.Context(), "billing", "ben", "The topic moves to a new cluster."); err != nil {
		t.Fatal(err)
	}
	o.Exec(`SELECT postrider.schedule(topic => 'orders', key => 'order-' || n, type => 'payment.overdue',
		payload => jsonb_build_object('order', n), not_before => now() + (n - 10470) * interval '1 hour')
		FROM generate_series(10479, 10482) AS n`)
	b := newTab(t, look{width: 1280, height: 600})
	b.visit(address)

	// Orders flow, and invoices wait. The charts show a minute; the test needs only their first point.
	ready := `!!document.querySelector(".cursor") && ` + figureIs("failed", "1") + " && " + figureIs("blocked", "2") + " && !(" + figureIs("pending", "0") + ")"
	began, tick := time.Now(), time.Tick(200*time.Millisecond)
	for n := 0; *pictures != "" && time.Since(began) < time.Minute || !eval[bool](b, ready); n++ {
		if (<-tick).Sub(began) > patience {
			t.Fatalf("never true: %s\nthe page says: %s", ready, b.text("body"))
		}
		msgs := []outbox.Message{{Topic: "billing", Type: "invoice.created"}}
		for i := range 20 + n/25*7%15 {
			msgs = append(msgs, incident.Order(fmt.Sprint("customer-", i)))
		}
		o.Enqueue(msgs...)
	}
	b.picture("dashboard", "2 problems", "Route billing: ", "kafka://broker.example/orders", "Messages per second", "timers")

	b.visit(address + "messages?state=timer")
	b.picture("timers", "4 timers", "order-10482", "payment.overdue")

	b.visit(address + "message?id=" + failed.ID.String())
	b.picture("message", "It has failed after 2 attempts", "UNKNOWN_SERVER_ERROR", "2 messages with the same key", `"cents": 1990`, "Failed attempts")
	b.leave()
}

func TestPicturesOfTheDemo(t *testing.T) {
	if *pictures == "" {
		testsize.Soak(t)
	}
	t.Parallel()
	b := startShop(t).open(t, look{width: 1280, height: 600, calm: true})
	for i, customer := range []string{"ada", "grace", "linus"} {
		b.fill("#customer", customer)
		b.fill("#amount", fmt.Sprintf("%d.90", 19+15*i))
		b.press("button[name=orders][value='1']")
		b.await(figureIs("total-search", number(i+1)))
	}
	// The picture ends below the totals. It has no focus ring and no lit arrow.
	eval[bool](b, `document.querySelectorAll(".totals ~ *, footer").forEach(e => e.style.display = "none");
		document.body.style.paddingBottom = "40px"; document.activeElement.blur(); true`)
	b.await(`!document.querySelector(".lit")`)
	b.picture("demo", "Place an order", "Message table", "Nothing is lost: 3 orders in all four services, each once.")
	b.leave()
}
