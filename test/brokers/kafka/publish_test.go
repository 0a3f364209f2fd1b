package kafka_test

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/postrider/postrider/broker/kafkabroker"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
	"github.com/postrider/postrider/test/internal/kafkaserver"
)

// What a record looks like, to the byte.
func TestRecord(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	topic := r.topic(1, nil)
	msgs := orders(t, 2)
	msgs[0].Key, msgs[0].Headers = "customer 7\x00é", map[string]string{"traceparent": "00-1-2-01", "tracestate": "a=b", "baggage": "c=d"}
	msgs[1].Payload, msgs[1].Type = nil, ""
	brokertest.Publish(t, r.publisher(topic), msgs...)
	records := r.records(topic)
	if string(records[0].Key) != msgs[0].Key || string(records[0].Value) != `{"n":0}` {
		t.Errorf("key %q, value %q", records[0].Key, records[0].Value)
	}
	var got []string
	for _, h := range records[0].Headers {
		got = append(got, h.Key+"="+string(h.Value))
	}
	want := []string{
		"postrider-id=" + msgs[0].ID.String(), "postrider-topic=orders", "EventType=order.created", "content-type=application/json",
		"baggage=c=d", "traceparent=00-1-2-01", "tracestate=a=b",
	}
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("headers %q, want %q", got, want)
	}
	if records[1].Key != nil {
		t.Errorf("an empty key is %q and not null", records[1].Key)
	}
	if records[1].Value == nil {
		t.Error("an empty payload is a tombstone")
	}
}

// Keys go where Kafka's own clients send them. Hashes from
// https://github.com/apache/kafka/blob/trunk/clients/src/test/java/org/apache/kafka/common/utils/UtilsTest.java
func TestPartitions(t *testing.T) {
	t.Parallel()
	const partitions = 7
	r := newRig(t)
	topic := r.topic(partitions, nil)
	hashes := map[string]int32{
		"21": -973932308, "foobar": -790332482, "a-little-bit-long-string": -985981536,
		"a-little-bit-longer-string": -1486304829, "lkjh234lh9fiuh90y23oiuhsafujhadof229phr9h19h89h8": -58897971, "abc": 479470107,
	}
	var msgs []outbox.Message
	for key := range hashes {
		m := orders(t, 1)[0]
		m.Key = key
		msgs = append(msgs, m)
	}
	keyless := orders(t, 200)
	for i := range keyless {
		keyless[i].Payload = bytes.Repeat([]byte("x"), 8<<10)
	}
	p := r.publisher(topic)
	brokertest.Publish(t, p, msgs...)
	brokertest.Publish(t, p, keyless...)
	used := map[int32]bool{}
	for _, record := range r.records(topic) {
		if record.Key == nil {
			used[record.Partition] = true
			continue
		}
		if want := (hashes[string(record.Key)] & 0x7fffffff) % partitions; record.Partition != want {
			t.Errorf("key %q is in partition %d, want %d", record.Key, record.Partition, want)
		}
	}
	if len(used) < 2 {
		t.Errorf("messages without a key are in %d partitions", len(used))
	}
}

func TestCompression(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	for _, codec := range []string{"none", "gzip", "snappy", "lz4", "zstd"} {
		topic := r.topic(1, nil)
		p, closeClient, err := kafkabroker.OpenPublisher("kafka://" + r.Seeds()[0] + "/" + topic + "?compression=" + codec)
		if err != nil {
			t.Fatal(err)
		}
		msgs := orders(t, 20)
		brokertest.Publish(t, p, msgs...)
		if err := closeClient(); err != nil {
			t.Error(err)
		}
		r.once(topic, msgs...)
	}
}

