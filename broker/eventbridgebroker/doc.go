// Package eventbridgebroker publishes messages to an event bus of Amazon EventBridge.
//
// An application needs it only to run a relay in its own process. Start with [NewPublisher], and
// pass the publisher to postrider.Topic.Publish or a relay.Route:
//
//	publisher, err := eventbridgebroker.NewPublisher(eventbridgebroker.PublisherConfig{
//		Client: eventbridge.NewFromConfig(cfg), Bus: "shop",
//	})
//
// # How a message looks in EventBridge
//
// The event's source is PublisherConfig.Source. Its detail type is Message.Type, or Message.Topic
// if that is empty, up to 128 characters. Its time is Message.CreatedAt.
// The detail holds the whole message:
//
//	{
//	  "metadata": {"postrider_id": "…", "topic": "orders", "key": "4711", "type": "order.created",
//	               "content_type": "application/json", "headers": {"traceparent": "…"}},
//	  "data": {"total": 12}
//	}
//
// Empty fields are left out. A payload in JSON is in data, so that rules can match it. It arrives
// as the same JSON, but not byte for byte. Every other payload is in data_base64. With the encoding
// Base64, all payloads are there.
//
// EventBridge gives each copy of a message a different event id. Recognize duplicates by
// postrider_id. EventBridge does not preserve order.
//
// # Consumers
//
// Create a rule that sends the events to an SQS queue, and set
// sqsbroker.ConsumerConfig.EventBridge.
//
// # Permissions
//
// A publisher needs events:PutEvents on the bus. It should also have events:DescribeEventBus.
// EventBridge acknowledges events for a bus that does not exist, and drops them. So the publisher
// checks that the bus exists before its first event, and again every minute. Without that
// permission it cannot, and Check warns. With events:ListRules, Check also warns of a bus without
// rules. With events:ListTargetsByRule, it warns of a rule without targets.
package eventbridgebroker
