package kafkabroker

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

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