// One message is too large for the client, or for the topic, of which the batch of the
// others is too large as well: 49 are sent, also those that others publish meanwhile.
func TestOversizedMessageFailsAlone(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		settings map[string]string
		bytes    int
	}{
		"for the client": {nil, kafkabroker.DefaultBatchBytes},
		"for the topic":  {map[string]string{"max.message.bytes": "4000"}, 5000},
	} {
		for _, partitions := range []int{1, 3} {
			t.Run(fmt.Sprintf("%s, %d partitions", name, partitions), func(t *testing.T) {
				t.Parallel()
				r := newRig(t)
				topic := r.topic(partitions, c.settings)
				p := r.publisher(topic)
				msgs, others := orders(t, 50), orders(t, 300)
				msgs[11].Payload = bytes.Repeat([]byte("x"), c.bytes)
				var wg sync.WaitGroup
				for part := range slices.Chunk(others, 75) { // one after the other, four at a time
					wg.Go(func() {
						for few := range slices.Chunk(part, 3) {
							brokertest.Publish(t, p, few...)
						}
					})
				}
				results := p.Publish(t.Context(), msgs)
				wg.Wait()
				for i, result := range results {
					if i != 11 && result.Err != nil {
						t.Errorf("message %d suffered from its neighbour: %v", i, result.Err)
					}
				}
				classes(t, "too large", results[11].Err, outbox.ClassPermanent, false)
				if err := results[11].Err; !strings.Contains(fmt.Sprint(err), "max.message.bytes") {
					t.Errorf("it does not say what helps: %v", err)
				}
				good := append(append(msgs[:11:11], msgs[12:]...), others...)
				r.once(topic, good...)
			})
		}
	}
}

// A broker refuses a batch for one of its records.
func TestInvalidRecordFailsAlone(t *testing.T) {
	t.Parallel()
	for code, class := range map[*kerr.Error]outbox.Class{kerr.InvalidRecord: outbox.ClassPermanent, kerr.UnknownServerError: outbox.ClassRetryable} {
		r := newFake(t, kafkaserver.Config{})
		topic := r.topic(1, nil)
		r.fake.Cluster().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: code, Count: -1, When: func(req kmsg.Request) bool {
			return bytes.Contains(req.(*kmsg.ProduceRequest).Topics[0].Partitions[0].Records, []byte("poison"))
		}})
		msgs := orders(t, 50)
		msgs[23].Payload = []byte("poison")
		results := r.publisher(topic).Publish(t.Context(), msgs)
		for i, result := range results {
			if i != 23 && result.Err != nil {
				t.Errorf("%v: message %d suffered from its neighbour: %v", code, i, result.Err)
			}
		}
		classes(t, code.Message, results[23].Err, class, false)
		r.once(topic, append(msgs[:23:23], msgs[24:]...)...)
	}
}

// A compacted topic takes no message without a key.
func TestCompactedTopic(t *testing.T) {
	t.Parallel()
	onlyApache(t) // kfake takes it
	r := newRig(t)
	topic := r.topic(1, map[string]string{"cleanup.policy": "compact"})
	msgs := brokertest.Orders(t, 20)
	msgs[7].Key = ""
	for i, result := range r.publisher(topic).Publish(t.Context(), msgs) {
		if i == 7 {
			classes(t, "without a key", result.Err, outbox.ClassPermanent, false)
		} else if result.Err != nil {
			t.Errorf("message %d suffered from its neighbour: %v", i, result.Err)
		}
	}
	r.once(topic, append(msgs[:7:7], msgs[8:]...)...)
}

// throttled notes that a broker has told the client to wait for a second or more.
type throttled struct{ atomic.Bool }

func (l *throttled) OnBrokerThrottle(_ kgo.BrokerMetadata, wait time.Duration, _ bool) {
	l.CompareAndSwap(false, wait >= time.Second)
}

// A producer that exceeds its quota waits, and loses nothing.
func TestQuota(t *testing.T) {
	t.Parallel()
	onlyApache(t) // kfake has no quotas
	r := newRig(t)
	topic := r.topic(1, nil)
	// Kafka counts over ten seconds. The third call exceeds the quota, so the fourth waits.
	// The broker applies the quota a moment after the controller has answered. So sometimes
	// more calls are needed.
	if err := r.Limit(t.Context(), r.name, 11_000); err != nil {
		t.Fatal(err)
	}
	var limit throttled
	p := r.publisher(topic, kgo.ClientID(r.name), kgo.WithHooks(&limit))
	var all []outbox.Message
	started := time.Now()
	for call, waited := 0, false; !waited; call++ {
		if call == 200 {
			t.Fatal("there is no limit")
		}
		waited = limit.Load()
		msgs := orders(t, 10)
		for i := range msgs {
			msgs[i].Payload = bytes.Repeat([]byte("x"), 5000)
		}
		brokertest.Publish(t, p, msgs...)
		all = append(all, msgs...)
	}
	if took := time.Since(started); took < 500*time.Millisecond {
		t.Errorf("there was no limit: it took %v", took)
	}
	r.once(topic, all...)
}

