package eventbridgebroker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/eventbridge"
	"github.com/aws/aws-sdk-go-v2/service/eventbridge/types"

	"github.com/postrider/postrider/internal/transport/awsmsg"
	"github.com/postrider/postrider/outbox"
)

// These are the limits of EventBridge:
// https://docs.aws.amazon.com/eventbridge/latest/APIReference/API_PutEvents.html
// https://docs.aws.amazon.com/eventbridge/latest/userguide/eb-putevents.html#eb-putevent-size
const (
	// MaxEventBytes is the limit for one event. The size includes its source, detail type, detail
	// and time. The bus accepts almost 200 bytes more, but drops such an event on its way to a
	// queue, because its envelope no longer fits.
	MaxEventBytes = maxQueueBytes - envelopeBytes + timeBytes
	// maxRequestBytes is the limit for several events. A request must have "less than 1 MB". This
	// number is below both meanings of that. A larger event is sent alone, and EventBridge decides.
	maxRequestBytes = 999_999

	timeBytes     = 14
	maxDetailType = 128 // characters
	maxSource     = 256 // characters
)

// A target gets the whole event as JSON, which is larger than what counts for MaxEventBytes:
// https://docs.aws.amazon.com/eventbridge/latest/userguide/calculate-putevents-entry-size.html
const (
	// envelopeBytes is the size of an event without source, detail type and detail, in a region
	// with a long name.
	envelopeBytes = len(`{"version":"0","id":"00000000-0000-0000-0000-000000000000","detail-type":"","source":"","account":"000000000000",` +
		`"time":"2006-01-02T15:04:05Z","region":"ap-southeast-1","resources":[],"detail":}`)
	// maxQueueBytes is the limit for a message of SQS.
	maxQueueBytes = 1 << 20
)

// defaultSource is the source of events if the configuration names none.
const defaultSource = "postrider"

// Encoding selects how a payload is encoded in an event's detail.
type Encoding = awsmsg.Encoding

const (
	Raw    = awsmsg.Raw    // JSON is in data, all else in data_base64
	Base64 = awsmsg.Base64 // every payload is in data_base64, and arrives byte for byte
)

// PublisherConfig configures a Publisher.
type PublisherConfig struct {
	// Client is the caller's client. Required. If the bus's ARN names another region, the Publisher
	// uses that region.
	Client *eventbridge.Client
	// Bus is the name or ARN of the event bus. Required. {topic}, {key} and {type} are replaced by
	// the message's values. If Bus contains one of them and the bus does not exist, the message
	// fails permanently. Otherwise a missing bus affects all messages: their errors have the class
	// outbox.ClassUnavailable, and an alarm is raised.
	Bus string
	// Source is the source of the events, such as com.example.shop. The default is "postrider".
	Source string
	// Encoding is the encoding of payloads. The default is Raw.
	Encoding Encoding
	// Concurrency is the maximum number of requests that one Publish call sends concurrently. The
	// default is 4.
	Concurrency int
}

// Publisher sends messages to EventBridge. It implements outbox.Publisher.
type Publisher struct{ sender awsmsg.Sender }

var (
	_ outbox.Publisher = (*Publisher)(nil)
	_ outbox.Resolver  = (*Publisher)(nil)
	_ outbox.Checker   = (*Publisher)(nil)
)

// NewPublisher creates a Publisher. Its error lists all problems in the configuration. NewPublisher
// sends nothing.
func NewPublisher(cfg PublisherConfig) (*Publisher, error) {
	var errs [5]error
	if cfg.Client == nil {
		errs[0] = errors.New("a client is required")
	}
	b := &buses{client: cfg.Client, source: cmp.Or(cfg.Source, defaultSource)}
	if strings.HasPrefix(strings.ToLower(b.source), "aws.") || utf8.RuneCountInString(b.source) > maxSource {
		errs[1] = fmt.Errorf("source %.300q: EventBridge accepts up to %d characters that do not begin with \"aws.\"", b.source, maxSource)
	}
	s := awsmsg.Sender{
		Package: "eventbridgebroker", Service: "EventBridge", Kind: "bus", Broker: b,
		MessageBytes: MaxEventBytes, RequestBytes: maxRequestBytes,
	}
	s.Template, errs[2] = awsmsg.NewTemplate(s.Kind, cfg.Bus, checkBus)
	s.Encoding, errs[3] = awsmsg.CheckEncoding(cfg.Encoding)
	s.Concurrency, errs[4] = awsmsg.CheckConcurrency(cfg.Concurrency)
	if err := errors.Join(errs[:]...); err != nil {
		return nil, fmt.Errorf("eventbridgebroker: publisher: %w", err)
	}
	return &Publisher{sender: s}, nil
}

