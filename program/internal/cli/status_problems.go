package cli

import (
	"fmt"
	"slices"
	"time"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/admintext"
	"github.com/postrider/postrider/program/internal/texts"
)

// problemLines returns a problem and the steps that help, safe for a terminal.
func (o *office) problemLines(p admintext.Problem, now time.Time) []string {
	head := "note: "
	if p.Bad {
		head = "WRONG: "
	}
	gone := "no relay runs"
	if !p.Since.IsZero() {
		gone += fmt.Sprintf(", last seen %s ago, at %s", admin.Short(admin.Age(p.Since, now)), p.Since.UTC().Format(time.RFC3339))
	}
	switch {
	case p.Parts != nil && p.NoRelay:
		head += gone
	case p.Parts != nil && p.Kind == admin.KindAway:
		head += texts.Count(p.Routes(), "route") + " cannot send: " + p.Error
	case p.Parts != nil:
		head += "the database stops " + texts.Count(p.Routes(), "route") + ": " + p.Error
	case p.NoRelay:
		head += "route " + p.Route + ": " + p.Text + "; " + gone
	case p.Route != "":
		head += "route " + p.Route + ": " + p.Text
	default:
		head += p.Text
	}
	lines, steps := []string{texts.Safe(head)}, texts.Next(o.config, p.Finding)
	for _, f := range p.Parts {
		lines = append(lines, texts.Safe("  route "+f.Route+": "+admintext.Part(f)))
		for _, step := range texts.Next(o.config, f) {
			if !slices.Contains(steps, step) {
				steps = append(steps, step)
			}
		}
	}
	for _, step := range steps {
		lines = append(lines, "    "+texts.Safe(step))
	}
	return lines
}
