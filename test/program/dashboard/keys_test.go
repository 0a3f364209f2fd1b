package dashboard_test

import (
	"strings"
	"testing"

	"github.com/postrider/postrider/dashboard"
	"github.com/postrider/postrider/test/internal/incident"
)

func TestKeysOfferNoDiscardOfHealthyMessages(t *testing.T) {
	t.Parallel()
	o := incident.SQLite(t)
	stop := o.Relay("one")
	o.Poison(incident.Order("k"), "no postcode")
	stop()
	c := newClient(t, o.Dashboard(dashboard.Config{}))
	c.page("keys", 200, "no postcode", `value="discard"`)

	action := c.prepare(`{"action":"retry","filter":{"states":["failed"]}}`)
	c.api("POST "+action+"/start", "", 200)
	c.await("GET "+action, `"done"`)
	page := c.page("keys", 200, "queued by an operator", "continues automatically")
	if strings.Contains(page, `value="discard"`) || strings.Contains(page, "no postcode") {
		t.Errorf("the message only waits for a relay: %s", page)
	}
}

func TestDiscardSaysWhatItFrees(t *testing.T) {
	t.Parallel()
	o := incident.SQLite(t)
	o.Relay("one")
	head := incident.Order("k")
	o.Poison(head, "no postcode")
	c := newClient(t, o.Dashboard(dashboard.Config{}))
	const freed = "frees 2 blocked messages, which the relay sends before any replacement"
	for _, filter := range []string{`"ids":["` + head.ID.String() + `"]`, `"states":["failed"]`} {
		_, page := c.confirmation(`{"action":"discard","filter":{` + filter + `}}`)
		c.page(page, 200, "Discard 1 message?", ">Discard 1 message</button>", freed, "keep the order")
	}

	action, page := c.confirmation(`{"action":"discard","filter":{"states":["failed"]}}`)
	c.api("POST "+action+"/start", "", 200)
	c.await("GET "+action, `"done"`, `"behind":2`)
	c.page(page, 200, "Discard is done", freed)
}
