// Package sqsbroker publishes messages to Amazon SQS and consumes them from it.
//
// An application needs it only to consume, or to run a relay in its own process. Start with
// [NewPublisher] and [NewConsumer]. Pass the publisher to postrider.Topic.Publish or a relay.Route,
// and the consumer to postrider.Handler.From or inbox.Inbox.Consume:
//
//	client := sqs.NewFromConfig(cfg)
//	publisher, err := sqsbroker.NewPublisher(sqsbroker.PublisherConfig{Client: client, Queue: "orders"})
//	consumer, err := sqsbroker.NewConsumer(sqsbroker.ConsumerConfig{Client: client, Queue: "orders"})
//
// In AWS Lambda, use [Lambda] instead of a consumer.
//
// # How a message looks in SQS
//
// The body is the payload (encoding Raw) or its base64 (encoding Base64). Everything else is in
// message attributes:
//
//	EventType           Message.Type
//	postrider-id        Message.ID
//	postrider-topic     Message.Topic
//	postrider-key       Message.Key
//	content-type        Message.ContentType
//	postrider-encoding  the encoding of the body, if it is not raw: base64 or empty
//	traceparent         the header of that name
//	(header names)      the other headers, one attribute each
//	postrider-headers   all headers as one JSON object, if they do not fit
//
// Empty fields have no attribute, since SQS refuses empty values. SQS accepts ten attributes.
// So the headers become attributes of their own only if
//
//   - there is room for all of them
//   - none has an empty value
//   - none has a name or a character that SQS refuses
//   - none has one of the names above
//
// Otherwise all headers go into postrider-headers, where refused characters are escaped.
// traceparent is then in both places. In either form the headers arrive exactly as they were
// written. NotBefore, Expires and CreatedAt belong to the outbox and are not sent.
//
// # Messages that SQS refuses
//
// SQS refuses an empty body, control characters other than tab, line feed and carriage return,
// U+FFFE, U+FFFF, and bytes that are not UTF-8. With Raw, such a message fails permanently before
// it is sent, and the error gives the field and the byte offset.
//
// With Base64, every payload can be sent. If the type, topic, key or content type contains such
// characters, it becomes a Binary attribute. An empty payload becomes the body "-", with
// postrider-encoding "empty". The Consumer decodes all of these.
//
// # FIFO queues
//
// If a queue's name ends in .fifo, every message has a group id and a deduplication id. The
// group id is the key if SQS accepts it (1 to 128 ASCII letters, digits and punctuation).
// Otherwise it is the hexadecimal SHA-256 of the key. Without a key it is the message id, so
// the message waits for no other.
//
// The deduplication id is the message id. If an operator replays a message, the number of the
// replay is added. Without it, AWS would drop the message.
//
// # Unavailable handlers
//
// While the handler reports an outage (see inbox.Handler), the Consumer keeps the messages that it
// has received hidden, for up to 12 hours. It receives no others. So an outage does not increase
// any message's receive count.
//
// # Queues subscribed to an SNS topic
//
// With raw message delivery, a message from snsbroker looks like a message that was sent to the
// queue itself. Without raw message delivery, set ConsumerConfig.Envelope. Otherwise each message
// fails without a call of the handler, and is redelivered with the usual backoff.
//
// # Queues that are targets of EventBridge
//
// Set ConsumerConfig.EventBridge. Otherwise an event from eventbridgebroker fails in the same way.
// The event of another program is then handled, with the whole event as the payload.
//
// # Endpoint and credentials
//
// The caller provides the client, with its credentials, region and retries (the SDK's default
// is 3 attempts, all within the given context). The client's endpoint is always used. The SDK
// sends the queue's URL as a parameter and never connects to the host in it. So a URL of an
// emulator, such as http://localhost:4566/…, works through any endpoint.
package sqsbroker
