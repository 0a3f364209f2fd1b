package rabbitbroker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/transport/consume"
	"github.com/postrider/postrider/outbox"
)

// ConsumerConfig configures a Consumer.
type ConsumerConfig struct {
	// Server is the RabbitMQ server. Required.
	Server Server
	// Queue is the name of a classic queue or a quorum queue. Required. If the queue does not
	// exist, the consumer waits for it.
	Queue string
	// Handlers is the maximum number of messages that the consumer holds (RabbitMQ's prefetch).
	// They are handled concurrently, except those that wait for an earlier message of their key or
	// for a retry. The default is 20.
	Handlers int
	// MaxDeliveries is how many times a message is handled before it becomes a dead letter.
	//
	// By default RabbitMQ decides: the consumer requeues a message after each failure. A quorum
	// queue with x-delivery-limit then moves it to its own dead-letter exchange. Any other queue
	// redelivers it forever.
	MaxDeliveries int
	// DeadLetterExchange and DeadLetterKey determine where a message goes after MaxDeliveries. Its
	// header postrider-error holds the error. With MaxDeliveries, at least one of them is required.
	// Without the exchange, the key names a queue. Without the key, the message keeps its own
	// routing key.
	DeadLetterExchange, DeadLetterKey string
	// RetryInitial is the delay after a handler's first failure. Each further delay is four times
	// as long, up to RetryMax. A permanent error is outbox.Permanent or a message that cannot be
	// decoded. After one, the delay is always RetryInitial if the number of deliveries is limited,
	// so that the message becomes a dead letter soon. The defaults are 1 second and 5 minutes.
	RetryInitial, RetryMax time.Duration
	// AckTimeout is the server's consumer_timeout. If a message is not acknowledged by then, the
	// server closes the channel and requeues all its messages. So the consumer requeues a message
	// that it is retrying after three quarters of this time. If a handler runs that long, the
	// consumer logs a warning. The default is RabbitMQ's default, 30 minutes.
	AckTimeout time.Duration
	// StopTimeout is how long a shutdown waits for RabbitMQ. It does not limit handlers. The
	// default is 30 seconds.
	StopTimeout time.Duration
	// Logger logs the errors of handlers and of RabbitMQ. The default is slog.Default().
	Logger *slog.Logger
}

const (
	defaultHandlers = 20
	maxHandlers     = 65535 // the protocol has two bytes for it
	// requestTimeout limits every request to RabbitMQ.
	requestTimeout = 10 * time.Second
)

// Consumer receives messages from a queue. It implements inbox.Consumer.
type Consumer struct{ cfg ConsumerConfig }

var _ inbox.Consumer = (*Consumer)(nil)

// NewConsumer creates a Consumer. Its error lists all problems in the configuration. NewConsumer
// does not connect: Consume does.
func NewConsumer(cfg ConsumerConfig) (*Consumer, error) {
	var check consume.Check
	server, err := cfg.Server.withDefaults()
	cfg.Server = server
	check.Report(err)
	if cfg.Queue == "" {
		check.Report(errors.New("a queue is required (in a URL: ?queue=NAME)"))
	}
	for kind, name := range map[string]string{"queue": cfg.Queue, "dead-letter exchange": cfg.DeadLetterExchange, "dead-letter key": cfg.DeadLetterKey} {
		check.Report(rules(kind).Check(name))
	}
	if cfg.Handlers = cmp.Or(cfg.Handlers, defaultHandlers); cfg.Handlers < 0 || cfg.Handlers > maxHandlers {
		check.Report(fmt.Errorf("handlers: %d is not between 1 and %d", cfg.Handlers, maxHandlers))
	}
	switch named := cfg.DeadLetterExchange != "" || cfg.DeadLetterKey != ""; {
	case cfg.MaxDeliveries < 0:
		check.Report(fmt.Errorf("max deliveries: %d is negative", cfg.MaxDeliveries))
	case cfg.MaxDeliveries > 0 && !named:
		check.Report(errors.New("max deliveries needs an exchange or a queue for dead letters"))
	case cfg.MaxDeliveries == 0 && named:
		check.Report(errors.New("dead letters need max deliveries; without it the queue's own dead-letter exchange is used"))
	}
	check.Period("ack timeout", &cfg.AckTimeout, 30*time.Minute, time.Second, consume.Longest)
	check.Retries(&cfg.RetryInitial, &cfg.RetryMax, cfg.maxHold())
	check.Period("stop timeout", &cfg.StopTimeout, 30*time.Second, time.Microsecond, consume.Longest)
	cfg.Logger = cmp.Or(cfg.Logger, slog.Default())
	if err := check.Err("rabbitbroker: consumer"); err != nil {
		return nil, err
	}
	return &Consumer{cfg: cfg}, nil
}

// Endpoint implements outbox.Endpointer.
func (c *Consumer) Endpoint() outbox.Endpoint {
	return outbox.Endpoint{System: "rabbitmq", Destination: c.cfg.Queue}
}

// maxHold returns how long the consumer may hold a message while it is tried again.
func (cfg *ConsumerConfig) maxHold() time.Duration { return cfg.AckTimeout / 4 * 3 }

// Consume implements inbox.Consumer. While it cannot reach RabbitMQ, or the queue does not
// exist, it logs the error and keeps trying.
//
// If a handler returns an error or panics, or if a message cannot be decoded, the consumer holds
// the message for a while (see RetryInitial). With MaxDeliveries it then handles the message again.
// Without MaxDeliveries it requeues the message. Messages of one key are handled sequentially, in
// the order of their arrival. They wait while an earlier one is retried.
//
// On shutdown, Consume releases the messages that are not being handled. If RabbitMQ did not
// receive the acknowledgement of some handled messages, the error says how many will be
// redelivered.
func (c *Consumer) Consume(ctx context.Context, handle inbox.Handler) error {
	consuming := newConsumption(ctx, c.cfg, handle)
	defer consuming.closeDeadLetters()
	trouble := consuming.log.Receiving()
	for wait := new(backoff.Backoff); ; {
		if !consuming.gate.Await() {
			return consuming.awaitHandlers()
		}
		err := consuming.consumeOnChannel(ctx, func() { trouble.Worked(); wait.Reset() })
		if ctx.Err() != nil {
			return consuming.awaitHandlers()
		}
		if err != nil {
			trouble.Failed(err)
		}
		if !wait.Sleep(ctx) {
			return consuming.awaitHandlers()
		}
	}
}

// retryDelay returns the pause before the next try, after count deliveries. quick means that
// another try cannot help and that the number of tries is limited.
func (cfg *ConsumerConfig) retryDelay(count int, quick bool) time.Duration {
	if quick {
		return cfg.RetryInitial
	}
	return consume.Retry{Initial: cfg.RetryInitial, Max: cfg.RetryMax}.Delay(count)
}
