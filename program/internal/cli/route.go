package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/display"
)

type pauseCommand struct {
	adminFlags
	byFlags
	Route string `arg:"" help:"The route's name."`
}

func (*pauseCommand) Help() string {
	return `The pause lasts until you resume the route, even if relays restart. Relays start no call after two seconds. A running call is cancelled if it outlasts the drain that you have set, or else half a lease, or a webhook's timeout if that is longer. It runs again after resume. Messages wait in the outbox meanwhile, and can still expire.

For a fleet, it pauses the route in all databases. --db NAME selects one.

Example:

  postrider pause orders --note 'queue migration'`
}

func (c *pauseCommand) Run(p *process, ctx context.Context) error {
	return inEachOffice(p, ctx, &c.adminFlags, "pause "+cmdline.Quote(c.Route), true, func(ctx context.Context, o *office) error {
		changed, err := o.Pause(ctx, c.Route, c.who(), c.Note)
		return o.told(err, changed, c.Route, "paused", "was already paused")
	})
}

type resumeCommand struct {
	adminFlags
	byFlags
	Route string `arg:"" help:"The route's name."`
}

func (c *resumeCommand) Run(p *process, ctx context.Context) error {
	return inEachOffice(p, ctx, &c.adminFlags, "resume "+cmdline.Quote(c.Route), true, func(ctx context.Context, o *office) error {
		changed, err := o.Resume(ctx, c.Route, c.who(), c.Note)
		return o.told(err, changed, c.Route, "resumed", "was not paused")
	})
}

func (o *office) told(err error, changed bool, route, done, already string) error {
	if err != nil {
		return err
	}
	if o.json {
		return printJSON(o.p.Stdout, struct {
			Route   string `json:"route"`
			Changed bool   `json:"changed"`
		}{route, changed})
	}
	if !changed {
		done = already
	}
	o.line = "route " + display.Safe(route) + " " + done
	return printLines(o.p.Stdout, o.line)
}

type routeCommand struct {
	List   routeList   `cmd:"" help:"List routes with their destinations and relays."`
	Remove routeRemove `cmd:"" help:"Remove a route that is no longer used, without sending its backlog."`
}

type routeList struct{ adminFlags }

func (c *routeList) Run(p *process, ctx context.Context) error {
	return inOffice(p, ctx, &c.adminFlags, false, func(ctx context.Context, o *office) error {
		s, err := o.Status(ctx, admin.StatusOptions{})
		if err != nil {
			return err
		}
		if o.json {
			return printJSON(p.Stdout, s.Routes)
		}
		if len(s.Routes) == 0 {
			return printLines(p.Stdout, "no routes yet: a relay creates its routes when it starts")
		}
		t := newTable(p.Stdout)
		t.row("ROUTE", "TOPICS", "PENDING", "PARKED", "SERVED BY", "ON FAILURE", "TO")
		for i := range s.Routes {
			r := &s.Routes[i]
			t.row(namesOf(r), display.Safe(strings.Join(r.Topics, ",")), pending(r), parked(r), display.Safe(served(&s, r)), display.Safe(cmp.Or(r.OnFailure, "?")), destinations(r))
		}
		return t.flush()
	})
}

// namesOf returns a route's name, with its earlier ones.
func namesOf(r *admin.RouteStatus) string {
	if len(r.EarlierNames) == 0 {
		return display.Safe(r.Name)
	}
	return display.Safe(r.Name + " (was " + strings.Join(r.EarlierNames, ", ") + ")")
}

// destinations returns where a route sends, as far as the database knows.
func destinations(r *admin.RouteStatus) string {
	return display.Safe(cmp.Or(strings.Join(r.Destinations, ", "), "?"))
}

// parked returns how many messages of a route are parked.
func parked(r *admin.RouteStatus) string {
	var n int64
	more := ""
	for _, c := range r.Parked {
		n += c.Count
		if c.AtLeast {
			more = "+"
		}
	}
	return fmt.Sprint(n) + more
}

type routeRemove struct {
	adminFlags
	byFlags
	Route string `arg:"" help:"The route's name."`
	Force bool   `help:"Remove it even if a relay serves it. That relay then recreates the route and resends all stored messages."`
	Yes   bool   `short:"y" help:"Skip the confirmation prompt."`
}

