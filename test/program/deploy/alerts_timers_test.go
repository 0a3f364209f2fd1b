package deploy

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/test/internal/programs"
)

// The relays lose their privileges on timers, and export nothing about them. That matters only where timers
// were in use. Meanwhile, each problem with timers fires one alert.
func TestTimerAlerts(t *testing.T) {
	t.Parallel()
	var before, after incidents
	timerMetrics := []string{"postrider_waiting_timers", "postrider_overdue_timer_age_seconds"}
	for namespace, waiting := range map[string]int64{"denied": 5, "no timers": 0} {
		status := admin.Status{Timers: admin.TimerStatus{Waiting: waiting}}
		before.addStatus(t, namespace, status)
		after.addStatus(t, namespace, status, timerMetrics...)
	}
	want := map[string]string{
		"timers: no relay reports on them":  "PostriderTimersOverdue",
		"timers: some are broken":           "PostriderTimersBroken",
		"timers: the database is read-only": "PostriderShardFailing",
	}
	for name := range want {
		before.addStatus(t, name, exampleStatus(t, name))
		after.addStatus(t, name, exampleStatus(t, name))
	}
	want["denied"] = "PostriderTimersUnwatched"

	var served atomic.Pointer[incidents]
	served.Store(&before)
	target := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, strings.Join(served.Load().lines, "")) }))
	t.Cleanup(target.Close)
	rules := plainRules(t)
	for i := range rules {
		rules[i].For = ""
	}
	api := startPrometheus(t, []ruleGroup{{Name: "postrider", Rules: rules}}, fmt.Sprintf(`
global: {scrape_interval: 3s, scrape_timeout: 3s, evaluation_interval: 500ms}
rule_files: [rules.yaml]
scrape_configs: [{job_name: postrider-relay, static_configs: [{targets: [%q]}]}]`, target.Listener.Addr()))
	await := func(query string) (found []map[string]string) {
		programs.Eventually(t, query, nil, func() (err error) {
			found, err = series(api, query)
			return errors.Join(err, programs.Unless(found != nil, "it finds nothing"))
		})
		return found
	}
	await(`postrider_waiting_timers{namespace="denied"}`)
	served.Store(&after)

	firing := map[string][]map[string]string{}
	for _, labels := range await(`ALERTS and on () ALERTS{alertname="PostriderTimersUnwatched"}`) {
		firing[labels["namespace"]] = append(firing[labels["namespace"]], labels)
	}
	for namespace, alert := range want {
		expectOnly(t, namespace, firing[namespace], alert)
	}
	if alerts := firing["no timers"]; alerts != nil {
		t.Errorf("without timers: got %v", alerts)
	}
}
