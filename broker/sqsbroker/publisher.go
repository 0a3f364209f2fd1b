package sqsbroker

import (
	"context"
	"errors"
	"fmt"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/postrider/postrider/internal/transport/awsmsg"
	"github.com/postrider/postrider/outbox"
)

// These are the limits of SQS.
const (
	// MaxMessageBytes is the limit for one message, in bytes. The size includes the body, and the
	// name, type and value of every attribute. maxBatchBytes is the limit for all messages of one
	// request together. Both are 1 MiB since August 2025:
	// https://docs.aws.amazon.com/AWSSimpleQueueService/latest/APIReference/API_SendMessageBatch.html
	// https://aws.amazon.com/blogs/compute/more-room-to-build-serverless-services-now-support-payloads-up-to-1-mb
	MaxMessageBytes = 1 << 20
	maxBatchBytes   = 1 << 20

	// maxBatch is the maximum number of messages in one request. maxAttributes is the maximum
	// number of attributes of one message.
	maxBatch      = awsmsg.MaxBatch
	maxAttributes = awsmsg.MaxAttributes
)

// Encoding selects how a payload is encoded in the message body.
type Encoding = awsmsg.Encoding

const (
	Raw    = awsmsg.Raw    // the payload is the body
	Base64 = awsmsg.Base64 // the body is the payload in standard base64; for payloads that are not text
)

// PublisherConfig configures a Publisher.
type PublisherConfig struct {
	// Client is the caller's client. Required. If the queue's ARN names another region, the
	// Publisher uses that region.
	Client *sqs.Client
	// Queue is the name, URL or ARN of the queue. Required. {topic}, {key} and {type} are replaced
	// by the message's values. If Queue contains one of them and the queue does not exist, the
	// message fails permanently. Otherwise a missing queue affects all messages: their errors have
	// the class outbox.ClassUnavailable, and an alarm is raised.
	Queue string
	// Encoding is the encoding of payloads. The default is Raw.
	Encoding Encoding
	// Concurrency is the maximum number of requests that one Publish call sends concurrently. The
	// default is 4.
	Concurrency int
	// MaxBytes replaces the limits of a message and of a request for endpoints or regions with lower
	// limits. By default those constants apply.
	MaxBytes int
	// TenantHeader is the name of a message header, matched case-insensitively. On a standard queue
	// its value becomes the message group, for SQS fair queues. A value that AWS would refuse is
	// replaced by its SHA-256. Messages without the header share one group. FIFO queues ignore it.
	// The default is no group.
	TenantHeader string
}

// Publisher sends messages to SQS. It implements outbox.Publisher.
type Publisher struct{ sender awsmsg.Sender }

var (
	_ outbox.Publisher = (*Publisher)(nil)
	_ outbox.Resolver  = (*Publisher)(nil)
)

// NewPublisher creates a Publisher. Its error lists all problems in the configuration. NewPublisher
// sends nothing: the first Publish looks up the queue.
func NewPublisher(cfg PublisherConfig) (*Publisher, error) {
	var errs [5]error
	if cfg.Client == nil {
		errs[0] = errors.New("a client is required")
	}
	s := awsmsg.Sender{Package: "sqsbroker", Service: "SQS", Kind: "queue", TenantHeader: cfg.TenantHeader, Broker: newQueues(inRegionOf(cfg.Queue, cfg.Client))}
	s.Template, errs[1] = awsmsg.NewTemplate(s.Kind, cfg.Queue, checkQueue)
	s.Encoding, errs[2] = awsmsg.CheckEncoding(cfg.Encoding)
	s.Concurrency, errs[3] = awsmsg.CheckConcurrency(cfg.Concurrency)
	switch {
	case cfg.MaxBytes < 0 || cfg.MaxBytes > maxBatchBytes:
		errs[4] = fmt.Errorf("at most %d bytes: SQS accepts 1 to %d", cfg.MaxBytes, maxBatchBytes)
	case cfg.MaxBytes == 0:
		cfg.MaxBytes = maxBatchBytes
	}
	s.MessageBytes, s.RequestBytes = cfg.MaxBytes, cfg.MaxBytes
	if err := errors.Join(errs[:]...); err != nil {
		return nil, fmt.Errorf("sqsbroker: publisher: %w", err)
	}
	return &Publisher{sender: s}, nil
}

