package snsbroker

import "github.com/postrider/postrider/outbox"

// Endpoint implements outbox.Endpointer.
func (p *Publisher) Endpoint() outbox.Endpoint {
	return outbox.Endpoint{System: "aws.sns", Destination: p.sender.Template.String()}
}

// RouteTo returns the default of relay.Route.To. It has no secrets.
func (p *Publisher) RouteTo() string { return "sns://" + p.sender.Template.String() }
