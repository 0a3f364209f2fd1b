package backfill

import (
	"fmt"
	"slices"
	"strings"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/internal/text/topics"
	"github.com/postrider/postrider/internal/transport/scheme"
	"github.com/postrider/postrider/program/internal/advice"
)

// Tenant is the tenant of all snapshots. Live messages have no headers.
const Tenant = "postrider-backfill"

const tenantHeader = "tenant"

// Route is a route that receives the snapshots.
type Route struct {
	Name         string   `json:"name"`
	Destinations []string `json:"destinations"`
}

// Audience says who receives the snapshots.
type Audience struct {
	Routes   []Route  `json:"routes"`
	Warnings []string `json:"warnings"`
	// Headers name the tenant, also in the tenant_header of each route.
	Headers map[string]string `json:"-"`
}

// FindAudience returns the routes that take the topic. It also returns an error if that is not the
// live topic, and a snapshot could pass a live message. The database does not know a route's order and
// tenant_header, so they come from the configuration, if it has the route.
func FindAudience(stored []admin.RouteStatus, configured []config.Route, live, topic string) (a Audience, err error) {
	a = Audience{Routes: []Route{}, Warnings: []string{}, Headers: map[string]string{tenantHeader: Tenant}}
	for _, r := range stored {
		if !topics.Match(r.Topics, topic) {
			continue
		}
		var settings *config.Route
		if i := slices.IndexFunc(configured, func(c config.Route) bool { return c.Name == r.Name || slices.Contains(r.EarlierNames, c.Name) }); i >= 0 {
			settings = &configured[i]
		}
		a.add(r, settings, topic != live)
		if topic != live && err == nil {
			err = checkOrder(r, live)
		}
	}
	if len(a.Routes) > 0 {
		return a, err
	}
	a.Warnings = append(a.Warnings, "no route takes the topic "+phrase.Name(topic)+". A route counts once a relay has started with it")
	if topic != live {
		err = unordered("no route takes both topics", live)
	}
	return a, err
}

// add adds a route and its warnings. settings may be nil.
func (a *Audience) add(r admin.RouteStatus, settings *config.Route, otherTopic bool) {
	a.Routes = append(a.Routes, Route{r.Name, append([]string{}, r.Destinations...)})
	warn := func(text string) { a.Warnings = append(a.Warnings, "route "+r.Name+" "+text) }
	if r.OnFailure == "release" {
		warn("has on_failure: release, so a failed snapshot that you retry can overwrite a newer message")
	}
	if slices.ContainsFunc(r.Destinations, func(to string) bool { return strings.Contains(to, "{type}") }) {
		warn("has {type} in its destination, so snapshots can arrive apart from live messages")
	}
	if slices.ContainsFunc(r.Destinations, scheme.Unordered) {
		warn("sends to a queue or topic that keeps no order, so a snapshot can overwrite a newer message")
	}
	if otherTopic && len(r.Destinations) == 0 {
		warn("has not recorded its destination. Check that it sends both topics to the same one")
	}
	if settings == nil {
		return
	}
	if settings.Order == "none" {
		warn("has order: none, so a snapshot can overwrite a newer message")
	}
	if settings.TenantHeader == "" {
		warn("has no tenant_header, so live messages queue behind the snapshots. Set it, or use --rate")
	} else {
		a.Headers[strings.ToLower(settings.TenantHeader)] = Tenant
	}
}

// checkOrder checks that the route sends the live topic to the same destination as any other.
func checkOrder(r admin.RouteStatus, live string) error {
	if !topics.Match(r.Topics, live) {
		return unordered("route "+r.Name+" does not take the topic "+phrase.Name(live), live)
	}
	if slices.ContainsFunc(r.Destinations, dependsOnTopic) {
		return unordered("route "+r.Name+" chooses its destination by the topic", live)
	}
	return nil
}

func dependsOnTopic(to string) bool {
	name, _, _ := strings.Cut(to, "://")
	facts, _ := scheme.Find(name)
	byDefault := facts.TopicParameter != "" && !strings.Contains(to, facts.TopicParameter+"=")
	return byDefault || strings.Contains(to, "{topic}")
}

func unordered(why, live string) error {
	return advice.Usage(fmt.Errorf("with this --topic, a snapshot could overwrite a newer message: %s", why),
		"omit --topic, or choose a topic whose routes also take "+phrase.Name(live)+" and send both to one destination")
}
