package routenames

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/postrider/postrider/internal/storage/coverage"
)

// Read returns a store's names. If no route was renamed, it takes one query.
func Read(ctx context.Context, r coverage.Reader) (Names, error) { return read(ctx, r, nil) }

// read also finds out which of the further names have a cursor.
func read(ctx context.Context, r coverage.Reader, further []string) (Names, error) {
	text, err := r.Names(ctx)
	if err != nil {
		return Names{}, fmt.Errorf("read the routes' names: %w", err)
	}
	n, err := decode(text)
	for _, route := range n.routes {
		further = slices.Concat(further, route.names(), route.Inboxes, []string{route.Stored})
	}
	if len(further) == 0 {
		return n, err
	}
	slices.Sort(further)
	cursors, err := r.Cursors(ctx, coverage.AllShards, slices.Compact(further))
	if err != nil {
		return Names{}, fmt.Errorf("read the routes' names: %w", err)
	}
	n.begun = map[string]bool{}
	for _, c := range cursors {
		n.begun[c.Route] = true
	}
	n.followMoves()
	return n, nil
}

// Configured is a route of a relay's configuration. Continue is its previous name, or empty.
type Configured struct{ Name, Continue string }

// SameRouteError means that two routes of one relay are names of the same route. Other may be its current name.
type SameRouteError struct {
	Earlier, Other string
	// Recorded is false if only this relay's configuration makes them so.
	Recorded bool
}

func (e *SameRouteError) Error() string {
	return fmt.Sprintf("%q and %q are two names of one route, because of a rename with continue", e.Earlier, e.Other)
}

// ContinuedError means that a new route continues an earlier name of the route Current. That may be meant as a split, and
// as two names of one route, each part would get only some of the messages.
type ContinuedError struct {
	Configured
	Current string
}

func (e *ContinuedError) Error() string {
	return fmt.Sprintf("%q cannot continue %q, because that route is now called %q", e.Name, e.Continue, e.Current)
}

// IsRefusal reports whether Join has refused the routes, so that another try cannot succeed.
func IsRefusal(err error) bool {
	return errors.As(err, new(*SameRouteError)) || errors.As(err, new(*ContinuedError))
}

// Join records the names of a relay's routes, and returns all names. It writes only what is new. After a refusal, nothing
// has changed.
func Join(ctx context.Context, t coverage.Tables, routes []Configured) (Names, error) {
	n, changed, err := preview(ctx, t, routes)
	if err != nil || !changed {
		return n, err
	}
	err = t.Write(ctx, func(w coverage.Writer) (err error) {
		if err := w.LockNames(ctx); err != nil {
			return err
		}
		if n, _, err = preview(ctx, w, routes); err != nil {
			return err
		}
		return w.SaveNames(ctx, n.encode())
	})
	return n, err
}

// preview returns the names as they are after Join.
func preview(ctx context.Context, r coverage.Reader, routes []Configured) (n Names, changed bool, err error) {
	var renamed []string
	for _, route := range routes {
		if route.Continue != "" {
			renamed = append(renamed, route.Name, route.Continue)
		}
	}
	if n, err = read(ctx, r, renamed); err != nil {
		return Names{}, false, err
	}
	if same := n.findSame(routes); same != nil {
		same.Recorded = true
		return Names{}, false, same
	}
	before := n.encode()
	for _, route := range routes {
		if route.Continue != "" {
			if err := n.rename(route.Continue, route.Name); err != nil {
				return Names{}, false, err
			}
		}
		if n.Stored(route.Name) != route.Name {
			n.record(route.Name)
		}
	}
	if same := n.findSame(routes); same != nil {
		return Names{}, false, same
	}
	return n, n.encode() != before, nil
}

// findSame returns the first two routes whose names lead to the same one, or nil.
func (n Names) findSame(routes []Configured) *SameRouteError {
	taken := map[string]string{}
	for _, route := range routes {
		stored := n.Stored(route.Name)
		switch first, found := taken[stored]; {
		case !found:
			taken[stored] = route.Name
		case first == n.Current(stored):
			return &SameRouteError{Earlier: route.Name, Other: first}
		default:
			return &SameRouteError{Earlier: first, Other: route.Name}
		}
	}
	return nil
}

// record returns the route to which a name leads, and adds it if it has no record.
func (n *Names) record(name string) *Route {
	r := n.named(name)
	if r == nil {
		r = &Route{Stored: n.Stored(name), Name: name}
		n.routes = append(n.routes, r)
	}
	return r
}

// rename applies the setting continue.
func (n *Names) rename(from, to string) error {
	own, old := n.named(to), n.named(from)
	hasBegun, oldHasBegun := n.begun[n.Stored(to)], n.begun[n.Stored(from)]
	switch {
	case own != nil && own == old:
		if own.Name == from { // a rename back; otherwise an earlier version of the application has started
			own.setName(to)
		}
	case hasBegun && oldHasBegun: // they stay two routes
	case own != nil && !oldHasBegun && own.usesInbox(from): // an operator has freed the old name
	case hasBegun: // an older relay has moved the route, or an operator has removed the old one
		n.absorb(n.record(to), n.record(from))
	case old != nil && old.Name != from:
		return &ContinuedError{Configured{Name: to, Continue: from}, old.Name}
	default:
		r, inbox := n.record(from), n.Stored(to)
		n.drop(to)
		r.addInboxes(inbox)
		r.setName(to)
	}
	return nil
}

// absorb gives a route the names and inboxes of one that has no cursor.
func (n *Names) absorb(r, gone *Route) {
	r.Earlier = append(r.Earlier, gone.names()...)
	r.addInboxes(gone.Stored)
	r.addInboxes(gone.Inboxes...)
	n.routes = slices.DeleteFunc(n.routes, func(other *Route) bool { return other == gone })
}

// drop takes a name from its route, and forgets a route that has no other.
func (n *Names) drop(name string) {
	r := n.named(name)
	if r == nil {
		return
	}
	if rest := without(r.names(), name); len(rest) > 0 {
		r.Name, r.Earlier = rest[0], rest[1:]
	} else {
		n.routes = slices.DeleteFunc(n.routes, func(other *Route) bool { return other == r })
	}
}

// Free lets an earlier name no longer lead to its route, so that a new route can take it. It changes nothing, and
// returns false, if the name is not an earlier one.
func Free(ctx context.Context, w coverage.Writer, name string) (freed bool, err error) {
	if err := w.LockNames(ctx); err != nil {
		return false, err
	}
	n, err := Read(ctx, w)
	if err != nil || !slices.Contains(n.Earlier(n.Stored(name)), name) {
		return false, err
	}
	n.drop(name)
	return true, w.SaveNames(ctx, n.encode())
}
