package sqsbroker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/aws/aws-lambda-go/events"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/transport/consume"
)

// Lambda handles the SQS events of an AWS Lambda function. Pass its Handle method to lambda.Start.
// It sends no requests to SQS. It is safe for concurrent use.
type Lambda struct {
	// Handler handles each message. Create it with inbox.Inbox.Handler, so that each effect happens
	// once. Required.
	Handler inbox.Handler
	// ReportBatchItemFailures states that the function's event source mapping has the setting of
	// this name. AWS then redelivers only the records that Handle returns. Without the setting it
	// would delete them. So by default a failure is an error, and AWS redelivers the whole batch.
	ReportBatchItemFailures bool
	// Envelope unwraps SNS envelopes; see ConsumerConfig.Envelope. The default is false.
	Envelope bool
	// EventBridge unwraps EventBridge events; see ConsumerConfig.EventBridge. The default is false.
	EventBridge bool
	// Logger logs each message that fails. The default is slog.Default().
	Logger *slog.Logger
}

// lambdaReserve is the time that Handle keeps for its answer. It keeps at most a tenth of the
// function's time.
const lambdaReserve = 500 * time.Millisecond

// Handle calls the Handler for each record in turn. It returns the records that must be
// redelivered: those that cannot be decoded, and those whose Handler fails or panics. On a FIFO
// queue it stops at the first such record, and returns it and all after it. Each failure counts as
// a delivery, whatever the class of its error.
//
// The Handler's context ends up to half a second before the function's deadline. Handle then also
// returns the records that it has not begun.
//
// Unless ReportBatchItemFailures is set, Handle returns an error along with any such record.
// It returns an error, and handles nothing, if Handler is nil or the event is not from SQS.
func (l Lambda) Handle(ctx context.Context, event events.SQSEvent) (events.SQSEventResponse, error) {
	answer := events.SQSEventResponse{BatchItemFailures: []events.SQSBatchItemFailure{}}
	if l.Handler == nil {
		return answer, errors.New("sqsbroker: Lambda.Handler is nil")
	}
	queue, err := queueOfEvent(event)
	if err != nil {
		return answer, fmt.Errorf("sqsbroker: the event is not from SQS: %w", err)
	}
	if deadline, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, deadline.Add(-min(lambdaReserve, time.Until(deadline)/10)))
		defer cancel()
	}
	log := consume.NewLog(ctx, cmp.Or(l.Logger, slog.Default()), "queue", queue.name)
	decoder := &Consumer{cfg: ConsumerConfig{Envelope: l.Envelope, EventBridge: l.EventBridge}, queue: queue}
	for _, record := range event.Records {
		blocked := queue.fifo() && len(answer.BatchItemFailures) > 0
		if blocked || !l.handleRecord(ctx, log, decoder, record) {
			answer.BatchItemFailures = append(answer.BatchItemFailures, events.SQSBatchItemFailure{ItemIdentifier: record.MessageId})
		}
	}
	if failed := len(answer.BatchItemFailures); failed > 0 && !l.ReportBatchItemFailures {
		return answer, fmt.Errorf("sqsbroker: %d of %d messages from queue %s were not handled, so the whole batch is redelivered; the log has the reasons. "+
			"To repeat only those, first enable ReportBatchItemFailures in the event source mapping, and then set ReportBatchItemFailures: true in sqsbroker.Lambda",
			failed, len(event.Records), queue.name)
	}
	return answer, nil
}

// queueOfEvent returns the event's queue. All records of an event are from the same queue.
func queueOfEvent(event events.SQSEvent) (queueRef, error) {
	if len(event.Records) == 0 {
		return queueRef{}, errors.New("it has no records")
	}
	for i, record := range event.Records {
		if record.MessageId == "" || record.EventSourceARN == "" {
			return queueRef{}, fmt.Errorf("record %d lacks messageId or eventSourceARN", i)
		}
	}
	return parseQueue(event.Records[0].EventSourceARN)
}

func (l Lambda) handleRecord(ctx context.Context, log consume.Log, decoder *Consumer, record events.SQSMessage) (done bool) {
	if ctx.Err() != nil {
		log.Warn("the function has no time left; the message is redelivered", "sqs_id", record.MessageId,
			"fix", "raise the function's timeout, or lower its batch size")
		return false
	}
	in := asReceived(record)
	if err := decoder.checkEnvelopes(in); err != nil {
		logUnopened(log, in, err)
		return false
	}
	m, err := decoder.decode(in)
	if err != nil {
		log.Error("message cannot be decoded; it is redelivered", "sqs_id", record.MessageId, "error", err,
			"fix", "check the format that its producer sends")
		return false
	}
	if err := inbox.Recover(l.Handler)(ctx, m); err != nil {
		log.Failure("handler failed; the message is redelivered", m, err, "sqs_id", record.MessageId)
		return false
	}
	return true
}

// asReceived returns a record in the form in which ReceiveMessage returns a message.
func asReceived(record events.SQSMessage) *types.Message {
	in := &types.Message{
		MessageId: &record.MessageId, Body: &record.Body, Attributes: record.Attributes,
		MessageAttributes: make(map[string]types.MessageAttributeValue, len(record.MessageAttributes)),
	}
	if record.Md5OfBody != "" {
		in.MD5OfBody = &record.Md5OfBody
	}
	for name, a := range record.MessageAttributes {
		in.MessageAttributes[name] = types.MessageAttributeValue{DataType: &a.DataType, StringValue: a.StringValue, BinaryValue: a.BinaryValue}
	}
	return in
}
