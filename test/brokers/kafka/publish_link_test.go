package kafka_test

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
	"github.com/postrider/postrider/test/internal/kafkaserver"
)

// published runs Publish and hands over its results.
func published(ctx context.Context, p outbox.Publisher, msgs []outbox.Message) <-chan []outbox.Result {
	results := make(chan []outbox.Result, 1)
	go func() { results <- p.Publish(ctx, msgs) }()
	return results
}

// The link is cut after the broker stored the messages and before its answer arrived:
// the client asks again, and nothing is stored twice.
func TestLinkCutInTheMiddleOfAConfirmation(t *testing.T) {
	t.Parallel()
	r := newLinkedRig(t)
	topic := r.topic(2, nil)
	p := r.publisher(topic)
	first, msgs := orders(t, 1), orders(t, 50)
	brokertest.Publish(t, p, first...)
	r.Link.DropAnswers()
	results := published(t.Context(), p, msgs)
	brokertest.Until(t, "an answer is lost", func() bool { return r.Link.Lost() > 0 })
	r.Link.Resume()
	r.Link.Cut()
	for i, result := range <-results {
		if result.Err != nil {
			t.Errorf("message %d: %v", i, result.Err)
		}
	}
	r.once(topic, append(first, msgs...)...)
}

// The broker dies in that moment, and comes back.
func TestBrokerStoppedBeforeItsAnswer(t *testing.T) {
	t.Parallel()
	r := newFake(t, kafkaserver.Config{Dir: t.TempDir()})
	topic := r.topic(2, nil)
	p := r.publisher(topic)
	first, msgs := orders(t, 1), orders(t, 50)
	brokertest.Publish(t, p, first...)
	r.Link.DropAnswers()
	results := published(t.Context(), p, msgs)
	brokertest.Until(t, "an answer is lost", func() bool { return r.Link.Lost() > 0 })
	r.fake.Stop()
	r.Link.Resume()
	time.Sleep(300 * time.Millisecond) // the client tries in vain
	if err := r.fake.Start(); err != nil {
		t.Fatal(err)
	}
	for i, result := range <-results {
		if result.Err != nil {
			t.Errorf("message %d: %v", i, result.Err)
		}
	}
	r.once(topic, append(first, msgs...)...)
}

// Answers are lost, call after call: each ends with its context and says that nobody
// knows, and nothing of it stays behind in the client to hold up what comes later.
func TestLostAnswersDoNotPileUp(t *testing.T) {
	t.Parallel()
	r := newLinkedRig(t)
	topic := r.topic(1, nil)
	p := r.publisher(topic)
	brokertest.Publish(t, p, orders(t, 1)...)
	r.Link.DropAnswers()
	for range testsize.Pick(10, 100) {
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		started := time.Now()
		for i, result := range p.Publish(ctx, orders(t, 20)) {
			if !outbox.IsTimeout(result.Err) {
				t.Fatalf("message %d: want a time-out: %v", i, result.Err)
			}
		}
		if took := time.Since(started); took > 5*time.Second {
			t.Errorf("it took %v", took)
		}
		cancel()
	}
	r.Link.Resume()
	started := time.Now()
	last := orders(t, 20)
	brokertest.Publish(t, p, last...)
	if took := time.Since(started); took > 40*time.Second { // connections that are silent are given up after 10 s each
		t.Errorf("the first that got through took %v", took)
	}
	records := r.records(topic)
	for i, m := range last {
		if got := header(records[len(records)-len(last)+i], "postrider-id"); got != m.ID.String() {
			t.Fatalf("something was stored behind what was published last")
		}
	}
}

