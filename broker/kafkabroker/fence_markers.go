package kafkabroker

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/postrider/postrider/internal/backoff"
)

// Kafka confirms a commit first. Then it writes a marker into each partition of the transaction.
// Kafka 4.3 leaves the marker out if the partition has no leader at that moment, for example after
// a crash: TransactionMarkerChannelManager takes the partition for deleted. The producer's next
// marker then decides about the records, and that may be an abort. So a record counts as sent only
// when its marker is there. test/brokers/kafka.TestKilledBeforeTheMarkers shows the loss.

const (
	// The pause between two looks for markers grows from firstMarkerPause to lastMarkerPause.
	firstMarkerPause, lastMarkerPause = time.Millisecond, 100 * time.Millisecond
	// Values of a ListOffsets request: https://kafka.apache.org/protocol#The_Messages_ListOffsets.
	readCommitted, latestOffset = 1, -1
)

// lastOffsets has the offset of a transaction's last record in each partition.
type lastOffsets map[topicPartition]int64

func (l lastOffsets) byTopic() map[string][]int32 {
	topics := map[string][]int32{}
	for at := range l {
		topics[at.topic] = append(topics[at.topic], at.number)
	}
	return topics
}

// awaitMarkers waits until each partition in open has the marker that ends the producer's
// transaction. It empties open. After an error the records may be committed or not.
func (p *Publisher) awaitMarkers(ctx context.Context, producer int64, open lastOffsets) error {
	started := time.Now()
	ctx, cancel := context.WithTimeout(ctx, 2*transactionTimeout)
	defer cancel()
	for pause := firstMarkerPause; len(open) > 0; pause = min(2*pause, lastMarkerPause) {
		if !backoff.Pause(ctx, pause) {
			return classifyContextEnd(ctx, "committed, but consumers cannot read the messages yet", p.health.trouble(started))
		}
		if err := p.health.down(started); err != nil {
			return err
		}
		p.dropStable(ctx, open)
		if len(open) > 0 && pause == lastMarkerPause {
			p.dropEnded(ctx, producer, open)
		}
	}
	return nil
}

// dropStable drops the partitions whose last stable offset has passed our records. All
// transactions before that offset have their markers, on all in-sync replicas. A partition
// without an answer stays in open.
func (p *Publisher) dropStable(ctx context.Context, open lastOffsets) {
	req := kmsg.NewPtrListOffsetsRequest()
	req.IsolationLevel = readCommitted
	for topic, numbers := range open.byTopic() {
		t := kmsg.ListOffsetsRequestTopic{Topic: topic}
		for _, number := range numbers {
			part := kmsg.NewListOffsetsRequestTopicPartition()
			part.Partition, part.Timestamp = number, latestOffset
			t.Partitions = append(t.Partitions, part)
		}
		req.Topics = append(req.Topics, t)
	}
	resp, err := req.RequestWith(ctx, p.client)
	if err != nil {
		return
	}
	for _, t := range resp.Topics {
		for _, part := range t.Partitions {
			if at := (topicPartition{t.Topic, part.Partition}); part.ErrorCode == 0 && part.Offset > open[at] {
				delete(open, at)
			}
		}
	}
}

// dropEnded drops the partitions in which the producer has no open transaction. That helps while
// another producer's transaction holds the last stable offset back. The request needs the right
// to read the topic (KIP-664). Without it the partitions stay in open.
func (p *Publisher) dropEnded(ctx context.Context, producer int64, open lastOffsets) {
	req := kmsg.NewPtrDescribeProducersRequest()
	for topic, numbers := range open.byTopic() {
		req.Topics = append(req.Topics, kmsg.DescribeProducersRequestTopic{Topic: topic, Partitions: numbers})
	}
	resp, err := req.RequestWith(ctx, p.client)
	if err != nil {
		return
	}
	isOpen := func(a kmsg.DescribeProducersResponseTopicPartitionActiveProducer) bool {
		return a.ProducerID == producer && a.CurrentTxnStartOffset >= 0
	}
	for _, t := range resp.Topics {
		for _, part := range t.Partitions {
			if part.ErrorCode == 0 && !slices.ContainsFunc(part.ActiveProducers, isOpen) {
				delete(open, topicPartition{t.Topic, part.Partition})
			}
		}
	}
}
