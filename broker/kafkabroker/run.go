package kafkabroker

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/postrider/postrider/outbox"
)

// run keeps the records of one key in one record batch. Kafka stores a batch whole and in order, or
// not at all: it has one checksum and one base offset (https://kafka.apache.org/documentation/#recordbatch),
// and one error code in the answer (https://kafka.apache.org/protocol.html#The_Messages_Produce).
// KIP-467 confirms that one invalid record makes Kafka reject the whole batch.
//
// Two batches would not do, though the producer is idempotent. If Kafka refuses the first one before
// the client has the second, the second gets its sequence numbers and is stored.
//
// The client uses a run only while it holds the lock of the topic's partitioner.
type run struct {
	batch    batch // of the first record
	buffered int   // how many records it has
}

// inRun is the offset of a run's records until they are sent. By it the partitioner drops those that
// have lost their ticket, because a hook of the caller has replaced their context.
const inRun = -2

// admits reports whether the record with this position may go into the batch.
func (r *run) admits(index int, b batch) bool {
	if index == 0 {
		r.batch = b
	}
	return index == r.buffered && b == r.batch
}

// keepsRuns reports whether the client asks a run about each record, and never splits a batch.
func keepsRuns(client *kgo.Client) bool {
	return client.OptValue(kgo.RecordPartitioner) == partitioner{} && client.OptValue(kgo.StreamingCompression) == false
}

// Pipeline implements outbox.Pipeliner, which sends several messages of one key in one round trip.
// It returns nil if the client has a custom kgo.RecordPartitioner, or kgo.StreamingCompression.
func (p *Publisher) Pipeline(self outbox.Publisher) func(context.Context, []outbox.Message) []outbox.Result {
	if self != p || !keepsRuns(p.client) {
		return nil
	}
	return func(ctx context.Context, msgs []outbox.Message) []outbox.Result { return p.publishRun(ctx, msgs, nil) }
}

// Pipeline implements outbox.Pipeliner. A run is one transaction.
func (f *fenced) Pipeline(outbox.Publisher) func(context.Context, []outbox.Message) []outbox.Result {
	return func(ctx context.Context, msgs []outbox.Message) []outbox.Result {
		f.mu.Lock()
		defer f.mu.Unlock()
		results, err := f.transaction(ctx, msgs, (*Publisher).publishRun)
		switch {
		case err == nil:
			return results
		case errors.Is(err, errClaimedAgain):
			return nil
		}
		return []outbox.Result{{Err: err}}
	}
}

// publishRun sends one batch. If Kafka refuses it, Publish has to find out which message is at fault.
func (p *Publisher) publishRun(ctx context.Context, msgs []outbox.Message, stored lastOffsets) []outbox.Result {
	c, items := p.newCall(msgs, stored)
	n := 0
	for n < len(items) && items[n].index == n && items[n].record.Topic == items[0].record.Topic {
		n++
	}
	if n == 0 || !keepsRuns(p.client) {
		return nil
	}
	permit := p.acquirePermit(ctx, 1)
	if permit == nil {
		return nil
	}
	defer permit.release()
	c.run = &run{}
	c.attempt(ctx, permit, items[:n])
	end := slices.IndexFunc(c.results, func(r outbox.Result) bool { return r.BrokerID == "" })
	if end < 0 {
		return c.results
	}
	if err := c.results[end].Err; err != nil && outbox.ClassOf(err) == outbox.ClassUnavailable && len(c.missing) == 0 {
		end++
	}
	return c.results[:end]
}
