package admin

import (
	"slices"

	"github.com/postrider/postrider/internal/storage/routenames"
	"github.com/postrider/postrider/internal/text/phrase"
)

// undecidedRoutes returns the new routes that wait for the setting continue or start, each once. They have no cursor,
// so they are not among the Routes.
func (s *Status) undecidedRoutes() (all []routenames.Undecided) {
	for _, relay := range s.Relays {
		for _, u := range relay.Undecided {
			if !slices.Contains(all, u) {
				all = append(all, u)
			}
		}
	}
	return all
}

func (s *Status) undecided() (all []Finding) {
	for _, u := range s.undecidedRoutes() {
		f := Finding{Kind: KindUndecided, Bad: true, Title: u.Problem()}
		f.describe(phrase.Fact("It waits until it is deployed with the option continue or start. Nothing has been repeated."))
		ifRenamed, ifNew := u.Options()
		f.advise(phrase.Say(ifRenamed), phrase.Say(ifNew))
		all = append(all, f)
	}
	return all
}

// mayBeRenamed reports whether a new route waits because it may be this one.
func (s *Status) mayBeRenamed(route string) bool {
	return slices.ContainsFunc(s.undecidedRoutes(), func(u routenames.Undecided) bool { return u.Old == route })
}
