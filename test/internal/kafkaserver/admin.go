package kafkaserver

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// createTimeout is how long a broker may take to create a topic, in milliseconds.
const createTimeout = 10_000

// CreateTopic creates a topic with settings of its own. It returns once the brokers know it.
func (a *Access) CreateTopic(ctx context.Context, topic string, partitions int, settings map[string]string) error {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.TimeoutMillis = createTimeout
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic, t.NumPartitions, t.ReplicationFactor = topic, int32(partitions), -1
	for name, value := range settings {
		c := kmsg.NewCreateTopicsRequestTopicConfig()
		c.Name, c.Value = name, &value
		t.Configs = append(t.Configs, c)
	}
	req.Topics = append(req.Topics, t)
	resp, err := req.RequestWith(ctx, a.admin)
	// A node that was stalled counts as dead until its next heartbeat.
	for end := time.Now().Add(time.Minute); err == nil && resp.Topics[0].ErrorCode == kerr.InvalidReplicationFactor.Code && time.Now().Before(end); {
		time.Sleep(100 * time.Millisecond)
		resp, err = req.RequestWith(ctx, a.admin)
	}
	if err != nil {
		return fmt.Errorf("kafkaserver: create topic %q: %w", topic, err)
	}
	for _, t := range resp.Topics {
		if err := kerr.ErrorForCode(t.ErrorCode); err != nil {
			return fmt.Errorf("kafkaserver: create topic %q: %w", topic, err)
		}
	}
	return a.await(ctx, topic, func(t kmsg.MetadataResponseTopic) bool {
		led := len(t.Partitions) == partitions
		for _, p := range t.Partitions {
			led = led && p.ErrorCode == 0 && p.Leader >= 0
		}
		return led
	})
}

// await waits until the cluster says of a topic what it must.
func (a *Access) await(ctx context.Context, topic string, condition func(kmsg.MetadataResponseTopic) bool) error {
	return untilKnown(ctx, fmt.Sprintf("topic %q", topic), func() (bool, error) {
		t, err := a.metadata(ctx, topic)
		return err == nil && condition(t), err
	})
}

// untilKnown waits until a broker knows of a change. The controller confirms a change before the
// brokers have heard of it.
func untilKnown(ctx context.Context, what string, known func() (bool, error)) error {
	ctx, cancel := context.WithTimeout(ctx, createTimeout*time.Millisecond)
	defer cancel()
	for {
		if ok, err := known(); ok || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("kafkaserver: %s: %w", what, ctx.Err())
		case <-time.After(5 * time.Millisecond):
		}
	}
}

func (a *Access) metadata(ctx context.Context, topic string) (kmsg.MetadataResponseTopic, error) {
	req := kmsg.NewPtrMetadataRequest()
	t := kmsg.NewMetadataRequestTopic()
	t.Topic = &topic
	req.Topics = append(req.Topics, t)
	known, err := req.RequestWith(ctx, a.admin)
	if err != nil {
		return kmsg.MetadataResponseTopic{}, fmt.Errorf("kafkaserver: partitions of %q: %w", topic, err)
	}
	return known.Topics[0], nil
}

// DeleteTopic deletes a topic with all that is in it. It returns once the brokers have
// forgotten it.
func (a *Access) DeleteTopic(ctx context.Context, topic string) error {
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.TimeoutMillis = createTimeout
	t := kmsg.NewDeleteTopicsRequestTopic()
	t.Topic = &topic
	req.TopicNames, req.Topics = []string{topic}, append(req.Topics, t)
	resp, err := req.RequestWith(ctx, a.admin)
	if err != nil {
		return fmt.Errorf("kafkaserver: delete topic %q: %w", topic, err)
	}
	for _, t := range resp.Topics {
		if err := kerr.ErrorForCode(t.ErrorCode); err != nil {
			return fmt.Errorf("kafkaserver: delete topic %q: %w", topic, err)
		}
	}
	return a.await(ctx, topic, func(t kmsg.MetadataResponseTopic) bool { return t.ErrorCode == kerr.UnknownTopicOrPartition.Code })
}

