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
	// Publish sends the messages and waits for the broker's acknowledgements. It always
	// returns one Result per message, in the same order. It splits the messages by the
	// broker's limits on count and bytes.
	//
	// Publish returns when ctx ends. A message that is not known to be acknowledged by then
	// gets an Unavailable error. Publish is safe for concurrent use.
	Publish(ctx context.Context, msgs []Message) []Result
}

// Resolver is an optional interface of a Publisher that sends to several destinations. The
// relay then publishes to each destination separately. So a destination that is away or
// slow does not delay the others. A Publisher without Resolver has one destination.
type Resolver interface {
	// Destination returns the destination of m, as people write it. It appears in logs and
	// metrics, so it must contain no secrets. An empty string means that all messages go to
	// the same place. If m has no valid destination, Destination still returns a name, and
	// Publish refuses the message.
	//
	// The relay calls Destination for every message. The method must not use the network,
	// and must always return the same name for the same message. It is safe for concurrent
	// use.
	Destination(m *Message) string
}

// CallLimiter is an optional interface of a Publisher that works on each message separately, and
// may need a long time for it, as a webhook or a handler does.
//
// The relay gives each message its own Publish call, and begins the next call as soon as one
// ends. So a slow message delays only its key. A call has no deadline, unless the route sets a
// PublishTimeout. It may take longer than a lease. The relay cancels its context if it cannot
// renew the lease in time. If the call ignores that for half a lease, the relay abandons it and
// sends the message again. A Publisher that wraps a CallLimiter must limit its own waits.
type CallLimiter interface {
	// CallLimits returns how many calls one destination may get at a time, at least 1.
	// concurrency is the route's setting. timeout is the time after which the Publisher itself
	// gives a message up, or 0 if it never does. A relay that stops, or hands a shard over, waits
	// for a running call that long, and at least for half of the lease. Then it cancels the call.
	//
	// CallLimits does not use the network, and always returns the same.
	CallLimits(concurrency int) (calls int, timeout time.Duration)
}

// Fencer is an optional interface of a Publisher whose broker can shut out an old producer
// when a new one takes its place.
//
// With it, the relay uses a separate Publisher for each lease. A relay that was paused may
// have lost its lease without knowing it. Once the next relay has begun to publish, the
// broker stores nothing more from the old one.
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

// Pipeliner is an optional interface of a Publisher whose broker can take a run in one round trip.
// A run is several messages with one key and one destination, in their order. Without a Pipeliner,
// the relay waits for the acknowledgement of each message before it sends the next one of its key.
//
// The relay does not look for a Pipeliner behind Unwrap, because runs would bypass the wrapper.
type Pipeliner interface {
	// Pipeline returns the function that publishes runs, or nil. self is the Publisher that the caller
	// holds. If that is not the receiver, it embeds the receiver and may have a Publish of its own.
	// Pipeline must then return nil.
	//
	// The broker must never store a message of a run without all earlier ones before it. This also
	// holds if it refuses one, if the connection breaks, and after ctx has ended.
	//
	// publishRun works like Publish, but it may stop anywhere. It returns the results of the first
	// messages, or none. Only the last result may have an error. If it is not clear which message the
	// broker has refused, return no error. The relay sends the rest in shorter runs, and at last with Publish.
	Pipeline(self Publisher) (publishRun func(ctx context.Context, run []Message) []Result)
}

// Reopener is an optional interface of a Publisher that stops using a destination by itself, as
// that of webhooks does after the answer 410.
type Reopener interface {
	// Reopen lets the destination of m get messages again. The relay calls it before it publishes
	// a message that an operator has retried. Reopen does not wait, and is safe for concurrent use.
	Reopen(m *Message)
}

// Checker is an optional interface of a Publisher that can check its destination without
// publishing. `postrider doctor` calls it, and so does a relay when it starts. While one of several
// relays cannot send, they all call it every few seconds.
type Checker interface {
	// Check connects and looks whether the destination exists. It publishes nothing and
	// creates nothing. An error says why messages cannot be published now, and has the same
	// class as an error of Publish would have. Check returns when ctx ends. It is safe for
	// concurrent use.
	Check(ctx context.Context) (Checked, error)
}

// Checked is the result of a successful Check.
type Checked struct {
	// Partly is true if the destination's name depends on the message. In that case Check
	// has not looked whether the destination exists.
	Partly bool
	// Warnings describe cases in which the broker acknowledges messages that do not arrive.
	Warnings []Warning
	// Unknown says what the broker did not tell, and why. This is no fault: a publisher
	// does not need the right to ask. The default is empty: nothing is unknown.
	Unknown string
}

// Warning is a problem that an operator should look at.
type Warning struct {
	// Problem describes what is wrong.
	Problem string
	// Mend is a command or a setting that fixes the problem. It may be empty.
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
