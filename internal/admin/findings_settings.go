package admin

import (
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/internal/text/topics"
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
	add := func(title, effect, lastStep string, settings []setting) {
		relays, since := s.differ(settings)
		if relays == "" {
			return
		}
		age := Age(since, s.At)
		f := Finding{Kind: KindMixed, Route: r.Name, Bad: age > longestRollout, Since: since}
		f.Title = "its " + r.sender() + "s have had " + title + " for " + Short(age)
		f.describe(phrase.Fact(effect), phrase.About(relays, "Now "+relays+"."))
		if f.Bad {
			f.advise(phrase.Say("Give all of them the same configuration, or stop the one that does not belong."))
		} else {
			f.advise(phrase.Say("If a rollout is under way, wait for it to finish."), phrase.Say("Otherwise give all of them the same configuration, or stop the one that does not belong."))
		}
		f.advise(phrase.Say(lastStep))
		all = append(all, f)
	}
	add("different destinations", "Each destination gets only a part of the messages, so you may have to replay the others afterwards.",
		"Afterwards, run replay with --route and --since to resend the messages of that time. Those that had arrived then arrive twice.", destinations)
	add("a different on_failure", "Later messages can overtake a failed message that should block its key.",
		"Choose on_failure: hold if later messages must wait for a failed one of their key, and release if they may pass it.", onFailure)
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
	return phrase.List(said), slices.SortedFunc(maps.Values(first), time.Time.Compare)[1]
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

// defaultRoute is the route of a relay that has --to and no --route.
const defaultRoute = "default"

// duplicates returns a Finding for each route that shares a destination and a topic with an earlier
// one. None is Bad, because the routes may differ in what the store does not record, such as their
// format or AWS account.
func (s *Status) duplicates() (all []Finding) {
	byTarget := map[string]*subscriptions{}
	for i := range s.Routes {
		r := &s.Routes[i]
		for _, to := range r.Destinations {
			if to == "stdout:" { // each relay has its own
				continue
			}
			key := target(to)
			if byTarget[key] == nil {
				byTarget[key] = &subscriptions{routeOf: map[string]string{}}
			}
			other := byTarget[key].overlapping(r)
			byTarget[key].add(r)
			// Webhooks often differ only in a secret part of their paths.
			if other != "" && (!strings.Contains(key, "[redacted]") || other == defaultRoute || r.Name == defaultRoute) {
				all = append(all, duplicate(r.Name, other, to))
				break
			}
		}
	}
	return all
}

// duplicate advises to keep the older route. The newer one may have begun after messages that the
// older one has yet to send.
func duplicate(route, other, to string) Finding {
	if other == defaultRoute {
		route, other = other, route
	}
	f := Finding{Kind: KindDuplicate, Route: route, Title: "it has the same destination as route " + other}
	f.describe(phrase.About(to, "Both send to "+to+", so messages of their common topics arrive twice."))
	const removal = ", because an unused route keeps old messages from being deleted. A removed route never sends its unsent messages"
	if route == defaultRoute {
		f.advise(
			phrase.Say("A relay without --route creates the route default. If that was a mistake, restart it with the configuration or the name of the other route."),
			phrase.Run("route remove default", "afterwards"+removal))
		return f
	}
	f.advise(
		phrase.Say("If that is not intended, restart the newer route's relays with the configuration or the name of the older route."),
		phrase.Run("route remove NAME", "afterwards, for the newer route"+removal))
	return f
}

// subscriptions indexes the topics of one destination's routes, of which there may be thousands.
type subscriptions struct {
	routeOf        map[string]string // the first route with a topic or pattern
	all, wildcards []string
}

func (s *subscriptions) add(r *RouteStatus) {
	for _, topic := range r.Topics {
		if s.routeOf[topic] != "" {
			continue
		}
		s.routeOf[topic], s.all = r.Name, append(s.all, topic)
		if strings.Contains(topic, "*") {
			s.wildcards = append(s.wildcards, topic)
		}
	}
}

// overlapping returns another route that has a topic in common with r, or "".
func (s *subscriptions) overlapping(r *RouteStatus) string {
	for _, topic := range r.Topics {
		if other := s.routeOf[topic]; other != "" && other != r.Name {
			return other
		}
		candidates := s.wildcards
		if strings.Contains(topic, "*") {
			candidates = s.all
		}
		if i := slices.IndexFunc(candidates, func(c string) bool { return topics.Overlap(topic, c) && s.routeOf[c] != r.Name }); i >= 0 {
			return s.routeOf[candidates[i]]
		}
	}
	return ""
}
