// Package routeguard finds settings that would change a stored route by accident.
//
// There are three such accidents. A relay with the destination stdout: prints messages that the
// route should send. A relay with --to sends all topics, whatever the route did before. And it
// sends the rows of a table that was adopted for another route.
// All other changes are written in a settings file or name another broker, and are allowed.
// If the last lease left no record of the route, as with an older relay, that does not count against a relay.
package routeguard

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/text/clean"
	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/internal/text/phrase"
)

// Flag lets a relay start in spite of a Conflict.
const Flag = "--change-route"

const stdout = "stdout:"

// unnamed stands for the destination of a route in Go that leaves relay.Route.To empty.
const unnamed = "a publisher in a Go program"

// mostTopics is the maximum number of bytes of a route's topics in a Conflict.
const mostTopics = 200

// Conflict says what a relay would change. It contains text from the database, so escape it.
type Conflict struct {
	Text string
	Next []phrase.Step // what to do instead
}

// Prints reports whether a route of the settings has the destination stdout:.
func Prints(c *config.Config) bool {
	return slices.ContainsFunc(c.Routes, func(r config.Route) bool { return r.To.URL() == stdout })
}

// FromFlag reports whether the route of the settings comes from --to or its variable.
func FromFlag(c *config.Config) bool {
	return len(c.Routes) == 1 && (c.Routes[0].At == "--to" || c.Routes[0].At == "POSTRIDER_TO")
}

// Check returns the first conflict of the settings with the stored routes, or nil. adopted has the
// names of the adopted tables, by their routes' current names.
func Check(c *config.Config, s *admin.Status, adopted map[string]string) *Conflict {
	return cmp.Or(Diverts(c, s), widens(c, s), takesAdopted(c, s, adopted))
}

// Diverts returns a conflict if the settings print a route that sends elsewhere, or nil.
func Diverts(c *config.Config, s *admin.Status) *Conflict {
	for i := range c.Routes {
		r := &c.Routes[i]
		if r.To.URL() != stdout {
			continue
		}
		stored := s.Route(r.Name)
		if r.Continue != "" && (stored == nil || len(stored.Shards) == 0) {
			stored = cmp.Or(s.Route(r.Continue), stored)
		}
		to := elsewhere(stored)
		if to == "" {
			continue
		}
		name := spareName(s)
		watch := phrase.Say("To watch messages as they arrive, give the route another name at " + r.At + ", such as " + name + ".")
		if FromFlag(c) {
			// This relay must not delete messages that the others keep, nor take their slot or address.
			watch = phrase.Paste("postrider relay --to stdout: --route "+name+" --retention-sent keep --source poll --http off"+c.Given.Database,
				"prints messages as they arrive, on a separate route")
		}
		return &Conflict{
			Text: "route " + stored.Name + " sends to " + to + ", but this configuration has stdout as its destination. Its messages would only be printed and then count as sent, so the destination would never get them",
			Next: []phrase.Step{
				phrase.Say("To send the messages, give the relay the route's real destination. The following steps only let you look at them."),
				phrase.Paste(c.Command("list --route "+cmdline.Quote(stored.Name)), "shows the route's messages, and changes nothing"),
				watch,
				phrase.Paste(c.Command("route remove "+name), "after watching. Until then, that route keeps old messages from being deleted"),
				phrase.Say("If you really want to print the messages instead of sending them, add " + Flag + "."),
			},
		}
	}
	return nil
}

// elsewhere returns a destination of the route other than stdout:, preferably a named one, or "". r may be nil.
func elsewhere(r *admin.RouteStatus) string {
	if r == nil {
		return ""
	}
	all := slices.Clone(r.Destinations)
	hasUnnamed := slices.ContainsFunc(r.Shards, func(s admin.ShardStatus) bool {
		return s.To == "" && s.OnFailure != "" // a lease records both or neither
	})
	for _, t := range r.Traffic { // of running relays, also those without a shard
		all = append(all, t.To)
		hasUnnamed = hasUnnamed || t.To == ""
	}
	if hasUnnamed {
		all = append(all, unnamed)
	}
	return cmp.Or(slices.DeleteFunc(all, func(to string) bool { return to == stdout })...)
}

// spareName returns a name for a route that prints: a new one, or one that has only printed so far.
func spareName(s *admin.Status) string {
	for name, n := "watch", 2; ; name, n = "watch-"+strconv.Itoa(n), n+1 {
		if r := s.Route(name); r == nil || len(r.Destinations) > 0 && elsewhere(r) == "" && !slices.ContainsFunc(r.Shards, namesTopics) {
			return name
		}
	}
}

// widens returns a conflict if --to would add topics to a route, or nil.
func widens(c *config.Config, s *admin.Status) *Conflict {
	if !FromFlag(c) {
		return nil
	}
	r := s.Route(c.Routes[0].Name)
	if r == nil {
		return nil
	}
	i := slices.IndexFunc(r.Shards, namesTopics)
	if i < 0 {
		return nil
	}
	topics := clean.Cut(strings.Join(r.Shards[i].Topics, ","), mostTopics)
	return &Conflict{
		Text: c.Routes[0].At + " would change route " + r.Name + ": it would send all topics instead of " + topics,
		Next: []phrase.Step{phrase.Say("Start the relay with the configuration file that defines this route."), phrase.Say("If you want this change, add " + Flag + ".")},
	}
}

// takesAdopted returns a conflict if --to would begin to send the rows of another route's table, or nil.
func takesAdopted(c *config.Config, s *admin.Status, adopted map[string]string) *Conflict {
	if !FromFlag(c) || Prints(c) {
		return nil
	}
	name := c.Routes[0].Name
	stored := s.Route(name)
	if stored != nil {
		name = stored.Name
	}
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(adopted)), func(route string) bool { return route == name })
	if len(others) == 0 || mayHaveSent(stored) {
		return nil
	}
	own, table := others[0], adopted[others[0]]
	var next []phrase.Step
	if adopted[name] == "" {
		next = append(next, phrase.Say("If this relay is for that table, add --route "+cmdline.Quote(own)+"."))
	}
	return &Conflict{
		Text: c.Routes[0].At + " would let route " + name + " send the rows of table " + table + ", which was adopted for route " + own +
			". It would neither wait for that table's switch nor mark its rows as sent, so they could be sent twice",
		Next: append(next,
			phrase.Say("For several routes, give each its own topics in a configuration file."),
			phrase.Say("If route "+name+" should get these rows too, add "+Flag+".")),
	}
}

// mayHaveSent is false only if the route has surely not sent to a destination other than stdout:. r may be nil.
func mayHaveSent(r *admin.RouteStatus) bool {
	if r == nil || len(r.Shards) == 0 {
		return false
	}
	unrecorded := len(r.Destinations) == 0 && r.PausedBy != admin.PausedByAdopt
	return unrecorded || elsewhere(r) != ""
}

func namesTopics(s admin.ShardStatus) bool {
	return len(s.Topics) > 0 && !slices.Contains(s.Topics, "**")
}
