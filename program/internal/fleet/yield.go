package fleet

import (
	"slices"

	"github.com/postrider/postrider/internal/yield"
)

// choose decides after a look whether this relay yields.
func (f *Fleet[D]) choose(databases map[string]D) {
	if f.Yield == nil {
		return
	}
	var peers []yield.Peer
	blind := f.State().HomeError != nil // then nobody would learn that this relay yields
	known := func(name string) bool { _, ok := databases[name]; return ok }
	for _, m := range f.members {
		if !blind && m.Name != f.Name && (m.Yielded || slices.ContainsFunc(m.Databases, known)) {
			peers = append(peers, yield.Peer{State: m.State, Yielded: m.Yielded})
		}
	}
	f.own.State, f.own.Yielded = f.Yield(peers)
}

// self returns this relay's entry on the roster. databases must be in order.
//
// A relay that yields lists only the databases that no working relay knows. So all relays rank
// without it, also those of older versions.
func (f *Fleet[D]) self(databases []string) Member {
	if f.own.Yielded {
		databases = slices.DeleteFunc(databases, func(name string) bool {
			return slices.ContainsFunc(f.members, func(m Member) bool { return m.Name != f.Name && !m.Yielded && m.knows(name) })
		})
	}
	return Member{Name: f.Name, Databases: databases, Topics: f.Topics, State: f.own.State, Yielded: f.own.Yielded}
}

func (m Member) knows(database string) bool {
	_, found := slices.BinarySearch(m.Databases, database)
	return found
}
