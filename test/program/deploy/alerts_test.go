package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"sigs.k8s.io/yaml"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/testkit/findings"
	"github.com/postrider/postrider/telemetry"
	"github.com/postrider/postrider/test/internal/programs"
)

// incidents are the metrics of several incidents, each in a namespace of its own.
type incidents struct{ lines []string }

func (c *incidents) add(namespace, name, labels string, value float64) {
	c.lines = append(c.lines, fmt.Sprintf("%s{namespace=%q,%s} %g\n", name, namespace, labels, value))
}

// addStatus adds what the store's collector exports for a Status, except for the omitted metrics.
func (c *incidents) addStatus(t *testing.T, namespace string, status admin.Status, omit ...string) {
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(telemetry.NewStoreCollector(telemetry.StoreConfig{
		Status: func(context.Context, admin.StatusOptions) (admin.Status, error) { return status, nil },
	}))
	families, err := registry.Gather()
	must(t, err)
	for _, family := range families {
		if slices.Contains(omit, family.GetName()) {
			continue
		}
		for _, m := range family.GetMetric() {
			var labels []string
			for _, l := range m.GetLabel() {
				labels = append(labels, fmt.Sprintf("%s=%q", l.GetName(), l.GetValue()))
			}
			c.add(namespace, family.GetName(), strings.Join(labels, ","), m.GetGauge().GetValue())
		}
	}
}

// firing lets Prometheus evaluate the rules without their pending periods. It returns the labels of the
// alerts that fire, by namespace.
func (c *incidents) firing(t *testing.T, rules []alertRule) map[string][]map[string]string {
	target := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, strings.Join(c.lines, "")) }))
	t.Cleanup(target.Close)
	for i := range rules {
		rules[i].For = ""
	}
	// When this fires, all other rules have been evaluated at least once with all metrics.
	rules = append(rules, alertRule{Alert: "Evaluated", Expr: "count(postrider_store_up)", For: "1ms"})
	api := startPrometheus(t, []ruleGroup{{Name: "postrider", Rules: rules}}, fmt.Sprintf(`
global: {scrape_interval: 3s, scrape_timeout: 3s, evaluation_interval: 500ms}
rule_files: [rules.yaml]
scrape_configs: [{job_name: postrider-relay, static_configs: [{targets: [%q]}]}]`, target.Listener.Addr()))
	var alerts []map[string]string
	programs.Eventually(t, "the rules are evaluated", nil, func() (err error) {
		alerts, err = series(api, `ALERTS{alertstate="firing"}`)
		done := slices.ContainsFunc(alerts, func(labels map[string]string) bool { return labels["alertname"] == "Evaluated" })
		return errors.Join(err, programs.Unless(done, "they are not"))
	})
	byNamespace := map[string][]map[string]string{}
	for _, labels := range alerts {
		byNamespace[labels["namespace"]] = append(byNamespace[labels["namespace"]], labels)
	}
	return byNamespace
}

func plainRules(t *testing.T) []alertRule {
	text, err := os.ReadFile(chart + "/alerts.yaml")
	must(t, err)
	var file struct{ Groups []ruleGroup }
	must(t, yaml.Unmarshal(text, &file))
	return file.Groups[0].Rules
}

func expectOnly(t *testing.T, incident string, firing []map[string]string, alert string) {
	t.Helper()
	if len(firing) != 1 || firing[0]["alertname"] != alert {
		t.Errorf("%s: got %v, want only %s", incident, firing, alert)
	}
}

func TestAlertsAgreeWithStatus(t *testing.T) {
	t.Parallel()
	var c incidents
	for _, e := range findings.Examples() {
		c.addStatus(t, e.Name, e.Status)
	}
	firing := c.firing(t, plainRules(t))
	for _, e := range findings.Examples() {
		alerts := firing[e.Name]
		hasError := slices.ContainsFunc(e.Status.Findings(0), func(f admin.Finding) bool { return f.Bad })
		if hasError && len(alerts) == 0 {
			t.Errorf("%s: status --check fails, but no alert fires", e.Name)
		}
		paged := map[string]bool{}
		for _, alert := range alerts {
			// A route without a relay blocks retention, even if no message waits.
			if !hasError && alert["alertname"] != "PostriderOrphaned" {
				t.Errorf("%s: status --check succeeds, but %v fires", e.Name, alert)
			}
			if alert["severity"] != "critical" {
				continue
			}
			if paged[alert["route"]] {
				t.Errorf("%s pages twice: %v", e.Name, alerts)
			}
			paged[alert["route"]] = true
		}
	}
}

