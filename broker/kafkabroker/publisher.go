package kafkabroker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/semaphore"

	"github.com/postrider/postrider/internal/transport/brokerurl"
	"github.com/postrider/postrider/internal/transport/debezium"
	"github.com/postrider/postrider/internal/transport/destination"
	"github.com/postrider/postrider/internal/transport/waves"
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

// Endpoint implements outbox.Endpointer.
func (p *Publisher) Endpoint() outbox.Endpoint {
	return outbox.Endpoint{System: "kafka", Destination: p.template.String()}
}

// RouteTo returns the destination's URL without secrets, which is the default of relay.Route.To.
// Applications do not need it.
func (p *Publisher) RouteTo() string { return p.to }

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

var _ outbox.Checker = (*Publisher)(nil)

// Check implements outbox.Checker. It checks that each broker answers at the address that Kafka
// advertises, that the topic exists, and that the client may write to it. It creates no topic.
func (p *Publisher) Check(ctx context.Context) (outbox.Checked, error) {
	found, started := outbox.Checked{Partly: p.template.Derived()}, time.Now()
	brokers, err := p.advertised(ctx)
	if err != nil {
		trouble := p.health.trouble(started)
		if ctx.Err() != nil {
			return found, classifyContextEnd(ctx, "kafkabroker: no answer", trouble)
		}
		return found, classify(fmt.Errorf("kafkabroker: %w", cmp.Or(trouble, err)), false)
	}
	if err := p.checkBrokers(ctx, brokers); err != nil || found.Partly {
		return found, err
	}
	topic := p.template.String()
	errs, err := topicErrors(ctx, p.client, []string{topic})
	if err == nil {
		err = errs[topic]
	}
	if err == nil {
		err = checkWrite(ctx, p.client, topic)
	}
	if err != nil {
		return found, classify(fmt.Errorf("%s: %w", errorPrefix(topic), err), false)
	}
	return found, nil
}

// brokersRequest returns a request for the brokers, without any topic.
func brokersRequest() *kmsg.MetadataRequest {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{}
	return req
}

// advertised returns the brokers that the cluster names.
func (p *Publisher) advertised(ctx context.Context) (_ []kmsg.MetadataResponseBroker, err error) {
	for _, broker := range slices.Concat(p.client.SeedBrokers(), p.client.DiscoveredBrokers()) {
		// Health reports a missing login when connections have closed often enough. Not every try
		// counts: the client may choose a connection that has just closed.
		for range 5 * proof {
			var resp *kmsg.MetadataResponse
			if resp, err = brokersRequest().RequestWith(ctx, broker); err == nil {
				return resp.Brokers, nil
			}
			if !isLost(err) || p.health.loginMissing() {
				break
			}
		}
	}
	return nil, err
}

// checkBrokers sends a request to each broker. One that does not answer may be restarting. If none
// answers, the addresses are wrong.
func (p *Publisher) checkBrokers(ctx context.Context, brokers []kmsg.MetadataResponseBroker) error {
	errs := make([]error, len(brokers))
	var asking sync.WaitGroup
	for i, b := range brokers {
		asking.Go(func() {
			if _, err := brokersRequest().RequestWith(ctx, p.client.Broker(int(b.NodeID))); err != nil {
				errs[i] = connectError(b.Host, b.Port, err)
			}
		})
	}
	asking.Wait()
	errs = slices.DeleteFunc(errs, func(err error) bool { return err == nil })
	if len(errs) == 0 {
		return nil
	}
	if len(errs) == len(brokers) && ctx.Err() != context.Canceled {
		return classify(fmt.Errorf("kafkabroker: %w", wrongAddresses(errs[0])), false)
	}
	return classify(fmt.Errorf("kafkabroker: %d of %d brokers do not answer at their advertised.listeners: %w", len(errs), len(brokers), errs[0]), false)
}

