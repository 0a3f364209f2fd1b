package relay

import (
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/transport/wrap"
	"github.com/postrider/postrider/outbox"
)

// publisherCapabilities is what a route's publisher can do. A field is nil if neither the publisher nor one that it
// wraps has the interface.
type publisherCapabilities struct {
	checker  outbox.Checker            // the relay warns if the destination does not keep messages
	resolver outbox.Resolver           // an unavailable destination does not delay the others of its route
	limiter  outbox.CallLimiter        // each message has its own call, which may take longer than a lease
	fencer   outbox.Fencer             // the broker refuses a relay that has lost its lease
	reopener outbox.Reopener           // an operator's retry reopens a destination that was given up
	handler  contract.HandlerPublisher // the route takes its defaults from the inbox
	namer    contract.RouteNamer       // it gives the default of Route.To

	queryOmitter contract.QueryOmitter // two routes with the same Route.To may have different destinations
}

func resolvePublisher(p outbox.Publisher) (can publisherCapabilities) {
	can.checker, _ = wrap.As[outbox.Checker](p)
	can.resolver, _ = wrap.As[outbox.Resolver](p)
	can.limiter, _ = wrap.As[outbox.CallLimiter](p)
	can.fencer, _ = wrap.As[outbox.Fencer](p)
	can.reopener, _ = wrap.As[outbox.Reopener](p)
	can.namer, _ = wrap.As[contract.RouteNamer](p)
	can.handler, _ = wrap.As[contract.HandlerPublisher](p)
	can.queryOmitter, _ = wrap.As[contract.QueryOmitter](p)
	return can
}

// resolveRuns returns how p publishes several messages of a key in one call, or nil. It is resolved
// for each lease, because a Fencer gives each lease its own publisher.
func resolveRuns(p outbox.Publisher) wrap.Run { return wrap.RunOf(p) }