// One of a hundred goes to a topic that does not exist, one to what is no topic's name.
func TestUnknownTopicLosesOnlyItself(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	topic := r.topic(3, nil)
	p := r.publisher("{topic}")
	msgs := orders(t, 100)
	for i := range msgs {
		msgs[i].Topic = topic
	}
	msgs[42].Topic, msgs[77].Topic = "gone-"+topic, "no name of a topic"
	if got := p.Destination(&msgs[42]); got != "gone-"+topic {
		t.Errorf("its destination is %q", got)
	}
	started := time.Now()
	results := p.Publish(t.Context(), msgs)
	if took := time.Since(started); took > 20*time.Second {
		t.Errorf("it took %v to find out", took)
	}
	var good []outbox.Message
	for i, result := range results {
		if i == 42 || i == 77 {
			classes(t, msgs[i].Topic, result.Err, outbox.ClassPermanent, false)
			continue
		}
		good = append(good, msgs[i])
		if result.Err != nil {
			t.Errorf("message %d: %v", i, result.Err)
		}
	}
	r.once(topic, good...)
}

// A message's values must not write among Kafka's own records.
func TestMessageNamesNoInternalTopic(t *testing.T) {
	t.Parallel()
	r := newFake(t, kafkaserver.Config{})
	r.create("__consumer_offsets", 1, nil)
	msgs := orders(t, 1)
	msgs[0].Topic = "__consumer_offsets"
	result := r.publisher("{topic}").Publish(t.Context(), msgs)[0]
	classes(t, msgs[0].Topic, result.Err, outbox.ClassPermanent, false)
}

// Names of topics that do not exist do not pile up in the client.
func TestUnknownTopicsAreForgotten(t *testing.T) {
	t.Parallel()
	r := newFake(t, kafkaserver.Config{})
	topic := r.topic(1, nil)
	p := r.publisher("{topic}")
	msgs := orders(t, 2)
	msgs[0].Topic, msgs[1].Topic = "gone-"+topic, topic
	classes(t, "missing", p.Publish(t.Context(), msgs[:1])[0].Err, outbox.ClassPermanent, false)
	asked := make(chan bool, 100)
	r.fake.Cluster().ControlKey(kmsg.Metadata.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		r.fake.Cluster().KeepControl()
		for _, asks := range req.(*kmsg.MetadataRequest).Topics {
			if asks.Topic != nil {
				asked <- *asks.Topic == msgs[0].Topic
			}
		}
		return nil, nil, false
	})
	brokertest.Publish(t, p, msgs[1]) // asks for its own topic
	for len(asked) > 0 {
		if <-asked {
			t.Fatal("the client still asks for a topic that does not exist")
		}
	}
}

// A broker that does not know a topic yet fails no message for good.
func TestTopicThatABrokerDoesNotKnowYet(t *testing.T) {
	t.Parallel()
	r := newFake(t, kafkaserver.Config{})
	topic := r.topic(1, nil)
	p := r.publisher("{topic}")
	msgs := orders(t, 2)
	msgs[0].Topic, msgs[1].Topic = topic, topic
	unknown := r.fake.Cluster().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: kerr.UnknownTopicOrPartition, Count: -1})
	for _, result := range p.Publish(t.Context(), msgs) {
		classes(t, "unknown for now", result.Err, outbox.ClassUnavailable, false)
	}
	unknown.Remove()
	brokertest.Publish(t, p, msgs...)
	r.once(topic, msgs...)
}

// A fixed topic that is missing is nobody's message's fault: an operator creates it,
// and everything goes on.
func TestMissingFixedTopicIsWaitedFor(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	topic := newName()
	p := r.publisher(topic)
	msgs := orders(t, 3)
	refused := func(when string) {
		t.Helper()
		for _, result := range p.Publish(t.Context(), msgs) {
			classes(t, when, result.Err, outbox.ClassUnavailable, true)
		}
	}
	refused("never created")
	r.create(topic, 1, nil)
	brokertest.Publish(t, p, msgs...)
	r.once(topic, msgs...)
	if err := r.DeleteTopic(t.Context(), topic); err != nil {
		t.Fatal(err)
	}
	refused("deleted")
	r.create(topic, 1, nil)
	brokertest.Publish(t, p, msgs...)
	r.once(topic, msgs...)
}

