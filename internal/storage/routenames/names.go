// Package routenames records the names of renamed routes. A route keeps the name under which it is stored: that of its
// cursors, parked messages, pause and inbox. Its other names lead there.
//
// Stores know only stored names. A relay resolves its routes' names once, with Join, and package admin translates for
// operators. See "Route names" in docs/design/relay.md.
package routenames

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
)

// Route is a route that has had several names, is stored under another one than its own, or has been Undecided.
type Route struct {
	Stored string `json:"stored"`
	// Name is the current name. Earlier are the others that lead to the route.
	Name    string   `json:"name"`
	Earlier []string `json:"earlier,omitempty"`
	// Inboxes are the inboxes beside Stored in which its handler may have recorded messages. It may have run as a separate
	// route under these names, or an older relay may have moved it.
	Inboxes []string `json:"inboxes,omitempty"`
	// MayBe is the stored name of the route that this one may be under a new name; see Suspect.
	MayBe string `json:"may_be,omitempty"`
}

func (r *Route) names() []string { return append([]string{r.Name}, r.Earlier...) }

// usesInbox reports whether the route's records may be stored under the name.
func (r *Route) usesInbox(name string) bool {
	return r.Stored == name || slices.Contains(r.Inboxes, name)
}

func (r *Route) addInboxes(names ...string) {
	for _, name := range names {
		if !r.usesInbox(name) {
			r.Inboxes = append(r.Inboxes, name)
		}
	}
}

// setName makes a name the current one.
func (r *Route) setName(name string) {
	r.Earlier, r.Name = without(r.names(), name), name
}

func without(names []string, name string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(other string) bool { return other == name })
}

// Names is the record of a store. In the zero value, each route is stored under its only name. Its exported methods are
// safe for concurrent use.
type Names struct {
	routes []*Route
	begun  map[string]bool // the stored names that have a cursor
}

func decode(text string) (n Names, err error) {
	if text == "" {
		return n, nil
	}
	if err = json.Unmarshal([]byte(text), &n.routes); err == nil && slices.Contains(n.routes, nil) {
		err = fmt.Errorf("%s has a null", text)
	}
	if err != nil {
		return Names{}, fmt.Errorf("the record of the routes' names is corrupt (restore it from a backup): %w", err)
	}
	return n, nil
}

func (n Names) encode() string {
	text, _ := json.Marshal(n.routes) // strings cannot fail
	return string(text)
}

func (n Names) find(matches func(*Route) bool) *Route {
	if i := slices.IndexFunc(n.routes, matches); i >= 0 {
		return n.routes[i]
	}
	return nil
}

func (n Names) storedAs(stored string) *Route {
	return n.find(func(r *Route) bool { return r.Stored == stored })
}

// isSeparate reports whether a route without a record is stored under the name. An older relay creates one even if the
// name leads elsewhere. The name then means that route, until an operator removes it.
func (n Names) isSeparate(name string) bool { return n.begun[name] && n.storedAs(name) == nil }

// named returns the recorded route to which a name leads, or nil.
func (n Names) named(name string) *Route {
	if n.isSeparate(name) {
		return nil
	}
	return n.find(func(r *Route) bool { return slices.Contains(r.names(), name) })
}

// followMoves finds the routes that an older relay has moved to another of their names, as its setting continue does.
func (n Names) followMoves() {
	for _, r := range n.routes {
		if i := slices.IndexFunc(r.names(), n.isSeparate); i >= 0 && !n.begun[r.Stored] {
			from := r.Stored
			r.Stored = r.names()[i]
			r.Inboxes = without(r.Inboxes, r.Stored)
			r.addInboxes(from)
		}
	}
}

// Stored returns the stored name of the route to which a name leads. A new route gets a suffix if an operator has freed
// its name, because another route's state or inbox records are still stored under that.
func (n Names) Stored(name string) string {
	if r := n.named(name); r != nil {
		return r.Stored
	}
	if n.isSeparate(name) {
		return name
	}
	stored := name
	for i := 2; n.find(func(r *Route) bool { return r.usesInbox(stored) }) != nil; i++ {
		stored = name + "#" + strconv.Itoa(i)
	}
	return stored
}

// Current returns the current name of the route with this stored name.
func (n Names) Current(stored string) string {
	if r := n.storedAs(stored); r != nil && !n.isSeparate(r.Name) {
		return r.Name
	}
	return stored
}

// IsAlias reports whether nothing is stored under the name, because it leads to a route with another stored name.
func (n Names) IsAlias(name string) bool { return n.storedAs(name) == nil && n.named(name) != nil }

// Earlier returns the names beside the current one that lead to the route with this stored name.
func (n Names) Earlier(stored string) []string {
	r := n.storedAs(stored)
	if r == nil {
		return nil
	}
	return slices.DeleteFunc(without(r.Earlier, n.Current(stored)), n.isSeparate)
}

// Inboxes returns the other inboxes that may have records of the route with this stored name. It leaves out the inbox of
// a separate route, which may be another handler.
func (n Names) Inboxes(stored string) []string {
	r := n.storedAs(stored)
	if r == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(r.Inboxes), func(inbox string) bool { return n.begun[inbox] })
}

// Recorded returns the stored names of all recorded routes, also of those that were removed.
func (n Names) Recorded() (stored []string) {
	for _, r := range n.routes {
		stored = append(stored, r.Stored)
	}
	return stored
}
