package dashboard_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/dashboard"
	"github.com/postrider/postrider/internal/admin/overview"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/incident"
)

// lacking is a consumer with this delay. It lacks each message that a page asks for.
type lacking time.Duration

func (lacking) Names(string) []string { return []string{"billing"} }

func (lacking) Handling(context.Context, string, string, *outbox.Message) overview.Handling {
	return overview.Handling{Consumer: "billing", State: overview.NotHandled}
}

func (l lacking) Delays() []overview.Delay {
	return []overview.Delay{{Route: "orders", Consumer: "billing", Measured: true, Age: time.Duration(l)}}
}

func TestAPageSaysWhyAnOrderNeverArrived(t *testing.T) {
	t.Parallel()
	o := incident.SQLite(t)
	o.Relay("one")
	c := newClient(t, o.Dashboard(dashboard.Config{Consumers: lacking(0), MaxAge: time.Millisecond}))
	pageOf := func(m outbox.Message) string { return "message?id=" + m.ID.String() }
	lost, refused, blocked, unrouted := c.send(o), incident.Order("held"), incident.Order("held"), outbox.Message{ID: uuid.New(), Topic: "order"}
	o.Poison(refused, "no postcode")
	o.Enqueue(blocked, unrouted)

	c.page(pageOf(refused), 200, "no postcode", "the route has not delivered it", "keep the order")
	c.page(pageOf(blocked), 200, "no postcode", "Open the message that blocks it")
	c.page(pageOf(unrouted), 200, "<code>order</code> matches no route", "orders</a> subscribes to <code>orders")
	c.page(pageOf(lost), 200, "probably lost")
	behind := newClient(t, o.Dashboard(dashboard.Config{Consumers: lacking(time.Hour), MaxAge: time.Millisecond}))
	if page := behind.page(pageOf(lost), 200, "may still be on its way"); strings.Contains(page, "probably lost") {
		t.Errorf("a slow consumer has lost nothing: %s", page)
	}
	c.page("", 200, `name="q"`, "See the messages")
	c.page("message?id=held", 400, `href="messages?q=held"`)
}

func TestAFailedMessageIsNotCalledRetryable(t *testing.T) {
	t.Parallel()
	o := incident.SQLite(t)
	o.Relay("one")
	m := incident.Order("k")
	o.Poison(m, "no postcode")
	c := newClient(t, o.Dashboard(dashboard.Config{}))
	for _, text := range []string{c.page("message?id="+m.ID.String(), 200, "Failed attempts"), c.page("failures", 200, "no postcode"), c.says(o, "list --group")} {
		if !strings.Contains(text, "temporary") || strings.Contains(text, "retryable error") {
			t.Errorf("the class is not called temporary: %s", text)
		}
	}
	c.api("GET /failures", "", 200, `"class":"retryable"`)
}
