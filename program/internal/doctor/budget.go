package doctor

import (
	"fmt"

	"github.com/postrider/postrider/internal/text/phrase"
)

// Budget is what a fleet needs of one server's connections, and what it may use.
type Budget struct {
	Server string
	// Err says why the connections could not be counted.
	Err    error
	Pooled bool

	Databases, Relays int
	// Need and Allowed are the fleet's connections.
	Need, Allowed int
	// Max is max_connections. Usable leaves out the reserved ones. Others are those of other clients.
	Max, Usable, Others int
}

// Check reports whether the fleet fits. The result has the server's name.
func (b Budget) Check() Result {
	var r Report
	r.add(b.Server, b.check()[0])
	return r.Results[0]
}

func (b Budget) check() []Result {
	numbers := fmt.Sprintf("the fleet needs %s for %s and %s, and its budget is %d (max_connections is %d, other clients use %d)",
		phrase.Count(b.Need, "connection"), phrase.Count(b.Databases, "database"), phrase.Count(b.Relays, "relay"), b.Allowed, b.Max, b.Others)
	const tooLarge = ". The fleet is too large for its budget, so its databases take turns and messages wait longer."
	free := max(b.Usable-b.Others, 0)
	switch {
	case b.Err != nil:
		return cannotTell(fmt.Errorf("count the connections: %w", b.Err))
	case b.Pooled:
		return fine("this is a pooler, so its own limits replace the fleet's connection budget")
	case b.Allowed < b.Need && b.Need > free:
		return warning(numbers+tooLarge,
			phrase.Say(fmt.Sprintf("Raise max_connections, use a pooler, or move databases to another server. A higher budget is not enough, because other clients leave only %s.", phrase.Count(free, "connection"))))
	case b.Allowed < b.Need:
		return warning(numbers+tooLarge,
			phrase.Say(fmt.Sprintf("Other clients leave %s now. If they never need more at peak times, raise the budget:", phrase.Count(free, "connection"))),
			phrase.Paste(fmt.Sprintf("limits: {server_connections: %d}", b.Need), "in the configuration file"),
			phrase.Say("Otherwise raise max_connections, use a pooler, or move databases to another server."))
	case b.Allowed > free:
		return warning(numbers+". If relays use the whole budget, applications can run out of connections.",
			phrase.Say("Lower or remove limits.server_connections in the configuration file."))
	}
	return fine(numbers)
}
