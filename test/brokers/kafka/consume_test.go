package kafka_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/postrider/postrider/broker/kafkabroker"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
	"github.com/postrider/postrider/test/internal/kafkaserver"
)

// A message that fails time and again, one whose error is permanent and one that cannot
// be decoded go to the dead-letter topic as they were, and say why. Their keys go on.
func TestDeadLetters(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	topic := r.topic(1, nil)
	msgs := orders(t, 4)
	for i := range msgs {
		msgs[i].Key = "key"
	}
	msgs[0].Headers = map[string]string{"traceparent": "00-1-2-01"}
	brokertest.Publish(t, r.publisher(topic), msgs...)
	undecodable := &kgo.Record{Topic: topic, Key: []byte("key"), Value: []byte("x"), Headers: []kgo.RecordHeader{{Key: "postrider-id", Value: []byte("no id")}}}
	if err := r.Put(t.Context(), undecodable); err != nil {
		t.Fatal(err)
	}
	var log brokertest.Log
	var seen brokertest.Tally
	r.consume(kafkabroker.ConsumerConfig{Topics: []string{topic}, MaxDeliveries: 3, RetryInitial: 10 * time.Millisecond, Logger: log.Logger()}, func(_ context.Context, m outbox.Message) error {
		seen.Note(m)
		switch m.ID {
		case msgs[0].ID:
			return errors.New("out of stock")
		case msgs[1].ID:
			return outbox.Permanent(errors.New("no such article \xff"))
		}
		return nil
	})
	r.nothingLeft(topic)
	for i, want := range []int{3, 1, 1, 1} {
		if seen.Times(msgs[i]) != want {
			t.Errorf("message %d was handled %d times, want %d", i, seen.Times(msgs[i]), want)
		}
	}
	for _, text := range []string{"out of stock", "no such article", "cannot be decoded"} {
		if !log.Has(text) {
			t.Errorf("the log does not say %q", text)
		}
	}
	dead := r.records(topic + ".dlq")
	if len(dead) != 3 {
		t.Fatalf("%d dead letters, want 3", len(dead))
	}
	for i, want := range []struct{ id, value, err, offset, deliveries string }{
		{msgs[0].ID.String(), `{"n":0}`, "out of stock", "0", "3"},
		{msgs[1].ID.String(), `{"n":1}`, "no such article \uFFFD", "1", "1"},
		{"no id", "x", "postrider-id: invalid UUID length: 5", "4", "0"},
	} {
		d := dead[i]
		got := []string{header(d, "postrider-id"), string(d.Value), header(d, "postrider-error"), header(d, "postrider-source-offset"), header(d, "postrider-deliveries")}
		if fmt.Sprint(got) != fmt.Sprint([]string{want.id, want.value, want.err, want.offset, want.deliveries}) {
			t.Errorf("dead letter %d is %q, want %q", i, got, want)
		}
		if string(d.Key) != "key" || header(d, "postrider-source-topic") != topic || header(d, "postrider-source-partition") != "0" {
			t.Errorf("dead letter %d: key %q, headers %v", i, d.Key, d.Headers)
		}
	}
	if got := header(dead[0], "traceparent"); got != "00-1-2-01" {
		t.Errorf("traceparent is %q", got)
	}
}

// While there is no dead-letter topic the message stays where it is, and is not handled
// again; others go on.
func TestMissingDeadLetterTopic(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	topic, dead := newName(), newName()
	r.create(topic, 1, nil)
	msgs := orders(t, 10)
	brokertest.Publish(t, r.publisher(topic), msgs...)
	var seen brokertest.Tally
	var log brokertest.Log
	r.consume(kafkabroker.ConsumerConfig{Topics: []string{topic}, DeadLetters: dead, Logger: log.Logger()}, func(_ context.Context, m outbox.Message) error {
		if seen.Note(m); m.ID == msgs[0].ID {
			return outbox.Permanent(errors.New("poison"))
		}
		return nil
	})
	brokertest.Until(t, "the trouble is told", func() bool { return log.Has("cannot move a message to the dead letters") && log.Has("alarm=true") })
	brokertest.Until(t, "all others are handled", func() bool { return seen.Total() == len(msgs) })
	if n := r.mustLeft(topic); n != len(msgs) {
		t.Errorf("%d messages are left, want all, behind the first", n)
	}
	r.create(dead, 1, nil)
	r.nothingLeft(topic)
	r.once(dead, msgs[0])
	seen.Once(t, msgs...)
}

