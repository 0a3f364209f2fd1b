package cli

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/types"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"go.yaml.in/yaml/v4"

	"github.com/postrider/postrider/internal/metrics"
	"github.com/postrider/postrider/program/internal/consumers"
	"github.com/postrider/postrider/program/internal/database/pgdb"
	"github.com/postrider/postrider/telemetry"
)

func writeMetrics(t *testing.T, page *markdown) {
	const sameEverywhere = "Every relay reports the same values, so aggregate them with `max`."
	sections := []struct {
		title, note string
		collector   prometheus.Collector
	}{
		{"Relay", "Each relay reports its own work.", telemetry.NewCollector(nil)},
		{"Latency and attempts", "Each relay measures its own calls.", metrics.NewTimings()},
		{"Outbox", "Read from the database. " + sameEverywhere, telemetry.NewStoreCollector(telemetry.StoreConfig{})},
		{"Consumers", "Only for routes with [`consumers`](settings.md#consumers). " + sameEverywhere, &consumers.Watch{}},
		{"Connection pool", "Only on PostgreSQL, and not in a fleet.", (&pgdb.DB{}).Collectors(nil)[0]},
		{"Streaming", "Only on PostgreSQL, and not with `source: poll`. One relay streams at a time, so aggregate gauges with `max`.", metrics.NewStreamCollector(metrics.StreamConfig{})},
		{"Fleet", "A fleet also adds the label `database` to the metrics of each database.", metrics.NewFleetCollector(nil)},
	}
	if n := countCollectors(t); n != len(sections) {
		t.Errorf("the source has %d collectors, but writeMetrics lists %d", n, len(sections))
	}
	page.block("A relay serves these at `/metrics`, with the standard `go_*` and `process_*` metrics for CPU and memory.\n" +
		"[Monitoring](../operate/monitor.md#metrics) has queries for throughput, lag and latency.")
	for _, s := range sections {
		page.block("## %s\n\n%s", s.title, s.note)
		page.header("metric", "type", "labels", "description")
		descs := make(chan *prometheus.Desc)
		go func() { s.collector.Describe(descs); close(descs) }()
		var rows [][]string
		for d := range descs {
			cells, err := metricRow(d)
			if err != nil {
				t.Error(err)
			}
			rows = append(rows, cells)
		}
		slices.SortFunc(rows, slices.Compare)
		for _, cells := range rows {
			page.row(cells...)
		}
	}
}

func countCollectors(t *testing.T) (n int) {
	inspectSource(t, func(node ast.Node) {
		if f, ok := node.(*ast.FuncDecl); ok && f.Recv != nil && f.Name.Name == "Describe" && strings.Contains(types.ExprString(f.Type), "prometheus.Desc") {
			n++
		}
	})
	return n
}

// A Desc exposes its fields only as text.
var descFields = regexp.MustCompile(`fqName: "(\w+)", help: ("(?:[^"\\]|\\.)+").*variableLabels: \{(.*?)\}`)

// metricRow takes the type from the name's suffix, because a Desc has none.
func metricRow(d *prometheus.Desc) ([]string, error) {
	m := descFields.FindStringSubmatch(d.String())
	if m == nil {
		return nil, fmt.Errorf("a metric has no description: %s", d)
	}
	kind := "gauge"
	if strings.HasSuffix(m[1], "_total") {
		kind = "counter"
	} else if strings.HasSuffix(m[1], "_duration_seconds") {
		kind = "histogram"
	}
	help, err := strconv.Unquote(m[2])
	return []string{codeList(m[1]), kind, strings.ReplaceAll(m[3], ",", ", "), escapeMarkdown(help)}, err
}

const alertsFile = "deploy/helm/postrider/alerts.yaml"

func writeAlerts(t *testing.T, page *markdown) {
	var file struct {
		Groups []struct {
			Rules []struct {
				Alert, Expr, For    string
				Labels, Annotations map[string]string
			}
		}
	}
	if err := yaml.Unmarshal(readSource(t, alertsFile), &file); err != nil {
		t.Fatal(err)
	}
	page.block("These are the Prometheus rules in [alerts.yaml](../../%s). When one fires, run\n"+
		"`postrider status` and follow [the runbook](../operate/runbook.md).", alertsFile)
	for _, group := range file.Groups {
		for _, r := range group.Rules {
			if r.Annotations["summary"] == "" || r.Labels["severity"] == "" {
				t.Errorf("%s needs a summary and a severity", r.Alert)
			}
			page.block("## %s\n\n%s", r.Alert, escapeMarkdown(r.Annotations["summary"]))
			page.block("Severity: %s. Pending period: %s.", r.Labels["severity"], cmp.Or(r.For, "none"))
			page.block("```promql\n%s\n```", r.Expr)
		}
	}
}
