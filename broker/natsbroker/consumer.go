package natsbroker

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/transport/consume"
	"github.com/postrider/postrider/outbox"
)

// ConsumerConfig configures a Consumer.
type ConsumerConfig struct {
	// Server is the NATS server. Required.
	Server Server
	// Stream is the stream's name. Required.
	Stream string
	// Group is the name of the durable consumer that JetStream keeps. Required. All Consumers with
	// the same name share its messages. If it does not exist, Consume creates it, starting at the
	// oldest message. If it exists, Consume does not change it. It must be a pull consumer with
	// explicit acknowledgements and without max_deliver.
	Group string
	// Subject selects messages of the stream. It may contain the wildcards * and >. The default
	// is every message of the stream, or the filter of a consumer that exists already.
	Subject string
	// Handlers is the maximum number of messages that are handled concurrently. The default is 20.
	Handlers int
	// Prefetch is the maximum number of messages that the consumer holds. That includes messages
	// that are being handled, waiting for an earlier message of their key, or waiting for a retry.
	// The default is five times Handlers. If the durable consumer allows fewer in one request
	// (max_batch), Consume makes several requests.
	Prefetch int
	// WaitTime is how long the server waits for messages before it answers a request. If no message
	// arrives, a shutdown can take this long. The default is 1 second, or less if the durable
	// consumer allows less (max_expires).
	WaitTime time.Duration
	// ClaimTimeout (ack_wait) is how long the server waits to hear from the consumer before it
	// redelivers a message to another one. It applies only if Consume creates the durable consumer.
	// The consumer renews its claims every third of this time, so the timeout matters only after a
	// crash. The default is 30 seconds.
	ClaimTimeout time.Duration
	// MaxDeliveries is how many times a message is handled before it becomes a dead letter. The
	// count is kept in this process, so it resets if the message goes to another consumer or the
	// process restarts. The default is 5.
	MaxDeliveries int
	// DeadLetters is the subject for failed messages. A stream's subjects must match it, and this
	// consumer must not receive it. The default is "dead." followed by the stream's name.
	DeadLetters string
	// RetryInitial is the delay after a handler's first failure. Each further delay is four times
	// as long, up to RetryMax. Meanwhile the other messages of the key wait, while other keys
	// continue. A message with a permanent error is not retried. The defaults are 1 second and 5
	// minutes.
	RetryInitial, RetryMax time.Duration
	// StopTimeout is how long a failed acknowledgement is retried during shutdown. It does not
	// limit handlers. The default is 30 seconds.
	StopTimeout time.Duration
	// Logger logs the errors of handlers and of NATS. The default is slog.Default().
	Logger *slog.Logger
}

const (
	// deadPrefix begins the default subject of dead letters.
	deadPrefix = "dead."
	// requestTimeout limits every request. The time that a request waits for messages comes on
	// top.
	requestTimeout = 5 * time.Second
)

// Consumer receives the messages of a stream through a durable consumer. It implements
// inbox.Consumer.
type Consumer struct{ cfg ConsumerConfig }

var _ inbox.Consumer = (*Consumer)(nil)

// NewConsumer creates a Consumer. Its error lists all problems in the configuration. NewConsumer
// does not connect: Consume connects, and closes the connection when it returns.
func NewConsumer(cfg ConsumerConfig) (*Consumer, error) {
	var check consume.Check
	check.Report(cfg.Server.check())
	check.Report(checkName("stream", cfg.Stream))
	check.Report(checkName("group", cfg.Group))
	cfg.DeadLetters = cmp.Or(cfg.DeadLetters, deadPrefix+cfg.Stream)
	if err := subjectRules.Check(cfg.DeadLetters); err != nil {
		check.Report(fmt.Errorf("dead letters: %w", err))
	}
	check.SessionLimits(&cfg.Handlers, &cfg.Prefetch, &cfg.MaxDeliveries)
	check.Period("wait time", &cfg.WaitTime, time.Second, time.Millisecond, consume.Longest)
	check.Period("claim timeout", &cfg.ClaimTimeout, 30*time.Second, 100*time.Millisecond, consume.Longest)
	check.Retries(&cfg.RetryInitial, &cfg.RetryMax, consume.Longest)
	check.Period("stop timeout", &cfg.StopTimeout, 30*time.Second, time.Microsecond, consume.Longest)
	cfg.Logger = cmp.Or(cfg.Logger, slog.Default())
	if err := check.Err("natsbroker: consumer"); err != nil {
		return nil, err
	}
	return &Consumer{cfg: cfg}, nil
}

// Endpoint implements outbox.Endpointer.
func (c *Consumer) Endpoint() outbox.Endpoint {
	return outbox.Endpoint{System: "nats", Destination: c.cfg.Stream, Group: c.cfg.Group}
}

// Consume implements inbox.Consumer. While it cannot reach NATS, it logs the error and keeps
// trying.
//
// If a handler returns an error or panics, the consumer keeps the message and handles it again (see
// RetryInitial). A message becomes a dead letter after MaxDeliveries, after a permanent error, or
// if it cannot be decoded. Consume first publishes it to the dead-letter subject and then
// acknowledges it. Messages of one key are handled sequentially, in the order of their arrival.
// They wait while an earlier one is retried.
//
// On shutdown, Consume releases the messages that are not being handled, and the next consumer
// receives them at once. If NATS did not confirm the acknowledgement of some handled messages, the
// error says how many will be redelivered.
func (c *Consumer) Consume(ctx context.Context, handle inbox.Handler) error {
	s := newSession(ctx, c, handle)
	defer s.link.close()
	defer s.link.addListener(s.noteServerError)()
	if err := s.Run(ctx, s); err != nil {
		return fmt.Errorf("natsbroker: %w", err)
	}
	return nil
}