// The dead-letter topic takes less than the topic: an alarm names the setting, and the message
// stays until somebody raises it.
func TestDeadLetterThatIsTooLarge(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	topic, dead := newName(), newName()
	r.create(topic, 1, nil)
	r.create(dead, 1, map[string]string{"max.message.bytes": "1000"})
	msgs := orders(t, 3)
	for len(msgs[1].Payload) < 2000 { // it must not become small when it is compressed
		msgs[1].Payload = append(msgs[1].Payload, rand.Text()...)
	}
	brokertest.Publish(t, r.publisher(topic), msgs...)
	var log brokertest.Log
	r.consume(kafkabroker.ConsumerConfig{Topics: []string{topic}, DeadLetters: dead, Logger: log.Logger()}, func(_ context.Context, m outbox.Message) error {
		if m.ID == msgs[1].ID {
			return outbox.Permanent(errors.New("poison"))
		}
		return nil
	})
	brokertest.Until(t, "an alarm names the setting", func() bool { return log.Has("max.message.bytes") && log.Has("alarm=true") })
	if err := r.Set(t.Context(), dead, "max.message.bytes", "10000"); err != nil {
		t.Fatal(err)
	}
	r.nothingLeft(topic)
	r.once(dead, msgs[1])
}

// A message that is not done keeps no other key waiting, and what was done behind it
// does not come again to whoever has the partition next.
func TestWhatIsDoneBehindASlowMessage(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	topic := r.topic(1, nil)
	msgs := orders(t, 200)
	for i := range msgs {
		msgs[i].Key = fmt.Sprint("key ", i%7)
	}
	brokertest.Publish(t, r.publisher(topic), msgs...)
	var first, second brokertest.Tally
	stop := r.consume(kafkabroker.ConsumerConfig{Topics: []string{topic}, RetryInitial: time.Hour, RetryMax: time.Hour}, func(_ context.Context, m outbox.Message) error {
		if first.Note(m); m.ID == msgs[3].ID {
			return errors.New("not yet")
		}
		return nil
	})
	const waiting = 29 // number 3 and what is behind it in its key: 3, 10, … 199
	brokertest.Until(t, "the other keys are done", func() bool { return first.Total() == len(msgs)-waiting+1 })
	if err := stop(); err != nil {
		t.Fatal(err)
	}
	if offsets, said, err := r.Committed(t.Context(), r.name, topic); err != nil || offsets[0] != 3 || len(said[0]) == 0 {
		t.Errorf("committed %v, %q (%v), want 3 and what is done behind", offsets, said, err)
	}
	r.consume(kafkabroker.ConsumerConfig{Topics: []string{topic}}, second.Handle)
	r.nothingLeft(topic)
	if second.Total() != waiting {
		t.Errorf("%d messages came again, want %d", second.Total(), waiting)
	}
	for i, m := range msgs {
		if first.Times(m)+second.Times(m) != 1 && i != 3 {
			t.Errorf("message %d was handled %d times", i, first.Times(m)+second.Times(m))
		}
	}
}

// A broker that takes no such metadata gets none.
func TestBrokerThatTakesLessMetadata(t *testing.T) {
	t.Parallel()
	r := newFake(t, kafkaserver.Config{})
	topic := r.topic(1, nil)
	msgs := orders(t, 10)
	brokertest.Publish(t, r.publisher(topic), msgs...)
	refusing := r.fake.Cluster().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetCommit}, Err: kerr.OffsetMetadataTooLarge, Count: -1, When: func(req kmsg.Request) bool {
		m := req.(*kmsg.OffsetCommitRequest).Topics[0].Partitions[0].Metadata
		return m != nil && *m != ""
	}})
	release := make(chan struct{})
	var seen brokertest.Tally
	r.consume(kafkabroker.ConsumerConfig{Topics: []string{topic}}, func(_ context.Context, m outbox.Message) error {
		if seen.Note(m); m.ID == msgs[5].ID {
			<-release
		}
		return nil
	})
	brokertest.Until(t, "it is refused and done without", func() bool { return refusing.Hits() > 0 && r.mustLeft(topic) == 5 })
	close(release)
	r.nothingLeft(topic)
	seen.Once(t, msgs...)
}