// An alert can silence another only if it fires first.
func TestCausesFireBeforeTheirEffects(t *testing.T) {
	t.Parallel()
	pendingPeriod := func(r alertRule) time.Duration {
		d, err := time.ParseDuration(cmp.Or(r.For, "0s"))
		must(t, err)
		return d
	}
	rules := plainRules(t)
	for i, effect := range rules {
		for j, cause := range rules {
			if strings.Contains(effect.Expr, cause.Alert) && (j >= i || pendingPeriod(cause) > pendingPeriod(effect)) {
				t.Errorf("%s can fire before its cause %s", effect.Alert, cause.Alert)
			}
		}
	}
}

func exampleStatus(t *testing.T, name string) admin.Status {
	all := findings.Examples()
	i := slices.IndexFunc(all, func(e findings.Example) bool { return e.Name == name })
	if i < 0 {
		t.Fatalf("there is no example %q", name)
	}
	return all[i].Status
}

// These incidents also have the metrics of the relay's own work.
func TestOneCauseFiresOneAlert(t *testing.T) {
	t.Parallel()
	const away = `route="billing",destination="https://billing.example"`
	var c incidents
	want := map[string]string{}
	for _, incident := range []struct {
		name, example, alert string
		relay                map[string]string // metrics and their labels
	}{
		{name: "outage", example: "a destination is unavailable", alert: "PostriderDestinationAway",
			relay: map[string]string{"postrider_destination_away_seconds": away}},
		{name: "wrong password", example: "a destination is unavailable", alert: "PostriderMustAct",
			relay: map[string]string{"postrider_destination_away_seconds": away, "postrider_alarm": `route="billing"`}},
		{name: "database error", example: "a database error stalls shards", alert: "PostriderShardFailing",
			relay: map[string]string{"postrider_shards_failing": `route="audit"`}},
		{name: "backlog", example: "a backlog grows", alert: "PostriderLate"},
		{name: "retrying", example: "messages keep failing their attempts", alert: "PostriderProblem"}, // one poison message pages nobody
		{name: "blocked", example: "blocked messages are late", alert: "PostriderLate"},
		{name: "blocked, with errors", example: "errors are younger than the blocked messages", alert: "PostriderLate"},
		{name: "blocked, without a relay", example: "blocked messages have no relay", alert: "PostriderLate"},
		{name: "no relay", example: "a route has no relay", alert: "PostriderLate"},
		{name: "unused route", example: "a route with topics has no relay and no backlog", alert: "PostriderOrphaned"},
		{name: "pause", example: "a pause was forgotten", alert: "PostriderPauseForgotten"},
		{name: "failure", example: "a message has failed", alert: "PostriderFailed"},
		{name: "failure with followers", example: "failed messages block their keys", alert: "PostriderKeyBlocked"},
		{name: "long retry with followers", example: "messages in a long retry block their keys", alert: "PostriderKeyBlocked"},
		{name: "failure without followers", example: "messages have failed for several causes", alert: "PostriderFailed"},
		{name: "unrouted", example: "a topic has no route", alert: "PostriderUnrouted"},
		{name: "broken adoption", example: "adopted table: its trigger is disabled", alert: "PostriderSourceBroken",
			relay: map[string]string{"postrider_route_source_broken": `route="outbox-2"`}},
		{name: "broken capture", example: "captured table: its trigger is disabled", alert: "PostriderSourceBroken",
			relay: map[string]string{"postrider_route_source_broken": `route="search"`}},
		{name: "broken capture without a route", example: "captured table: its trigger is disabled", alert: "PostriderProblem"},
	} {
		c.addStatus(t, incident.name, exampleStatus(t, incident.example))
		for name, labels := range incident.relay {
			c.add(incident.name, name, labels, 100)
		}
		want[incident.name] = incident.alert
	}

	// A relay reports an outage also while it cannot read the status.
	c.add("outage without a status", "postrider_destination_away_seconds", away, 100)
	want["outage without a status"] = "PostriderDestinationAway"

	// A lock on a table is reported for the database, and delays its routes.
	c.add("lock", "postrider_problems", `kind="locked",level="error"`, 1)
	c.add("lock", "postrider_problems", `kind="stuck",level="error",route="a"`, 1)
	c.add("lock", "postrider_shards_failing", `route="a"`, 4)
	want["lock"] = "PostriderShardFailing"

	firing := c.firing(t, plainRules(t))
	for namespace, alert := range want {
		expectOnly(t, namespace, firing[namespace], alert)
	}
}

func TestLatePagesIfTheAlertForItsCauseIsDisabled(t *testing.T) {
	t.Parallel()
	release := render(t, "{prometheusRule: {enabled: true, disabled: [PostriderDestinationAway]}, serviceMonitor: {enabled: true}}")
	var c incidents
	c.addStatus(t, "shop", exampleStatus(t, "a destination is unavailable"))
	firing := c.firing(t, get[custom](t, release, "PrometheusRule postrider-relay").Spec.Groups[0].Rules)
	expectOnly(t, "outage", firing["shop"], "PostriderLate")
}
