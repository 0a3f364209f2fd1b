package kafka_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/postrider/postrider/broker/kafkabroker"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
)

func contains(err error, text string) bool { return err != nil && strings.Contains(err.Error(), text) }

// Consumers come and go while messages arrive: each is handled once, and those of a key
// in order, one after the other.
func TestRebalancing(t *testing.T) {
	t.Parallel()
	seed := testsize.Seed(t)
	random, change := testsize.Rand(seed, "handlers"), testsize.Rand(seed, "consumers")
	r := newRig(t)
	topic := r.topic(8, nil)
	const keys = 40
	n := testsize.Pick(1500, 30_000)
	var seen brokertest.Tally
	var mu sync.Mutex
	next, busy := map[string]int{}, map[string]bool{}
	handle := func(_ context.Context, m outbox.Message) error {
		seen.Note(m)
		mu.Lock()
		if busy[m.Key] {
			t.Errorf("%s: two messages were handled at the same time", m.Key)
		}
		if want := fmt.Sprint(next[m.Key]); string(m.Payload) != want {
			t.Errorf("%s: %s came when %s was due", m.Key, m.Payload, want)
		}
		next[m.Key]++
		busy[m.Key] = true
		wait := time.Duration(random.IntN(10)) * time.Millisecond
		mu.Unlock()
		time.Sleep(wait)
		mu.Lock()
		busy[m.Key] = false
		mu.Unlock()
		return nil
	}
	cfg := kafkabroker.ConsumerConfig{Topics: []string{topic}}
	stops := []func() error{r.consume(cfg, handle)}
	msgs := orders(t, n)
	var publishing sync.WaitGroup
	publishing.Go(func() {
		p := r.publisher(topic)
		for i := range msgs {
			msgs[i].Key, msgs[i].Payload = fmt.Sprint("key ", i%keys), []byte(fmt.Sprint(i/keys))
		}
		for i := 0; i < n; i += keys {
			brokertest.Publish(t, p, msgs[i:min(i+keys, n)]...)
			time.Sleep(20 * time.Millisecond)
		}
	})
	for seen.Total() < n*3/4 {
		time.Sleep(300 * time.Millisecond)
		if len(stops) > 1 && (len(stops) > 3 || change.IntN(2) == 0) {
			i := change.IntN(len(stops))
			if err := stops[i](); err != nil {
				t.Error(err)
			}
			stops = append(stops[:i], stops[i+1:]...)
		} else {
			stops = append(stops, r.consume(cfg, handle))
		}
	}
	publishing.Wait()
	r.nothingLeft(topic)
	seen.Once(t, msgs...)
}

// A handler that takes longer than the group waits does not keep a partition: the
// message is handled elsewhere too, and the log says so.
func TestHandlerSlowerThanTheRebalance(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	topic := r.topic(2, nil)
	release := make(chan struct{})
	var seen brokertest.Tally
	var log brokertest.Log
	cfg := kafkabroker.ConsumerConfig{Topics: []string{topic}, RebalanceTimeout: 2 * time.Second, Logger: log.Logger()}
	r.consume(cfg, func(_ context.Context, m outbox.Message) error {
		seen.Note(m)
		<-release
		return nil
	})
	p := r.publisher(topic)
	msgs := orders(t, 2)
	msgs[0].Key, msgs[1].Key = "21", "abc" // one for each partition
	brokertest.Publish(t, p, msgs...)
	brokertest.Until(t, "both are being handled", func() bool { return seen.Total() == 2 })
	r.consume(cfg, seen.Handle)
	brokertest.Until(t, "one is handled elsewhere", func() bool { return seen.Total() == 3 })
	if !log.Has("while handlers are still running") {
		t.Errorf("the log says nothing of it:\n%s", log.String())
	}
	close(release)
	r.nothingLeft(topic)
}

// A consumer whose session times out loses its partitions; what it does then is not
// committed any more, and it comes back by itself.
func TestLostSession(t *testing.T) {
	t.Parallel()
	r := newLinkedRig(t)
	topic := r.topic(1, nil)
	var seen brokertest.Tally
	var log brokertest.Log
	stop := r.consume(kafkabroker.ConsumerConfig{
		Topics: []string{topic}, Logger: log.Logger(),
		Client: []kgo.Opt{kgo.SeedBrokers(r.Seeds()...), kgo.SessionTimeout(6 * time.Second), kgo.HeartbeatInterval(100 * time.Millisecond)},
	}, seen.Handle)
	p := r.publisher(topic)
	first, second := orders(t, 5), orders(t, 5)
	brokertest.Publish(t, p, first...)
	r.nothingLeft(topic)
	r.Link.Hang()
	time.Sleep(7 * time.Second)
	r.Link.Resume()
	brokertest.Until(t, "it knows", func() bool { return log.Has("the group has given partitions to another consumer") })
	brokertest.Publish(t, p, second...)
	r.nothingLeft(topic)
	seen.Once(t, append(first, second...)...)
	if err := stop(); err != nil {
		t.Error(err)
	}
}