// Behind a message that takes for ever a bounded part of its partition is handled; once
// it is done so is the rest.
func TestWindow(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	topic := r.topic(1, nil)
	msgs := orders(t, 4000)
	brokertest.Publish(t, r.publisher(topic), msgs...)
	release := make(chan struct{})
	var seen brokertest.Tally
	r.consume(kafkabroker.ConsumerConfig{Topics: []string{topic}}, func(_ context.Context, m outbox.Message) error {
		if seen.Note(m); m.ID == msgs[0].ID {
			<-release
		}
		return nil
	})
	brokertest.Until(t, "the window is full", func() bool { return seen.Total() >= 1000 })
	time.Sleep(500 * time.Millisecond)
	if n := seen.Total(); n > 1500 {
		t.Errorf("%d messages were handled behind one that is not done", n)
	}
	close(release)
	r.nothingLeft(topic)
	seen.Once(t, msgs...)
}

// The broker goes away and comes back: the consumer says so and goes on by itself.
func TestConsumerOutlivesTheBroker(t *testing.T) {
	t.Parallel()
	r := newFake(t, kafkaserver.Config{Dir: t.TempDir()})
	topic := r.topic(2, nil)
	var seen brokertest.Tally
	var log brokertest.Log
	stop := r.consume(kafkabroker.ConsumerConfig{Topics: []string{topic}, Logger: log.Logger()}, seen.Handle)
	p := r.publisher(topic)
	first, second := orders(t, 20), orders(t, 20)
	brokertest.Publish(t, p, first...)
	r.nothingLeft(topic)
	r.fake.Stop()
	brokertest.Until(t, "it is told", func() bool { return log.Has("cannot reach a broker") })
	if err := r.fake.Start(); err != nil {
		t.Fatal(err)
	}
	brokertest.Publish(t, p, second...)
	r.nothingLeft(topic)
	if all := log.String(); strings.Count(all, "cannot reach a broker") != 1 || strings.Count(all, "Kafka can be reached again") != 1 {
		t.Errorf("the log about one outage:\n%s", all)
	}
	seen.Once(t, append(first, second...)...)
	if err := stop(); err != nil {
		t.Error(err)
	}
}

// A stop while no broker can be reached ends, and says what will come again. The client gives
// its partitions up when a heartbeat fails. That may happen before the stop or during it.
func TestStopWithoutABroker(t *testing.T) {
	t.Parallel()
	t.Run("at once", func(t *testing.T) { stopWithoutABroker(t, false) })
	t.Run("after the partitions are lost", func(t *testing.T) { stopWithoutABroker(t, true) })
}

func stopWithoutABroker(t *testing.T, afterTheLoss bool) {
	t.Parallel()
	r := newFake(t, kafkaserver.Config{})
	topic := r.topic(1, nil)
	brokertest.Publish(t, r.publisher(topic), orders(t, 3)...)
	r.fake.Cluster().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetCommit}, Err: kerr.GroupAuthorizationFailed, Count: -1})
	var seen brokertest.Tally
	var log brokertest.Log
	stop := r.consume(kafkabroker.ConsumerConfig{Topics: []string{topic}, StopTimeout: 300 * time.Millisecond, Logger: log.Logger()}, seen.Handle)
	brokertest.Until(t, "all are handled", func() bool { return seen.Total() == 3 })
	brokertest.Until(t, "it is told", func() bool { return log.Has("cannot commit") && log.Has("alarm=true") })
	r.fake.Stop()
	if afterTheLoss {
		brokertest.Until(t, "the partitions are lost", func() bool { return log.Has("the group has given partitions to another consumer") })
	}
	started := time.Now()
	err := stop()
	if err == nil || !contains(err, "3 handled messages") {
		t.Errorf("the stop says %v", err)
	}
	if took := time.Since(started); took > 30*time.Second {
		t.Errorf("it took %v", took)
	}
}

