package doctor

import (
	"fmt"
	"slices"
	"strings"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/program/internal/routeguard"
	"github.com/postrider/postrider/program/internal/texts"
	"github.com/postrider/postrider/relay"
)

// checkRelays reports which relays are running.
func checkRelays(f *facts) []Finding {
	if f.status.err != nil {
		return nil // the check of the routes says so
	}
	var owners []string
	for _, r := range f.status.is.Relays {
		owners = append(owners, r.Owner)
	}
	if owners == nil {
		return warning("no relay is running", texts.StartRelay(f.Config, "", ""))
	}
	return fine(texts.Count(len(owners), "relay") + " running: " + strings.Join(owners, ", "))
}

// checkRoutes reports the same as `postrider status`.
func checkRoutes(f *facts) []Finding {
	if f.status.err != nil {
		return cannotTell(f.status.err)
	}
	var found []Finding
	if c := routeguard.Check(f.Config, &f.status.is); c != nil && !f.ChangeRoute {
		found = named("settings", warning("a relay with these settings refuses to start: "+c.Text, c.Next...))
	}
	troubled := map[string]bool{}
	for _, problem := range f.status.is.Findings(0) {
		troubled[problem.Route] = true
		found = append(found, f.problem(problem)...)
	}
	for i := range f.status.is.Routes {
		if r := &f.status.is.Routes[i]; !troubled[r.Name] {
			found = append(found, named("route "+r.Name, fine("about "+texts.Count(int(r.Pending), "message")+" pending"))...)
		}
	}
	return found
}

// problem converts a finding of `postrider status`.
func (f *facts) problem(p admin.Finding) []Finding {
	say := warning
	if p.Bad {
		say = wrong
	}
	switch {
	case p.Kind == admin.KindLog:
		return named("log", say(p.Text, p.Mend))
	case p.Kind == admin.KindUnrouted:
		if r := f.takes(p.Topic); r != nil && p.Route == "" {
			mend := []string{texts.StartRelay(f.Config, r.Name, "its route "+r.Name+" takes the topic")}
			if f.status.is.Route(r.Name) != nil {
				mend = append(mend, texts.OlderMessages(f.Config, r.Name, p.Topic))
			}
			return named("topics", warning(p.Text, mend...))
		}
		return named("topics", say(p.Text, texts.Next(f.Config, p)...))
	case p.Route == "":
		return named(string(p.Kind), say(p.Text, texts.Next(f.Config, p)...))
	}
	return named("route "+p.Route, say(p.Text, texts.Next(f.Config, p)...))
}

// takes returns the first route in the settings that takes the topic, or nil.
func (f *facts) takes(topic string) *config.Route {
	for i := range f.Config.Routes {
		r := &f.Config.Routes[i]
		if match, err := relay.Matcher(r.Topics); err == nil && match(topic) {
			return r
		}
	}
	return nil
}

// checkTopics looks for routes whose patterns match no existing topic. In most cases the pattern
// or the topic is misspelled.
func checkTopics(f *facts) []Finding {
	switch {
	case f.status.err != nil:
		return nil // the check of the routes says so
	case f.topics.err != nil:
		return cannotTell(f.topics.err)
	}
	topics := f.topics.is
	var found []Finding
	for i := range f.Config.Routes {
		r := &f.Config.Routes[i]
		match, err := relay.Matcher(r.Topics)
		if err != nil || len(topics) == 0 || slices.ContainsFunc(topics, match) {
			continue
		}
		found = append(found, warning(fmt.Sprintf("route %s takes %s, but no recent message has such a topic; recent topics: %s", r.Name, strings.Join(r.Topics, ", "), few(topics)),
			fmt.Sprintf("topics: […]    # at %s, unless such messages are only rare", r.At))...)
	}
	return found
}

// mostTopics is the maximum number of topics that a message names.
const mostTopics = 5

func few(topics []string) string {
	if len(topics) <= mostTopics {
		return strings.Join(topics, ", ")
	}
	return strings.Join(topics[:mostTopics], ", ") + fmt.Sprintf(" and %d others", len(topics)-mostTopics)
}
