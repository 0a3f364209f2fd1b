package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"github.com/postrider/postrider/broker/sqsbroker"
	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/examples/orders/cloud"
	"github.com/postrider/postrider/examples/orders/fanout"
	"github.com/postrider/postrider/examples/orders/service"
	"github.com/postrider/postrider/inbox"
)

type consumeCommand struct {
	Broker string `help:"${broker_help}" env:"ORDERS_BROKER" placeholder:"URL"`
	Topic  string `help:"With --broker: topic of the orders." default:"orders" env:"ORDERS_TOPIC"`

	Fulfilment   fulfilmentCommand   `cmd:"" help:"Write each order to the DynamoDB table, once."`
	Notification notificationCommand `cmd:"" help:"Send each customer a mail that confirms the order."`
	Analytics    analyticsCommand    `cmd:"" help:"Count orders and revenue per minute and per customer, and answer GET /minutes and /customers."`
	Search       searchCommand       `cmd:"" help:"Index the orders, and answer GET /search?q=TEXT."`
}

// services are all of them, as brokers know them.
var services = []string{"fulfilment", "notification", "analytics", "search"}

// consumerFlags are the settings that all services have which react to orders.
type consumerFlags struct {
	Addr              string        `help:"Address of the service's HTTP server, which has /healthz; off: none. Default: ${addr}; if that is in use, the service runs without it." env:"ADDR" placeholder:"HOST:PORT"`
	Handlers          int           `help:"Maximum number of messages handled at the same time." default:"20" env:"HANDLERS"`
	Retry             time.Duration `help:"How long after its first failure a message is tried again, in whole seconds. Each further wait is four times as long." default:"${retry}" env:"RETRY"`
	WaitTime          time.Duration `help:"With SQS: how long a request waits for messages, in whole seconds." default:"20s" env:"WAIT_TIME"`
	VisibilityTimeout time.Duration `help:"How long after a crash of the service its messages are delivered again, in whole seconds." default:"30s" env:"VISIBILITY_TIMEOUT"`
	Envelope          bool          `help:"With SQS: the queue's subscription to a topic has no raw message delivery." env:"ENVELOPE"`
}

// Validate is called by kong.
func (c *consumerFlags) Validate() error {
	if c.Handlers < 1 {
		return errors.New("--handlers must be at least 1")
	}
	return nil
}

// remembered is how long a service knows what it has handled: for longer than a message can
// be under way. SQS keeps one for 14 days at most, and its dead letter for as long again.
const remembered = 30 * 24 * time.Hour

// readers is how many connections to its database a service has beside those of
// its handlers.
const readers = 4

// source is where a service's messages come from.
type source struct {
	inbox.Consumer
	service string // whose they are
	about   []any  // what the log says of it
	close   func() error
}

// open returns the source of a service's messages. It connects to nothing; the queue is
// for AWS alone.
func (c *consumerFlags) open(ctx context.Context, log *slog.Logger, from *consumeCommand, service, queue string) (*source, error) {
	if from.Broker != "" {
		return c.openBroker(log, from, service)
	}
	aws, err := cloud.Load(ctx)
	if err != nil {
		return nil, usage(err)
	}
	consumer, err := sqsbroker.NewConsumer(sqsbroker.ConsumerConfig{
		Client: sqs.NewFromConfig(aws), Queue: queue, Envelope: c.Envelope, Logger: log,
		Handlers: c.Handlers, RetryInitial: c.Retry, WaitTime: c.WaitTime, VisibilityTimeout: c.VisibilityTimeout,
	})
	if err != nil {
		return nil, usage(err)
	}
	return &source{consumer, service, []any{"queue", queue}, func() error { return nil }}, nil
}

func (c *consumerFlags) openBroker(log *slog.Logger, from *consumeCommand, service string) (*source, error) {
	broker, err := fanout.Open(from.Broker, from.Topic)
	if err != nil {
		return nil, usage(err)
	}
	consumer, end, err := broker.Consumer(service, fanout.Options{
		Handlers: c.Handlers, Retry: c.Retry, Takeover: c.VisibilityTimeout, Logger: log,
	})
	if err = errors.Join(err, broker.Close()); err != nil {
		return nil, usage(err)
	}
	return &source{consumer, service, []any{"broker", config.Redact(from.Broker), "topic", from.Topic}, end}, nil
}

// reaction is what a service is, beside what all of them have.
type reaction struct {
	from   *source
	addr   string // where it answers unless it is told otherwise
	handle inbox.Handler
	api    http.Handler                // may be nil
	check  func(context.Context) error // may be nil
}

// run runs the service until ctx ends; attrs go into the log's first line.
func (c *consumerFlags) run(ctx context.Context, log *slog.Logger, r reaction, attrs ...any) (err error) {
	defer func() { err = errors.Join(err, r.from.close()) }()
	listener, err := c.listen(ctx, log, r.addr)
	if err != nil {
		return usage(err)
	}
	s, err := service.New(service.Config{
		Name: r.from.service, Consumer: r.from, Handle: r.handle, Listener: listener, API: r.api, Check: r.check, Logger: log,
	})
	if err != nil {
		return err
	}
	attrs = append(attrs, r.from.about...)
	if listener != nil {
		attrs = append(attrs, "url", "http://"+listener.Addr().String())
	}
	log.InfoContext(ctx, r.from.service+" started", attrs...)
	err = s.Run(ctx)
	log.Info(r.from.service + " stopped")
	return err
}

// off is the address of a service that answers nowhere.
const off = "off"

// listen returns nil if the service answers nowhere.
func (c *consumerFlags) listen(ctx context.Context, log *slog.Logger, standard string) (net.Listener, error) {
	if c.Addr == off {
		return nil, nil
	}
	listener, err := net.Listen("tcp", cmp.Or(c.Addr, standard))
	if err != nil && c.Addr == "" {
		log.WarnContext(ctx, "the default address is in use, so the service has no HTTP server; set another address with --addr", "error", err)
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("%w: choose another address with --addr, or off", err)
	}
	return listener, nil
}