// Publish implements outbox.Publisher. Each message has its own result, so one refused message does
// not affect the others. If SQS refuses a whole request because of its content, Publish resends
// each of its messages individually.
//
// On FIFO queues, messages of one call with the same key are sent in order, each after the
// acknowledgement of the previous one. If one of them must be retried, the later ones are not sent,
// and get errors of the same class. A permanent failure does not stop the later ones.
func (p *Publisher) Publish(ctx context.Context, msgs []outbox.Message) []outbox.Result {
	return p.sender.Publish(ctx, msgs)
}

// Destination implements outbox.Resolver. It returns the message's queue, or an empty string if
// all messages go to one queue.
func (p *Publisher) Destination(m *outbox.Message) string { return p.sender.Template.Destination(m) }

// Endpoint implements outbox.Endpointer.
func (p *Publisher) Endpoint() outbox.Endpoint {
	return outbox.Endpoint{System: "aws_sqs", Destination: p.sender.Template.String()}
}

// RouteTo returns the destination's URL without secrets, which is the default of relay.Route.To.
// Applications do not need it.
func (p *Publisher) RouteTo() string { return "sqs://" + p.sender.Template.String() }

var _ outbox.Checker = (*Publisher)(nil)

// Check implements outbox.Checker. It checks that the queue exists.
func (p *Publisher) Check(ctx context.Context) (outbox.Checked, error) { return p.sender.Check(ctx) }

// Send implements awsmsg.Broker.
func (q *queues) Send(ctx context.Context, url string, entries []awsmsg.Entry) (awsmsg.Answer, error) {
	in := &sqs.SendMessageBatchInput{QueueUrl: aws.String(url), Entries: make([]types.SendMessageBatchRequestEntry, len(entries))}
	sent := make(map[string]string, len(entries)) // bodies by entry id
	for i, e := range entries {
		id := awsmsg.EntryID(i)
		sent[*id] = e.Body
		in.Entries[i] = types.SendMessageBatchRequestEntry{
			Id: id, MessageBody: aws.String(e.Body), MessageAttributes: make(map[string]types.MessageAttributeValue, len(e.Attrs)),
		}
		for name, a := range e.Attrs {
			in.Entries[i].MessageAttributes[name] = attributeValue(a)
		}
		if e.GroupID != "" {
			in.Entries[i].MessageGroupId = aws.String(e.GroupID)
		}
		if e.DeduplicationID != "" {
			in.Entries[i].MessageDeduplicationId = aws.String(e.DeduplicationID)
		}
	}
	out, err := q.client.SendMessageBatch(ctx, in, callOptions)
	if err != nil {
		return awsmsg.Answer{}, err
	}
	var answer awsmsg.Answer
	for _, ok := range out.Successful {
		s := awsmsg.Sent{ID: ok.Id, BrokerID: aws.ToString(ok.MessageId)}
		if body, known := sent[aws.ToString(ok.Id)]; known && !sameBody(body, ok.MD5OfMessageBody) {
			s.Err = fmt.Errorf("the MD5 %s does not match the body that was sent", *ok.MD5OfMessageBody)
		}
		answer.Sent = append(answer.Sent, s)
	}
	for _, failed := range out.Failed {
		answer.Failed = append(answer.Failed, awsmsg.Failed{ID: failed.Id, Err: entryError(failed)})
	}
	return answer, nil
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

func entryError(f types.BatchResultErrorEntry) *awsmsg.EntryError {
	return &awsmsg.EntryError{Code: aws.ToString(f.Code), Message: aws.ToString(f.Message), SenderFault: f.SenderFault}
}

// Look implements awsmsg.Broker.
func (q *queues) Look(ctx context.Context, queue string) (found outbox.Checked, err error) {
	ref, err := parseQueue(queue)
	if err != nil {
		return found, outbox.Refused(err)
	}
	given := ref.url != ""
	ref.url = "" // otherwise lookUp would not ask SQS
	once := sqs.New(q.client.Options(), func(o *sqs.Options) { o.Retryer = aws.NopRetryer{} })
	if _, err = ref.lookUp(ctx, once); given && awsmsg.IsDenied(err) { // with the URL, publishing works without the permission to look it up
		return outbox.Checked{Unknown: "whether the queue exists, because only this check needs the permission sqs:GetQueueUrl: " + err.Error()}, nil
	}
	return found, err
}
