package adminview_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/testkit/findings"
)

func TestOverdueTimersAreFoldedIntoTheirCause(t *testing.T) {
	all := findings.Examples()
	for name, heading := range map[string]string{
		"timers: no relay is running":       "no relay is running",
		"timers: the database is read-only": "the database is read-only",
	} {
		e := all[slices.IndexFunc(all, func(e findings.Example) bool { return e.Name == name })]
		problems := adminview.Problems(&e.Status, e.Status.Findings(0), e.Groups)
		if len(problems) != 1 {
			t.Fatalf("%s: got %+v", name, problems)
		}
		if p := problems[0]; p.Heading() != heading || p.Level() != adminview.Error || !strings.Contains(p.Detail(), "3 timers are overdue") {
			t.Errorf("%s: got %s: %s: %s", name, p.Level(), p.Heading(), p.Detail())
		}
	}
}
