package kafka_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/postrider/postrider/broker/kafkabroker"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
	"github.com/postrider/postrider/test/internal/kafkaserver"
)

// transactions are those of Kafka's versions: since 4.0 a partition joins one by being
// written to, and the end of one raises the producer's epoch.
var transactions = map[string][]kfake.Opt{
	"Kafka 4":   nil,
	"Kafka 3.9": {kfake.MaxVersions(kversion.V3_9_0())},
}

// inTransactions runs a test with each of them.
func inTransactions(t *testing.T, test func(t *testing.T, r *rig)) {
	t.Parallel()
	for name, options := range transactions {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, newFake(t, kafkaserver.Config{Options: options}))
		})
	}
}

// lease is what a relay publishes with that has taken the shard.
func (r *rig) lease(topic string, fence bool) outbox.Publisher {
	r.t.Helper()
	return r.leaseOf(topic, fence, 0)
}

func (r *rig) leaseOf(topic string, fence bool, shard int) outbox.Publisher {
	r.t.Helper()
	at := "kafka://" + r.Seeds()[0] + "/" + topic
	if fence {
		at += "?transactional_id=" + r.name
	}
	p, closeClient, err := kafkabroker.OpenPublisher(at)
	if err != nil {
		r.t.Fatal(err)
	}
	lease, end := p.Fence("orders", shard)
	if lease == nil {
		lease, end = p, func() {}
	}
	r.t.Cleanup(func() {
		end()
		if err := closeClient(); err != nil {
			r.t.Error(err)
		}
	})
	return lease
}

// Whether Kafka refuses what a lease of before publishes.
const fenced, unfenced = true, false

// holdBack keeps the next request of that kind from the broker until release is called.
func (r *rig) holdBack(key kmsg.Key) (held <-chan struct{}, release func()) {
	there, late := make(chan struct{}), make(chan struct{})
	release = sync.OnceFunc(func() { close(late) })
	r.t.Cleanup(release)
	once, cluster := make(chan struct{}, 1), r.fake.Cluster() // which the server has not any more once it is closed
	cluster.ControlKey(key.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		select {
		case once <- struct{}{}:
			close(there)
			cluster.SleepControl(func() { <-late })
		default:
		}
		return nil, nil, false
	})
	return there, release
}

// What a relay sent before it lost its lease comes to Kafka when the next owner is at
// work already. With a transactional id it is refused; without one it is stored for a
// second time, behind what came later.
func TestOwnerOfBefore(t *testing.T) {
	for _, c := range []struct {
		name  string
		fence bool
		late  kmsg.Key
		times int
	}{
		{"a batch, not fenced", unfenced, kmsg.Produce, 2},
		{"a batch, fenced", fenced, kmsg.Produce, 1},
		{"the end of a transaction", fenced, kmsg.EndTxn, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			inTransactions(t, func(t *testing.T, r *rig) {
				topic := r.topic(1, nil)
				before, next := r.lease(topic, c.fence), r.lease(topic, c.fence)
				msgs := brokertest.Orders(t, 3)
				brokertest.Publish(t, before, msgs[0])
				held, release := r.holdBack(c.late)
				late := published(t.Context(), before, msgs[1:2])
				<-held
				brokertest.Publish(t, next, msgs[1:]...)
				release()
				if err := (<-late)[0].Err; outbox.IsFenced(err) != (c.times == 1) {
					t.Errorf("the owner of before: %v", err)
				}
				if c.times == 1 {
					classes(t, "the owner of before, again", before.Publish(t.Context(), msgs[:1])[0].Err, outbox.ClassUnavailable, false)
				}
				times := map[string]int{}
				for _, record := range r.records(topic) {
					times[header(record, "postrider-id")]++
				}
				for i, want := range []int{1, c.times, 1} {
					if got := times[msgs[i].ID.String()]; got != want {
						t.Errorf("message %d is there %d times, want %d", i, got, want)
					}
				}
			})
		})
	}
}

// The same on the network: a batch is under way for so long that another relay has taken over.
func TestBatchOfTheOwnerOfBefore(t *testing.T) {
	t.Parallel()
	for name, fence := range map[string]bool{"not fenced": unfenced, "fenced": fenced} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			onlyApache(t) // kfake has one link for both
			slow, fast := newLinkedRig(t), newRig(t)
			fast.name = slow.name
			topic := slow.topic(1, nil)
			before, next := slow.lease(topic, fence), fast.lease(topic, fence)
			msgs := brokertest.Orders(t, 3)
			brokertest.Publish(t, before, msgs[0])
			slow.Link.Hang()
			late := published(t.Context(), before, msgs[1:2])
			brokertest.Until(t, "the batch is under way", func() bool { return slow.Link.Held() > 0 })
			brokertest.Publish(t, next, msgs[1:]...)
			slow.Link.Resume()
			if err := (<-late)[0].Err; outbox.IsFenced(err) != fence {
				t.Errorf("the owner of before: %v", err)
			}
			var ids []string
			for _, record := range slow.records(topic) {
				ids = append(ids, header(record, "postrider-id"))
			}
			if copies := brokertest.AtLeastOnce(t, ids, msgs...); (copies == 0) != fence {
				t.Errorf("%d copies", copies)
			}
		})
	}
}

