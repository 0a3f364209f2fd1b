package redisbroker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/transport/consume"
	"github.com/postrider/postrider/outbox"
)

// ConsumerConfig configures a Consumer.
type ConsumerConfig struct {
	// Client is the caller's client. Required. Leave its timeouts on, as they are by default. The
	// consumer uses one of its connections to wait for entries.
	Client redis.UniversalClient
	// Stream is the stream's name. Required.
	Stream string
	// Group is the consumer group. Required. The consumers of a group share its entries. If the
	// group does not exist, Consume creates it, starting at the oldest entry. Consume also creates
	// the stream if it is missing.
	Group string
	// Handlers is the maximum number of messages that are handled concurrently. The default is 20.
	Handlers int
	// Prefetch is the maximum number of messages that the consumer holds. That includes messages
	// that are being handled, waiting for an earlier message of their key, or waiting for a retry.
	// The default is five times Handlers.
	Prefetch int
	// WaitTime is how long Redis waits for entries before it answers a request. If no entry
	// arrives, a shutdown can take this long. The default is 1 second.
	WaitTime time.Duration
	// ClaimTimeout is how long a consumer may be silent before another one claims its entries. The
	// consumer renews its claims every third of this time, so the timeout matters only after a
	// crash. The default is 30 seconds.
	ClaimTimeout time.Duration
	// MaxDeliveries is how many times a message is delivered before it becomes a dead letter. Redis
	// keeps the count, so it continues if another consumer claims the message. The default is 5.
	MaxDeliveries int
	// DeadLetters is the stream for failed messages. The default is the stream's name with the
	// suffix ":dead".
	DeadLetters string
	// RetryInitial is the delay after a handler's first failure. Each further delay is four times
	// as long, up to RetryMax. Meanwhile the other messages of the key wait, while other keys
	// continue. A message with a permanent error is not retried. The defaults are 1 second and 5
	// minutes.
	RetryInitial, RetryMax time.Duration
	// Delete deletes entries from the stream once they are acknowledged. Use it only if the
	// stream has one group: other groups never get the deleted entries.
	Delete bool
	// ForgetConsumers is how long another consumer of the group may be silent before its name
	// is deleted from the group. A name with pending entries is never deleted. A negative value
	// keeps all names. The default is 1 hour.
	ForgetConsumers time.Duration
	// StopTimeout is how long a failed acknowledgement is retried during shutdown. It does not
	// limit handlers. The default is 30 seconds.
	StopTimeout time.Duration
	// Logger logs the errors of handlers and of Redis. The default is slog.Default().
	Logger *slog.Logger
}

const (
	// deadSuffix ends the default name of the stream of dead letters.
	deadSuffix = ":dead"
	// requestTimeout limits every request if the client obeys contexts. The time that a request
	// waits for entries comes on top.
	requestTimeout = 10 * time.Second
)

// Consumer receives messages from a Redis stream as a member of a consumer group. It
// implements inbox.Consumer.
type Consumer struct{ cfg ConsumerConfig }

var _ inbox.Consumer = (*Consumer)(nil)

// NewConsumer creates a Consumer. Its error lists all problems in the configuration. NewConsumer
// sends nothing.
func NewConsumer(cfg ConsumerConfig) (*Consumer, error) {
	var check consume.Check
	check.Report(checkClient(cfg.Client))
	check.Report(streamRules.Check(cfg.Stream))
	if cfg.Group == "" {
		check.Report(errors.New("a consumer group is required (in a URL: &group=NAME)"))
	}
	if cfg.DeadLetters = cmp.Or(cfg.DeadLetters, cfg.Stream+deadSuffix); cfg.DeadLetters == cfg.Stream {
		check.Report(fmt.Errorf("dead letters: stream %q is the consumed stream itself", cfg.Stream))
	}
	check.SessionLimits(&cfg.Handlers, &cfg.Prefetch, &cfg.MaxDeliveries)
	check.Period("wait time", &cfg.WaitTime, time.Second, time.Millisecond, consume.Longest)
	check.Period("claim timeout", &cfg.ClaimTimeout, 30*time.Second, 100*time.Millisecond, consume.Longest)
	check.Retries(&cfg.RetryInitial, &cfg.RetryMax, consume.Longest)
	check.Period("stop timeout", &cfg.StopTimeout, 30*time.Second, time.Microsecond, consume.Longest)
	if cfg.ForgetConsumers >= 0 {
		least := max(time.Second, 2*cfg.WaitTime) // a live consumer sends a request at least once in WaitTime
		check.Period("forget consumers", &cfg.ForgetConsumers, max(time.Hour, least), least, 365*consume.Longest)
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.Default())
	if err := check.Err("redisbroker: consumer"); err != nil {
		return nil, err
	}
	return &Consumer{cfg: cfg}, nil
}

// Endpoint implements outbox.Endpointer.
func (c *Consumer) Endpoint() outbox.Endpoint {
	return outbox.Endpoint{System: "redis", Destination: c.cfg.Stream, Group: c.cfg.Group}
}

// Consume implements inbox.Consumer. While it cannot reach Redis, it logs the error and keeps
// trying.
//
// If a handler returns an error or panics, the entry stays pending and the consumer handles it
// again (see RetryInitial). A message becomes a dead letter after MaxDeliveries, after a permanent
// error, or if it cannot be decoded. Consume first adds it to the dead-letter stream and then
// acknowledges it. Messages of one key are handled sequentially, in the order of their arrival.
// They wait while an earlier one is retried.
//
// On shutdown, Consume releases the messages that are not being handled, and the next consumer
// claims them immediately. If Redis did not confirm the acknowledgement of some handled messages,
// the error says how many will be redelivered.
func (c *Consumer) Consume(ctx context.Context, handle inbox.Handler) error {
	return newSession(ctx, c, handle).run(ctx)
}

// failed says what was being done and gives an error of Redis its class.
func (c *Consumer) failed(what string, err error) error {
	return classify(fmt.Errorf("redisbroker: %s stream %q, group %q: %w", what, c.cfg.Stream, c.cfg.Group, err), false)
}
