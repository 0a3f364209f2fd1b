package kafka_test

import (
	"context"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/postrider/postrider/broker/kafkabroker"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
	"github.com/postrider/postrider/test/internal/kafkaserver"
)

// alarms publishes, as a relay does, until the error is an alarm. The error has the texts.
func alarms(t *testing.T, p outbox.Publisher, texts ...string) {
	t.Helper()
	var results []outbox.Result
	brokertest.Until(t, "there is an alarm", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		results = p.Publish(ctx, orders(t, 1))
		return outbox.IsAlarm(results[0].Err)
	})
	classes(t, "the alarm", results[0].Err, outbox.ClassUnavailable, true)
	for _, text := range texts {
		if !contains(results[0].Err, text) {
			t.Errorf("%q is not in: %v", text, results[0].Err)
		}
	}
}

// consumerAlarms runs a consumer until it logs an alarm, and the text.
func (r *rig) consumerAlarms(t *testing.T, topic, text string, opts ...kgo.Opt) {
	t.Helper()
	var log brokertest.Log
	brokertest.Consume(t, r.consumer(kafkabroker.ConsumerConfig{Topics: []string{topic}, Client: opts, Logger: log.Logger()}), new(brokertest.Tally).Handle)
	brokertest.Until(t, "the consumer logs an alarm", func() bool { return log.Has(text) && log.Has("alarm=true") })
}

func TestMissingLogin(t *testing.T) {
	t.Parallel()
	r, address := newLoginRig(t)
	topic := r.topic(1, nil)
	at := "kafka://" + address + "/" + topic
	const cause = "requires a SASL login"
	brokertest.CheckFails(t, open(t, at), brokertest.Halted, cause)
	// Requests share a connection. When it closes, only the first of them learns why.
	busy := open(t, at)
	var checks sync.WaitGroup
	for range 4 {
		checks.Go(func() { brokertest.CheckFails(t, busy, brokertest.Halted, cause) })
	}
	checks.Wait()
	alarms(t, open(t, at), cause)
	lease, end := open(t, at+"?transactional_id="+r.name).Fence("orders", 0)
	defer end()
	alarms(t, lease, cause)
	r.consumerAlarms(t, topic, cause, kgo.SeedBrokers(address))
}

// behindNAT returns the options of a client that reaches the first broker under the name nat. While
// closed says so, it finds a closed port at an address that Kafka advertises.
func (r *rig) behindNAT(closed func(address string) bool) []kgo.Opt {
	nobody := brokertest.ClosedAddr(r.t)
	return []kgo.Opt{kgo.SeedBrokers("nat:9092"), kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		if address == "nat:9092" {
			address = r.Seeds()[0]
		} else if closed(address) {
			address = nobody
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	})}
}

func TestAdvertisedAddressIsClosed(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	topic := r.topic(1, nil)
	broken, mend := context.WithCancel(t.Context())
	defer mend()
	opts := r.behindNAT(func(string) bool { return broken.Err() == nil })
	for _, name := range []string{topic, "{topic}"} {
		brokertest.CheckFails(t, r.publisher(name, opts...), brokertest.Halted, "advertised.listeners", "refused")
	}
	p := r.publisher(topic, opts...)
	alarms(t, p, "advertised.listeners", "refused")
	r.consumerAlarms(t, topic, "advertised.listeners", opts...)
	mend()
	brokertest.Until(t, "it publishes again", func() bool { return p.Publish(t.Context(), orders(t, 1))[0].Err == nil })
	brokertest.Check(t, p)
}

// One broker of several may just be restarting. That is no alarm, but the errors name it.
func TestOneAdvertisedAddressIsClosed(t *testing.T) {
	t.Parallel()
	r := newFake(t, kafkaserver.Config{Brokers: 2})
	topic := r.topic(1, nil)
	leader := r.Seeds()[r.fake.Cluster().LeaderFor(topic, 0)]
	p := r.publisher(topic, r.behindNAT(func(address string) bool { return address == leader })...)
	brokertest.CheckFails(t, p, brokertest.Unavailable, "1 of 2", leader)
	brokertest.Until(t, "an error names the broker", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		err := p.Publish(ctx, orders(t, 1))[0].Err
		classes(t, "one broker is closed", err, outbox.ClassUnavailable, false)
		return contains(err, leader)
	})
}
