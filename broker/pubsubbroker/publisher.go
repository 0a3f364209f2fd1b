package pubsubbroker

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"cloud.google.com/go/pubsub/v2"
	"cloud.google.com/go/pubsub/v2/apiv1/pubsubpb"
	"golang.org/x/sync/errgroup"
	"google.golang.org/protobuf/proto"

	"github.com/postrider/postrider/internal/transport/answer"
	"github.com/postrider/postrider/internal/transport/destination"
	"github.com/postrider/postrider/internal/transport/pointer"
	"github.com/postrider/postrider/outbox"
)

// PublisherConfig configures a Publisher.
type PublisherConfig struct {
	// Client is the caller's client. Required.
	Client *pubsub.Client
	// Topic is the name of a topic in the client's project, or a full name such as
	// projects/shop/topics/orders. Required. {topic}, {key} and {type} are replaced by the
	// message's values. If Topic contains one of them and the topic does not exist, the message
	// fails permanently. Otherwise a missing topic affects all messages: their errors have the
	// class outbox.ClassUnavailable, and an alarm is raised.
	Topic string
	// Unordered sends no ordering keys. That is faster, because all messages of a request must have
	// the same ordering key.
	Unordered bool
	// Concurrency is the maximum number of requests that one Publish call sends concurrently. The
	// default is 64.
	Concurrency int
}

// Publisher sends messages to Pub/Sub. It implements outbox.Publisher.
type Publisher struct {
	to    string // see RouteTo
	cfg   PublisherConfig
	topic *destination.Template
}

var (
	_ outbox.Publisher = (*Publisher)(nil)
	_ outbox.Resolver  = (*Publisher)(nil)
)

// NewPublisher creates a Publisher. Its error lists all problems in the configuration. NewPublisher
// sends nothing.
func NewPublisher(cfg PublisherConfig) (*Publisher, error) {
	topic, err := topicTemplate(cfg.Topic)
	errs := []error{err}
	if cfg.Client == nil {
		errs = append(errs, errors.New("a client is required"))
	}
	if cfg.Concurrency = cmp.Or(cfg.Concurrency, 64); cfg.Concurrency < 0 {
		errs = append(errs, fmt.Errorf("concurrency %d is negative", cfg.Concurrency))
	}
	if err := errors.Join(errs...); err != nil {
		return nil, fmt.Errorf("pubsubbroker: publisher: %w", err)
	}
	return &Publisher{to: scheme + "://" + cfg.Client.Project() + "/" + cfg.Topic, cfg: cfg, topic: topic}, nil
}

func topicTemplate(text string) (*destination.Template, error) {
	check := func(name string) error { return checkName("topic", name) }
	return destination.New(text, destination.Rules{Kind: "topic", Check: check, Character: allowedInName, Sample: sample})
}

// Destination implements outbox.Resolver. It returns the message's topic, or an empty string if all
// messages go to one topic.
func (p *Publisher) Destination(m *outbox.Message) string { return p.topic.Destination(m) }

// Endpoint implements outbox.Endpointer.
func (p *Publisher) Endpoint() outbox.Endpoint {
	return outbox.Endpoint{System: system, Destination: p.topic.String()}
}

// RouteTo returns the destination's URL without secrets, which is the default of relay.Route.To.
// Applications do not need it.
func (p *Publisher) RouteTo() string { return p.to }

// system is the name of Pub/Sub in OpenTelemetry.
const system = "gcp_pubsub"

// line identifies the messages that can share a request.
type line struct{ topic, orderingKey string }

// item is one message that is being published.
type item struct {
	message *pubsubpb.PubsubMessage
	size    int // bytes in a request
	result  *outbox.Result
}

