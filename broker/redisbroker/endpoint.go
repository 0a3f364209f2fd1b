package redisbroker

import "github.com/postrider/postrider/outbox"

// Endpoint implements outbox.Endpointer.
func (p *Publisher) Endpoint() outbox.Endpoint {
	return outbox.Endpoint{System: "redis", Destination: p.stream.String()}
}

// RouteTo returns the destination's URL without secrets, which is the default of relay.Route.To.
// Applications do not need it.
func (p *Publisher) RouteTo() string { return p.to }

// Endpoint implements outbox.Endpointer.
func (c *Consumer) Endpoint() outbox.Endpoint {
	return outbox.Endpoint{System: "redis", Destination: c.cfg.Stream, Group: c.cfg.Group}
}