// A topic that does not exist is told of and waited for.
func TestMissingTopicIsConsumedOnceItIsThere(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	topic := newName()
	var seen brokertest.Tally
	var log brokertest.Log
	r.consume(kafkabroker.ConsumerConfig{Topics: []string{topic}, Logger: log.Logger()}, seen.Handle)
	brokertest.Until(t, "it is told", func() bool { return log.Has("do not exist") && log.Has(topic) })
	r.create(topic, 1, nil)
	msgs := orders(t, 3)
	brokertest.Publish(t, r.publisher(topic), msgs...)
	r.nothingLeft(topic)
	seen.Once(t, msgs...)
}

// A topic is deleted and created again while it is consumed: the consumer goes on with the new
// one, from its beginning.
func TestRecreatedTopicIsConsumed(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	topic := newName()
	r.create(topic, 2, nil)
	var seen brokertest.Tally
	r.consume(kafkabroker.ConsumerConfig{Topics: []string{topic}}, seen.Handle)
	p := r.publisher(topic)
	first, second := orders(t, 20), orders(t, 10)
	brokertest.Publish(t, p, first...)
	r.nothingLeft(topic)
	if err := r.DeleteTopic(t.Context(), topic); err != nil {
		t.Fatal(err)
	}
	r.create(topic, 2, nil)
	for results := p.Publish(t.Context(), second); brokertest.Failed(results) != nil; results = p.Publish(t.Context(), second) {
		classes(t, "created again", results[0].Err, outbox.ClassUnavailable, false)
	}
	brokertest.Until(t, "the new ones are handled", func() bool { return seen.Distinct() == len(first)+len(second) })
	seen.Once(t, append(first, second...)...)
}

// Records of other programs have an id that stays, their key and their headers.
func TestMessagesOfOthers(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	topic := r.topic(1, nil)
	for _, record := range []*kgo.Record{
		{Topic: topic, Key: []byte("k"), Value: []byte("v"), Headers: []kgo.RecordHeader{{Key: "a", Value: []byte("1")}, {Key: "a", Value: []byte("2")}, {Key: "b", Value: []byte{0xff}}}},
		{Topic: topic, Key: []byte{0xff}},
	} {
		if err := r.Put(t.Context(), record); err != nil {
			t.Fatal(err)
		}
	}
	var one, other brokertest.Tally
	for group, h := range map[string]*brokertest.Tally{r.name + "-one": &one, r.name + "-other": &other} {
		r.consume(kafkabroker.ConsumerConfig{Topics: []string{topic}, Group: group, Handlers: 1}, h.Handle) // two keys have no order otherwise
		brokertest.Until(t, "both are handled", func() bool { return h.Total() == 2 })
	}
	for i, m := range one.Order() {
		if m.ID == uuid.Nil || other.Order()[i].ID != m.ID {
			t.Errorf("message %d has the ids %v and %v", i, m.ID, other.Order()[i].ID)
		}
	}
	if m := one.Order()[0]; m.Topic != topic || m.Key != "k" || string(m.Payload) != "v" || m.Headers["a"] != "2" || m.Headers["b"] != "/w==" {
		t.Errorf("it came as %+v", m)
	}
	if m := one.Order()[1]; m.Key != "/w==" || len(m.Payload) != 0 {
		t.Errorf("it came as %+v", m)
	}
}

// Two copies of a message, handled by two consumers at the same time, and once more
// later, have one effect.
func TestCopiesHaveOneEffect(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	topic := r.topic(2, nil)
	m := orders(t, 1)[0]
	store := memstore.Inbox{Store: memstore.New(memstore.Options{})}
	var effects, calls atomic.Int32
	var together sync.WaitGroup
	together.Add(2)
	handle := inbox.Once(store, "shop", func(context.Context, *memstore.Tx, outbox.Message) error {
		effects.Add(1)
		return nil
	})
	for range 2 {
		r.consume(kafkabroker.ConsumerConfig{Topics: []string{topic}}, func(ctx context.Context, m outbox.Message) error {
			if calls.Add(1) <= 2 {
				together.Done()
				together.Wait()
			}
			return handle(ctx, m)
		})
	}
	p := r.publisher(topic)
	for _, key := range []string{"21", "abc", "foobar"} { // two partitions
		m.Key = key
		brokertest.Publish(t, p, m)
	}
	r.nothingLeft(topic)
	if effects.Load() != 1 || calls.Load() != 3 {
		t.Errorf("%d effects of %d deliveries, want 1 of 3", effects.Load(), calls.Load())
	}
}
