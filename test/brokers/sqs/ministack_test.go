package sqs_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/postrider/postrider/broker/sqsbroker"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/awsrig"
	"github.com/postrider/postrider/test/internal/brokertest"
)

// The same on another emulator, which is stricter: it keeps the order of FIFO queues, and refuses
// more.
func TestOnMinistack(t *testing.T) {
	awsrig.UseMinistack(t)
	t.Run("TestPublisherConforms", TestPublisherConforms)
	t.Run("TestConsumerConforms", TestConsumerConforms)
	t.Run("TestDeadLettersConform", TestDeadLettersConform)
	t.Run("TestCheck", TestCheck)
	t.Run("TestForeignMessages", TestForeignMessages)
	t.Run("TestPoisonEndsInTheDeadLetterQueue", TestPoisonEndsInTheDeadLetterQueue)
	t.Run("TestFollowersOfAFailureAreNoDeadLetters", TestFollowersOfAFailureAreNoDeadLetters)
	t.Run("TestRedriveOfAFIFOQueue", TestRedriveOfAFIFOQueue)
	t.Run("order after failures", orderAfterFailures)
}

// On a FIFO queue a message that failed comes again before those behind it:
// https://docs.aws.amazon.com/AWSSimpleQueueService/latest/SQSDeveloperGuide/FIFO-queues-understanding-logic.html
// The emulator of the other tests returns such messages in any order.
func orderAfterFailures(t *testing.T) {
	r := newRig(t)
	queue := r.Queue(".fifo", nil)
	msgs := brokertest.Orders(t, 12)
	for i := range msgs {
		msgs[i].Key = "one"
	}
	r.publishAll(queue, msgs)
	var mu sync.Mutex
	var handled []string
	failures := 0
	brokertest.Consume(t, r.Consumer(sqsbroker.ConsumerConfig{Queue: queue, VisibilityTimeout: 30 * time.Second}), func(_ context.Context, m outbox.Message) error {
		mu.Lock()
		defer mu.Unlock()
		if failures <= len(handled)/4 {
			failures++
			return errors.New("once more")
		}
		handled = append(handled, string(m.Payload))
		return nil
	})
	brokertest.Until(t, "all are handled", func() bool { return r.mustLeft(queue) == 0 })
	mu.Lock()
	defer mu.Unlock()
	var want []string
	for _, m := range msgs {
		want = append(want, string(m.Payload))
	}
	if failures < 3 || !slices.Equal(handled, want) {
		t.Errorf("after %d failures handled %v", failures, handled)
	}
}
