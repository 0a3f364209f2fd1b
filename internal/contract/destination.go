package contract

// RouteNamer is an optional interface of an outbox.Publisher. Without it, relay.Route.To has no default.
type RouteNamer interface {
	// RouteTo returns the destination as the program postrider stores it, without secrets. A URL without a
	// host means that the publisher does not know it.
	RouteTo() string
}
