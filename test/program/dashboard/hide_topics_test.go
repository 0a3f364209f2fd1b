package dashboard_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/deployment"
	"github.com/postrider/postrider/test/internal/programs"
)

func TestPayloadsStayHiddenAfterATopicChange(t *testing.T) {
	deployment.Each(t, func(d *deployment.Deployment) {
		const flags = "--lease 1s "
		enqueue := func(key, topic string) {
			d.Enqueue(1, outbox.Message{Key: key, Headers: map[string]string{"iban": "DE89-3704"}}, topic)
		}
		enqueue("before-start", "payouts")
		d.RouteSettings = ", start: now"
		relay := d.Start(flags + d.Config("payouts: payouts"))
		d.RouteSettings = ""
		enqueue("sent", "payouts")
		d.Await("it is sent", func() bool { return d.Count("--state sent") == 1 })
		relay.Terminate()
		enqueue("unsent", "payouts")
		enqueue("visible-other-topic", "orders")

		relay = d.Start(flags + d.Config("payouts: transfers", "audit: '**'"))
		d.Await("the former topic is gone", func() bool {
			s := d.Status()
			return slices.Equal(s.Route("payouts").Topics, []string{"transfers"})
		})
		relay.Terminate()
		enqueue("new-topic", "transfers")
		enqueue("visible-after-change", "payouts")

		server := programs.Start(d.T, programs.Environment(d.T, "POSTRIDER_DB="+d.URL, programs.WithToken), d.Binary, "dashboard", "--http", "127.0.0.1:0", "--hide-payloads", "payouts")
		c := newClient(d.T, server.Said("url="))
		var page admin.Page
		c.ok(json.Unmarshal([]byte(c.api("GET /messages?route=audit&preview=true", "", 200)), &page))
		if len(page.Messages) != 6 {
			c.Fatalf("listed %d messages, want 6", len(page.Messages))
		}
		found := c.api("GET /messages?route=audit&header=iban", "", 200)
		for _, m := range page.Messages {
			id := m.ID.String()
			download, _ := c.do("GET", "api/v1/payload?id="+id, "")
			for where, visible := range map[string]bool{
				"preview":  m.Preview != "",
				"search":   strings.Contains(found, id),
				"details":  strings.Contains(c.api("GET /message?id="+id, "", 200), "DE89-3704"),
				"download": download == 200,
			} {
				if visible != strings.HasPrefix(m.Key, "visible") {
					c.Errorf("message %s, %s: visible is %v", m.Key, where, visible)
				}
			}
		}
	})
}
