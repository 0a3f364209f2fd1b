package kafkabroker

import "github.com/postrider/postrider/outbox"

// Endpoint implements outbox.Endpointer.
func (p *Publisher) Endpoint() outbox.Endpoint {
	return outbox.Endpoint{System: "kafka", Destination: p.template.String()}
}

// RouteTo returns the destination's URL without secrets, which is the default of relay.Route.To.
// Applications do not need it.
func (p *Publisher) RouteTo() string { return p.to }

// Endpoint implements outbox.Endpointer.
func (c *Consumer) Endpoint() outbox.Endpoint {
	e := outbox.Endpoint{System: "kafka", Group: c.cfg.Group}
	if len(c.cfg.Topics) == 1 {
		e.Destination = c.cfg.Topics[0]
	}
	return e
}
