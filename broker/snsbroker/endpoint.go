package snsbroker

import "github.com/postrider/postrider/outbox"

// Endpoint implements outbox.Endpointer.
func (p *Publisher) Endpoint() outbox.Endpoint {
	return outbox.Endpoint{System: "aws.sns", Destination: p.sender.Template.String()}
}
