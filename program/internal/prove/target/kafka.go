package target

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/postrider/postrider/broker/kafkabroker"
)

// CreateKafka keeps a transactional_id. The ids of leases contain the route's name, so they differ
// from those of other relays.
func CreateKafka(ctx context.Context, url, name string) (*Target, error) {
	a := parseAddress(url).without("binary_keys") // the proof's keys are text
	a.path = name
	client, err := kafkabroker.OpenClient(a.without("compression", "max_batch_bytes", "tombstones", "transactional_id").url(),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(250*time.Millisecond), kgo.MetadataMinAge(250*time.Millisecond))
	if err != nil {
		return nil, err
	}
	const partitions, defaultReplicas = 4, -1
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: name, NumPartitions: partitions, ReplicationFactor: defaultReplicas}}
	created, err := create.RequestWith(ctx, client)
	if err == nil {
		err = kerr.ErrorForCode(created.Topics[0].ErrorCode)
	}
	if err != nil {
		client.Close()
		return nil, fmt.Errorf("create the Kafka topic %s: %w", name, err)
	}
	client.AddConsumeTopics(name)
	return &Target{
		To:    a.url(),
		About: fmt.Sprintf("Kafka, topic %s (%d partitions, replication factor %d)", name, partitions, created.Topics[0].ReplicationFactor),
		Read: func(ctx context.Context, got func([]byte)) error {
			fetches := client.PollFetches(ctx)
			fetches.EachRecord(func(r *kgo.Record) { got(r.Value) })
			return fetches.Err()
		},
		Delete: func(ctx context.Context) error {
			defer client.Close()
			req := kmsg.NewPtrDeleteTopicsRequest()
			req.TopicNames, req.Topics = []string{name}, []kmsg.DeleteTopicsRequestTopic{{Topic: &name}}
			deleted, err := req.RequestWith(ctx, client)
			if err != nil {
				return err
			}
			return kerr.ErrorForCode(deleted.Topics[0].ErrorCode)
		},
	}, nil
}
