package outbox

// Endpoint identifies the broker and the destination that a publisher sends to, or that a
// consumer receives from.
type Endpoint struct {
	// System is the kind of broker, as OpenTelemetry names it: kafka, rabbitmq, aws_sqs, aws.sns,
	// gcp_pubsub. The others are aws.eventbridge, nats, redis, webhook, and postrider for a handler.
	System string
	// Destination is the topic, queue, exchange, subject or stream. It may contain {topic}, {key}
	// and {type}. It is empty if a consumer has several.
	Destination string
	// Group is the consumer group, if there is one.
	Group string
}

// Endpointer is an optional interface of publishers and consumers. Traces use it.
type Endpointer interface {
	// Endpoint always returns the same value, and does not block.
	Endpoint() Endpoint
}
