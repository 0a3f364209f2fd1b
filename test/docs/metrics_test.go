package docs

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/metrics"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/telemetry"
)

// The metrics that the documents name are there, with the labels that they use.
func TestDocumentedMetricsExist(t *testing.T) {
	there := map[string]string{ // the command adds these
		"postrider_connections": "state", "postrider_consumer_delay_seconds": "route,consumer", "postrider_consumer_inbox_up": "route,consumer",
	}
	descs := make(chan *prometheus.Desc, 1000)
	for _, c := range []prometheus.Collector{
		telemetry.NewCollector(func() relay.Stats { return relay.Stats{} }), metrics.NewTimings(),
		telemetry.NewStoreCollector(telemetry.StoreConfig{Status: func(context.Context, admin.StatusOptions) (admin.Status, error) { return admin.Status{}, nil }}),
		metrics.NewFleetCollector(func() metrics.FleetStats { return metrics.FleetStats{} }),
		metrics.NewStreamCollector(metrics.StreamConfig{Stats: func() metrics.StreamStats { return metrics.StreamStats{} }}),
	} {
		c.Describe(descs)
	}
	close(descs)
	form := regexp.MustCompile(`fqName: "([^"]+)".*variableLabels: \{([^}]*)\}`)
	for d := range descs {
		m := form.FindStringSubmatch(d.String())
		if m == nil {
			t.Fatalf("not understood: %s", d)
		}
		there[m[1]] = m[2]
	}
	named := 0
	files := []string{
		"README.md", "docs/operate/runbook.md", "docs/operate/monitor.md", "docs/guide/production.md", "docs/operate/scale.md", "docs/operate/deploy.md",
		"telemetry/store.go",
		"program/internal/consumers/watch.go", "docs/operate/consumers.md",
		"deploy/helm/postrider/alerts.yaml", "deploy/grafana/postrider.json", "deploy/grafana/postrider-relays.json",
	}
	for _, b := range blocksIn(t, "promql") {
		files = append(files, b.page)
	}
	for _, file := range files {
		text := textOf(t, repository+file)
		for _, name := range regexp.MustCompile(`postrider_[a-z_]*[a-z]\b`).FindAllString(text, -1) {
			if name == "postrider_in_flight_messages" || name == "postrider_work" || strings.HasPrefix(name, "postrider_log") {
				continue
			}
			named++
			if _, ok := there[strings.TrimSuffix(name, "_bucket")]; !ok {
				t.Errorf("%s names %s, which is no metric", file, name)
			}
		}
		for _, m := range regexp.MustCompile(`by \(([a-z, ]+)\) \((postrider_[a-z_]+)`).FindAllStringSubmatch(text, -1) {
			for label := range strings.SplitSeq(m[1], ", ") {
				// A fleet adds the label database, and Prometheus the labels instance and namespace.
				if !slices.Contains(strings.Split(there[m[2]]+",database,instance,namespace", ","), label) {
					t.Errorf("%s: %s has no label %s, it has %s", file, m[2], label, there[m[2]])
				}
			}
		}
	}
	if named < 40 {
		t.Errorf("only %d names were found", named)
	}
}
