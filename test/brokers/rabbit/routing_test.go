package rabbit_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/postrider/postrider/broker/rabbitbroker"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
)

// One of a hundred goes to an exchange that does not exist.
func TestUnknownExchangeLosesOnlyItself(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	queue, exchange := r.queue(quorum), r.exchange(amqp.ExchangeFanout)
	r.bind(queue, "", exchange, nil)
	msgs := brokertest.Orders(t, 100)
	for i := range msgs {
		msgs[i].Topic = exchange
	}
	msgs[42].Topic = r.name("gone")
	results := r.publisher(rabbitbroker.PublisherConfig{Exchange: "{topic}"}).Publish(t.Context(), msgs)
	if got := brokertest.Failed(results); !slices.Equal(got, []int{42}) {
		t.Fatalf("%v failed: %v", got, results[42].Err)
	}
	brokertest.Wants(t, results[42:43], brokertest.Permanent)
	if copies := brokertest.AtLeastOnce(t, r.ids(queue), slices.Delete(msgs, 42, 43)...); copies > 42 {
		t.Errorf("%d copies: those after the one to blame went twice", copies)
	}
}

// Many calls share the connection; one has messages for exchanges that do not exist.
func TestUnknownExchangeHarmsNoOtherCall(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	queue, exchange := r.queue(classic), r.exchange(amqp.ExchangeFanout)
	r.bind(queue, "", exchange, nil)
	p := r.publisher(rabbitbroker.PublisherConfig{Exchange: "{topic}"})
	done := make(chan []outbox.Result)
	var good []outbox.Message
	const calls = 5
	for range calls {
		msgs := brokertest.Orders(t, 40)
		for i := range msgs {
			msgs[i].Topic = exchange
		}
		good = append(good, msgs...)
		go func() { done <- p.Publish(context.Background(), msgs) }()
	}
	bad := brokertest.Orders(t, 20)
	for i := range bad {
		bad[i].Topic = fmt.Sprint(r.name("gone"), i%4)
	}
	brokertest.Wants(t, p.Publish(t.Context(), bad), brokertest.Permanent)
	for range calls {
		if got := brokertest.Failed(<-done); len(got) != 0 {
			t.Errorf("%v failed", got)
		}
	}
	r.once(queue, good...)
}

// A fixed exchange that is missing is nobody's message's fault: an operator declares
// it, and everything goes on.
func TestMissingExchangeIsWaitedFor(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	queue, exchange := r.queue(classic), r.name("late")
	p := r.publisher(rabbitbroker.PublisherConfig{Exchange: exchange})
	msgs := brokertest.Orders(t, 3)
	brokertest.Wants(t, p.Publish(t.Context(), msgs), brokertest.Halted)
	r.declareExchange(exchange, amqp.ExchangeDirect)
	r.bind(queue, "orders", exchange, nil)
	brokertest.Publish(t, p, msgs...)
	r.once(queue, msgs...)
	r.deleteExchange(exchange)
	brokertest.Wants(t, p.Publish(t.Context(), msgs), brokertest.Halted)
	r.declareExchange(exchange, amqp.ExchangeDirect)
	r.bind(queue, "orders", exchange, nil)
	brokertest.Publish(t, p, msgs...)
}

// A message that no queue takes does not count as sent.
func TestUnrouted(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	queue, exchange := r.queue(quorum), r.exchange(amqp.ExchangeTopic)
	fixed := r.publisher(rabbitbroker.PublisherConfig{Exchange: exchange, RoutingKey: "orders"})
	derived := r.publisher(rabbitbroker.PublisherConfig{Exchange: exchange})
	dropped := r.publisher(rabbitbroker.PublisherConfig{Exchange: exchange, Unrouted: true})
	msgs := brokertest.Orders(t, 3)
	check := func(when string) {
		t.Log(when)
		brokertest.Wants(t, fixed.Publish(t.Context(), msgs), brokertest.Halted)
		results := derived.Publish(t.Context(), msgs)
		brokertest.Wants(t, results, brokertest.Permanent)
		if text := fmt.Sprint(results[0].Err); !strings.Contains(text, "no queue is bound") {
			t.Errorf("the error does not say what is missing: %s", text)
		}
		if got := brokertest.Failed(dropped.Publish(t.Context(), msgs)); len(got) != 0 {
			t.Errorf("%v failed", got)
		}
	}
	check("never bound")
	r.bind(queue, "orders", exchange, nil)
	brokertest.Publish(t, fixed, msgs...)
	r.once(queue, msgs...)
	r.must(func(ch *amqp.Channel) error { return ch.QueueUnbind(queue, "orders", exchange, nil) })
	check("the binding was deleted")
	r.bind(queue, "orders", exchange, nil)
	brokertest.Publish(t, derived, msgs...)
	r.once(queue, msgs...)

	some := brokertest.Orders(t, 100)
	some[7].Topic, some[93].Topic = "nobody's", "nobody's either"
	results := derived.Publish(t.Context(), some)
	if got := brokertest.Failed(results); !slices.Equal(got, []int{7, 93}) {
		t.Errorf("%v failed", got)
	}
	r.once(queue, slices.Concat(some[:7], some[8:93], some[94:])...)
}

