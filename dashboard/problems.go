package dashboard

import (
	"cmp"
	"context"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/text/phrase"
)

// state is the Status with its problems.
type state struct {
	*admin.Status
	// Problems has those first that need an operator. Among them, the oldest comes first.
	// The overview shows them as cards.
	Problems []problem `json:"problems"`
}

// problem is a finding as the API and the pages show it.
type problem struct {
	admin.Finding
	// Title also names the route, and Advice has the sentences among the finding's steps.
	Title  string   `json:"title"`
	Advice string   `json:"advice"`
	Steps  []string `json:"next,omitempty"`
}

// statusTimeout is how long the Status may take. After that a new connection gets its chance.
const statusTimeout = 30 * time.Second

func (d *Dashboard) readStatus(ctx context.Context, _ url.Values) (state, error) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	s, err := d.status(ctx, d.config.Status)
	if err != nil {
		return state{}, err
	}
	problems := []problem{}
	for _, f := range s.Findings(d.config.MaxAge) {
		problems = append(problems, d.problem(s, f))
	}
	// Problems of the database have no time. They come first, because they may cause the others.
	// Topics without a route come last.
	slices.SortStableFunc(problems, func(a, b problem) int {
		return cmp.Or(cmp.Compare(a.Level(), b.Level()), cmp.Compare(a.Topic, b.Topic), a.Since.Compare(b.Since))
	})
	return state{s, problems}, nil
}

func (d *Dashboard) problem(s *admin.Status, f admin.Finding) problem {
	var advice []string
	steps := adminview.Advice(f)
	for _, step := range steps {
		if step.Command == "" {
			advice = append(advice, step.Text)
		}
	}
	lines := phrase.Lines(steps)
	if d.config.Steps != nil {
		lines = d.config.Steps(f)
	}
	shown := adminview.Single(s, f)
	return problem{Finding: f, Title: phrase.Capital(shown.Heading()), Advice: cmp.Or(strings.Join(advice, " "), shown.Detail()), Steps: lines}
}

func (d *Dashboard) steps(f admin.Finding) []phrase.Step {
	if d.config.Steps != nil {
		return adminview.Steps(d.config.Steps(f), adminview.Advice(f)...)
	}
	return adminview.Advice(f)
}

// Level is "bad" or "warn". The worse one sorts first.
func (p problem) Level() string {
	if (adminview.Problem{Finding: p.Finding}).Level() == adminview.Error {
		return "bad"
	}
	return "warn"
}

// Facts is the finding's whole text without the error, which the page shows itself.
func (p problem) Facts() string { return phrase.Capital(strings.TrimSuffix(p.Text, p.Error)) }