// Set changes a setting of a topic.
func (a *Access) Set(ctx context.Context, topic, name, value string) error {
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	r := kmsg.NewIncrementalAlterConfigsRequestResource()
	r.ResourceType, r.ResourceName = kmsg.ConfigResourceTypeTopic, topic
	c := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
	c.Name, c.Value = name, &value
	r.Configs = append(r.Configs, c)
	req.Resources = append(req.Resources, r)
	resp, err := req.RequestWith(ctx, a.admin)
	if err == nil {
		err = kerr.ErrorForCode(resp.Resources[0].ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("kafkaserver: set %s of topic %q: %w", name, topic, err)
	}
	return nil
}

// Limit sets how many bytes a second the clients with this id may produce.
func (a *Access) Limit(ctx context.Context, clientID string, bytes float64) error {
	req := kmsg.NewPtrAlterClientQuotasRequest()
	e := kmsg.NewAlterClientQuotasRequestEntry()
	id := kmsg.NewAlterClientQuotasRequestEntryEntity()
	id.Type, id.Name = "client-id", &clientID
	e.Entity = append(e.Entity, id)
	op := kmsg.NewAlterClientQuotasRequestEntryOp()
	op.Key, op.Value = "producer_byte_rate", bytes
	e.Ops = append(e.Ops, op)
	req.Entries = append(req.Entries, e)
	resp, err := req.RequestWith(ctx, a.admin)
	if err == nil {
		err = kerr.ErrorForCode(resp.Entries[0].ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("kafkaserver: limit client %q: %w", clientID, err)
	}
	return nil
}

// Ends are how many records each partition of a topic has ever got.
func (a *Access) Ends(ctx context.Context, topic string) (map[int32]int64, error) {
	known, err := a.metadata(ctx, topic)
	if err != nil {
		return nil, err
	}
	req := kmsg.NewPtrListOffsetsRequest()
	rt := kmsg.NewListOffsetsRequestTopic()
	rt.Topic = topic
	for _, p := range known.Partitions {
		rp := kmsg.NewListOffsetsRequestTopicPartition()
		rp.Partition, rp.Timestamp = p.Partition, -1 // the end
		rt.Partitions = append(rt.Partitions, rp)
	}
	req.Topics = append(req.Topics, rt)
	ends := map[int32]int64{}
	for _, shard := range a.admin.RequestSharded(ctx, req) {
		if shard.Err != nil {
			return nil, fmt.Errorf("kafkaserver: end of %q: %w", topic, shard.Err)
		}
		for _, t := range shard.Resp.(*kmsg.ListOffsetsResponse).Topics {
			for _, p := range t.Partitions {
				if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
					return nil, fmt.Errorf("kafkaserver: end of %q: %w", topic, err)
				}
				ends[p.Partition] = p.Offset
			}
		}
	}
	return ends, nil
}

// Committed is what a group has committed of a topic: the offset, and what it said
// with it, of each partition of which it committed anything.
func (a *Access) Committed(ctx context.Context, group, topic string) (map[int32]int64, map[int32]string, error) {
	req := kmsg.NewPtrOffsetFetchRequest()
	req.Group = group
	g := kmsg.NewOffsetFetchRequestGroup()
	g.Group = group // all topics
	req.Groups = append(req.Groups, g)
	resp, err := req.RequestWith(ctx, a.admin)
	for kerr.IsRetriable(err) && ctx.Err() == nil { // the first group of a cluster has to wait
		time.Sleep(20 * time.Millisecond)
		resp, err = req.RequestWith(ctx, a.admin)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("kafkaserver: offsets of %q: %w", group, err)
	}
	offsets, said := map[int32]int64{}, map[int32]string{}
	for _, g := range resp.Groups {
		for _, t := range g.Topics {
			if t.Topic != topic {
				continue
			}
			for _, p := range t.Partitions {
				if p.Offset < 0 {
					continue
				}
				offsets[p.Partition] = p.Offset
				if p.Metadata != nil {
					said[p.Partition] = *p.Metadata
				}
			}
		}
	}
	return offsets, said, nil
}

// Left is how many records of the topic the group has not committed.
func (a *Access) Left(ctx context.Context, group, topic string) (int, error) {
	ends, err := a.Ends(ctx, topic)
	if err != nil {
		return 0, err
	}
	offsets, _, err := a.Committed(ctx, group, topic)
	if err != nil {
		return 0, err
	}
	left := 0
	for p, end := range ends {
		left += int(end - offsets[p])
	}
	return left, nil
}

// Put puts a record into a topic as it is, past everything that a Publisher does.
func (a *Access) Put(ctx context.Context, r *kgo.Record) error {
	return a.admin.ProduceSync(ctx, r).FirstErr()
}

// Records reads all that is committed in a topic: what no transaction, or one that was
// committed, has put there. It waits for the end of those that are open.
func (a *Access) Records(ctx context.Context, topic string) ([]*kgo.Record, error) {
	return a.recordsFrom(ctx, topic, nil)
}

// Unread is how many records of the topic the group has not committed, as Left is, but
// knows that the ends of transactions, which have offsets too, are no records.
func (a *Access) Unread(ctx context.Context, group, topic string) (int, error) {
	offsets, _, err := a.Committed(ctx, group, topic)
	if err != nil {
		return 0, err
	}
	records, err := a.recordsFrom(ctx, topic, offsets)
	return len(records), err
}

func (a *Access) recordsFrom(ctx context.Context, topic string, offsets map[int32]int64) ([]*kgo.Record, error) {
	ends, err := a.Ends(ctx, topic)
	if err != nil {
		return nil, err
	}
	starts := map[int32]kgo.Offset{}
	for p, end := range ends {
		if offsets[p] < end {
			starts[p] = kgo.NewOffset().At(offsets[p])
		}
	}
	if len(starts) == 0 {
		return nil, nil
	}
	client, err := kgo.NewClient(a.own(
		kgo.FetchMaxWait(100*time.Millisecond),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.KeepControlRecords(), // a transaction that was dropped has nothing else to read
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: starts}),
	)...)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	var records []*kgo.Record
	for len(starts) > 0 {
		fetches := client.PollFetches(ctx)
		if ctx.Err() != nil {
			return nil, errors.Join(ctx.Err(), fetches.Err())
		}
		fetches.EachRecord(func(r *kgo.Record) {
			if !r.Attrs.IsControl() {
				records = append(records, r)
			}
			if r.Offset >= ends[r.Partition]-1 {
				delete(starts, r.Partition)
			}
		})
	}
	return records, nil
}
