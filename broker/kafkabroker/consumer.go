package kafkabroker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/transport/consume"
	"github.com/postrider/postrider/outbox"
)

// ConsumerConfig configures a Consumer.
type ConsumerConfig struct {
	// Client holds the options for connecting to the cluster: kgo.SeedBrokers, TLS and SASL.
	// Required. It may also contain kgo.ClientID, kgo.InstanceID and kgo.SessionTimeout. The
	// Consumer's own settings (topics, group, balancing, commits) override it.
	Client []kgo.Opt
	// Group is the consumer group. Required. The members of a group share the partitions. A new
	// group begins with the oldest record.
	Group string
	// Topics are the topics to consume. Required. The consumer waits for topics that do not
	// exist yet.
	Topics []string
	// Handlers is the maximum number of messages that are handled concurrently. The default is 20.
	Handlers int
	// MaxDeliveries is how many times a message is handled before it goes to the dead-letter topic.
	// The count is kept in this process, so it resets if the message goes to another consumer or
	// the process restarts. The default is 5.
	MaxDeliveries int
	// DeadLetters is the topic for failed messages. It must exist. The default is the record's own
	// topic with the suffix ".dlq".
	DeadLetters string
	// RetryInitial is the delay after a handler's first failure. Each further delay is four times
	// as long, up to RetryMax. Meanwhile the other messages of the key wait, while other keys
	// continue. A message with a permanent error is not retried. The defaults are 1 second and 5
	// minutes.
	RetryInitial, RetryMax time.Duration
	// CommitDelay is how long the commit of a handled message is delayed, to batch it with others.
	// The default is 20 milliseconds.
	CommitDelay time.Duration
	// RebalanceTimeout is how long the group waits for a member that must give up partitions.
	// The handlers of these partitions have three quarters of this time to finish. If a handler
	// takes longer, another consumer may handle its message at the same time. The default is 1
	// minute.
	RebalanceTimeout time.Duration
	// StopTimeout is how long a failed commit is retried during shutdown. It does not limit
	// handlers. The default is 30 seconds.
	StopTimeout time.Duration
	// Logger logs the errors of handlers and of Kafka. The default is slog.Default().
	Logger *slog.Logger
	// IDHeader names the header that holds the message id in records without a postrider-id.
	// Debezium's is "id". An inbox handles only one record with each id. An id that is not a UUID
	// needs to be unique only within its topic.
	//
	// By default, a UUID in the header "id" is used only in Debezium's own topics, which begin with
	// "outbox.event.". Elsewhere it could be the id of an order rather than of a message. The id of
	// any other record is derived from its topic, partition and offset.
	IDHeader string
}

// These limits apply to each partition, from its first message that is not done. Messages
// behind a slow one can be handled, but the committed offset cannot pass the slow one. At a
// limit, the consumer stops reading the partition.
const (
	windowRecords = 1000
	windowBytes   = 16 << 20
)

const (
	// deadLetterSuffix ends the default name of a dead-letter topic.
	deadLetterSuffix = ".dlq"
	// fetchWait is how long a broker waits for records before it answers a request. A partition
	// that was paused is read again after at most this time.
	fetchWait = 500 * time.Millisecond
	// fetchBytes limits the size of a broker's answer.
	fetchBytes = 16 << 20
	// metadataMaxAge is how long it takes at most until new topics and partitions are seen.
	metadataMaxAge = 10 * time.Second
	// requestTimeout limits every request, except those that wait for records.
	requestTimeout = 10 * time.Second
	// deadLetterBytes is the client's limit for a dead letter. It is the largest that the
	// client accepts, so the topic's own limit decides.
	deadLetterBytes = 64 << 20
)

// Consumer receives messages from Kafka as a member of a consumer group. It implements
// inbox.Consumer.
type Consumer struct {
	cfg ConsumerConfig
}

var _ inbox.Consumer = (*Consumer)(nil)

