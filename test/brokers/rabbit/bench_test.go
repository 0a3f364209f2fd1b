package rabbit_test

import (
	"testing"

	"github.com/postrider/postrider/broker/rabbitbroker"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
)

func BenchmarkConsume(b *testing.B) {
	r := newRig(b)
	queue := r.queue(classic)
	p := r.to(queue)
	brokertest.BenchmarkConsume(b, func() (outbox.Publisher, inbox.Consumer) {
		return p, r.consumer(rabbitbroker.ConsumerConfig{Queue: queue})
	})
}