// What Kafka answers decides, as Publish tells it.
func TestAnswersOfTheBroker(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		code  *kerr.Error
		class outbox.Class
		alarm bool
	}{
		{kerr.TopicAuthorizationFailed, outbox.ClassUnavailable, true},
		{kerr.ClusterAuthorizationFailed, outbox.ClassUnavailable, true},
		{kerr.PolicyViolation, outbox.ClassUnavailable, true},
		{kerr.UnsupportedForMessageFormat, outbox.ClassUnavailable, true},
		{kerr.InvalidTimestamp, outbox.ClassUnavailable, true},
		{kerr.RecordListTooLarge, outbox.ClassPermanent, false},
		{kerr.CorruptMessage, outbox.ClassRetryable, false},
		{kerr.NotEnoughReplicas, outbox.ClassUnavailable, false},
		{kerr.KafkaStorageError, outbox.ClassUnavailable, false},
		{kerr.RequestTimedOut, outbox.ClassUnavailable, false},
	} {
		t.Run(c.code.Message, func(t *testing.T) {
			t.Parallel()
			r := newFake(t, kafkaserver.Config{})
			topic := r.topic(1, nil)
			p := r.publisher(topic)
			always := r.fake.Cluster().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: c.code, Count: -1})
			limit := brokertest.Patience
			if kerr.IsRetriable(c.code) && c.class == outbox.ClassUnavailable {
				limit = 2 * time.Second // the client tries until then
			}
			ctx, cancel := context.WithTimeout(t.Context(), limit)
			defer cancel()
			for _, result := range p.Publish(ctx, orders(t, 3)) {
				classes(t, "always", result.Err, c.class, c.alarm)
			}
			always.Remove()
			brokertest.Publish(t, p, orders(t, 3)...)
		})
	}
}

// Errors that pass are not told of, and nothing is stored twice.
func TestErrorsThatPass(t *testing.T) {
	t.Parallel()
	for _, code := range []*kerr.Error{
		kerr.NotLeaderForPartition, kerr.LeaderNotAvailable, kerr.NotEnoughReplicas, kerr.NotEnoughReplicasAfterAppend,
		kerr.RequestTimedOut, kerr.ThrottlingQuotaExceeded, kerr.OutOfOrderSequenceNumber, kerr.UnknownProducerID, kerr.InvalidProducerEpoch,
	} {
		t.Run(code.Message, func(t *testing.T) {
			t.Parallel()
			r := newFake(t, kafkaserver.Config{})
			topic := r.topic(1, nil)
			p := r.publisher(topic)
			first, second := orders(t, 20), orders(t, 20)
			brokertest.Publish(t, p, first...)
			r.fake.Cluster().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: code, Count: 2})
			brokertest.Publish(t, p, second...)
			r.once(topic, append(first, second...)...)
		})
	}
}

// Three messages of a key in one call, of which the first is refused: once for good,
// then the others go on; once for now, then they stay behind.
func TestOrderBehindARefusal(t *testing.T) {
	t.Parallel()
	for code, more := range map[*kerr.Error]bool{kerr.InvalidRecord: true, kerr.UnknownServerError: false} {
		r := newFake(t, kafkaserver.Config{})
		topic := r.topic(1, nil)
		r.fake.Cluster().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: code, Count: -1, When: func(req kmsg.Request) bool {
			return bytes.Contains(req.(*kmsg.ProduceRequest).Topics[0].Partitions[0].Records, []byte("poison"))
		}})
		msgs := orders(t, 4)
		for i := range msgs[:3] {
			msgs[i].Key = "key"
		}
		msgs[0].Payload = []byte("poison")
		results := r.publisher(topic).Publish(t.Context(), msgs)
		if results[3].Err != nil {
			t.Errorf("%v: another key: %v", code, results[3].Err)
		}
		for i := 1; i < 3; i++ {
			if err := results[i].Err; more && err != nil || !more && (!outbox.IsUnsent(err) || outbox.ClassOf(err) != outbox.ClassRetryable) {
				t.Errorf("%v: message %d behind it: %v", code, i, err)
			}
		}
		if more {
			r.once(topic, msgs[1:]...)
		} else {
			r.once(topic, msgs[3])
		}
	}
}

// The client's own buffer may be small; then Publish waits for room.
func TestMoreThanTheClientHolds(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	topic := r.topic(2, nil)
	msgs := orders(t, 500)
	brokertest.Publish(t, r.publisher(topic, kgo.MaxBufferedRecords(10)), msgs...)
	r.once(topic, msgs...)
}
