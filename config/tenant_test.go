package config

import (
	"strings"
	"testing"
)

func TestTenantSettings(t *testing.T) {
	const fair = "tenant_header: Tenant, fair_queue: true, "
	for settings, want := range map[string]string{
		fair + "to: sqs://q":                 "",
		fair + "to: 'sns://{topic}'":         "",
		fair + "to: sqs://q.fifo":            "fair_queue: is only for standard",
		fair + "to: 'stdout:'":               "fair_queue: is only for standard",
		"fair_queue: true, to: sqs://q":      "fair_queue: needs tenant_header",
		"tenant_header: '', to: sqs://q":     "tenant_header: ",
		"tenant_header: [a], to: sqs://q":    "tenant_header: ",
		`tenant_header: "a\nb", to: sqs://q`: "tenant_header: ",
	} {
		c, err := Load(Input{ReadFile: files(map[string]string{DefaultFile: "routes: [{name: a, topics: [a], " + settings + "}]"})})
		switch {
		case (err == nil) != (want == ""), err != nil && !strings.Contains(err.Error(), want):
			t.Errorf("%s: %v, want %q", settings, err, want)
		case err == nil && (c.Routes[0].TenantHeader != "Tenant" || !c.Routes[0].FairQueue):
			t.Errorf("%s: %+v", settings, c.Routes[0])
		}
	}
}
