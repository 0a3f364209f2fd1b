package sqsbroker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/transport/awsmsg"
	"github.com/postrider/postrider/internal/transport/consume"
	"github.com/postrider/postrider/outbox"
)

// ConsumerConfig configures a Consumer.
type ConsumerConfig struct {
	// Client is the caller's client. Required. If its HTTP client has a timeout, that must be
	// longer than WaitTime.
	Client *sqs.Client
	// Queue is the name, URL or ARN of the queue. Required.
	Queue string
	// Envelope means that the queue is subscribed to an SNS topic without raw message delivery.
	// Then the body is SNS's JSON envelope that contains the payload and the attributes. A message
	// with another body is used as it is, so other programs can also send to the queue directly.
	//
	// Without this option, a message in an envelope fails, and the handler is not called. The
	// Consumer does not open envelopes unasked, since anybody who can choose a payload could forge
	// one. If a message has its own attribute postrider-id, it was delivered raw, and the Consumer
	// uses it as it is. So you can switch raw delivery on while messages wait.
	Envelope bool
	// EventBridge means that an EventBridge rule sends its events to the queue, unchanged. The
	// Consumer extracts the message from each event; see package eventbridgebroker. If another
	// program sent the event, its id is the message's id, and its detail the payload. A message
	// with the attribute postrider-id is used as it is. Without this option, an event from
	// eventbridgebroker fails, and the handler is not called.
	EventBridge bool
	// Handlers is the maximum number of messages that are handled concurrently. The consumer
	// receives no more than that. The default is 20.
	Handlers int
	// Pollers is the maximum number of concurrent receive requests. The default is one for every
	// ten handlers.
	Pollers int
	// WaitTime is how long SQS waits for messages before it answers a request, in whole
	// seconds. The maximum and the default are 20 seconds.
	WaitTime time.Duration
	// VisibilityTimeout is how long SQS hides a message after it was received or extended, in
	// whole seconds. While the handler runs, the consumer extends it every third of this time,
	// so the timeout matters only after a crash. SQS hides a message for at most 12 hours in
	// all. The default is 30 seconds, the maximum 12 hours.
	VisibilityTimeout time.Duration
	// RetryInitial is the delay after a handler's first failure, in whole seconds, rounded up. Each
	// further delay is four times as long, up to RetryMax. A permanent error is outbox.Permanent or
	// a message that cannot be decoded. After one, the delay is always RetryInitial, so that the
	// queue's maxReceiveCount soon moves the message to the dead-letter queue. With a negative
	// RetryInitial, the message is redelivered when its VisibilityTimeout expires. The default of
	// RetryInitial is 1 second. The default of RetryMax is 5 minutes, or RetryInitial if that is
	// longer. If both are set, no delay is longer than RetryMax, not even the first.
	RetryInitial, RetryMax time.Duration
	// DeleteDelay is how long the deletion of a handled message is delayed, to batch it with
	// others. The default is 20 milliseconds.
	DeleteDelay time.Duration
	// StopTimeout is how long a failed deletion is retried during shutdown. If a message is handled
	// later than that, its deletion is tried once. StopTimeout does not limit handlers. The default
	// is 30 seconds.
	StopTimeout time.Duration
	// Logger logs the errors of handlers and of SQS. The default is slog.Default().
	Logger *slog.Logger
}

const (
	maxVisibility = 12 * time.Hour
	// maxHidden is the longest time after the receive for which the consumer keeps a message
	// hidden. SQS counts its 12 hours from the request that received the message, and refuses
	// anything beyond that:
	// https://docs.aws.amazon.com/AWSSimpleQueueService/latest/APIReference/API_ChangeMessageVisibility.html
	maxHidden = maxVisibility - time.Minute
	// requestTimeout limits every request. The time that a request waits for messages comes on
	// top.
	requestTimeout = 10 * time.Second
)

// Consumer receives messages from an SQS queue. It implements inbox.Consumer.
type Consumer struct {
	cfg   ConsumerConfig
	queue queueRef
}

var _ inbox.Consumer = (*Consumer)(nil)

