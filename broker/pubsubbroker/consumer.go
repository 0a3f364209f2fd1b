package pubsubbroker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"cloud.google.com/go/pubsub/v2"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/transport/consume"
	"github.com/postrider/postrider/outbox"
)

// ConsumerConfig configures a Consumer.
type ConsumerConfig struct {
	// Client is the caller's client. Required.
	Client *pubsub.Client
	// Subscription is the name of a pull subscription in the client's project, or a full name such
	// as projects/shop/subscriptions/mail. Required.
	Subscription string
	// DeadLetters is the topic for failed messages. It needs a subscription. The default is the
	// name of Subscription with the suffix ".dead", in the client's project.
	DeadLetters string
	// Handlers is the maximum number of messages that are handled concurrently. The default is 20.
	Handlers int
	// Prefetch is the maximum number of messages that the consumer holds. That includes messages
	// that are being handled, waiting for an earlier message of their key, or waiting for a retry.
	// The default is five times Handlers.
	Prefetch int
	// ClaimTimeout is the acknowledgement deadline that the consumer asks for, in whole seconds,
	// rounded up. The consumer renews its claims in time, so the timeout matters only after a crash.
	// The default is 30 seconds, the maximum 10 minutes.
	ClaimTimeout time.Duration
	// MaxDeliveries is how many times a message is handled before it becomes a dead letter. The
	// count is kept in this process, so it resets if the message goes to another consumer or the
	// process restarts. The default is 5.
	MaxDeliveries int
	// RetryInitial is the delay after a handler's first failure. Each further delay is four times
	// as long, up to RetryMax. Meanwhile the other messages of the key wait, while other keys
	// continue. A message with a permanent error is not retried. The defaults are 1 second and 5
	// minutes.
	RetryInitial, RetryMax time.Duration
	// StopTimeout is how long a failed acknowledgement is retried during shutdown. It does not
	// limit handlers. The default is 30 seconds.
	StopTimeout time.Duration
	// Logger logs the errors of handlers and of Pub/Sub. The default is slog.Default().
	Logger *slog.Logger
}

// A subscription's acknowledgement deadline is between these:
// https://cloud.google.com/pubsub/docs/subscription-properties#ack_deadline
const (
	shortestDeadline = 10 * time.Second
	longestDeadline  = 10 * time.Minute
)

// deadSuffix makes the default dead-letter topic of a subscription's name.
const deadSuffix = ".dead"

// Consumer receives the messages of a subscription. It implements inbox.Consumer.
type Consumer struct{ cfg ConsumerConfig }

var _ inbox.Consumer = (*Consumer)(nil)

// NewConsumer creates a Consumer. Its error lists all problems in the configuration. NewConsumer
// sends nothing.
func NewConsumer(cfg ConsumerConfig) (*Consumer, error) {
	var check consume.Check
	if cfg.Client == nil {
		check.Report(errors.New("a client is required"))
	}
	if err := checkName("subscription", cfg.Subscription); err != nil {
		check.Report(err)
	} else {
		cfg.DeadLetters = cmp.Or(cfg.DeadLetters, cfg.Subscription[strings.LastIndexByte(cfg.Subscription, '/')+1:]+deadSuffix)
		if err := checkName("topic", cfg.DeadLetters); err != nil {
			check.Report(fmt.Errorf("dead letters: %w", err))
		}
	}
	check.SessionLimits(&cfg.Handlers, &cfg.Prefetch, &cfg.MaxDeliveries)
	check.Period("claim timeout", &cfg.ClaimTimeout, 30*time.Second, time.Second, longestDeadline)
	check.Retries(&cfg.RetryInitial, &cfg.RetryMax, consume.Longest)
	check.Period("stop timeout", &cfg.StopTimeout, 30*time.Second, time.Microsecond, consume.Longest)
	cfg.Logger = cmp.Or(cfg.Logger, slog.Default())
	if err := check.Err("pubsubbroker: consumer"); err != nil {
		return nil, err
	}
	return &Consumer{cfg}, nil
}

// Endpoint implements outbox.Endpointer.
func (c *Consumer) Endpoint() outbox.Endpoint {
	return outbox.Endpoint{System: system, Destination: c.cfg.Subscription}
}

// Consume implements inbox.Consumer. While it cannot reach Pub/Sub, or the subscription does not
// exist, it logs the error and keeps trying.
//
// If a handler returns an error or panics, the consumer keeps the message and handles it again (see
// RetryInitial). A message becomes a dead letter after MaxDeliveries, after a permanent error, or
// if it cannot be decoded. Consume first publishes it to the dead-letter topic and then
// acknowledges it. Messages of one key are handled sequentially, in the order of their arrival.
//
// On shutdown, Consume releases the messages that are not being handled. Messages in a response
// that was still in transit are redelivered after the subscription's deadline. If some handled
// messages could not be acknowledged, the error says how many will be redelivered.
func (c *Consumer) Consume(ctx context.Context, handle inbox.Handler) error {
	s := newSession(ctx, c, handle)
	if err := s.Run(ctx, s); err != nil {
		return fmt.Errorf("pubsubbroker: %w", err)
	}
	return nil
}
