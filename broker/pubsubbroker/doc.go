// Package pubsubbroker publishes messages to Google Cloud Pub/Sub and consumes them from it.
//
// An application needs it only to consume, or to run a relay in its own process. Start with
// [OpenPublisher] and [OpenConsumer]. Pass the publisher to postrider.Topic.Publish or a
// relay.Route, and the consumer to postrider.Handler.From or inbox.Inbox.Consume:
//
//	publisher, closePublisher, err := pubsubbroker.OpenPublisher("pubsub://shop/orders")
//
//	consumer, closeConsumer, err := pubsubbroker.OpenConsumer(
//		"pubsub://shop?subscription=billing", pubsubbroker.ConsumerConfig{})
//
// # How a message looks in Pub/Sub
//
// The data is the payload, byte for byte. Everything else is in attributes:
//
//	postrider-id        Message.ID
//	postrider-topic     Message.Topic
//	postrider-key       Message.Key
//	EventType           Message.Type
//	content-type        Message.ContentType
//	(header names)      the headers, one attribute each
//	postrider-headers   all headers as one JSON object, if they do not fit
//
// Pub/Sub accepts up to 100 attributes with values of up to 1,024 bytes, and no names that begin
// with goog. If the JSON object is longer, it continues in postrider-headers-2, postrider-headers-3
// and so on.
//
// # Order
//
// The ordering key is Message.Key, or its SHA-256 in hexadecimal if it has more than 1,000 bytes.
// Pub/Sub keeps the order only for a subscription with message ordering, and only for messages that
// were published in one region: https://cloud.google.com/pubsub/docs/ordering
//
// # URLs
//
//	pubsub://PROJECT/TOPIC                for OpenPublisher
//	pubsub://PROJECT?subscription=NAME    for OpenConsumer
//
// A URL may have these parameters:
//
//	region         use this region's endpoint, such as europe-west1
//	ordering_keys  publishers: false sends no ordering keys; see PublisherConfig.Unordered
//	dead_letters   consumers: the topic for failed messages
//
// The credentials are Google's Application Default Credentials. With the variable
// PUBSUB_EMULATOR_HOST, the client connects to that address, without credentials and TLS.
//
// # Permissions
//
// A publisher needs roles/pubsub.publisher on the topic. A consumer needs roles/pubsub.subscriber
// on the subscription, and roles/pubsub.publisher and roles/pubsub.viewer on the dead-letter topic.
// A topic without subscriptions drops its messages. To notice that, a publisher also needs
// roles/pubsub.viewer on the topic. With that role on the subscriptions and their dead-letter
// topics, Publisher.Check checks these too.
package pubsubbroker
