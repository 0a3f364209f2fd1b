package sqsbroker

import "github.com/postrider/postrider/outbox"

// Endpoint implements outbox.Endpointer.
func (p *Publisher) Endpoint() outbox.Endpoint {
	return outbox.Endpoint{System: "aws_sqs", Destination: p.sender.Template.String()}
}

// RouteTo returns the destination's URL without secrets, which is the default of relay.Route.To.
// Applications do not need it.
func (p *Publisher) RouteTo() string { return "sqs://" + p.sender.Template.String() }

// Endpoint implements outbox.Endpointer.
func (c *Consumer) Endpoint() outbox.Endpoint {
	return outbox.Endpoint{System: "aws_sqs", Destination: c.queue.name}
}
