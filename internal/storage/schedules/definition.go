package schedules

import (
	"fmt"
	"slices"
)

// Definition is a schedule that has been checked, so equal ones compare equal.
type Definition struct {
	Topic, Type, Cron, TimeZone string
}

// String describes the schedule, without its topic.
func (d Definition) String() string {
	text := fmt.Sprintf("%q in %s", d.Cron, d.TimeZone)
	if d.Type != "" {
		text += fmt.Sprintf(" with type %q", d.Type)
	}
	return text
}

// Declared is a Definition with its origin, such as `of handler "purge"`, which may be empty.
type Declared struct {
	Definition
	Origin string
}

func (d Declared) String() string {
	if d.Origin == "" {
		return d.Definition.String()
	}
	return d.Definition.String() + " " + d.Origin
}

// OnePerTopic collects the schedules of one relay.
type OnePerTopic map[string]Declared

// Add reports whether the schedule is the first of its topic. The error is a *ConflictError.
func (o OnePerTopic) Add(d Definition, origin string) (isFirst bool, err error) {
	first, exists := o[d.Topic]
	switch {
	case !exists:
		o[d.Topic] = Declared{d, origin}
	case first.Definition != d:
		err = &ConflictError{first, Declared{d, origin}}
	}
	return !exists, err
}

// ConflictError means that a topic has two schedules.
type ConflictError struct{ First, Second Declared }

// KeepOne is the remedy for a ConflictError.
const KeepOne = "each handler of a topic gets its runs, so keep one cron, or give each a topic of its own"

func (e *ConflictError) Error() string {
	return fmt.Sprintf("topic %q has two schedules, %s and %s: %s", e.First.Topic, e.First, e.Second, KeepOne)
}

// Report is what a relay tells operators and other relays about one of its schedules.
type Report struct {
	Topic string `json:"topic"`
	Type  string `json:"type,omitempty"`
	Times
	// Routes are the stored names of the relay's routes that get the runs.
	Routes []string `json:"routes,omitempty"`
}

// Definition returns the schedule.
func (r Report) Definition() Definition { return Definition{r.Topic, r.Type, r.Cron, r.TimeZone} }

// Contradicts reports whether two relays give one topic different schedules, and are not two versions of the same routes.
// A new version may add a route, or drop one, while it changes the schedule.
func (r Report) Contradicts(other Report) bool {
	return r.Topic == other.Topic && r.Definition() != other.Definition() && r.lacksRouteOf(other) && other.lacksRouteOf(r)
}

func (r Report) lacksRouteOf(other Report) bool {
	return slices.ContainsFunc(other.Routes, func(route string) bool { return !slices.Contains(r.Routes, route) })
}
