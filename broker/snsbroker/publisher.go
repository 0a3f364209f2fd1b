package snsbroker

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/arn"
	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sns/types"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/aws/smithy-go"

	"github.com/postrider/postrider/internal/transport/awsmsg"
	"github.com/postrider/postrider/outbox"
)

// These are the limits of SNS.
const (
	// DefaultMaxBytes is the limit for one message, and for all messages of one request together,
	// if the topic has no attribute MaximumMessageSize. MaxMessageBytes is the largest value of
	// that attribute. Both are in bytes. The size includes the body, and the name, type and value
	// of every attribute.
	// https://docs.aws.amazon.com/sns/latest/api/API_PublishBatch.html
	// https://docs.aws.amazon.com/sns/latest/dg/large-message-payloads.html
	DefaultMaxBytes = 256 << 10
	MaxMessageBytes = 1 << 20
)

// Encoding selects how a payload is encoded in the SNS message.
type Encoding = awsmsg.Encoding

const (
	Raw    = awsmsg.Raw    // the payload is the message
	Base64 = awsmsg.Base64 // the message is the payload in standard base64; for payloads that are not text
)

// PublisherConfig configures a Publisher.
type PublisherConfig struct {
	// Client is the caller's client. Required.
	Client *sns.Client
	// Topic is the name or ARN of the topic. Required. {topic}, {key} and {type} are replaced by
	// the message's values. If Topic contains one of them and the topic does not exist, the message
	// fails permanently. Otherwise a missing topic affects all messages: their errors have the
	// class outbox.ClassUnavailable, and an alarm is raised.
	Topic string
	// STS is the caller's client for STS. It is required if Topic is a name. The first Publish
	// uses it to find the account of the topic.
	STS *sts.Client
	// Encoding is the encoding of payloads. The default is Raw.
	Encoding Encoding
	// Concurrency is the maximum number of requests that one Publish call sends concurrently. The
	// default is 4.
	Concurrency int
	// MaxBytes is the topic's MaximumMessageSize, in bytes. It limits messages and requests. It
	// may be at most MaxMessageBytes. By default, a request with several messages has at most
	// DefaultMaxBytes. A larger message is sent alone, and fails permanently if the topic does
	// not accept it.
	MaxBytes int
	// TenantHeader is the name of a message header, matched case-insensitively. On a standard topic
	// its value becomes the message group, for SQS fair queues. A value that AWS would refuse is
	// replaced by its SHA-256. Messages without the header share one group. FIFO topics ignore it.
	// The default is no group.
	TenantHeader string
}

// Publisher sends messages to SNS. It implements outbox.Publisher.
type Publisher struct{ sender awsmsg.Sender }

var (
	_ outbox.Publisher = (*Publisher)(nil)
	_ outbox.Resolver  = (*Publisher)(nil)
)

// NewPublisher creates a Publisher. Its error lists all problems in the configuration. NewPublisher
// sends nothing.
func NewPublisher(cfg PublisherConfig) (*Publisher, error) {
	var errs [6]error
	t := &topics{client: cfg.Client, account: account{sts: cfg.STS}}
	if cfg.Client == nil {
		errs[0] = errors.New("a client is required")
	} else {
		t.region = cfg.Client.Options().Region
	}
	s := awsmsg.Sender{Package: "snsbroker", Service: "SNS", Kind: "topic", TenantHeader: cfg.TenantHeader, Broker: t}
	s.Template, errs[1] = awsmsg.NewTemplate(s.Kind, cfg.Topic, checkTopic)
	if errs[1] == nil && cfg.STS == nil && !isARN(cfg.Topic) {
		errs[2] = fmt.Errorf("topic %q is a name: give its ARN, or a client of STS that finds the account", cfg.Topic)
	}
	s.Encoding, errs[3] = awsmsg.CheckEncoding(cfg.Encoding)
	s.Concurrency, errs[4] = awsmsg.CheckConcurrency(cfg.Concurrency)
	switch {
	case cfg.MaxBytes < 0 || cfg.MaxBytes > MaxMessageBytes:
		errs[5] = fmt.Errorf("at most %d bytes: SNS accepts 1 to %d", cfg.MaxBytes, MaxMessageBytes)
	case cfg.MaxBytes == 0:
		s.MessageBytes, s.RequestBytes = MaxMessageBytes, DefaultMaxBytes
	default:
		s.MessageBytes, s.RequestBytes = cfg.MaxBytes, cfg.MaxBytes
	}
	if err := errors.Join(errs[:]...); err != nil {
		return nil, fmt.Errorf("snsbroker: publisher: %w", err)
	}
	return &Publisher{sender: s}, nil
}

// Publish implements outbox.Publisher. Each message has its own result, so one refused message does
// not affect the others. If SNS refuses a whole request because of its content, Publish resends
// each of its messages individually. A result without an error means that SNS has stored the
// message. SNS then delivers it to the subscriptions, which have their own dead-letter queues.
//
// On FIFO topics, messages of one call with the same key are sent in order, each after the
// acknowledgement of the previous one. If one of them must be retried, the later ones are not sent,
// and get errors of the same class. A permanent failure does not stop the later ones.
func (p *Publisher) Publish(ctx context.Context, msgs []outbox.Message) []outbox.Result {
	return p.sender.Publish(ctx, msgs)
}

