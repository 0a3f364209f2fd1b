package kafka_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/postrider/postrider/broker/kafkabroker"
	"github.com/postrider/postrider/internal/transport/wrap"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
)

// beforeRecord runs when the client gets a record.
type beforeRecord func(*kgo.Record)

func (f beforeRecord) OnProduceRecordBuffered(r *kgo.Record) { f(r) }

// afterRecord runs when a record has its answer.
type afterRecord func(*kgo.Record, error)

func (f afterRecord) OnProduceRecordUnbuffered(r *kgo.Record, err error) { f(r, err) }

// The process stalls in the middle of a run. Meanwhile the client sends the first part, and Kafka
// refuses it. An idempotent producer alone would store the second part.
func TestARunThatIsRefusedWhileItIsHandedOver(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	topic := r.topic(1, map[string]string{"max.message.bytes": "10000"})
	first, run := orders(t, 1), brokertest.Run(t, "busy", 10)
	run[0].Payload = make([]byte, 20000)
	refused, tell := context.WithTimeout(t.Context(), brokertest.Patience)
	defer tell()
	p := r.publisher(topic, kgo.WithHooks(
		afterRecord(func(_ *kgo.Record, err error) {
			if err != nil {
				tell()
			}
		}),
		beforeRecord(func(record *kgo.Record) {
			if header(record, "postrider-id") == run[5].ID.String() {
				<-refused.Done()
			}
		})))
	brokertest.Publish(t, p, first...)
	if results := wrap.RunOf(p)(t.Context(), run); len(results) != 0 {
		t.Errorf("results %v, want none", results)
	}
	r.once(topic, first...)
}

// Runs and messages without keys share a partition, and its batches. Each run has a message that
// the topic refuses.
func TestRunsBesideEachOther(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	topic := r.topic(1, map[string]string{"max.message.bytes": "30000"})
	p := r.publisher(topic, kgo.ProducerBatchMaxBytes(50000))
	const keys, good = 6, 300
	var senders sync.WaitGroup
	for key := range keys {
		run, keyless := brokertest.Run(t, fmt.Sprint(key), 2*good), orders(t, 1)
		run[good].Payload = make([]byte, 40000)
		senders.Go(func() {
			for sent, length := 0, good; sent < good; {
				results := wrap.RunOf(p)(t.Context(), run[sent:min(sent+length, len(run))])
				if at := wrap.FirstError(results); at >= 0 {
					t.Error(results[at].Err)
					return
				}
				sent, length = sent+len(results), max(length/2, 2*len(results), 1)
				p.Publish(t.Context(), keyless)
			}
		})
	}
	senders.Wait()
	next := map[string]int{}
	for _, record := range r.records(topic) {
		if key := string(record.Key); key != "" {
			var n int
			if _, err := fmt.Sscanf(string(record.Value), `{"n":%d}`, &n); err != nil || n > next[key] {
				t.Fatalf("key %s: %.20q came when %d was due", key, record.Value, next[key])
			}
			next[key] = max(next[key], n+1)
		}
	}
	for key := range keys {
		if n := next[fmt.Sprint(key)]; n != good {
			t.Errorf("key %d has %d records, want %d", key, n, good)
		}
	}
}

// runsAround sends runs to all partitions of a topic, from before a fault until after it. Like a relay, it
// sends again what was not acknowledged. All must arrive, in the order of their key.
func (r *rig) runsAround(fault func()) {
	topic := r.topic(3, map[string]string{"min.insync.replicas": "2"})
	publish := wrap.RunOf(r.publisher(topic))
	lasts, end := context.WithTimeout(r.t.Context(), 2*brokertest.Patience)
	var sent [12][]string
	var begun, senders sync.WaitGroup
	defer senders.Wait()
	defer end()
	for key := range sent {
		send := func() {
			run := brokertest.Run(r.t, fmt.Sprint(key), 10)
			for _, m := range run {
				sent[key] = append(sent[key], m.ID.String())
			}
			for deadline := time.Now().Add(brokertest.Patience); len(run) > 0 && time.Now().Before(deadline); <-time.After(50 * time.Millisecond) {
				ctx, cancel := context.WithTimeout(r.t.Context(), 3*time.Second)
				results := publish(ctx, run)
				cancel()
				if at := wrap.FirstError(results); at >= 0 {
					results = results[:at]
				}
				run = run[len(results):]
			}
		}
		begun.Add(1)
		senders.Go(func() {
			send()
			begun.Done()
			for lasts.Err() == nil {
				send()
			}
		})
	}
	begun.Wait()
	fault()
	end()
	senders.Wait()
	first, seen := map[string][]string{}, map[string]bool{}
	for _, record := range r.records(topic) {
		if key, id := string(record.Key), header(record, "postrider-id"); !seen[id] {
			first[key], seen[id] = append(first[key], id), true
		}
	}
	for key, want := range sent {
		if got := first[fmt.Sprint(key)]; !slices.Equal(got, want) {
			r.t.Errorf("key %d: the %d records are not its %d messages in order", key, len(got), len(want))
		}
	}
}

// No call waits for the client's linger.
func TestARunIsSentAtOnce(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	topic := r.topic(2, nil)
	client, err := kgo.NewClient(append(kafkabroker.PublisherOptions(), kgo.SeedBrokers(r.Seeds()...), kgo.ProducerLinger(time.Minute))...)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	client.Produce(t.Context(), &kgo.Record{Topic: topic, Key: []byte("busy")}, nil) // so that the client knows the topic
	if err := client.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}
	p, err := kafkabroker.NewPublisher(kafkabroker.PublisherConfig{Client: client, Topic: topic})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Second)
	defer cancel()
	if results := wrap.RunOf(p)(ctx, brokertest.Run(t, "busy", 500)); len(results) == 0 || wrap.FirstError(results) >= 0 {
		t.Errorf("results %v", results)
	}
}

func TestPublishersWithoutRuns(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	for name, p := range map[string]outbox.Publisher{
		"another partitioner":   r.publisher("orders", kgo.RecordPartitioner(kgo.StickyKeyPartitioner(nil))),
		"streaming compression": r.publisher("orders", kgo.StreamingCompression()),
		"embedded":              struct{ *kafkabroker.Publisher }{r.publisher("orders")},
	} {
		if wrap.RunOf(p) != nil {
			t.Errorf("%s: it takes runs", name)
		}
	}
}

func TestAHookThatReplacesTheContext(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	topic, msgs := r.topic(1, nil), orders(t, 3)
	p := r.publisher(topic, kgo.WithHooks(beforeRecord(func(r *kgo.Record) { r.Context = context.Background() })))
	if results := wrap.RunOf(p)(t.Context(), brokertest.Run(t, "busy", 10)); len(results) > 0 {
		t.Errorf("it took a run: %v", results)
	}
	brokertest.Publish(t, p, msgs...)
	r.once(topic, msgs...)
}
