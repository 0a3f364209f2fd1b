package sqs_test

import (
	"testing"

	"github.com/postrider/postrider/broker/sqsbroker"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
)

func BenchmarkConsume(b *testing.B) {
	r := newRig(b)
	queue := r.Queue("", nil)
	p := r.publisher(sqsbroker.PublisherConfig{Client: r.Queues, Queue: queue})
	brokertest.BenchmarkConsume(b, func() (outbox.Publisher, inbox.Consumer) {
		if n := r.mustLeft(queue); n != 0 {
			b.Fatalf("%d messages are left", n)
		}
		return p, r.Consumer(sqsbroker.ConsumerConfig{Client: r.Queues, Queue: queue})
	})
}
