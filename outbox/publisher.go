package outbox

import (
	"context"
	"time"
)

// Publisher sends messages to a broker. The packages under broker/ implement it.
//
// A Publisher that wraps another one needs a method Unwrap() Publisher. Through it the
// relay finds the optional interfaces of the inner Publisher, such as Resolver.
type Publisher interface {
	// Publish sends the messages and waits for the broker's acknowledgements. It always returns
	// one Result per message, in the same order. It splits the messages into batches within the
	// broker's limits on count and size.
	//
	// Publish returns when ctx ends. A message that is not known to be acknowledged by then
	// gets an Unavailable error. Publish is safe for concurrent use.
	Publish(ctx context.Context, msgs []Message) []Result
}

// Resolver is an optional interface of a Publisher that sends to several destinations. The
// relay then publishes to each destination separately, so that a destination that is
// unavailable or slow does not delay the others. A Publisher without Resolver has one
// destination.
type Resolver interface {
	// Destination returns the human-readable name of m's destination. It appears in logs and
	// metrics, so it must contain no secrets. An empty string means that all messages go to the
	// same destination. If m has no valid destination, Destination still returns a name, and
	// Publish rejects the message.
	//
	// The relay calls Destination for every message. The method must not use the network, and must
	// always return the same name for the same message. It is safe for concurrent use.
	Destination(m *Message) string
}

// CallLimiter is an optional interface of a Publisher that processes each message separately and
// may take a long time, as a webhook or a handler does.
//
// The relay gives each message its own Publish call, and begins the next call as soon as one
// ends. So a slow message delays only its key. A call has no deadline, unless the route sets a
// PublishTimeout. It may take longer than a lease. The relay cancels its context if it cannot
// renew the lease in time. If the call ignores that for half a lease, the relay abandons it and
// sends the message again. A Publisher that wraps a CallLimiter must set its own timeouts.
type CallLimiter interface {
	// CallLimits returns the maximum number of concurrent calls per destination, at least 1.
	// concurrency is the route's setting. timeout is the time after which the Publisher itself
	// gives up on a message, or 0 if it never does. A relay that stops or is paused waits for a running
	// call that long, and at least for half of the lease. With a timeout of 0, a stop waits at least 23 s.
	// Then it cancels the call. A call continues when its shard is handed over to another relay.
	//
	// CallLimits does not use the network, and always returns the same values.
	CallLimits(concurrency int) (calls int, timeout time.Duration)
}

// Fencer is an optional interface of a Publisher whose broker can fence an old producer: reject
// its writes once a new producer has replaced it.
//
// With it, the relay uses a separate Publisher for each lease. A relay that was suspended may
// have lost its lease without knowing it. Once the next relay has begun to publish, the broker
// stores nothing more from the old one.
//
// If a Publisher wraps a Fencer and does not implement Fencer itself, the relay bypasses
// the wrapper and publishes with what the inner Fence returns.
type Fencer interface {
	// Fence returns the Publisher for a new lease on one shard of one route. The relay
	// calls end when the lease is over and no Publish call is running any more. If p is
	// nil, the broker cannot fence, and the relay publishes with the route's Publisher.
	// Fence does not use the network.
	//
	// The relay makes one call at a time to p. The context of each call ends before the
	// lease does. An error for which IsFenced is true means that the broker accepts nothing
	// more under this lease.
	Fence(route string, shard int) (p Publisher, end func())
}

// Pipeliner is an optional interface of a Publisher whose broker can accept an ordered batch in
// one round trip. An ordered batch, called a run here, is a sequence of messages with the same key
// and destination. Without a Pipeliner, the relay waits for each message's acknowledgement before
// it sends the next one with that key.
//
// The relay does not look for a Pipeliner through Unwrap, because runs would bypass the wrapper.
type Pipeliner interface {
	// Pipeline returns the function that publishes runs, or nil. self is the Publisher that the caller
	// holds. If self is not the receiver, it embeds the receiver and may override Publish, so Pipeline
	// must return nil.
	//
	// The broker must never store a message of a run unless it has stored all earlier ones. This must also
	// hold if it rejects a message, if the connection breaks, and after ctx has ended.
	//
	// publishRun works like Publish, but may stop early. It returns the results of a prefix of the run,
	// which may be empty. Only the last result may have an error. If it is unclear which message the
	// broker rejected, return no error. The relay sends the rest in shorter runs, and finally with
	// Publish.
	Pipeline(self Publisher) (publishRun func(ctx context.Context, run []Message) []Result)
}

// Reopener is an optional interface of a Publisher that disables a destination on its own, as
// the webhook publisher does after an HTTP 410 response.
type Reopener interface {
	// Reopen re-enables the destination of m. The relay calls it before it publishes a message that
	// an operator has retried. Reopen does not block, and is safe for concurrent use.
	Reopen(m *Message)
}

// Checker is an optional interface of a Publisher that can check its destination without
// publishing. `postrider doctor` calls it, and so does a relay when it starts. While one of several
// relays cannot send, they all call it every few seconds.
type Checker interface {
	// Check connects and checks whether the destination exists. It publishes nothing and creates
	// nothing. An error says why messages cannot be published now, and has the same class as an
	// error of Publish would have. Check returns when ctx ends. It is safe for concurrent use.
	Check(ctx context.Context) (Checked, error)
}

// Checked is the result of a successful Check.
type Checked struct {
	// Partly is true if the destination's name depends on the message. In that case Check has not
	// checked whether the destination exists.
	Partly bool
	// Warnings describe cases in which the broker acknowledges messages that do not arrive.
	Warnings []Warning
	// Unknown describes what could not be checked, and why. This is not a fault: a publisher does
	// not need permission to query the broker. It is empty if everything was checked.
	Unknown string
}

// Warning is a problem that an operator should look at.
type Warning struct {
	// Problem describes what is wrong.
	Problem string
	// Mend is the suggested fix: a command or a setting. It may be empty.
	Mend string
}

// Result is the outcome for one message.
type Result struct {
	// Err is nil if and only if the broker acknowledged the message. Otherwise ClassOf(Err)
	// decides what happens next.
	Err error
	// BrokerID is the ID that the broker gave the message. It is empty if the broker gives
	// none.
	BrokerID string
}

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
