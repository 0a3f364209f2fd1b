package kafkabroker

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/semaphore"

	"github.com/postrider/postrider/broker/internal/waves"
	"github.com/postrider/postrider/internal/transport/brokerurl"
	"github.com/postrider/postrider/internal/transport/debezium"
	"github.com/postrider/postrider/internal/transport/destination"
	"github.com/postrider/postrider/outbox"
)

// PublisherConfig configures a Publisher.
type PublisherConfig struct {
	// Client is the caller's client, created with PublisherOptions. Required. The caller closes
	// it after the last Publish. Do not use it to produce other records.
	Client *kgo.Client
	// Topic is the topic to which messages are published. Required. {topic}, {key} and {type} are
	// replaced by the message's values. The Publisher creates no topics.
	Topic string
	// TransactionalID makes Kafka reject a relay that has lost its lease; see Publisher.Fence. It
	// is the prefix of all transactional ids of this outbox. No other producer in the cluster may
	// use ids with this prefix. By default there is no fencing.
	TransactionalID string
	// LeaseClient holds the connection options of the clients that Fence creates, one per lease:
	// kgo.SeedBrokers, TLS, SASL and so on. Required with a TransactionalID.
	LeaseClient []kgo.Opt
	// Tombstones gives a message with a key and an empty payload a null value. A compacted topic
	// then deletes the key's earlier records. By default the value is empty, and deletes nothing.
	Tombstones bool
	// BinaryKeys decodes keys such as \x0001, PostgreSQL's text for a bytea, into the record's key.
	// The header postrider-key keeps the text. A key in any other form is a permanent error.
	BinaryKeys bool
}

// Publisher publishes messages to Kafka. It implements outbox.Publisher, outbox.Resolver,
// outbox.Pipeliner and outbox.Fencer.
type Publisher struct {
	to         string // see RouteTo
	client     *kgo.Client
	template   *destination.Template
	health     *health
	tombstones bool
	binaryKeys bool
	// Every call that sends holds one permit. A call that must send a message alone holds all
	// permits.
	sendPermits *semaphore.Weighted

	transactionalID string     // empty: Fence does nothing
	leaseClient     []kgo.Opt  // options for the clients of leases, without the transactional id
	opening         sync.Mutex // held while creating such a client, since that writes to shared options
}

// allPermits is the number of all permits.
const allPermits = math.MaxInt32

var (
	_ outbox.Publisher = (*Publisher)(nil)
	_ outbox.Pipeliner = (*Publisher)(nil)
	_ outbox.Resolver  = (*Publisher)(nil)
	_ outbox.Fencer    = (*Publisher)(nil)
)

// NewPublisher creates a Publisher. Its error lists all problems in the configuration. NewPublisher
// sends nothing: the client connects when the first message is published.
func NewPublisher(cfg PublisherConfig) (*Publisher, error) {
	h, clientErr := checkClient(cfg.Client)
	template, templateErr := destination.New(cfg.Topic, topicRules)
	if err := errors.Join(clientErr, templateErr, checkFence(&cfg)); err != nil {
		return nil, fmt.Errorf("kafkabroker: publisher: %w", err)
	}
	p := newPublisher(cfg.Client, h, template)
	p.transactionalID, p.leaseClient = cfg.TransactionalID, slices.Clone(cfg.LeaseClient)
	p.to = brokerurl.Hostless("kafka", cfg.Topic)
	p.tombstones, p.binaryKeys = cfg.Tombstones, cfg.BinaryKeys
	return p, nil
}

func newPublisher(client *kgo.Client, h *health, template *destination.Template) *Publisher {
	return &Publisher{client: client, template: template, health: h, sendPermits: semaphore.NewWeighted(allPermits)}
}

// Publish implements outbox.Publisher. Each message has the result of its batch. If Kafka
// refuses a batch because of its content, Publish sends it again in parts. So an error always
// concerns the message itself. BrokerID is partition/offset.
//
// Publish returns when ctx ends. It returns earlier if no broker can be reached for 2 seconds, or
// if none accepts the credentials. Messages that were sent by then may still arrive later, so do
// not change the payloads afterwards.
//
// Messages of one call with the same key are sent in order, each after the acknowledgement of the
// previous one. If one of them must be retried, the later ones are not sent, and get errors of the
// same class. A permanent failure does not stop the later ones.
func (p *Publisher) Publish(ctx context.Context, msgs []outbox.Message) []outbox.Result {
	return p.publish(ctx, msgs, nil)
}

// publish also notes in stored where the records are, unless stored is nil.
func (p *Publisher) publish(ctx context.Context, msgs []outbox.Message, stored lastOffsets) []outbox.Result {
	c, items := p.newCall(msgs, stored)
	waves.InOrder(c.results, items, errorPrefix, func(wave []item) { c.send(ctx, wave) })
	c.confirmMissing(ctx)
	p.forgetTopics(c.missing)
	return c.results
}

// newCall returns a call with its items. A message without an item has its error already.
func (p *Publisher) newCall(msgs []outbox.Message, stored lastOffsets) (*call, []item) {
	c := &call{Publisher: p, stored: stored, results: make([]outbox.Result, len(msgs)), missing: map[string][]int{}}
	items, e := make([]item, 0, len(msgs)), encoder{left: len(msgs), tombstones: p.tombstones, binaryKeys: p.binaryKeys}
	for i := range msgs {
		topic, err := p.template.Expand(&msgs[i])
		if err == nil {
			err = p.template.Guard(topic, isInternalTopic)
		}
		if err != nil {
			c.results[i].Err = outbox.Permanent(fmt.Errorf("kafkabroker: %w", err))
			continue
		}
		var it item
		if description, ok := msgs[i].Headers[debezium.Header]; ok {
			it, err = debeziumItem(description, msgs[i].Payload, topic)
		} else {
			it.record, err = e.record(&msgs[i], topic)
		}
		if err != nil {
			c.results[i].Err = outbox.Permanent(fmt.Errorf("kafkabroker: topic %q: %w", topic, err))
			continue
		}
		it.index, it.key = i, msgs[i].Key
		items = append(items, it)
	}
	return c, items
}

// Destination implements outbox.Resolver. It returns the message's topic, or an empty string if
// all messages go to one topic.
func (p *Publisher) Destination(m *outbox.Message) string { return p.template.Destination(m) }

// item is one message that is being published.
type item struct {
	index  int // position in the results
	key    string
	record *kgo.Record
	err    error // the error with which its batch was refused

	partition *chosenPartition // nil unless the message names one
	ownTime   bool             // the timestamp comes from the message, not from the clock
}

// Line implements waves.Item.
func (it item) Line() waves.Line { return waves.Line{Place: it.record.Topic, Key: it.key} }

// Index implements waves.Item.
func (it item) Index() int { return it.index }

// call is one call of Publish.
type call struct {
	*Publisher
	results []outbox.Result
	run     *run             // nil: the messages are no run
	stored  lastOffsets      // nil outside a transaction
	missing map[string][]int // topics that do not exist, and the positions of their results
}

func (c *call) fail(it item, err error) { c.results[it.index] = outbox.Result{Err: err} }
