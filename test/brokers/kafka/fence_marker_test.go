package kafka_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
	"github.com/postrider/postrider/test/internal/kafkaserver"
)

// Kafka is killed after it has confirmed commits, and before it has written their markers. After
// its restart it leaves the markers out, and the producers' next aborts take the records along.
func TestKilledBeforeTheMarkers(t *testing.T) {
	t.Parallel()
	onlyApache(t)
	k, err := kafkaserver.StartKafka(t.Context(), kafkaserver.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = k.Close() })
	for range testsize.Pick(1, 10) {
		r := &rig{k.Access, nil, newName(), t}
		topic := r.topic(1, nil)
		ctx, stop := context.WithTimeout(t.Context(), brokertest.Patience)
		var acknowledged sync.Map
		var commits atomic.Int32
		var shards sync.WaitGroup
		for shard := range manyShards {
			p := r.leaseOf(topic, fenced, shard)
			shards.Go(func() {
				for ctx.Err() == nil {
					m := brokertest.Orders(t, 1)
					if p.Publish(ctx, m)[0].Err != nil {
						continue
					}
					acknowledged.Store(m[0].ID.String(), shard)
					if commits.Add(1) == 3*manyShards {
						k.Kill(1)
						stop()
					}
				}
			})
		}
		shards.Wait()
		stop()
		if err := k.Run(t.Context(), 1); err != nil {
			t.Fatal(err)
		}
		for shard := range manyShards {
			client := r.openTransaction(topic, fmt.Sprintf("%s-orders-%d", r.name, shard))
			if err := client.EndTransaction(t.Context(), kgo.TryAbort); err != nil {
				t.Fatal(err)
			}
		}
		for _, record := range r.records(topic) {
			acknowledged.Delete(header(record, "postrider-id"))
		}
		for id, shard := range acknowledged.Range {
			t.Errorf("message %s of shard %d was acknowledged, and is lost", id, shard)
		}
	}
}

const manyShards = 16

// openTransaction returns a client whose open transaction has a record in the topic.
func (r *rig) openTransaction(topic, id string) (client *kgo.Client) {
	r.t.Helper()
	brokertest.Until(r.t, "a transaction is open", func() bool { // Kafka may still be starting
		var err error
		if client, err = kgo.NewClient(kgo.SeedBrokers(r.Seeds()...), kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Minute)); err != nil {
			r.t.Fatal(err)
		}
		r.t.Cleanup(client.Close)
		return client.BeginTransaction() == nil && client.ProduceSync(r.t.Context(), &kgo.Record{Topic: topic}).FirstErr() == nil &&
			client.AbortBufferedRecords(r.t.Context()) == nil // waits until the client has registered the topic
	})
	return client
}

// The same on demand: the commit is confirmed, and nothing else happens.
func TestCommitWithoutAMarker(t *testing.T) {
	inTransactions(t, func(t *testing.T, r *rig) {
		topic, msgs := r.topic(2, nil), orders(t, 5)
		p := r.lease(topic, fenced)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		r.fake.Cluster().ControlKey(kmsg.EndTxn.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
			time.AfterFunc(time.Second, cancel)
			return req.ResponseKind(), nil, true
		})
		for _, result := range p.Publish(ctx, msgs) {
			classes(t, "without a marker", result.Err, outbox.ClassUnavailable, false)
			if outbox.IsUnsent(result.Err) {
				t.Errorf("the marker may still come: %v", result.Err)
			}
		}
		brokertest.Publish(t, p, msgs...)
		r.once(topic, msgs...)
	})
}

// Another producer's open transaction keeps consumers waiting, but not the relay.
func TestBehindAnOpenTransaction(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	topic, msgs := r.topic(1, nil), orders(t, 3)
	other := r.openTransaction(topic, newName())
	brokertest.Publish(t, r.lease(topic, fenced), msgs...)
	if err := other.EndTransaction(t.Context(), kgo.TryAbort); err != nil {
		t.Fatal(err)
	}
	r.once(topic, msgs...)
}

// A relay that may not read the topic waits for the other transaction.
func TestBehindAnOpenTransactionWithoutTheRightToRead(t *testing.T) {
	inTransactions(t, func(t *testing.T, r *rig) {
		topic, msgs := r.topic(1, nil), orders(t, 1)
		other := r.openTransaction(topic, newName())
		r.fake.Cluster().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeProducers}, Err: kerr.TopicAuthorizationFailed, Count: -1})
		asked, answer := r.holdBack(kmsg.DescribeProducers)
		results := published(t.Context(), r.lease(topic, fenced), msgs)
		<-asked
		answer()
		if err := other.EndTransaction(t.Context(), kgo.TryAbort); err != nil {
			t.Fatal(err)
		}
		if err := (<-results)[0].Err; err != nil {
			t.Error(err)
		}
		r.once(topic, msgs...)
	})
}