// Destination implements outbox.Resolver. It returns the message's topic, or an empty string if
// all messages go to one topic.
func (p *Publisher) Destination(m *outbox.Message) string { return p.sender.Template.Destination(m) }

// Endpoint implements outbox.Endpointer.
func (p *Publisher) Endpoint() outbox.Endpoint {
	return outbox.Endpoint{System: "aws.sns", Destination: p.sender.Template.String()}
}

// RouteTo returns the destination's URL without secrets, which is the default of relay.Route.To.
// Applications do not need it.
func (p *Publisher) RouteTo() string { return "sns://" + p.sender.Template.String() }

var _ outbox.Checker = (*Publisher)(nil)

// Check implements outbox.Checker. It checks that the topic exists. It warns if the topic has
// no subscription, since SNS then drops messages. It needs the permission
// sns:GetTopicAttributes.
func (p *Publisher) Check(ctx context.Context) (outbox.Checked, error) { return p.sender.Check(ctx) }

// topics sends messages to topics. It implements awsmsg.Broker.
type topics struct {
	account
	client *sns.Client
}

// Send implements awsmsg.Broker.
func (t *topics) Send(ctx context.Context, topic string, entries []awsmsg.Entry) (awsmsg.Answer, error) {
	in := &sns.PublishBatchInput{TopicArn: aws.String(topic), PublishBatchRequestEntries: make([]types.PublishBatchRequestEntry, len(entries))}
	for i, e := range entries {
		entry := &in.PublishBatchRequestEntries[i]
		entry.Id, entry.Message = awsmsg.EntryID(i), aws.String(e.Body)
		entry.MessageAttributes = make(map[string]types.MessageAttributeValue, len(e.Attrs))
		for name, a := range e.Attrs {
			entry.MessageAttributes[name] = attributeValue(a)
		}
		if e.GroupID != "" {
			entry.MessageGroupId = aws.String(e.GroupID)
		}
		if e.DeduplicationID != "" {
			entry.MessageDeduplicationId = aws.String(e.DeduplicationID)
		}
	}
	out, err := t.client.PublishBatch(ctx, in, optionsFor(topic))
	if err != nil {
		return awsmsg.Answer{}, markMissingTopic(err)
	}
	var answer awsmsg.Answer
	for _, ok := range out.Successful {
		answer.Sent = append(answer.Sent, awsmsg.Sent{ID: ok.Id, BrokerID: aws.ToString(ok.MessageId)})
	}
	for _, failed := range out.Failed {
		answer.Failed = append(answer.Failed, awsmsg.Failed{ID: failed.Id, Err: &awsmsg.EntryError{
			Code: aws.ToString(failed.Code), Message: aws.ToString(failed.Message), SenderFault: failed.SenderFault,
		}})
	}
	return answer, nil
}

// Look implements awsmsg.Broker.
func (t *topics) Look(ctx context.Context, topic string) (found outbox.Checked, err error) {
	address, err := t.Resolve(ctx, topic)
	if err != nil {
		return found, err
	}
	out, err := t.client.GetTopicAttributes(ctx, &sns.GetTopicAttributesInput{TopicArn: &address}, optionsFor(address), func(o *sns.Options) { o.Retryer = aws.NopRetryer{} })
	if awsmsg.IsDenied(err) {
		found.Unknown = "whether the topic exists and has a subscription: " + err.Error()
		return found, nil
	}
	if err != nil {
		return found, awsmsg.Classify(ctx, fmt.Errorf("snsbroker: check topic %q: %w", topic, markMissingTopic(err)))
	}
	if out.Attributes["SubscriptionsConfirmed"] == "0" {
		found.Warnings = []outbox.Warning{{
			Problem: fmt.Sprintf("messages are dropped while topic %q has no subscription that is confirmed", topic),
			Mend:    "aws sns subscribe --topic-arn " + address + " --protocol sqs --notification-endpoint QUEUE-ARN --attributes RawMessageDelivery=true",
		}}
	}
	return found, nil
}

// optionsFor returns the options for calls about the topic with this ARN.
func optionsFor(topic string) func(*sns.Options) {
	return func(o *sns.Options) {
		o.HTTPClient = awsmsg.WrapHTTPClient(o.HTTPClient)
		if a, err := arn.Parse(topic); err == nil {
			o.Region = a.Region // only this region knows the topic
		}
	}
}

// markMissingTopic marks the error of a missing topic. If the topic belongs to another region or
// partition, SNS reports an invalid parameter, and only the text says which parameter.
func markMissingTopic(err error) error {
	api, ok := errors.AsType[smithy.APIError](err)
	if ok && api.ErrorCode() == "InvalidParameter" && strings.Contains(api.ErrorMessage(), "TopicArn") {
		return awsmsg.Missing(err)
	}
	return err
}

func attributeValue(a awsmsg.Attribute) types.MessageAttributeValue {
	v := types.MessageAttributeValue{DataType: aws.String(a.DataType())}
	if a.Binary {
		v.BinaryValue = []byte(a.Value)
	} else {
		v.StringValue = aws.String(a.Value)
	}
	return v
}