// One call's end harms another one's messages in the same partition for a moment only.
func TestACancelledCallHarmsNoNeighbour(t *testing.T) {
	t.Parallel()
	r := newLinkedRig(t)
	topic := r.topic(1, nil)
	p := r.publisher(topic)
	brokertest.Publish(t, p, orders(t, 1)...)
	r.Link.Hang()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	given := published(ctx, p, orders(t, 5))
	time.Sleep(50 * time.Millisecond) // it is on its way
	msgs := orders(t, 20)
	kept := published(t.Context(), p, msgs)
	time.Sleep(50 * time.Millisecond)
	cancel()
	for _, result := range <-given {
		classes(t, "cancelled", result.Err, outbox.ClassUnavailable, false)
		if !errors.Is(result.Err, context.Canceled) {
			t.Errorf("it does not say why: %v", result.Err)
		}
	}
	time.Sleep(50 * time.Millisecond)
	r.Link.Resume()
	for i, result := range <-kept {
		if result.Err != nil {
			t.Errorf("message %d: %v", i, result.Err)
		}
	}
	stored := map[string]bool{}
	for _, record := range r.records(topic) {
		stored[header(record, "postrider-id")] = true
	}
	for i, m := range msgs {
		if !stored[m.ID.String()] {
			t.Errorf("message %d counts as sent and is not there", i)
		}
	}
}

// No broker is there: it is said soon, without an alarm, and when one is there again
// everything goes on.
func TestBrokerAway(t *testing.T) {
	t.Parallel()
	r := newFake(t, kafkaserver.Config{Dir: t.TempDir()})
	topic := r.topic(1, nil)
	var acknowledged []outbox.Message
	for _, when := range []string{"from the start", "later"} {
		p := r.publisher(topic)
		if when == "later" {
			acknowledged = append(acknowledged, orders(t, 1)...)
			brokertest.Publish(t, p, acknowledged[len(acknowledged)-1])
		}
		r.fake.Stop()
		started := time.Now()
		for _, result := range p.Publish(t.Context(), orders(t, 10)) {
			classes(t, when, result.Err, outbox.ClassUnavailable, false)
			if !strings.Contains(result.Err.Error(), "refused") {
				t.Errorf("%s: it does not say why: %v", when, result.Err)
			}
		}
		if took := time.Since(started); took > 20*time.Second {
			t.Errorf("%s: it took %v", when, took)
		}
		if err := r.fake.Start(); err != nil {
			t.Fatal(err)
		}
		msgs := orders(t, 10)
		brokertest.Publish(t, p, msgs...)
		acknowledged = append(acknowledged, msgs...)
	}
	r.once(topic, acknowledged...) // nothing that was given up is sent later
}

// Whatever happens on the way: who publishes a message until it is acknowledged, and
// then the next one of its key, has them in order, and none is missing; copies of one
// that was given up are next to it.
func TestOrderUnderFaults(t *testing.T) {
	t.Parallel()
	random := testsize.Rand(testsize.Seed(t), "faults")
	r := newLinkedRig(t)
	topic := r.topic(1, nil)
	p := r.publisher(topic)
	n := testsize.Pick(20, 1000)
	for i := range n {
		m := orders(t, 1)
		m[0].Key, m[0].Payload = "key", []byte(strconv.Itoa(i))
		for acknowledged := false; !acknowledged; {
			switch random.IntN(6) {
			case 0:
				r.Link.DropAnswers()
			case 1:
				r.Link.Hang()
			case 2:
				r.Link.Cut()
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Duration(10+random.IntN(90))*time.Millisecond)
			acknowledged = p.Publish(ctx, m)[0].Err == nil
			cancel()
			r.Link.Resume()
			if random.IntN(2) == 0 {
				r.Link.Cut()
			}
		}
	}
	records, last := r.records(topic), -1
	for _, record := range records {
		got, err := strconv.Atoi(string(record.Value))
		if err != nil || got != last && got != last+1 {
			t.Fatalf("%q is behind %d", record.Value, last)
		}
		last = got
	}
	if last != n-1 {
		t.Fatalf("%d of %d messages are there", last+1, n)
	}
	t.Logf("%d records for %d messages", len(records), n)
}
