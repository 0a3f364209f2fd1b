package kafkabroker

import (
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/postrider/postrider/internal/transport/debezium"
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
