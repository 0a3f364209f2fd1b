package cloudevents

import (
	"fmt"
	"maps"

	"github.com/cloudevents/sdk-go/v2/binding/spec"
	"github.com/cloudevents/sdk-go/v2/event"
	"github.com/cloudevents/sdk-go/v2/types"

	"github.com/postrider/postrider/internal/transport/wire"
	"github.com/postrider/postrider/outbox"
)

// binding says how a transport carries attributes in the binary mode.
type binding struct {
	prefix      string // of the headers' names
	percent     bool   // values are percent-encoded
	contentType bool   // datacontenttype has a header like the others, not the transport's own
}

// bindings are by outbox.Endpoint.System. SQS, SNS, EventBridge and Redis have none.
// https://github.com/cloudevents/spec/tree/main/cloudevents/bindings
// https://github.com/googleapis/google-cloudevents/blob/main/docs/spec/pubsub.md
var bindings = map[string]binding{
	"webhook":    {prefix: "ce-", percent: true},
	"gcp_pubsub": {prefix: "ce-", contentType: true},
	"kafka":      {prefix: "ce_"},
	"nats":       {prefix: "ce-", percent: true, contentType: true},
	"rabbitmq":   {prefix: "cloudEvents_"}, // of AMQP 1.0, whose clients get these headers as application properties
}

// binary adds the attributes to the headers. It does not change the map that m had.
func (b binding) binary(m *outbox.Message, e *event.Event) error {
	own := addOwnAttributes(e, m.Headers)
	values := map[string]any{}
	maps.Copy(values, e.Extensions())
	for _, attribute := range spec.V1.Attributes() {
		if value := attribute.Get(e.Context); value != nil && (b.contentType || attribute.Kind() != spec.DataContentType) {
			values[attribute.Name()] = value
		}
	}
	headers := make(map[string]string, len(m.Headers)+len(values))
	maps.Copy(headers, m.Headers)
	for name, value := range values {
		if _, there := headers[b.prefix+name]; there && own[name] {
			continue // consumers get the header as it was written; package wire encodes it for others
		}
		text, err := types.Format(value)
		if err != nil {
			return fmt.Errorf("attribute %s: %w", name, err)
		}
		if b.percent {
			text = wire.PercentEncoded(text)
		}
		headers[b.prefix+name] = text
	}
	m.Headers, m.ContentType = headers, e.DataContentType()
	return nil
}
