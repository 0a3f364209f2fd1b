//go:build !awsonly

package fanout

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/postrider/postrider/broker/kafkabroker"
	"github.com/postrider/postrider/inbox"
)

const (
	// partitions is how many consumers of one service can share its work. Raising it
	// later moves keys.
	partitions = 12
	// deadBytes is the size of the largest dead letter, which has more headers than
	// the record had that it was: twice what Kafka takes by default.
	deadBytes = 2 << 20
	// kafkaPatience is how long the brokers are looked for.
	kafkaPatience = 10 * time.Second
)

// kafka is a topic with a consumer group for each service.
type kafka struct {
	url, topic string
	client     *kgo.Client
	admin      *kadm.Client
}

func openKafka(url, topic string) (Broker, error) {
	if err := checkNoPath(url); err != nil {
		return nil, err
	}
	client, err := kafkabroker.OpenClient(url, kgo.RetryTimeout(kafkaPatience))
	if err != nil {
		return nil, err
	}
	return &kafka{url: url, topic: topic, client: client, admin: kadm.NewClient(client)}, nil
}

func (*kafka) Name() string { return "Kafka" }

func (k *kafka) To() string { return withPath(k.url, k.topic) }

func (k *kafka) group(service string) string { return k.topic + "." + service }
func (k *kafka) dead(service string) string  { return k.group(service) + ".dlq" }

// Provision has each record on three brokers, of which two must have it before it
// counts as sent, or on as many as there are.
func (k *kafka) Provision(ctx context.Context, services ...string) error {
	brokers, err := k.admin.ListBrokers(ctx)
	if err != nil {
		return &Error{k.Name(), fmt.Errorf("list the brokers: %w", err)}
	}
	replicas := min(len(brokers), 3)
	insync := strconv.Itoa(max(replicas-1, 1))
	if err := k.create(ctx, k.topic, partitions, replicas, map[string]*string{"min.insync.replicas": &insync}); err != nil {
		return err
	}
	size, retention := strconv.Itoa(deadBytes), strconv.FormatInt(deadRetention.Milliseconds(), 10)
	for _, service := range services {
		err := k.create(ctx, k.dead(service), 1, replicas, map[string]*string{
			"min.insync.replicas": &insync, "max.message.bytes": &size, "retention.ms": &retention,
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (k *kafka) create(ctx context.Context, topic string, partitions, replicas int, settings map[string]*string) error {
	_, err := k.admin.CreateTopic(ctx, int32(partitions), int16(replicas), settings, topic)
	if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
		return &Error{k.Name(), fmt.Errorf("create topic %q: %w", topic, err)}
	}
	return nil
}

func (k *kafka) Remove(ctx context.Context, services ...string) error {
	topics, groups := []string{k.topic}, []string{}
	for _, service := range services {
		topics, groups = append(topics, k.dead(service)), append(groups, k.group(service))
	}
	deletedGroups, err := k.admin.DeleteGroups(ctx, groups...)
	if err == nil {
		err = deletedGroups.Error()
	}
	if errors.Is(err, kerr.GroupIDNotFound) {
		err = nil // nobody has consumed
	}
	deletedTopics, topicsErr := k.admin.DeleteTopics(ctx, topics...)
	if topicsErr == nil {
		topicsErr = deletedTopics.Error()
	}
	if err := errors.Join(err, topicsErr); err != nil {
		return &Error{k.Name(), fmt.Errorf("delete topic %q and its groups: %w", k.topic, err)}
	}
	return nil
}

func (k *kafka) Consumer(service string, o Options) (inbox.Consumer, func() error, error) {
	var client []kgo.Opt
	if o.Takeover > 0 {
		client = append(client, kgo.SessionTimeout(o.Takeover))
	}
	return kafkabroker.OpenConsumer(k.url, kafkabroker.ConsumerConfig{
		Client: client, Group: k.group(service), Topics: []string{k.topic}, DeadLetters: k.dead(service),
		Handlers: o.Handlers, MaxDeliveries: maxDeliveries, RetryInitial: o.Retry, Logger: o.Logger,
	})
}

func (k *kafka) Depth(ctx context.Context, service string) (waiting, dead int, err error) {
	begins, err := k.admin.ListStartOffsets(ctx, k.topic, k.dead(service))
	if err == nil {
		err = begins.Error()
	}
	var ends kadm.ListedOffsets
	if err == nil {
		ends, err = k.admin.ListEndOffsets(ctx, k.topic, k.dead(service))
	}
	if err == nil {
		err = ends.Error()
	}
	var done kadm.OffsetResponses
	if err == nil {
		done, err = k.admin.FetchOffsets(ctx, k.group(service))
	}
	if err != nil {
		return 0, 0, &Error{k.Name(), fmt.Errorf("count the messages of group %q: %w", k.group(service), err)}
	}
	ends.Each(func(end kadm.ListedOffset) {
		from := int64(0)
		if begin, ok := begins.Lookup(end.Topic, end.Partition); ok {
			from = begin.Offset
		}
		if end.Topic != k.topic {
			dead += int(end.Offset - from)
			return
		}
		if committed, ok := done.Lookup(end.Topic, end.Partition); ok {
			from = max(from, committed.At)
		}
		waiting += int(end.Offset - from)
	})
	return waiting, dead, nil
}

func (k *kafka) Close() error {
	k.client.Close()
	return nil
}