// Publish implements outbox.Publisher. Each message has its own result, so one refused message does
// not affect the others. A result without an error means that the bus has the event. Its rules then
// deliver it, and their targets have their own dead-letter queues.
func (p *Publisher) Publish(ctx context.Context, msgs []outbox.Message) []outbox.Result {
	return p.sender.Publish(ctx, msgs)
}

// Destination implements outbox.Resolver. It returns the message's bus, or an empty string if all
// messages go to one bus.
func (p *Publisher) Destination(m *outbox.Message) string { return p.sender.Template.Destination(m) }

// Check implements outbox.Checker. It checks that the bus exists, and warns if it has no rule, or
// a rule without a target.
func (p *Publisher) Check(ctx context.Context) (outbox.Checked, error) {
	found, err := p.sender.Check(ctx)
	if !awsmsg.IsDenied(err) {
		return found, err
	}
	found.Warnings = []outbox.Warning{{
		Problem: "the relay cannot tell whether the bus exists, and EventBridge drops the events of a missing bus without an error",
		Mend:    "allow events:DescribeEventBus on the bus",
	}}
	return found, nil
}

// Endpoint implements outbox.Endpointer.
func (p *Publisher) Endpoint() outbox.Endpoint {
	return outbox.Endpoint{System: "aws.eventbridge", Destination: p.sender.Template.String()}
}

// RouteTo returns the destination's URL without secrets, which is the default of relay.Route.To.
// Applications do not need it.
func (p *Publisher) RouteTo() string { return "eventbridge://" + p.sender.Template.String() }

// detailType cuts off a type that is too long. The detail has all of it.
func detailType(m *outbox.Message) string {
	return fmt.Sprintf("%.*s", maxDetailType, cmp.Or(m.Type, m.Topic))
}

// Encode implements awsmsg.Encoder. The body is the event's detail.
func (b *buses) Encode(m *outbox.Message, encoding Encoding) (awsmsg.Encoded, error) {
	detail, err := awsmsg.EncodeDetail(m, encoding)
	return awsmsg.Encoded{Body: detail, Size: timeBytes + len(b.source) + len(detailType(m)) + len(detail)}, err
}

// Send implements awsmsg.Broker.
func (b *buses) Send(ctx context.Context, bus string, entries []awsmsg.Entry) (awsmsg.Answer, error) {
	in := &eventbridge.PutEventsInput{Entries: make([]types.PutEventsRequestEntry, len(entries))}
	for i, e := range entries {
		in.Entries[i] = types.PutEventsRequestEntry{EventBusName: &bus, Source: &b.source, DetailType: aws.String(detailType(e.Message)), Detail: &e.Body}
		if !e.Message.CreatedAt.IsZero() {
			in.Entries[i].Time = &e.Message.CreatedAt
		}
	}
	out, err := b.client.PutEvents(ctx, in, optionsFor(bus))
	if err != nil {
		return awsmsg.Answer{}, err
	}
	// Only its position says which entry a result belongs to.
	if len(out.Entries) != len(entries) {
		return awsmsg.Answer{}, fmt.Errorf("the response has %d results for %d events", len(out.Entries), len(entries))
	}
	var answer awsmsg.Answer
	for i, result := range out.Entries {
		if code, id := aws.ToString(result.ErrorCode), aws.ToString(result.EventId); code == "" && id != "" {
			answer.Sent = append(answer.Sent, awsmsg.Sent{ID: awsmsg.EntryID(i), BrokerID: id})
		} else {
			answer.Failed = append(answer.Failed, awsmsg.Failed{ID: awsmsg.EntryID(i), Err: entryError(code, aws.ToString(result.ErrorMessage))})
		}
	}
	return answer, nil
}

// entryError says whose fault an error is, since EventBridge does not:
// https://docs.aws.amazon.com/eventbridge/latest/APIReference/API_PutEventsResultEntry.html
func entryError(code, message string) *awsmsg.EntryError {
	e := &awsmsg.EntryError{Code: cmp.Or(code, "NoEventId"), Message: message}
	switch awsmsg.BareCode(code) {
	case "MalformedDetail": // for example a number that needs more than 64 bits
		e.SenderFault, e.Message = true, message+` Set "encoding: base64" on the route`
	case "AccessDenied", "InvalidAccountId", "InvalidArgument", "NotAuthorizedForSource", "NotAuthorizedForDetailType":
		e.SenderFault = true
	}
	return e
}
