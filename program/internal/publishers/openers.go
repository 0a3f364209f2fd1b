package publishers

import (
	"context"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9/logging"

	"github.com/postrider/postrider/broker/eventbridgebroker"
	"github.com/postrider/postrider/broker/kafkabroker"
	_ "github.com/postrider/postrider/broker/kafkabroker/mskiam" // for sasl=aws-msk-iam
	"github.com/postrider/postrider/broker/natsbroker"
	"github.com/postrider/postrider/broker/pubsubbroker"
	"github.com/postrider/postrider/broker/rabbitbroker"
	"github.com/postrider/postrider/broker/redisbroker"
	"github.com/postrider/postrider/broker/snsbroker"
	"github.com/postrider/postrider/broker/sqsbroker"
	"github.com/postrider/postrider/broker/webhookbroker"
	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/transport/scheme"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program/internal/prove/target"
)

// Opener is what the program can do with one broker. If the broker is a service of AWS, the Set has
// its clients before a function is called.
type Opener struct {
	// Scheme is the first scheme of the broker's row in scheme.All.
	Scheme string
	// Open creates a route's publisher, and sends nothing. end closes it, and may be nil.
	Open func(*Set, *config.Route) (_ outbox.Publisher, end func() error, _ error)

	// DeadLetters is for postrider dlq. Like the following fields, it may be nil.
	DeadLetters func(*Set, config.Destination) (_ inbox.DeadLetters, end func() error, _ error)
	// Retention is for postrider doctor: how long a queue and its dead-letter queue keep messages.
	Retention func(context.Context, *Set, config.Destination) (messages, deadLetters time.Duration, _ error)
	// Target creates the destination of a run of postrider prove.
	Target createTarget
}

type createTarget func(_ context.Context, _ *Set, to config.Destination, name string) (*target.Target, error)

var openers = []Opener{
	{
		Scheme: "sqs",
		Open: func(p *Set, r *config.Route) (outbox.Publisher, func() error, error) {
			publisher, err := sqsbroker.NewPublisher(sqsbroker.PublisherConfig{Client: p.sqs, Queue: r.To.Name, Encoding: sqsbroker.Encoding(r.Encoding), TenantHeader: groupHeader(r)})
			return publisher, nil, err
		},
		DeadLetters: func(p *Set, d config.Destination) (inbox.DeadLetters, func() error, error) {
			letters, err := sqsbroker.NewDeadLetters(sqsbroker.DeadLettersConfig{Client: p.sqs, Queue: d.Name})
			return letters, nil, err
		},
		Retention: func(ctx context.Context, p *Set, d config.Destination) (messages, deadLetters time.Duration, err error) {
			if messages, err = sqsbroker.QueueRetention(ctx, p.sqs, d.Name); err == nil {
				deadLetters, err = sqsbroker.DeadLetterRetention(ctx, p.sqs, d.Name)
			}
			return messages, deadLetters, err
		},
		Target: func(ctx context.Context, p *Set, _ config.Destination, name string) (*target.Target, error) {
			return target.CreateSQS(ctx, p.sqs, name)
		},
	},
	{
		Scheme: "sns",
		Open: func(p *Set, r *config.Route) (outbox.Publisher, func() error, error) {
			publisher, err := snsbroker.NewPublisher(snsbroker.PublisherConfig{Client: p.sns, STS: p.sts, Topic: r.To.Name, Encoding: snsbroker.Encoding(r.Encoding), TenantHeader: groupHeader(r)})
			return publisher, nil, err
		},
	},
	{Scheme: "kafka", Open: byURL(kafkabroker.OpenPublisher), Target: targetByURL(target.CreateKafka)},
	{Scheme: "nats", Open: byURL(natsbroker.OpenPublisher), Target: targetByURL(target.CreateNATS)},
	{
		Scheme: "amqp", Open: byURL(rabbitbroker.OpenPublisher), Target: targetByURL(target.CreateRabbit),
		DeadLetters: func(_ *Set, d config.Destination) (inbox.DeadLetters, func() error, error) {
			letters, err := rabbitbroker.OpenDeadLetters(d.URL())
			return letters, nil, err
		},
	},
	{
		Scheme: "redis", Open: byURL(redisbroker.OpenPublisher), Target: targetByURL(target.CreateRedis),
		DeadLetters: func(_ *Set, d config.Destination) (inbox.DeadLetters, func() error, error) {
			return redisbroker.OpenDeadLetters(d.URL())
		},
	},
	{
		Scheme: "eventbridge",
		Open: func(p *Set, r *config.Route) (outbox.Publisher, func() error, error) {
			cfg, err := eventbridgebroker.ParseURL(r.To.URL())
			if err != nil {
				return nil, nil, err
			}
			cfg.Client, cfg.Encoding = p.events, eventbridgebroker.Encoding(r.Encoding)
			publisher, err := eventbridgebroker.NewPublisher(cfg)
			return publisher, nil, err
		},
	},
	{Scheme: "pubsub", Open: byURL(pubsubbroker.OpenPublisher)},
	{
		Scheme: "https", Open: byURL(OpenWebhook),
		Target: func(_ context.Context, _ *Set, to config.Destination, _ string) (*target.Target, error) {
			return nil, fmt.Errorf("cannot create a destination for %s://", to.Scheme)
		},
	},
	{
		Scheme: scheme.Stdout,
		Open:   func(p *Set, _ *config.Route) (outbox.Publisher, func() error, error) { return p.printer, nil, nil },
	},
}

// LetterForms lists the brokers whose dead letters postrider dlq can handle.
const LetterForms = "dead letters can be in sqs://QUEUE, amqp://HOST/VHOST?queue=QUEUE or redis://HOST/DB?stream=STREAM; " +
	"for the other brokers see docs/brokers/kafka.md, docs/brokers/nats.md and docs/brokers/pubsub.md"

// TargetForms lists the brokers that postrider prove can use.
const TargetForms = "sqs:, kafka://, nats://, amqp:// or redis://"

// OpenWebhook is also for postrider webhook test, which has no route.
var OpenWebhook = webhookbroker.OpenPublisher

// Quiet silences the brokers' clients in the whole process. go-redis writes to standard error what
// its errors already say.
func Quiet() { logging.Disable() }

// groupHeader returns the header that becomes the message group of a fair queue, if any.
func groupHeader(r *config.Route) string {
	if r.FairQueue {
		return r.TenantHeader
	}
	return ""
}

// byURL is the Open of a broker whose URL has all settings.
func byURL[P outbox.Publisher](open func(url string) (P, func() error, error)) func(*Set, *config.Route) (outbox.Publisher, func() error, error) {
	return func(_ *Set, r *config.Route) (outbox.Publisher, func() error, error) { return open(r.To.URL()) }
}

func targetByURL(create target.Create) createTarget {
	return func(ctx context.Context, _ *Set, to config.Destination, name string) (*target.Target, error) {
		return create(ctx, to.URL(), name)
	}
}
