package adminview

import (
	"cmp"
	"slices"
	"strings"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/internal/text/phrase"
)

// Level says how urgent a problem is.
type Level string

// The levels, the most urgent first.
const (
	Error Level = "error" // somebody must act
	Late  Level = "late"  // messages are late, but the backlog is being sent
	Note  Level = "note"  // it is intended, or may end without an operator
)

// Level returns how urgent the problem is. For a single finding, use Problem{Finding: f}.
func (p Problem) Level() Level {
	switch {
	case !p.Bad:
		return Note
	case p.CatchingUp:
		return Late
	}
	return Error
}

// Heading says what happened, and where, such as "route billing: 3 messages failed". It has no final
// period and is not escaped.
func (p Problem) Heading() string {
	shared := cmp.Or(kinds[p.Kind].shared, "have the same kind of problem")
	switch {
	case p.NoRelay && p.Routes() > 1:
		return "no " + p.sender() + " is running"
	case p.Kind == admin.KindUnrouted && len(p.Parts) > 1:
		return phrase.Count(len(p.Parts), "topic") + " have unrouted messages"
	case p.Routes() > 1 && p.onlyHandlers():
		return phrase.Count(p.Routes(), "handler") + " " + shared
	case p.Routes() > 1:
		return phrase.Count(p.Routes(), "route") + " " + shared
	case p.Route == "":
		return descriptionOf(p.Finding).Title
	}
	return p.Subject() + ": " + descriptionOf(p.Finding).Title
}

// Subject names the problem's route, such as "route billing" or "handler billing". It is empty if the
// problem has no route, or several.
func (p Problem) Subject() string {
	if p.Routes() > 1 {
		return ""
	}
	return p.SubjectOf(p.Finding)
}

// SubjectOf is like Subject, for one of the Parts.
func (p Problem) SubjectOf(f admin.Finding) string {
	switch {
	case f.Route == "":
		return ""
	case p.isHandler(f):
		return "handler " + f.Route
	}
	return "route " + f.Route
}

func (p Problem) isHandler(f admin.Finding) bool {
	if p.status == nil {
		return false
	}
	r := p.status.Route(f.Route)
	return r != nil && RunsHandler(r)
}

func (p Problem) onlyHandlers() bool {
	return !slices.ContainsFunc(p.findings(), func(f admin.Finding) bool { return !p.isHandler(f) })
}

func (p Problem) sender() string {
	switch {
	case p.onlyHandlers():
		return "worker"
	case slices.ContainsFunc(p.findings(), p.isHandler):
		return "relay or worker"
	}
	return "relay"
}

// Detail returns the sentences with the numbers and the effect: the Text without the title and the
// error. With Parts, it returns the sentences that they share. It may be empty, and is not escaped.
func (p Problem) Detail() string {
	all := p.sharedSentences()
	for _, overdue := range p.Overdue {
		all = append(all, phrase.Fact(phrase.Capital(overdue.Title)+"."))
	}
	if p.NoRelay && !p.Since.IsZero() && p.status != nil {
		all = append(all, phrase.Fact("A "+p.sender()+" was last seen "+admin.Short(admin.Age(p.Since, p.status.At))+" ago."))
	}
	return phrase.Paragraph(all)
}

// Part returns what one of the Parts adds to the Heading and the Detail, without its route.
func (p Problem) Part(f admin.Finding) string {
	shared := p.sharedSentences()
	d := descriptionOf(f)
	own := slices.DeleteFunc(d.Sentences, func(sentence phrase.Sentence) bool { return slices.Contains(shared, sentence) })
	if !p.NoRelay { // its heading says the same
		own = slices.Insert(own, 0, phrase.Fact(d.Title+"."))
	}
	return phrase.Paragraph(own)
}

// sharedSentences returns the sentences that all findings have, except those that belong to one route or topic.
func (p Problem) sharedSentences() []phrase.Sentence {
	shared := descriptionOf(p.Finding).Sentences
	for _, f := range p.Parts {
		others := descriptionOf(f).Sentences
		shared = slices.DeleteFunc(shared, func(sentence phrase.Sentence) bool { return sentence.Own || !slices.Contains(others, sentence) })
	}
	return shared
}

// ErrorLabel returns the words that introduce the Error, such as "Error".
func (p Problem) ErrorLabel() string {
	errorsDiffer := slices.ContainsFunc(p.Parts, func(f admin.Finding) bool { return f.Error != p.Error })
	switch {
	case errorsDiffer:
		return "Error on " + p.SubjectOf(p.Finding)
	case p.Parts != nil:
		return phrase.PlainError
	}
	label := descriptionOf(p.Finding).Label()
	if label == phrase.PlainError && p.Kind == admin.KindRetrying && p.Reason == waits.Snoozed {
		return "Reason"
	}
	return label
}

// RunsHandler reports whether the route's destination is a handler in the application.
func RunsHandler(r *admin.RouteStatus) bool {
	return slices.ContainsFunc(r.Destinations, func(to string) bool { return strings.HasPrefix(to, "handler:") })
}

// mostParts is how many of a problem's Parts people see.
const mostParts = 5

// ShownParts returns the Parts that people see, and the number of the others.
func (p Problem) ShownParts() (shown []admin.Finding, more int) {
	shown = p.Parts[:min(len(p.Parts), mostParts)]
	return shown, len(p.Parts) - len(shown)
}

// mostAdvised is how many Parts get their own steps. With more, the steps of the first are an example.
const mostAdvised = 3

// Steps returns what to do, each step once. stepsOf returns those of one finding.
func (p Problem) Steps(stepsOf func(admin.Finding) []phrase.Step) (steps []phrase.Step) {
	all := p.findings()
	for _, f := range all[:min(len(all), mostAdvised+1)] {
		for _, step := range stepsOf(f) {
			if !slices.Contains(steps, step) {
				steps = append(steps, step)
			}
		}
	}
	first := stepsOf(all[0])
	if len(all) <= mostAdvised || len(steps) == len(first) {
		return steps
	}
	example := "These steps are for " + p.SubjectOf(all[0]) + ". Repeat them for the others."
	if p.Kind == admin.KindUnrouted {
		example = "These commands are for topic " + phrase.Name(p.Topic) + ". For several topics, give --topic a list or a pattern."
	}
	return append(slices.Clone(first), phrase.Say(phrase.Escape(example, "")))
}

// descriptionOf returns the parts of a finding's Text. The caller may change them.
func descriptionOf(f admin.Finding) phrase.Description {
	return phrase.Description{Title: f.Title, Sentences: slices.Clone(f.Sentences), ErrorLabel: f.ErrorLabel, Error: f.Error}
}

// FirstSentence shortens a text for a summary. The result has no full stop.
func FirstSentence(text string) string {
	first, _, _ := strings.Cut(text, ". ")
	return strings.TrimSuffix(first, ".")
}
