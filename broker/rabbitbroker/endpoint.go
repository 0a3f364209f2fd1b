package rabbitbroker

import (
	"cmp"

	"github.com/postrider/postrider/outbox"
)

// Endpoint implements outbox.Endpointer. The destination is the exchange, or with the default
// exchange the queue.
func (p *Publisher) Endpoint() outbox.Endpoint {
	return outbox.Endpoint{System: "rabbitmq", Destination: cmp.Or(p.exchange.String(), p.key.String())}
}

// RouteTo returns the destination's URL without secrets, which is the default of relay.Route.To.
// Applications do not need it.
func (p *Publisher) RouteTo() string { return p.to }

// Endpoint implements outbox.Endpointer.
func (c *Consumer) Endpoint() outbox.Endpoint {
	return outbox.Endpoint{System: "rabbitmq", Destination: c.cfg.Queue}
}