// Publish implements outbox.Publisher. Each message has its own result. If Pub/Sub refuses a
// request because of its content, Publish resends each of its messages individually.
//
// Messages with the same key are sent in order. If one of them must be retried, the later ones are
// not sent, and get errors of the same class. A permanent failure does not stop the later ones.
func (p *Publisher) Publish(ctx context.Context, msgs []outbox.Message) []outbox.Result {
	results := make([]outbox.Result, len(msgs))
	lines := map[line][]item{}
	for i := range msgs {
		l, it, err := p.prepare(&msgs[i])
		if err != nil {
			results[i].Err = outbox.Unsent(outbox.Permanent(fmt.Errorf("pubsubbroker: %w", err)))
			continue
		}
		it.result = &results[i]
		lines[l] = append(lines[l], it)
	}
	var sending errgroup.Group
	sending.SetLimit(p.cfg.Concurrency)
	for l, items := range lines {
		sending.Go(func() error {
			p.sendLine(ctx, l.topic, items)
			return nil
		})
	}
	_ = sending.Wait() // the errors are in the results
	return results
}

const (
	// requestRoom leaves space for the topic's name.
	requestRoom = MaxRequestBytes - 1024
	// framing is the most that a request adds to each message.
	framing = 6
)

func (p *Publisher) prepare(m *outbox.Message) (l line, it item, err error) {
	if l.topic, err = p.topic.Expand(m); err != nil {
		return l, it, err
	}
	if it.message, err = encode(m); err != nil {
		return l, it, err
	}
	if !p.cfg.Unordered {
		l.orderingKey = orderingKey(m.Key)
		it.message.OrderingKey = l.orderingKey
	}
	if it.size = proto.Size(it.message) + framing; it.size > requestRoom {
		return l, it, fmt.Errorf("the message has %d bytes with its attributes, at most %d are allowed: %s", it.size, requestRoom, pointer.Advice)
	}
	return l, it, nil
}

// sendLine sends the items in order, in as few requests as it can.
func (p *Publisher) sendLine(ctx context.Context, topic string, items []item) {
	for alone := 0; len(items) > 0; alone-- {
		if ctx.Err() != nil {
			fail(items, outbox.Unsent(answer.ClassifyContextEnd(ctx, fmt.Errorf("pubsubbroker: topic %q: nothing sent: %w", topic, ctx.Err()))))
			return
		}
		n := 1
		if alone <= 0 {
			n = nextRequest(items)
		}
		err := p.send(ctx, topic, items[:n])
		if n > 1 && meaningOf(err) == answer.Invalid { // Pub/Sub has stored none of them
			alone = n + 1
			continue
		}
		if err != nil {
			err = classify(ctx, fmt.Errorf("pubsubbroker: publish to topic %q: %w", topic, err), p.topic.Derived())
			fail(items[:n], err)
			if outbox.ClassOf(err) != outbox.ClassPermanent {
				fail(items[n:], outbox.Unsent(fmt.Errorf("not sent, because an earlier message was not: %w", err)))
				return
			}
		}
		items = items[n:]
	}
}

// nextRequest returns how many of the first items fit into one request.
func nextRequest(items []item) int {
	n, size := 1, items[0].size
	for ; n < min(len(items), maxRequestMessages) && size+items[n].size <= requestRoom; n++ {
		size += items[n].size
	}
	return n
}

// send makes one request, and notes the ids that Pub/Sub gave the messages.
func (p *Publisher) send(ctx context.Context, topic string, items []item) error {
	messages := make([]*pubsubpb.PubsubMessage, len(items))
	for i, it := range items {
		messages[i] = it.message
	}
	ids, err := publish(ctx, p.cfg.Client, topic, messages...)
	for i, id := range ids {
		items[i].result.BrokerID = id
	}
	return err
}

// publish makes one request. The library's own publisher is of no use here: it decides itself what
// shares a request, and one invalid message fails all of them.
func publish(ctx context.Context, client *pubsub.Client, topic string, messages ...*pubsubpb.PubsubMessage) (ids []string, err error) {
	out, err := client.TopicAdminClient.Publish(ctx, &pubsubpb.PublishRequest{Topic: fullName(client.Project(), "topic", topic), Messages: messages}, noRetries)
	if err != nil {
		return nil, err
	}
	if len(out.MessageIds) != len(messages) {
		return nil, fmt.Errorf("the response has %d ids for %d messages", len(out.MessageIds), len(messages))
	}
	return out.MessageIds, nil
}

func fail(items []item, err error) {
	for _, it := range items {
		it.result.Err = err
	}
}
