package sns_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/postrider/postrider/broker/snsbroker"
	"github.com/postrider/postrider/broker/sqsbroker"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
)

// Whoever gets SNS's envelopes as payloads is told once, and what mends it.
func TestEnvelopeThatNobodyOpens(t *testing.T) {
	r := newRig(t)
	topic, arn := r.topic("", nil)
	wrapped, opened, raw := r.queue(arn, false), r.queue(arn, false), r.queue(arn, true)
	r.All(r.publisher(snsbroker.PublisherConfig{Topic: topic}), brokertest.Orders(t, 3))
	for queue, warnings := range map[string]int{wrapped: 1, opened: 0, raw: 0} {
		var log brokertest.Log
		c := r.Consumer(sqsbroker.ConsumerConfig{Queue: queue, Envelope: queue == opened, Logger: log.Logger()})
		got := brokertest.Drain(t, c, func() int { n, _ := r.Left(t.Context(), queue); return n })
		if in := slices.IndexFunc(got, func(m outbox.Message) bool { return strings.Contains(string(m.Payload), "TopicArn") }); len(got) != 3 || in >= 0 != (warnings > 0) {
			t.Errorf("%d messages, the first envelope is %d", len(got), in)
		}
		text := log.String()
		if n := strings.Count(text, "level=WARN"); n != warnings || n > 0 && !(strings.Contains(text, "raw message delivery") && strings.Contains(text, "ConsumerConfig.Envelope") && strings.Contains(text, queue)) {
			t.Errorf("%d warnings, want %d: %s", n, warnings, text)
		}
	}
}