// checkWrite returns an error if Kafka says that the client may see the topic, but not write to it.
// A broker that does not tell the permissions is no error.
func checkWrite(ctx context.Context, client *kgo.Client, topic string) error {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics, req.IncludeTopicAuthorizedOperations = []kmsg.MetadataRequestTopic{{Topic: &topic}}, true
	resp, err := req.RequestWith(ctx, client)
	if err != nil || len(resp.Topics) != 1 {
		return err
	}
	may := func(o kmsg.ACLOperation) bool { return resp.Topics[0].AuthorizedOperations&(1<<o) != 0 }
	if may(kmsg.ACLOperationDescribe) && !may(kmsg.ACLOperationWrite) {
		return fmt.Errorf("%w: the client needs Write on the topic (with IAM kafka-cluster:WriteData)", kerr.TopicAuthorizationFailed)
	}
	return nil
}

// DefaultBatchBytes is the default limit for a record batch before compression, in bytes. So it
// also limits a message with its headers. It equals Kafka's own default for a topic's
// max.message.bytes: https://kafka.apache.org/documentation/#topicconfigs_max.message.bytes.
const DefaultBatchBytes = 1048588

// These constants say how often and how soon the client asks again for an unknown topic. With
// the client's defaults (4 times, every 5 seconds), Publish would need half a minute to report
// a missing topic.
const (
	unknownTopicRetries = 2
	metadataMinAge      = 250 * time.Millisecond
)

// linger keeps a batch open while a call hands its records to the client. Otherwise a run would end
// after a few records. The call does not wait that long, because ProduceSync then sends the batch.
const linger = 5 * time.Millisecond

// PublisherOptions returns the options that the client of a Publisher needs. Append the options
// for the connection, and others if you like. Call PublisherOptions anew for each client:
//
//	client, err := kgo.NewClient(append(kafkabroker.PublisherOptions(), kgo.SeedBrokers("kafka.example:9092"))...)
//
// With these options the client
//
//   - is an idempotent producer and waits for all in-sync replicas
//   - can abandon a record that was already sent; otherwise a record without a response would block
//     its partition
//   - uses the partition that a row of an adopted table names
//   - sends as soon as it has the records of a call, and does not compress
//   - tells the Publisher whether brokers can be reached
//
// You may change the compression (kgo.ProducerBatchCompression) and the size of batches
// (kgo.ProducerBatchMaxBytes). Batches should not be larger than the topics accept: a batch
// that is too large is refused and sent again in halves.
func PublisherOptions() []kgo.Opt {
	return append(producerOptions(&health{}), kgo.AllowIdempotentProduceCancellation())
}

// producerOptions returns the options of every client that publishes.
func producerOptions(h *health) []kgo.Opt {
	return []kgo.Opt{
		kgo.RequiredAcks(kgo.AllISRAcks()),
		kgo.ProducerLinger(linger),
		kgo.ProducerBatchMaxBytes(DefaultBatchBytes),
		kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.UnknownTopicRetries(unknownTopicRetries),
		kgo.MetadataMinAge(metadataMinAge),
		kgo.RecordPartitioner(partitioner{}),
		kgo.WithHooks(h, ticketHooks{}),
	}
}

// checkClient reports which of PublisherOptions the client lacks. It returns the client's
// health.
func checkClient(client *kgo.Client) (*health, error) {
	if client == nil {
		return nil, errors.New("a client is required")
	}
	var errs []error
	want := func(option any, name string, value any) {
		if got := client.OptValue(option); got != value {
			errs = append(errs, fmt.Errorf("client: %s is %v, it must be %v", name, got, value))
		}
	}
	if client.OptValue(kgo.RequiredAcks) != kgo.AllISRAcks() {
		errs = append(errs, errors.New("client: kgo.RequiredAcks must be kgo.AllISRAcks(): otherwise a broker failure can lose acknowledged messages"))
	}
	want(kgo.DisableIdempotentWrite, "kgo.DisableIdempotentWrite", false)
	want(kgo.AllowIdempotentProduceCancellation, "kgo.AllowIdempotentProduceCancellation", true)
	want(kgo.ManualFlushing, "kgo.ManualFlushing", false)
	if client.OptValue(kgo.TransactionalID) != "" {
		errs = append(errs, errors.New("client: it has a transactional id: set it in the PublisherConfig instead, for the clients of leases"))
	}
	hooks, _ := client.OptValue(kgo.WithHooks).([]kgo.Hook)
	for _, hook := range hooks {
		if h, ok := hook.(*health); ok {
			return h, errors.Join(errs...)
		}
	}
	return nil, errors.Join(append(errs, errors.New("client: create it with kafkabroker.PublisherOptions()"))...)
}
