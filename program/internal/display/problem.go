package display

import (
	"cmp"
	"slices"
	"strings"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/internal/text/topics"
	"github.com/postrider/postrider/program/internal/routeguard"
)

// Problem returns the lines that `status` prints for a problem, safe for a terminal.
func Problem(c *config.Config, p adminview.Problem) []string {
	lines := []string{problemVerdicts[p.Level()] + " " + Safe(p.Heading())}
	for _, line := range ProblemDetails(p) {
		lines = append(lines, "  "+line)
	}
	steps := ProblemSteps(c, p)
	if len(steps) > 0 {
		lines = append(lines, "  What to do:")
	}
	for _, step := range steps {
		lines = append(lines, "    "+Safe(step.String()))
	}
	return lines
}

// ProblemDetails returns the lines between a problem's heading and its steps, safe for a terminal.
func ProblemDetails(p adminview.Problem) (lines []string) {
	if detail := p.Detail(); detail != "" {
		lines = append(lines, Safe(detail))
	}
	shown, more := p.ShownParts()
	for _, f := range shown {
		part := p.Part(f)
		if subject := p.SubjectOf(f); subject != "" {
			part = strings.TrimSuffix(subject+": "+part, ": ")
		}
		lines = append(lines, "- "+Safe(part))
	}
	if more > 0 {
		lines = append(lines, "- and "+phrase.Number(int64(more))+" more, which status --json lists")
	}
	if p.Error != "" {
		lines = append(lines, Safe(p.ErrorLabel()+": "+p.ErrorTitle()))
	}
	return lines
}

// ProblemSteps returns what to do about a problem.
func ProblemSteps(c *config.Config, p adminview.Problem) []phrase.Step {
	return p.Steps(func(f admin.Finding) []phrase.Step { return stepsOf(c, f) })
}

// Next returns the lines of a finding's steps. Its commands get the flags of this command.
func Next(c *config.Config, f admin.Finding) []string { return phrase.Lines(stepsOf(c, f)) }

func stepsOf(c *config.Config, f admin.Finding) []phrase.Step {
	steps := adminview.Advice(f)
	if f.Kind == admin.KindOrphaned && len(c.Routes) > 0 {
		steps = startFromConfig(c, f.Route, steps)
	}
	for i := range steps {
		steps[i] = WithFlags(c, steps[i])
	}
	return steps
}

// startFromConfig adapts the steps for a route without a relay to a configuration that has routes.
func startFromConfig(c *config.Config, route string, steps []phrase.Step) (next []phrase.Step) {
	configured := hasRoute(c, route)
	if configured && !routeguard.FromFlag(c) {
		return []phrase.Step{phrase.Say(phrase.RestartRelay), StartRelay(c, route)}
	}
	for _, step := range steps {
		switch {
		case step.Runs("relay"):
			next = append(next, StartRelay(c, route))
		case configured && step.Runs("route remove"): // the route is still needed
		default:
			next = append(next, step)
		}
	}
	return next
}

// WithFlags gives a step that runs postrider the flags of this command. Its Command then includes its comment.
func WithFlags(c *config.Config, step phrase.Step) phrase.Step {
	if step.Words == "" {
		return step
	}
	return phrase.Step{Command: c.Command(step.Arguments()), Words: step.Words}
}

// StartRelay returns the command that starts a relay for a route, or for all routes of the
// settings if route is empty. If the settings lack the route, the operator has to add it.
func StartRelay(c *config.Config, route string) phrase.Step {
	switch {
	case len(c.Routes) == 0:
		return phrase.Run("relay --to DESTINATION "+cmdline.Flag("route", cmp.Or(route, "NAME")), "or with the configuration file that has the routes")
	case route != "" && !hasRoute(c, route):
		return phrase.Run("relay", "with route "+phrase.Name(route)+" in its configuration")
	}
	return phrase.Run("relay")
}

// hasRoute reports whether the settings contain the route.
func hasRoute(c *config.Config, route string) bool {
	return slices.ContainsFunc(c.Routes, func(r config.Route) bool { return r.Name == route })
}

// OlderMessages says what a route that exists already does with a new topic.
func OlderMessages(route, topic string) phrase.Step {
	return phrase.Run("replay "+cmdline.Flag("route", route)+" --state unrouted "+cmdline.Flag("topic", topics.Escape(topic)),
		"afterwards, because the route already exists: sends the topic's older messages")
}