// A relay that has lost its lease shuts the next owner out, since Kafka hears of its
// claim late. It stores nothing, and the next owner goes on with a new lease.
func TestLateClaim(t *testing.T) {
	inTransactions(t, func(t *testing.T, r *rig) {
		topic := r.topic(1, nil)
		before, next := r.lease(topic, fenced), r.lease(topic, fenced)
		msgs := brokertest.Orders(t, 2)
		held, release := r.holdBack(kmsg.InitProducerID)
		ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
		defer cancel()
		late := published(ctx, before, msgs[:1])
		<-held
		brokertest.Publish(t, next, msgs[:1]...)
		classes(t, "late", (<-late)[0].Err, outbox.ClassUnavailable, false)
		release()
		brokertest.Until(t, "the next owner is shut out", func() bool {
			m := brokertest.Orders(t, 1)
			err := next.Publish(t.Context(), m)[0].Err
			if err == nil {
				msgs = append(msgs, m[0])
			}
			return outbox.IsFenced(err)
		})
		brokertest.Publish(t, r.lease(topic, fenced), msgs[1])
		r.once(topic, msgs...)
	})
}

// What the coordinator of transactions answers is never a message's fault.
func TestAnswersToACommit(t *testing.T) {
	t.Parallel()
	for code, shutOut := range map[*kerr.Error]bool{
		kerr.ProducerFenced: true, kerr.InvalidProducerEpoch: true, kerr.InvalidTxnState: true,
		kerr.UnknownServerError: false, kerr.InvalidProducerIDMapping: false, kerr.TransactionAbortable: false,
	} {
		t.Run(code.Message, func(t *testing.T) {
			inTransactions(t, func(t *testing.T, r *rig) {
				topic := r.topic(2, nil)
				p := r.lease(topic, fenced)
				msgs := orders(t, 20)
				r.fake.Cluster().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.EndTxn}, Err: code, Count: 1})
				for i, result := range p.Publish(t.Context(), msgs) {
					classes(t, "refused", result.Err, outbox.ClassUnavailable, false)
					if outbox.IsFenced(result.Err) != shutOut {
						t.Errorf("message %d: %v", i, result.Err)
					}
				}
				if shutOut {
					p = r.lease(topic, fenced)
				}
				brokertest.Publish(t, p, msgs...)
				r.once(topic, msgs...)
			})
		})
	}
}

// A right is missing: it is said at once, with what grants it where that is known to few.
func TestRightsOfTransactions(t *testing.T) {
	inTransactions(t, func(t *testing.T, r *rig) {
		topic := r.topic(1, nil)
		for key, code := range map[kmsg.Key]*kerr.Error{
			kmsg.InitProducerID: kerr.TransactionalIDAuthorizationFailed, kmsg.AddPartitionsToTxn: kerr.TopicAuthorizationFailed, kmsg.Produce: kerr.TopicAuthorizationFailed,
		} {
			p := r.lease(topic, fenced)
			missing := r.fake.Cluster().Fault(kfake.Fault{Keys: []kmsg.Key{key}, Err: code, Count: -1})
			ctx, cancel := context.WithTimeout(t.Context(), brokertest.Patience)
			err := p.Publish(ctx, orders(t, 1))[0].Err
			cancel()
			missing.Remove()
			if key == kmsg.AddPartitionsToTxn && err == nil {
				continue // Kafka 4 is not asked
			}
			classes(t, key.Name(), err, outbox.ClassUnavailable, true)
			if key == kmsg.InitProducerID && !strings.Contains(fmt.Sprint(err), "--operation Write --transactional-id "+r.name+" --resource-pattern-type prefixed") {
				t.Errorf("it does not say what helps: %v", err)
			}
			brokertest.Publish(t, p, orders(t, 1)...)
		}
	})
}

// The broker goes away with a transaction open, and comes back.
func TestBrokerAwayInATransaction(t *testing.T) {
	t.Parallel()
	r := newFake(t, kafkaserver.Config{Dir: t.TempDir()})
	topic := r.topic(2, nil)
	p := r.lease(topic, fenced)
	first, msgs := orders(t, 1), orders(t, 20)
	brokertest.Publish(t, p, first...)
	held, release := r.holdBack(kmsg.EndTxn)
	results := published(t.Context(), p, msgs)
	<-held
	r.Link.Cut()
	release()
	r.fake.Stop()
	for _, when := range []string{"during the commit", "still"} {
		for _, result := range <-results {
			classes(t, when, result.Err, outbox.ClassUnavailable, false)
		}
		results = published(t.Context(), p, msgs)
	}
	for _, result := range <-results {
		if !strings.Contains(fmt.Sprint(result.Err), "refused") {
			t.Errorf("it does not say why: %v", result.Err)
		}
	}
	if err := r.fake.Start(); err != nil {
		t.Fatal(err)
	}
	brokertest.Publish(t, p, msgs...)
	seen := map[string]bool{}
	for _, record := range r.records(topic) {
		seen[header(record, "postrider-id")] = true
	}
	if len(seen) != len(first)+len(msgs) {
		t.Errorf("%d messages are there, want %d", len(seen), len(first)+len(msgs))
	}
}

// What a lease publishes first is committed as well, though the client may still be taking
// note of the topic. It forgot that once in a hundred times, on a cluster that is new.
func TestFirstTransactions(t *testing.T) {
	t.Parallel()
	for _, options := range transactions {
		for range testsize.Pick(40, 1000) {
			r := newFake(t, kafkaserver.Config{Options: options})
			topic, msgs := r.topic(1, nil), orders(t, 2)
			for _, m := range msgs {
				brokertest.Publish(t, r.lease(topic, fenced), m)
			}
			r.once(topic, msgs...)
		}
	}
}
