package delivery

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/test/internal/deployment"
)

// printer returns the command of a relay that has only the route "pipe", which prints.
func printer(d *deployment.Deployment, settings string) string {
	path := filepath.Join(d.T.TempDir(), "postrider.yaml")
	if err := os.WriteFile(path, []byte("routes: [{name: pipe, to: stdout, "+settings+"}]"), 0o600); err != nil {
		d.T.Fatal(err)
	}
	return once + "--config=" + path
}

func TestPrintedTopicsPassTheCheckAndStay(t *testing.T) {
	deployment.One(t, func(d *deployment.Deployment) {
		sender := once + "--retention-sent 0s " + d.Config("notify: mail")
		d.Enqueue(n, plain, "mail", "metrics")
		d.Run(0, sender)
		d.Run(0, printer(d, "topics: [metrics]"))
		d.Run(0, sender)
		d.Run(0, "status --check", "only prints metrics", "delete_printed: true")
		expect(d, "stored", d.Stored(), n)
		expect(d, "unrouted", d.Count("--state unrouted"), n)

		// A route that sends may need them after all.
		d.Run(0, once+d.Config("notify: mail, metrics"))
		follow(d, "replay --route notify --state unrouted --topic metrics")
	})
}

func TestDeletePrintedCoversOnlyTheNamedTopics(t *testing.T) {
	deployment.Each(t, func(d *deployment.Deployment) {
		sender := once + "--retention-sent 0s " + d.Config("notify: mail")
		deleting := printer(d, "topics: [metrics], delete_printed: true")
		d.Enqueue(n, plain, "metrics", "typo")
		d.Run(0, sender)
		d.Run(0, printer(d, "topics: ['**']"))
		d.Run(1, "status --check", "topic metrics", "topic typo")

		d.Run(0, deleting)
		d.Run(0, sender)
		expect(d, "stored with the setting", d.Stored(), n)
		status := d.Run(1, "status --check", "topic typo\n  "+phrase.Count(n, "message"))
		if strings.Contains(status, "delete_printed") {
			d.T.Errorf("status advises the setting that the route has:\n%s", status)
		}

		d.Enqueue(n, plain, "metrics")
		d.Run(0, printer(d, "topics: [metrics]"))
		d.Run(0, sender)
		expect(d, "stored after the setting was removed", d.Stored(), 2*n)

		d.Run(0, deleting)
		d.Run(0, "route remove pipe --yes")
		d.Run(0, sender)
		expect(d, "stored after the route was removed", d.Stored(), n)
		expect(d, "misspelled", d.Count("--state unrouted --topic typo"), n)
	})
}
