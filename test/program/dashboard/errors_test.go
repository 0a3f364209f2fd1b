package dashboard_test

import (
	"strings"
	"testing"

	"github.com/postrider/postrider/dashboard"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/test/internal/incident"
	"github.com/postrider/postrider/test/internal/programs"
)

// failWith lets one message fail with each error, in this order.
func failWith(o *incident.Outbox, errors ...string) {
	for i, text := range errors {
		m := incident.Order("")
		m.Headers = map[string]string{"permanent": text}
		o.Enqueue(m)
		o.Await(i+1, "parked WHERE state = 'failed'")
	}
}

func TestSearchInAllStatesFindsTheErrorOfAnOutage(t *testing.T) {
	incident.OnBoth(t, func(t *testing.T, o *incident.Outbox) {
		c := newClient(t, o.Dashboard(dashboard.Config{}))
		stop := o.Relay("one")
		o.Enqueue(incident.Order("sent"))
		o.Await(1, "receipt")
		failWith(o, "rejected")
		stop()
		due := "due_at"
		if strings.HasPrefix(o.URL, "sqlite:") {
			due = "due"
		}
		o.Exec("UPDATE @parked SET state = 'pending', attempts = 0, error_class = '', error = 'waits for destination mail: connection refused', " + due + " = changed_at") // as an outage leaves it
		o.Enqueue(incident.Order("unread"))

		c.page("messages?q=refused&state=pending&state=retrying&state=blocked", 200, "1 message,")
		cause := decode[admin.Groups](c, c.api("GET /failures?state=pending&error=refused", "", 200)).Groups[0].Cause
		for _, filter := range []string{"error=refused", "cause=" + cause} {
			c.api("GET /messages?"+filter, "", 200, "connection refused", `"looked_at":1}`) // it reads no sent message
			c.says(o, "list --json --"+filter, "connection refused")
		}
		c.page("messages?q=refused", 200, "1 message,")
		withoutError := "GET /messages?cause=" + new(admin.Standing).Cause()
		c.api(withoutError+"&state=pending", "", 200, "unread")
		if got := c.api(withoutError, "", 200, "unread"); strings.Contains(got, `"sent"`) {
			t.Errorf("a sent message has no cause: %s", got)
		}
	})
}

func TestGroupsShowWhatTheirErrorsShare(t *testing.T) {
	t.Parallel()
	o := incident.SQLite(t)
	c := newClient(t, o.Dashboard(dashboard.Config{}))
	o.Relay("one")
	const answered = "webhookbroker: http://127.0.0.1:9000/: the receiver answered 422 Unprocessable Entity: "
	failWith(o, answered+`"code E1001"`, answered+`"code E2002"`, answered+`"no postcode"`)
	const title = `422 Unprocessable Entity: "code #", from http://127.0.0.1:9000/`
	c.page("failures", 200, `<h2 class="cause">`+title, "code E2002", `"no postcode", from`)
	c.page("", 200, "with 2 messages", "<blockquote>"+title)
	c.says(o, "list --group", title)
	c.says(o, "status", `"code #"`)

	groups := decode[admin.Groups](c, c.api("GET /failures", "", 200)).Groups
	for _, g := range groups {
		if strings.Contains(g.Text, "9000") {
			t.Errorf("scripts rely on a text without values: %s", g.Text)
		}
		c.says(o, "discard --yes --cause "+g.Cause)
	}
	audit := c.page("audit", 200, "#2 discard") + c.says(o, "audit")
	for _, g := range groups {
		if strings.Count(audit, g.Cause) != 2 {
			t.Errorf("the page and the command must name the cause %s: %s", g.Cause, audit)
		}
	}
	if strings.Contains(audit, "#:#") || strings.Contains(audit, "postcode") {
		t.Errorf("the audit has a masked address, or the receiver's words: %s", audit)
	}
}

func TestSpacesAreNoReason(t *testing.T) {
	t.Parallel()
	o := incident.SQLite(t)
	c := newClient(t, o.Dashboard(dashboard.Config{}))
	o.Relay("one")
	failWith(o, "first", "second")
	if code, page := c.do("POST", "pause?route=orders", "note=+%09%C2%A0"); code != 400 || o.Count("audit") != 0 {
		t.Errorf("the form requires a reason, but answers with %d: %.200s", code, page)
	}
	c.api("POST /routes/{orders}/pause", `{"note":"  "}`, 200)
	c.do("POST", "resume?route=orders", "note=++")
	c.api("POST "+c.prepare(`{"action":"discard","filter":{"error":"first"}}`)+"/start", `{"note":"  "}`, 200)
	_, page := c.confirmation(`{"action":"discard","filter":{"error":"second"}}`)
	c.do("POST", page, "step=start&note=++")
	if code, _, said := programs.Run(t, programs.Environment(t, "POSTRIDER_DB="+o.URL), programs.Postrider, "pause", "billing", "--note", "  "); code != 0 {
		t.Fatal(said)
	}
	o.Await(5, "audit")
	if n := o.Count("audit WHERE note <> ''"); n > 0 {
		t.Errorf("%d entries have a reason of spaces", n)
	}
}
