package redis_test

import (
	"testing"

	"github.com/postrider/postrider/broker/redisbroker"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
)

func BenchmarkConsume(b *testing.B) {
	r := newRig(b)
	brokertest.BenchmarkConsume(b, func() (outbox.Publisher, inbox.Consumer) {
		stream := r.stream()
		return r.to(stream), r.consumer(redisbroker.ConsumerConfig{Stream: stream})
	})
}
