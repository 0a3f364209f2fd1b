package cli

import (
	"slices"
	"time"

	"github.com/postrider/postrider/internal/text/admintext"
	"github.com/postrider/postrider/program/internal/texts"
)

// problemLines returns a problem and the steps that help, safe for a terminal.
func (o *office) problemLines(p admintext.Problem, now time.Time) []string {
	head := "note: "
	if p.CatchingUp {
		head = "LATE: "
	} else if p.Bad {
		head = "WRONG: "
	}
	lines, steps := []string{texts.Safe(head + p.Line(now))}, texts.Next(o.config, p.Finding)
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