// NewConsumer creates a Consumer. Its error lists all problems in the configuration. NewConsumer
// sends nothing.
func NewConsumer(cfg ConsumerConfig) (*Consumer, error) {
	var check consume.Check
	if len(cfg.Client) == 0 {
		check.Report(errors.New("client options are required: give at least kgo.SeedBrokers"))
	} else if err := kgo.ValidateOpts(cfg.Client...); err != nil {
		check.Report(fmt.Errorf("client: %w", err))
	}
	if cfg.Group == "" {
		check.Report(errors.New("a consumer group is required (in a URL: ?group=NAME)"))
	}
	if len(cfg.Topics) == 0 {
		check.Report(errors.New("a topic is required (in a URL: kafka://HOST/TOPIC)"))
	}
	for _, topic := range cfg.Topics {
		check.Report(checkTopic(topic))
		if dead := cfg.deadLetters(topic); dead == topic {
			check.Report(fmt.Errorf("dead letters: topic %q is consumed here", dead))
		} else if err := checkTopic(dead); err != nil && checkTopic(topic) == nil {
			check.Report(fmt.Errorf("dead letters: %w", err))
		}
	}
	check.Count("handlers", &cfg.Handlers, 20)
	check.Count("max deliveries", &cfg.MaxDeliveries, 5)
	check.Retries(&cfg.RetryInitial, &cfg.RetryMax, consume.Longest)
	check.Period("commit delay", &cfg.CommitDelay, 20*time.Millisecond, time.Microsecond, consume.Longest)
	check.Period("rebalance timeout", &cfg.RebalanceTimeout, time.Minute, time.Millisecond, consume.Longest)
	check.Period("stop timeout", &cfg.StopTimeout, 30*time.Second, time.Microsecond, consume.Longest)
	cfg.Logger = cmp.Or(cfg.Logger, slog.Default())
	if err := check.Err("kafkabroker: consumer"); err != nil {
		return nil, err
	}
	cfg.Topics, cfg.Client = slices.Clone(cfg.Topics), slices.Clone(cfg.Client)
	return &Consumer{cfg: cfg}, nil
}

// Endpoint implements outbox.Endpointer.
func (c *Consumer) Endpoint() outbox.Endpoint {
	e := outbox.Endpoint{System: "kafka", Group: c.cfg.Group}
	if len(c.cfg.Topics) == 1 {
		e.Destination = c.cfg.Topics[0]
	}
	return e
}

// Consume implements inbox.Consumer. While no broker can be reached, or a topic does not exist,
// it logs the error and keeps trying.
//
// Messages of one key are handled sequentially. If a handler returns an error or panics, the
// message is handled again before the following ones of its key (see RetryInitial). A message
// becomes a dead letter after MaxDeliveries, after a permanent error, or if it cannot be decoded.
// If the dead-letter topic does not accept it, the message is not acknowledged and is retried.
//
// A commit contains two things for each partition: the offset of the first message that is not
// done, and the offsets of later messages that are done. The next owner of the partition skips
// the latter. So if partitions move to another consumer, it repeats only messages that were
// still being handled at the end of RebalanceTimeout. After a crash, it also repeats messages
// that were handled since the last commit.
//
// On shutdown, Consume waits for the running handlers, commits, and leaves the group. The next
// consumer gets the messages that are waiting for a retry. If some handled messages could not be
// committed, the error says how many will be redelivered.
//
// If a topic is deleted and recreated, Consume continues with the new one, from its beginning.
func (c *Consumer) Consume(ctx context.Context, handle inbox.Handler) error {
	for {
		session, endSession := context.WithCancel(ctx)
		s, err := newSession(session, c.cfg, handle)
		if err != nil {
			endSession()
			return fmt.Errorf("kafkabroker: consumer: %w", err)
		}
		s.restart = endSession
		err = s.run(session)
		endSession()
		if ctx.Err() != nil {
			return err
		}
	}
}

func (c *ConsumerConfig) deadLetters(topic string) string {
	if c.DeadLetters != "" {
		return c.DeadLetters
	}
	return topic + deadLetterSuffix
}
