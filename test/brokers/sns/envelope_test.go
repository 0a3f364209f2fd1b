package sns_test

import (
	"bytes"
	"slices"
	"testing"

	"github.com/postrider/postrider/broker/snsbroker"
	"github.com/postrider/postrider/broker/sqsbroker"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
)

// Without raw message delivery, messages stay in the queue until the consumer opens envelopes.
func TestEnvelopeThatNobodyOpens(t *testing.T) {
	r, msgs := newRig(t), brokertest.Orders(t, 3)
	topic, arn := r.topic("", nil)
	queue := r.queue(arn, false)
	r.All(r.publisher(snsbroker.PublisherConfig{Topic: topic}), msgs)
	r.Refuses(sqsbroker.ConsumerConfig{Queue: queue}, "set Envelope: true")

	c := r.Consumer(sqsbroker.ConsumerConfig{Queue: queue, Envelope: true})
	got := brokertest.Drain(t, c, func() int { n, _ := r.Left(t.Context(), queue); return n })
	for _, m := range msgs {
		if !slices.ContainsFunc(got, func(g outbox.Message) bool { return g.ID == m.ID && bytes.Equal(g.Payload, m.Payload) }) {
			t.Errorf("message %s is lost", m.ID)
		}
	}
}
