package delivery

import (
	"net/http"
	"strings"
	"testing"

	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/deployment"
)

func TestRetrySaysOnlyWhatIsKnownAboutLaterMessages(t *testing.T) {
	deployment.One(t, func(d *deployment.Deployment) {
		d.Answer(func(m outbox.Message) int {
			if m.Type == "bad" {
				return http.StatusUnprocessableEntity
			}
			return http.StatusOK
		})
		d.RouteSettings = ", retry: {max_attempts: 1}, on_failure: release"
		relay := d.Start("--retention-sent 0s " + d.Config("notify: mail"))
		d.Commit([]outbox.Message{{Topic: "mail", Key: "k", Type: "bad"}, {Topic: "mail", Key: "k"}})
		d.Await("the later message is deleted", func() bool { return d.Arrived("notify") == 1 && d.Stored() == 1 })
		relay.Stop()
		const dryRun = "retry --route notify --dry-run"
		out := d.Run(0, dryRun, "may be overtaken", "For 1 message, it is not known whether later messages of the same key were sent")
		if strings.Contains(out, "has been overtaken") {
			d.T.Errorf("the evidence is deleted:\n%s", out)
		}

		d.RouteSettings = ", order: none"
		relay = d.Start("--retention-sent 0s " + d.Config("notify: mail"))
		d.Await("the relay has reported", func() bool { return len(d.Status().Routes[0].Traffic) > 0 })
		if out := d.Run(0, dryRun, "would change 1 message"); strings.Contains(out, "overtaken") || strings.Contains(out, "newer data") {
			d.T.Errorf("a route without order gets a warning:\n%s", out)
		}
		relay.Stop()
	})
}
