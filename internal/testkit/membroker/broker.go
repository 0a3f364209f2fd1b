// Package membroker is an in-memory broker, for examples and tests. It has named queues, a
// Publisher, and a Consumer with redelivery. Nothing survives the process.
//
// Applications need it only in tests. Start with [New], [Publisher] and [Consumer]. Authors of
// brokers can read it as a reference implementation.
//
//	broker := membroker.New()
//	publisher := &membroker.Publisher{Broker: broker}                // for a relay.Route
//	consumer := &membroker.Consumer{Broker: broker, Queue: "orders"} // for inbox.Inbox.Consume
//
// It reads the clock only through time.Now, so testing/synctest can control it.
package membroker

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/postrider/postrider/outbox"
)

// Broker holds queues. A queue is created on first use. A Broker is safe for concurrent use. Create
// it with New.
type Broker struct {
	mu            sync.Mutex
	queues        map[string]*queue
	subscriptions map[string][]string // queues by topic
	published     int                 // number of messages accepted
}

// New returns a broker without messages.
func New() *Broker {
	return &Broker{queues: make(map[string]*queue), subscriptions: make(map[string][]string)}
}

// queue keeps every message that it ever accepted.
type queue struct {
	log     []outbox.Message  // every accepted message, for Messages
	pending []*pendingMessage // messages that no consumer has finished, in order of arrival
	changed chan struct{}     // closed and replaced when there may be a message to take
}

type pendingMessage struct {
	message   outbox.Message
	visibleAt time.Time // no consumer gets the message before this time
	taken     bool      // a consumer has the message
	receives  int       // how often a consumer took the message
}

func (b *Broker) queue(name string) *queue {
	q := b.queues[name]
	if q == nil {
		q = &queue{changed: make(chan struct{})}
		b.queues[name] = q
	}
	return q
}

func (q *queue) wake() {
	close(q.changed)
	q.changed = make(chan struct{})
}

// Subscribe makes name a topic and subscribes the queue to it. From now on, messages that are
// published to name go to all subscribed queues, and not to a queue called name.
func (b *Broker) Subscribe(name, queue string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !slices.Contains(b.subscriptions[name], queue) {
		b.subscriptions[name] = append(b.subscriptions[name], queue)
	}
}

// Messages returns every message that the queue ever accepted, in order.
func (b *Broker) Messages(queue string) []outbox.Message {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.queue(queue).log)
}

// Depth returns the number of messages in the queue that no consumer has finished.
func (b *Broker) Depth(queue string) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.queue(queue).pending)
}

// accept stores a message and returns its id in this broker.
func (b *Broker) accept(name string, m outbox.Message) string {
	m.Payload = slices.Clone(m.Payload)
	m.Headers = maps.Clone(m.Headers)
	b.mu.Lock()
	defer b.mu.Unlock()
	targets := b.subscriptions[name]
	if len(targets) == 0 {
		targets = []string{name}
	}
	for _, target := range targets {
		q := b.queue(target)
		q.log = append(q.log, m)
		q.pending = append(q.pending, &pendingMessage{message: m})
		q.wake()
	}
	b.published++
	return strconv.Itoa(b.published)
}

// Publisher publishes messages to a Broker. It implements outbox.Publisher. Set its fields
// before its first use.
type Publisher struct {
	// Broker receives the messages. Required.
	Broker *Broker
	// Queue is a queue, or a topic with subscriptions. The default is the message's own topic.
	Queue string
	// Before is called before each message is accepted. If it returns an error, the message is
	// refused and has this error as its result. Before may wait, to simulate a slow broker. It
	// should then return when ctx ends. Optional.
	Before func(ctx context.Context, m outbox.Message) error
	// After is called after each message was accepted. If it returns an error, the
	// acknowledgement is lost: the error is the result, though the broker has the message.
	// Optional.
	After func(ctx context.Context, m outbox.Message) error
}

// Publish implements outbox.Publisher. It publishes the messages in order, one at a time.
func (p *Publisher) Publish(ctx context.Context, msgs []outbox.Message) []outbox.Result {
	results := make([]outbox.Result, len(msgs))
	for i, m := range msgs {
		results[i].BrokerID, results[i].Err = p.publish(ctx, m)
	}
	return results
}

// Destination implements outbox.Resolver. It returns the message's topic, or an empty string if
// Queue is set.
func (p *Publisher) Destination(m *outbox.Message) string {
	if p.Queue != "" {
		return ""
	}
	return m.Topic
}

func (p *Publisher) publish(ctx context.Context, m outbox.Message) (id string, err error) {
	if err := ctx.Err(); err != nil {
		return "", outbox.TimedOut(err)
	}
	if p.Before != nil {
		if err := p.Before(ctx, m); err != nil {
			return "", err
		}
	}
	name := p.Queue
	if name == "" {
		name = m.Topic
	}
	id = p.Broker.accept(name, m)
	if p.After != nil {
		if err := p.After(ctx, m); err != nil {
			return "", err
		}
	}
	return id, nil
}
