package dashboard

import (
	"slices"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/testkit/findings"
)

// Programs read title, advice and next from the API.
func TestEveryProblemHasATitleAndSteps(t *testing.T) {
	for _, e := range findings.Examples() {
		for _, f := range e.Status.Findings(0) {
			p := new(Dashboard).problem(&e.Status, f)
			if p.Title == "" || !strings.Contains(p.Title, f.Route) || p.Advice == "" || len(p.Steps) == 0 {
				t.Errorf("%s: %+v", e.Name, p)
			}
		}
	}
}

func TestStepsOfAFindingComeFromItsMendOrTheConfig(t *testing.T) {
	f := admin.Finding{Kind: "quota", Route: "shop", Title: "the quota is used up", Mend: "SELECT 1"}
	d := new(Dashboard)
	if p := d.problem(&admin.Status{}, f); p.Title != "Route shop: the quota is used up" || !slices.Equal(p.Steps, []string{"SELECT 1;"}) {
		t.Errorf("%+v", p)
	}
	d.config.Steps = func(admin.Finding) []string { return []string{"Call us."} }
	if p := d.problem(&admin.Status{}, f); !slices.Equal(p.Steps, []string{"Call us."}) {
		t.Errorf("with Config.Steps: %+v", p)
	}
}
