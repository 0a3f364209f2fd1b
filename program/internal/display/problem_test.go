package display

import (
	"regexp"
	"strings"
	"testing"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/testkit/findings"
	"github.com/postrider/postrider/internal/text/phrase"
)

func TestEveryFindingSaysWhatHappenedAndWhatToDo(t *testing.T) {
	destructive := regexp.MustCompile(`^postrider (discard|route remove) `)
	for _, e := range findings.Examples() {
		for _, f := range e.Status.Findings(0) {
			if f.Title == "" || !strings.HasPrefix(f.Text, f.Title) || !strings.HasSuffix(f.Text, f.Error) {
				t.Errorf("%s: title %q, text %q", e.Name, f.Title, f.Text)
			}
			steps := adminview.Steps(Next(&config.Config{}, f))
			if len(steps) == 0 {
				t.Errorf("%s: no steps", e.Name)
			}
			for i, step := range steps {
				if strings.HasPrefix(step.Command, "postrider health") {
					t.Errorf("%s: health does not explain a finding", e.Name)
				}
				if destructive.MatchString(step.Command) && (i == 0 || !strings.Contains(step.Text, "never")) {
					t.Errorf("%s: step %d is destructive, and comes first or does not say what is lost: %+v", e.Name, i, step)
				}
			}
		}
	}
}

// Names are the user's text, wherever a finding mentions them.
func TestNoNameAddsALine(t *testing.T) {
	const forged = "\npostrider forged    # \x1b[2J\n"
	for _, e := range findings.Examples() {
		s := e.Status
		for i := range s.Routes {
			r := &s.Routes[i]
			if len(s.Unrouted)+len(s.Backlogs) == 0 && r.Name != "default" {
				r.Name += forged
			}
			if r.PausedNote != "" {
				r.PausedNote += forged
			}
		}
		for i := range s.Unrouted {
			if s.Unrouted[i].Route == "" {
				s.Unrouted[i].Topic += forged
			}
		}
		c := &config.Config{Routes: []config.Route{{Name: "other"}}}
		for _, p := range adminview.Problems(&s, s.Findings(0), admin.Groups{}) {
			for line := range strings.Lines(strings.Join(append(Problem(c, p), phrase.Lines(ProblemSteps(c, p))...), "\n")) {
				if strings.HasPrefix(strings.TrimSpace(line), "postrider forged") || strings.Contains(line, "\x1b") {
					t.Errorf("%s: %q", e.Name, line)
				}
			}
		}
	}
}
