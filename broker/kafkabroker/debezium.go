package kafkabroker

import (
	"context"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/postrider/postrider/internal/debezium"
)

// debeziumItem returns the item for a row of a table that Debezium read before.
func debeziumItem(description string, payload []byte, topic string) (item, error) {
	r, err := debezium.MakeRecord(description, payload)
	if err != nil {
		return item{}, err
	}
	it := item{record: &kgo.Record{Topic: topic, Key: r.Key, Value: r.Value, Timestamp: r.Timestamp}, ownTime: !r.Timestamp.IsZero()}
	for _, h := range r.Headers {
		it.record.Headers = append(it.record.Headers, kgo.RecordHeader(h))
	}
	if r.Partition != nil {
		it.partition = &chosenPartition{number: int(*r.Partition)}
	}
	return it, nil
}

// chosenPartition is the partition that a message names. The record's context carries it.
type chosenPartition struct {
	number  int
	missing atomic.Bool // the topic has no such partition
}

type partitionKey struct{}

// addTo returns the context for producing a record. p may be nil.
func (p *chosenPartition) addTo(ctx context.Context) context.Context {
	if p == nil {
		return ctx
	}
	return context.WithValue(ctx, partitionKey{}, p)
}

func partitionOf(r *kgo.Record) *chosenPartition {
	p, _ := r.Context.Value(partitionKey{}).(*chosenPartition)
	return p
}

// partitioner is the client's default partitioner, except for records with a chosenPartition.
type partitioner struct{}

func (partitioner) ForTopic(topic string) kgo.TopicPartitioner {
	return topicPartitioner{kgo.UniformBytesPartitioner(64<<10, true, true, nil).ForTopic(topic).(kgo.TopicBackupPartitioner)}
}

type topicPartitioner struct{ kgo.TopicBackupPartitioner }

func (t topicPartitioner) RequiresConsistency(r *kgo.Record) bool {
	return t.TopicBackupPartitioner.RequiresConsistency(r) || partitionOf(r) != nil
}

func (t topicPartitioner) PartitionByBackup(r *kgo.Record, n int, backup kgo.TopicBackupIter) int {
	p := partitionOf(r)
	if p == nil {
		return t.TopicBackupPartitioner.PartitionByBackup(r, n, backup)
	}
	p.missing.Store(p.number < 0 || p.number >= n)
	return p.number
}
