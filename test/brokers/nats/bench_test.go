package nats_test

import (
	"testing"

	"github.com/postrider/postrider/broker/natsbroker"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
)

func BenchmarkConsume(b *testing.B) {
	r := newRig(b)
	brokertest.BenchmarkConsume(b, func() (outbox.Publisher, inbox.Consumer) {
		stream := r.stream(nil)
		return r.to(stream), r.consumer(natsbroker.ConsumerConfig{Stream: stream})
	})
}