// NewConsumer creates a Consumer. Its error lists all problems in the configuration. NewConsumer
// sends nothing.
func NewConsumer(cfg ConsumerConfig) (*Consumer, error) {
	var check consume.Check
	if cfg.Client == nil {
		check.Report(errors.New("a client is required"))
	}
	queue, err := parseQueue(cfg.Queue)
	check.Report(err)
	cfg.Client = inRegionOf(cfg.Queue, cfg.Client)
	check.Count("handlers", &cfg.Handlers, 20)
	check.Count("pollers", &cfg.Pollers, (cfg.Handlers+maxBatch-1)/maxBatch)
	check.Period("wait time", &cfg.WaitTime, 20*time.Second, time.Second, 20*time.Second)
	check.Period("visibility timeout", &cfg.VisibilityTimeout, 30*time.Second, time.Second, maxVisibility)
	check.Period("retry max", &cfg.RetryMax, min(max(5*time.Minute, cfg.RetryInitial), maxVisibility), time.Second, maxVisibility)
	check.Period("delete delay", &cfg.DeleteDelay, 20*time.Millisecond, time.Microsecond, cfg.VisibilityTimeout)
	check.Period("stop timeout", &cfg.StopTimeout, 30*time.Second, time.Microsecond, maxVisibility)
	cfg.RetryInitial = min(cmp.Or(cfg.RetryInitial, time.Second), cfg.RetryMax)
	for _, whole := range []time.Duration{cfg.WaitTime, cfg.VisibilityTimeout} {
		if whole%time.Second != 0 {
			check.Report(fmt.Errorf("%v: SQS counts in whole seconds", whole))
		}
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.Default())
	if err := check.Err("sqsbroker: consumer"); err != nil {
		return nil, err
	}
	return &Consumer{cfg: cfg, queue: queue}, nil
}

// Endpoint implements outbox.Endpointer.
func (c *Consumer) Endpoint() outbox.Endpoint {
	return outbox.Endpoint{System: "aws_sqs", Destination: c.queue.name}
}

// Consume implements inbox.Consumer. While it cannot reach SQS, or the queue does not exist, it
// logs the error and keeps trying.
//
// If a handler returns an error or panics, or if a message cannot be decoded, the message stays in
// the queue and is redelivered (see RetryInitial). The queue's own redrive policy moves it to the
// dead-letter queue. On FIFO queues, the messages of a group are handled sequentially. If one
// fails, the messages behind it are released unhandled.
//
// A shutdown aborts the receive requests. Messages in a response that was still in transit are
// redelivered after VisibilityTimeout. If some handled messages could not be deleted, the error
// says how many will be redelivered.
func (c *Consumer) Consume(ctx context.Context, handle inbox.Handler) error {
	log := consume.NewLog(ctx, c.cfg.Logger, "queue", c.queue.name)
	url, ok := c.lookUp(ctx, log)
	if !ok {
		return nil
	}
	return newSession(ctx, c, log, url, handle).run(ctx)
}

func (c *Consumer) lookUp(ctx context.Context, log consume.Log) (string, bool) {
	trouble := consume.TroubleLog{Log: log, Fails: "cannot look up the queue; trying again", Works: "the queue is found"}
	for wait := new(backoff.Backoff); ; {
		limited, cancel := context.WithTimeout(ctx, requestTimeout)
		url, err := c.queue.lookUp(limited, c.cfg.Client)
		cancel()
		if err == nil {
			trouble.Worked()
			return url, true
		}
		if ctx.Err() != nil {
			return "", false
		}
		trouble.Failed(err)
		if !wait.Sleep(ctx) {
			return "", false
		}
	}
}

// receive asks for at most n messages and waits for them.
func (c *Consumer) receive(ctx context.Context, url string, n int, wait time.Duration) ([]types.Message, error) {
	ctx, cancel := context.WithTimeout(ctx, wait+requestTimeout)
	defer cancel()
	out, err := c.cfg.Client.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{
		QueueUrl:              aws.String(url),
		MaxNumberOfMessages:   int32(n),
		WaitTimeSeconds:       seconds(wait),
		VisibilityTimeout:     seconds(c.cfg.VisibilityTimeout),
		MessageAttributeNames: []string{"All"},
		MessageSystemAttributeNames: []types.MessageSystemAttributeName{
			types.MessageSystemAttributeNameApproximateReceiveCount,
			types.MessageSystemAttributeNameMessageGroupId,
		},
	}, callOptions)
	if err != nil {
		return nil, awsmsg.Classify(ctx, fmt.Errorf("sqsbroker: receive from queue %q: %w", c.queue.name, err))
	}
	return out.Messages, nil
}

// seconds converts d to seconds. It rounds up, so a short time never becomes 0.
func seconds(d time.Duration) int32 { return int32((d + time.Second - 1) / time.Second) }

// retryDelay returns the pause before a message comes again, after it was received count times.
func (c *Consumer) retryDelay(count int, permanent bool) time.Duration {
	if permanent {
		return c.cfg.RetryInitial
	}
	return consume.Retry{Initial: c.cfg.RetryInitial, Max: c.cfg.RetryMax}.Delay(count)
}