// With the default exchange the routing key is the queue.
func TestMissingQueue(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	name := r.name("late")
	fixed, derived := r.to(name), r.to("{topic}")
	msgs := brokertest.Orders(t, 2)
	for i := range msgs {
		msgs[i].Topic = name
	}
	brokertest.Wants(t, fixed.Publish(t.Context(), msgs), brokertest.Halted)
	brokertest.Wants(t, derived.Publish(t.Context(), msgs), brokertest.Permanent)
	r.declare(name, quorum)
	brokertest.Publish(t, fixed, msgs[:1]...)
	brokertest.Publish(t, derived, msgs[1:]...)
	r.once(name, msgs...)
}

// Two messages of one id in a call, only one of which any queue takes: each has its
// own answer.
func TestOneIDTwice(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	queue, exchange := r.queue(classic), r.exchange(amqp.ExchangeDirect)
	r.bind(queue, "orders", exchange, nil)
	p := r.publisher(rabbitbroker.PublisherConfig{Exchange: exchange})
	msgs := brokertest.Orders(t, 30)
	var want []int
	for i := range msgs {
		msgs[i].ID = msgs[i%3].ID
		if i%2 == 1 {
			msgs[i].Topic = "nobody's"
			want = append(want, i)
		}
	}
	if got := brokertest.Failed(p.Publish(t.Context(), msgs)); !slices.Equal(got, want) {
		t.Errorf("%v failed, want %v", got, want)
	}
}

func TestTopicAndHeadersExchanges(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	msgs := brokertest.Orders(t, 4)
	msgs[1].Type, msgs[2].Type = "order.paid", "order.paid.late"
	msgs[3].Headers = map[string]string{"region": "eu"}

	topic, paid, all := r.exchange(amqp.ExchangeTopic), r.queue(quorum), r.queue(classic)
	r.bind(paid, "orders.order.paid.#", topic, nil)
	r.bind(all, "orders.#", topic, nil)
	brokertest.Publish(t, r.publisher(rabbitbroker.PublisherConfig{Exchange: topic, RoutingKey: "{topic}.{type}"}), msgs...)
	r.once(paid, msgs[1:3]...)
	r.once(all, msgs...)

	headers, created, eu := r.exchange(amqp.ExchangeHeaders), r.queue(quorum), r.queue(classic)
	r.bind(created, "", headers, amqp.Table{"x-match": "all", "postrider-topic": "orders", "EventType": "order.created"})
	r.bind(eu, "", headers, amqp.Table{"region": "eu"})
	p := r.publisher(rabbitbroker.PublisherConfig{Exchange: headers})
	results := p.Publish(t.Context(), msgs)
	if got := brokertest.Failed(results); !slices.Equal(got, []int{1, 2}) {
		t.Errorf("%v failed", got)
	}
	r.once(created, msgs[0], msgs[3])
	r.once(eu, msgs[3])
}

// A message's values must not answer a client's request, nor speak to RabbitMQ itself.
func TestMessageNamesNoReply(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	queue := r.queue(classic)
	msgs := brokertest.Orders(t, 2)
	msgs[0].Topic, msgs[1].Topic = "amq.rabbitmq.reply-to.g2dkAA", queue
	results := r.publisher(rabbitbroker.PublisherConfig{RoutingKey: "{topic}"}).Publish(t.Context(), msgs)
	brokertest.Wants(t, results[:1], brokertest.Invalid, "reserved for the broker's own use")
	r.once(queue, msgs[1])
	msgs[0].Topic = "amq.rabbitmq.trace"
	brokertest.Wants(t, r.publisher(rabbitbroker.PublisherConfig{Exchange: "{topic}"}).Publish(t.Context(), msgs[:1]), brokertest.Invalid, "reserved")
}
