package kafka_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
)

// Calls run out of time at any step of their transactions. What they leave at Kafka must neither
// hide a message that a later call has committed, nor keep consumers from reading on.
func TestTransactionsThatRunOutOfTime(t *testing.T) {
	t.Parallel()
	r, seed := newRig(t), testsize.Seed(t)
	topic := r.topic(4, nil)
	var mu sync.Mutex
	missing := map[string]string{} // acknowledged: id → partition/offset
	var shards sync.WaitGroup
	for shard := range 4 {
		shards.Go(func() {
			random := testsize.Rand(seed, fmt.Sprint(shard))
			p, usual := r.leaseOf(topic, fenced, shard), 50*time.Millisecond
			for call := testsize.Pick(40, 1500); ; call-- {
				limit := time.Duration(random.Int64N(int64(2 * usual)))
				if call <= 0 { // the last one ends the transaction that may be open
					limit = brokertest.Patience
				}
				msgs := brokertest.Orders(t, 1+random.IntN(4))
				for i := range msgs {
					msgs[i].Key = msgs[i].ID.String()
				}
				ctx, cancel := context.WithTimeout(t.Context(), limit)
				results := p.Publish(ctx, msgs)
				cancel()
				mu.Lock()
				for i, result := range results {
					if result.Err == nil {
						missing[msgs[i].ID.String()] = result.BrokerID
					}
				}
				mu.Unlock()
				switch err := results[0].Err; {
				case outbox.IsFenced(err): // by a claim of its own that came late
					p = r.leaseOf(topic, fenced, shard)
				case call <= 0:
					return
				case err == nil:
					usual -= usual / 10
				default:
					usual += usual / 10
				}
			}
		})
	}
	shards.Wait()
	t.Logf("%d messages were acknowledged", len(missing))
	for _, record := range r.records(topic) {
		delete(missing, header(record, "postrider-id"))
	}
	if len(missing) > 0 {
		t.Errorf("acknowledged, but not committed: %v", missing)
	}
}
