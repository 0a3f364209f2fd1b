package dashboard_test

import (
	"strings"
	"testing"

	"github.com/postrider/postrider/dashboard"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/incident"
	"github.com/postrider/postrider/test/internal/programs"
)

// says runs a command, and checks that its output has the texts.
func (c *client) says(o *incident.Outbox, command string, texts ...string) string {
	c.Helper()
	code, out, said := programs.Run(c.TB, programs.Environment(c.TB, "POSTRIDER_DB="+o.URL), programs.Postrider, strings.Fields(command)...)
	if err := lacks(out, texts); code != 0 || err != nil {
		c.Fatalf("%s: exit code %d: %v %s", command, code, err, said)
	}
	return out
}

// confirmation returns the page of an action that is ready.
func (c *client) confirmation(order string) (path, page string) {
	c.Helper()
	path = c.prepare(order)
	return path, "action?id=" + strings.TrimSuffix(strings.TrimPrefix(path, "/actions/{"), "}")
}

func TestNoRelayIsOneProblem(t *testing.T) {
	incident.OnOne(t, func(t *testing.T, o *incident.Outbox) {
		c := newClient(t, o.Dashboard(dashboard.Config{}))
		stop := o.Relay("one")
		c.page("relays", 200, "4 of 4 shards of billing, 4 of 4 shards of orders")
		c.page("routes", 200, "fails after 2 attempts", "starts at 1ms", "on_failure: hold")
		stop()
		o.Enqueue(incident.Order("k"), outbox.Message{Topic: "billing"})
		c.page("", 200, "<title>(1) ", ">1 problem<", "No relay is running", "last seen at 20", "Route billing</a>", "Route orders</a>", `<p class="step">Start a relay`)
		if out := c.says(o, "status", "\nERROR: no relay is running\n", "A relay was last seen ", "\n  - route billing", "\n  - route orders"); strings.Count(out, "ERROR:") != 1 {
			t.Error(out)
		}
		for _, answer := range []string{c.says(o, "status --json"), c.api("GET /status", "", 200)} {
			if all := decode[struct{ Problems []admin.Finding }](c, answer).Problems; len(all) != 2 || all[0].Kind != admin.KindOrphaned || all[1].Kind != admin.KindOrphaned {
				t.Errorf("programs need a finding for each route: %+v", all)
			}
		}
	})
}

func TestPauseComesBeforeItsEffects(t *testing.T) {
	incident.OnOne(t, func(t *testing.T, o *incident.Outbox) {
		c := newClient(t, o.Dashboard(dashboard.Config{}))
		o.Relay("one")
		o.Fail(20)
		c.page("", 200, "most frequent of 3 causes, with 12 messages", "<blockquote>the record is too large")
		c.says(o, "status", "most frequent of 3 causes, with 12 messages: the record is too large")
		c.says(o, "pause orders")
		o.Await(0, "cursor WHERE route = 'orders' AND "+map[bool]string{true: "expires > 0", false: "lease_until > now()"}[strings.HasPrefix(o.URL, "sqlite:")])

		groups := decode[admin.Groups](c, c.api("GET /failures", "", 200)).Groups
		action, page := c.confirmation(`{"action":"retry","filter":{"cause":"` + groups[1].Cause + `"}}`)
		c.page(page, 200, "cause <b>partition orders-# has no leader", "6 messages will wait until you resume it")
		c.api("POST "+action+"/start", "", 200)
		c.await("GET "+action, `"done"`)
		c.page("audit", 200, "cause <b>partition orders-# has no leader", "(6 on orders)")
		c.says(o, "audit", groups[1].Cause+" partition orders-# has no leader")
		c.says(o, "retry --yes --cause "+groups[2].Cause, "route orders is paused: 2 messages will wait until you resume it: postrider resume orders")

		for _, text := range []string{c.page("", 200, "8 messages will wait until you resume it"), c.says(o, "status", "8 messages will wait until you resume it")} {
			if before, _, _ := strings.Cut(text, "12 messages failed"); !strings.Contains(before, "until you resume") || strings.Contains(text, "refuse") {
				t.Errorf("the pause must come first, and the broker is not to blame: %s", text)
			}
		}
	})
}

func TestReleaseSaysHowManyAreSent(t *testing.T) {
	incident.OnOne(t, func(t *testing.T, o *incident.Outbox) {
		c := newClient(t, o.Dashboard(dashboard.Config{}))
		o.Relay("one")
		o.Poison(incident.Order("k"), "no")
		_, page := c.confirmation(`{"action":"release","filter":{"key":"k"}}`)
		c.page(page, 200, "Release 2 blocked messages?", "behind 1 failed message")
		c.says(o, "release --key k --dry-run", "would change 1 message, and free 2 blocked messages")
		c.says(o, "release --key k", "changed 1 message, and freed 2 blocked messages")
	})
}