func (*routeRemove) Help() string {
	return `The route's unsent messages are not sent. They stay stored, and become unrouted unless another route subscribes to their topic. A message is deleted only if this route has its last copy, which "show" reports. Other routes do not change.

If a relay serves a route with this name again, the route starts at the oldest stored message.

For an earlier name of a renamed route, it only frees that name. The route does not change.

Example:

  postrider route remove old-search --note 'replaced by search-v2'`
}

func (c *routeRemove) Run(p *process, ctx context.Context) error {
	return inOffice(p, ctx, &c.adminFlags, true, func(ctx context.Context, o *office) error {
		s, err := o.Status(ctx, admin.StatusOptions{})
		if err != nil {
			return err
		}
		for i := range s.Routes {
			if r := &s.Routes[i]; r.Name == c.Route && !c.Yes {
				if err := p.confirm("remove route "+display.Safe(r.Name), "use --yes to do it", loss(r)...); err != nil {
					return err
				}
			}
		}
		if r := s.Route(c.Route); r != nil && r.Name != c.Route && !c.Yes {
			consequence := "Route " + display.Safe(r.Name) + " does not change. A relay that uses the freed name starts a new route at the oldest stored message."
			if err := p.confirm("free the earlier name "+display.Safe(c.Route), "use --yes to do it", consequence); err != nil {
				return err
			}
		}
		removed, err := o.RemoveRoute(ctx, c.Route, c.Force, c.who(), c.Note)
		if err != nil {
			return err
		}
		if o.json {
			return printJSON(p.Stdout, struct {
				Route string `json:"route"`
				admin.Removed
			}{c.Route, removed})
		}
		if removed.FreedFrom != "" {
			return printLines(p.Stdout, fmt.Sprintf("the name %s is free. Route %s is unchanged.", display.Safe(c.Route), display.Safe(removed.FreedFrom)),
				"A relay or worker that starts with the free name, as after a rollback, begins a new route and repeats all stored messages.")
		}
		return printLines(p.Stdout, fmt.Sprintf("route %s removed. It had about %s and %s, which it will not send.",
			display.Safe(c.Route), phrase.Count(int(removed.Pending), "pending message"), phrase.Count(int(removed.Parked), "parked message")))
	})
}

// loss describes what is lost when the route is removed.
func loss(r *admin.RouteStatus) []string {
	parts := []string{"about " + phrase.Number(r.Pending) + " pending"}
	for _, c := range r.Parked {
		more := ""
		if c.AtLeast {
			more = "+"
		}
		parts = append(parts, phrase.Number(c.Count)+more+" "+string(c.State))
	}
	lines := []string{
		"The route will not send its unsent messages (" + strings.Join(parts, ", ") + "). Other routes do not change.",
		"This cannot be undone: a new route with this name starts at the oldest stored message.",
	}
	if len(r.EarlierNames) > 0 {
		lines = append(lines, "It is the same route as "+display.Safe(phrase.List(r.EarlierNames))+". If you have rolled the rename back, do not remove it.")
	}
	return lines
}

type auditCommand struct {
	adminFlags
	Limit  int   `default:"50" placeholder:"N" help:"Maximum number of results (default: 50)."`
	Before int64 `placeholder:"ID" help:"Show only entries that are older than the one with this ID."`
}

func (c *auditCommand) Run(p *process, ctx context.Context) error {
	if err := checkLimit("--limit", c.Limit); err != nil {
		return advice.Usage(err, "use --before to see older entries")
	}
	if c.Before < 0 {
		return advice.Usage(errors.New("--before must be positive"), "give the ID of an entry")
	}
	return inOffice(p, ctx, &c.adminFlags, false, func(ctx context.Context, o *office) error {
		if _, err := o.Layout(ctx); err != nil { // returns an error if there are no tables
			return err
		}
		entries, err := o.Audit(ctx, c.Before, c.Limit)
		if err != nil {
			return err
		}
		if o.json {
			return printJSON(p.Stdout, entries)
		}
		if len(entries) == 0 {
			return printLines(p.Stdout, "no audit entries")
		}
		t := newTable(p.Stdout)
		t.row("ID", "AT", "BY", "ACTION", "ROUTES", "MESSAGES", "FILTER", "NOTE")
		for _, e := range entries {
			routes := cmp.Or(adminview.ByRoute(e.Counts), display.Safe(e.Route))
			t.row(fmt.Sprint(e.ID), stamp(e.At), display.Safe(e.By), display.Safe(e.Action), routes, fmt.Sprint(e.Count), adminview.Brief(which(e.Filter), 100), display.Safe(e.Note))
		}
		return t.flush()
	})
}
