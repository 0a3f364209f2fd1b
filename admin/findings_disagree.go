package admin

import (
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"
)

// longestRollout is how long relays of one route may have different settings. Kubernetes waits as
// long for a rollout (progressDeadlineSeconds):
// https://kubernetes.io/docs/concepts/workloads/controllers/deployment/#progress-deadline-seconds
const longestRollout = 10 * time.Minute

// setting is what one running relay has for one setting of a route.
type setting struct {
	relay string
	value string // for comparing
	says  string // for people
}

// disagreements returns a Finding if the running relays of the route have different destinations,
// and one if they differ in on_failure. A relay that does not record a setting agrees with all.
func (s *Status) disagreements(r *RouteStatus) (all []Finding) {
	var destinations, onFailure []setting
	sends := func(relay, to string) {
		if to != "" && !strings.Contains(to, ":///") { // a publisher that was given a client records no host
			destinations = append(destinations, setting{relay, target(to), "sends to " + to})
		}
	}
	for _, shard := range r.Shards {
		sends(shard.Owner, shard.To)
		if shard.OnFailure != "" {
			onFailure = append(onFailure, setting{shard.Owner, shard.OnFailure, "has " + shard.OnFailure})
		}
	}
	for _, t := range r.Traffic { // also of relays that have no shard
		sends(t.Relay, t.To)
	}
	add := func(what string, settings []setting) {
		if relays, since := s.differ(settings); relays != "" {
			age := Age(since, s.At)
			f := Finding{Kind: KindMixed, Route: r.Name, Bad: age > longestRollout, Since: since, Next: "give all its relays the same settings, or stop the one that does not belong"}
			if f.Text = "for " + Short(age) + " its relays have had " + what + ": " + relays; !f.Bad {
				f.Next = "unless a rollout is under way, " + f.Next
			}
			all = append(all, f)
		}
	}
	add("different destinations, so each gets only a part of the messages", destinations)
	add("a different on_failure, so a held key can go on", onFailure)
	return all
}

// differ says which running relay has which value, and since when two values are in use. relays is
// empty if all have the same.
func (s *Status) differ(settings []setting) (relays string, since time.Time) {
	var said []string
	first := map[string]time.Time{} // by value, when its oldest relay joined
	for _, relay := range s.Relays {
		if i := slices.IndexFunc(settings, func(one setting) bool { return one.relay == relay.Owner }); i >= 0 {
			said = append(said, relay.Owner+" "+settings[i].says)
			if at, known := first[settings[i].value]; !known || relay.JoinedAt.Before(at) {
				first[settings[i].value] = relay.JoinedAt
			}
		}
	}
	if len(first) < 2 {
		return "", time.Time{}
	}
	return strings.Join(said, ", "), slices.SortedFunc(maps.Values(first), time.Time.Compare)[1]
}

// target returns the parts of a destination that say where messages arrive. Relays may differ in the
// others, such as the login, files with secrets, and tuning.
func target(to string) string {
	place, query, _ := strings.Cut(to, "?")
	if scheme, rest, found := strings.Cut(place, "://"); found {
		place = scheme + "://" + rest[strings.LastIndex(rest, "@")+1:]
	}
	parameters, _ := url.ParseQuery(query) // a parameter that cannot be read makes no difference
	return strings.Join([]string{place, parameters.Get("stream"), parameters.Get("exchange"), parameters.Get("routing_key")}, " ")
}

// howToStart returns the Next for a route that no relay serves. It is empty if `relay --to` would
// keep the route's topics and on_failure, and the route has no handler.
func (r *RouteStatus) howToStart() string {
	if r.runsHandler() {
		return "start the program that runs its handler"
	}
	if r.OnFailure != "hold" && !slices.ContainsFunc(r.Shards, func(s ShardStatus) bool { return len(s.Topics) > 0 && !slices.Contains(s.Topics, "**") }) {
		return ""
	}
	return "start a relay with the settings file that has this route: --to would not keep its topics and on_failure"
}
