// Package snsbroker publishes messages to Amazon SNS.
//
// An application needs it only to run a relay in its own process. Start with [NewPublisher], and
// pass the publisher to postrider.Topic.Publish or a relay.Route:
//
//	publisher, err := snsbroker.NewPublisher(snsbroker.PublisherConfig{
//		Client: sns.NewFromConfig(cfg), STS: sts.NewFromConfig(cfg), Topic: "orders",
//	})
//
// # How a message looks in SNS
//
// A message has the same format as in SQS; see the comment of package sqsbroker. The payload, or
// its base64, is the SNS message. Type, id, topic, key, content type and headers are in at most ten
// message attributes. Values that SNS does not accept are refused or encoded in the same way.
//
// So if an SQS queue is subscribed with raw message delivery, it holds what sqsbroker would have
// sent to it. sqsbroker.Consumer then returns the same message, byte for byte. Without raw message
// delivery, SNS puts the message and its attributes into a JSON object.
// sqsbroker.ConsumerConfig.Envelope unwraps it. Filter policies of subscriptions see the
// attributes, such as EventType.
//
// # FIFO topics
//
// If a topic's name ends in .fifo, messages have the same group and deduplication ids as in
// sqsbroker. The group id is the key, its hash, or the message id if there is no key. The
// deduplication id is the message id.
//
// # Permissions
//
// A publisher needs only sns:Publish on the topic. With sns:GetTopicAttributes, which is
// optional, Check also warns of a topic without subscriptions. If a topic is given by name, it
// belongs to the account of the credentials. The publisher asks STS for this account, which
// needs no permission. For another account's topic, give its ARN.
//
// # Endpoint and credentials
//
// The caller provides the client, with its credentials and retries. If a topic is given by ARN,
// the region in the ARN is used, and not the client's.
package snsbroker
