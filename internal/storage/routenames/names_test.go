package routenames

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/storage/coverage"
)

// store has only the names, and which routes have a cursor. conformance tests the real stores.
type store struct {
	coverage.Writer
	names   string
	cursors []string
	writes  int
}

func (s *store) Names(context.Context) (string, error) { return s.names, nil }
func (s *store) LockNames(context.Context) error       { return nil }

func (s *store) SaveNames(_ context.Context, names string) error {
	s.names, s.writes = names, s.writes+1
	return nil
}

func (s *store) Write(_ context.Context, fn func(coverage.Writer) error) error { return fn(s) }

func (s *store) Cursors(_ context.Context, _ int, routes []string) (all []*coverage.Cursor, _ error) {
	for _, route := range s.cursors {
		if slices.Contains(routes, route) {
			all = append(all, &coverage.Cursor{Route: route})
		}
	}
	return all, nil
}

// configured reads a word such as "b<a", which is the route b with continue: a.
func configured(words ...string) (routes []Configured) {
	for _, word := range words {
		name, from, _ := strings.Cut(word, "<")
		routes = append(routes, Configured{name, from})
	}
	return routes
}

// play takes steps, and describes the route of the last relay by its current name, stored name and other inboxes.
// "+a" and "-a" create and delete a cursor, as an older relay or a removal does. "!a" frees a name. Any other step
// starts a relay.
func (s *store) play(t *testing.T, steps string) (last string) {
	for step := range strings.FieldsSeq(steps) {
		switch step[0] {
		case '+':
			s.cursors = append(s.cursors, step[1:])
		case '-':
			s.cursors = without(s.cursors, step[1:])
		case '!':
			if freed, err := Free(t.Context(), s, step[1:]); !freed || err != nil {
				t.Fatalf("%s: %v, %v", step, freed, err)
			}
		default:
			routes := configured(step)
			n, err := Join(t.Context(), s, routes)
			if err != nil {
				t.Fatalf("%s: %v", step, err)
			}
			stored := n.Stored(routes[0].Name)
			s.cursors = append(s.cursors, stored)
			last = strings.Join(append([]string{n.Current(stored), stored}, n.Inboxes(stored)...), " ")
		}
	}
	return last
}

func TestWhereANameLeads(t *testing.T) {
	for name, c := range map[string]struct{ steps, want string }{
		"a rename":                             {"a b<a", "b a b"},
		"a rollback":                           {"a b<a a", "b a b"},
		"continue is dropped":                  {"a b<a b", "b a b"},
		"the old name starts later":            {"b<a a", "b a b"},
		"the first name after two renames":     {"a b<a c<b a", "c a b c"},
		"the second name after two renames":    {"a b<a c<b b<a", "c a b c"},
		"a rename back":                        {"a b<a a<b b", "a a b"},
		"another rename after a rollback":      {"a b<a a c<b", "c a b c"},
		"both names have begun":                {"a b b<a", "b b"},
		"continue was forgotten at first":      {"a b -b b<a", "b a b"},
		"a freed stored name is taken":         {"a b<a !a a", "a a#2"},
		"a freed name stays free":              {"a b<a !a b<a a", "a a#2"},
		"its route does not change":            {"a b<a !a a b<a", "b a b"},
		"a freed second name is taken":         {"a b<a c<b !b c<b b", "b b#2"},
		"a removed route keeps its inbox":      {"a b<a -a b", "b a b"},
		"and does not pass it on":              {"a b<a -a !a a", "a a#2"},
		"the name of a removed route is taken": {"a b<a -a x b<x", "b x a"},
		"an older relay has moved it":          {"+b b<a", "b b a"},
		"and the old name returns":             {"+b b<a a", "b b a"},
		"and its name is freed":                {"+b b<a !a b<a a", "a a#2"},
		"and it is renamed again":              {"+b b<a c<b", "c b a c"},
		"an older relay moves it afterwards":   {"a b<a -a +b a", "b b a"},
		"or moves it to a third name":          {"a b<a -a +c c<a b", "c c a b"},
		"an older relay starts the old name":   {"+b b<a +a b<a", "b b"},
		"which stays separate":                 {"+b b<a +a a", "a a"},
		"until it is removed":                  {"+b b<a +a a -a a", "b b a"},
	} {
		t.Run(name, func(t *testing.T) {
			if got := new(store).play(t, c.steps); got != c.want {
				t.Errorf("%s: got %q, want %q", c.steps, got, c.want)
			}
		})
	}
}

func TestOnlyANewNameIsWritten(t *testing.T) {
	var s store
	if s.play(t, "a x b<a b<a a b"); s.writes != 1 {
		t.Errorf("%d writes, want 1", s.writes)
	}
}

func TestTwoNamesOfOneRouteAreRefused(t *testing.T) {
	for routes, want := range map[string]SameRouteError{
		"b a":   {Earlier: "a", Other: "b", Recorded: true},
		"a b":   {Earlier: "a", Other: "b", Recorded: true},
		"a c<b": {Earlier: "a", Other: "c"},
	} {
		var s store
		s.play(t, "a x b<a")
		_, err := Join(t.Context(), &s, configured(strings.Fields(routes)...))
		if got, _ := errors.AsType[*SameRouteError](err); got == nil || *got != want || s.writes != 1 {
			t.Errorf("%s: %v, after %d writes", routes, err, s.writes)
		}
	}
}

func TestANameIsContinuedOnlyOnce(t *testing.T) {
	for _, routes := range []string{"c<a", "y<x z<x"} {
		var s store
		s.play(t, "a x b<a")
		if _, err := Join(t.Context(), &s, configured(strings.Fields(routes)...)); !errors.As(err, new(*ContinuedError)) || s.writes != 1 {
			t.Errorf("%s: %v, after %d writes", routes, err, s.writes)
		}
	}
}

func TestACorruptRecordIsAnError(t *testing.T) {
	for _, text := range []string{"{}", "[null]", `[{"stored": 1}]`} {
		if _, err := Read(t.Context(), &store{names: text}); err == nil {
			t.Errorf("%s is accepted", text)
		}
	}
}
