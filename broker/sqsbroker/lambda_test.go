package sqsbroker

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-lambda-go/events"

	"github.com/postrider/postrider/internal/transport/awsmsg"
	"github.com/postrider/postrider/outbox"
)

// lambdaEvent has a record for each word. The word is its body and its id.
func lambdaEvent(queue, words string) (event events.SQSEvent) {
	for word := range strings.FieldsSeq(words) {
		record := events.SQSMessage{MessageId: word, Body: word, EventSourceARN: "arn:aws:sqs:us-east-1:123456789012:" + queue}
		if word == "damaged" {
			record.Md5OfBody = "0"
		}
		event.Records = append(event.Records, record)
	}
	return event
}

func TestLambdaReturnsWhatMustComeAgain(t *testing.T) {
	for _, c := range []struct{ queue, records, handled, returned, logged string }{
		{"q", "a b", "a b", "", ""},
		{"q", "a fails b panics damaged c", "a b c", "fails panics damaged", "panicked"},
		{"q.fifo", "a fails b c", "a", "fails b c", "no stock"},
		{"q.fifo", "damaged a", "", "damaged a", "cannot be decoded"},
		{"q", "a slow b", "a", "slow b", "no time left"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var handled, returned []string
			var logged strings.Builder
			l := Lambda{ReportBatchItemFailures: true, Logger: slog.New(slog.NewTextHandler(&logged, nil)), Handler: func(ctx context.Context, m outbox.Message) error {
				switch string(m.Payload) {
				case "fails":
					return errors.New("no stock")
				case "panics":
					panic("bug")
				case "slow":
					<-ctx.Done()
					return ctx.Err()
				}
				handled = append(handled, string(m.Payload))
				return nil
			}}
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
			defer cancel()
			answer, err := l.Handle(ctx, lambdaEvent(c.queue, c.records))
			if err := errors.Join(err, ctx.Err()); err != nil {
				t.Fatalf("%+v: %v", c, err)
			}
			for _, f := range answer.BatchItemFailures {
				returned = append(returned, f.ItemIdentifier)
			}
			if strings.Join(handled, " ") != c.handled || strings.Join(returned, " ") != c.returned || !strings.Contains(logged.String(), c.logged) {
				t.Errorf("%+v: handled %v, returned %v, logged %s", c, handled, returned, &logged)
			}
		})
	}
}

// With its default event source mapping, AWS deletes the whole batch unless the function returns an error.
func TestLambdaFailsTheBatchByDefault(t *testing.T) {
	l := Lambda{Logger: slog.New(slog.DiscardHandler), Handler: func(_ context.Context, m outbox.Message) error {
		if string(m.Payload) == "fails" {
			return errors.New("no stock")
		}
		return nil
	}}
	if _, err := l.Handle(t.Context(), lambdaEvent("q", "a b")); err != nil {
		t.Error(err)
	}
	for _, records := range []string{"a fails b", "a damaged b"} {
		_, err := l.Handle(t.Context(), lambdaEvent("q", records))
		if err == nil || !strings.Contains(err.Error(), "1 of 3 messages") || !strings.Contains(err.Error(), "ReportBatchItemFailures: true") {
			t.Errorf("%s: %v", records, err)
		}
	}
}

func TestLambdaDecodesLikeAConsumer(t *testing.T) {
	event := lambdaEvent("q", "raw enveloped")
	event.Records[0].MessageAttributes = map[string]events.SQSMessageAttribute{
		awsmsg.AttrID: {DataType: "String", StringValue: new(testID.String())},
		"note":        {DataType: "Binary", BinaryValue: []byte("bytes")},
	}
	event.Records[1].Body = enveloped(t, "inner", nil, nil)
	event.Records[1].Attributes = map[string]string{"MessageGroupId": "group"}
	var got []outbox.Message
	_, err := Lambda{Envelope: true, Handler: func(_ context.Context, m outbox.Message) error {
		got = append(got, m)
		return nil
	}}.Handle(t.Context(), event)
	if err != nil || len(got) != 2 || got[0].ID != testID || got[0].Headers["note"] != "bytes" || string(got[1].Payload) != "inner" || got[1].Key != "group" || got[1].Topic != "q" {
		t.Errorf("%+v, %v", got, err)
	}
}

// A handler never gets an envelope in place of its message. It does get a payload that looks like one.
func TestLambdaReturnsUnopenedEnvelopes(t *testing.T) {
	ours := map[string]any{awsmsg.AttrID: text(testID.String())}
	event := func(detail string) string {
		return `{"id":"` + snsID + `","source":"shop","detail-type":"paid","detail":` + detail + `}`
	}
	envelope := enveloped(t, "inner", ours, nil)
	ourEvent := event(`{"metadata":{"postrider_id":"` + testID.String() + `"},"data":` + envelope + `}`)
	theirEvent := event(`{"postrider_id":"` + testID.String() + `"}`)
	confirmation := enveloped(t, "confirm", nil, func(object map[string]any) { object["Type"] = "SubscriptionConfirmation" })
	const setEnvelope, setEventBridge = "set Envelope: true", "set EventBridge: true"
	for name, c := range map[string]struct {
		Lambda
		body            string
		raw             bool // the record has the attribute postrider-id
		payload, logged string
	}{
		"our message through SNS":       {body: envelope, logged: setEnvelope},
		"their message through SNS":     {body: enveloped(t, "inner", nil, nil), logged: setEnvelope},
		"a confirmation":                {body: confirmation, logged: "SubscriptionConfirmation"},
		"our event":                     {body: ourEvent, logged: setEventBridge},
		"only the envelope is opened":   {Lambda: Lambda{Envelope: true}, body: enveloped(t, ourEvent, nil, nil), logged: setEventBridge},
		"only the event is opened":      {Lambda: Lambda{EventBridge: true}, body: enveloped(t, ourEvent, nil, nil), logged: setEnvelope},
		"both are opened":               {Lambda: Lambda{Envelope: true, EventBridge: true}, body: enveloped(t, ourEvent, nil, nil), payload: envelope},
		"a payload like an envelope":    {body: envelope, raw: true, payload: envelope},
		"a payload like an event":       {body: ourEvent, raw: true, payload: ourEvent},
		"that payload through SNS":      {Lambda: Lambda{Envelope: true}, body: enveloped(t, ourEvent, ours, nil), payload: ourEvent},
		"their event":                   {body: theirEvent, payload: theirEvent},
		"their payload with a Type":     {body: `{"Type":"OrderConfirmation"}`, payload: `{"Type":"OrderConfirmation"}`},
		"their payload with a TopicArn": {body: `{"TopicArn":"a","Message":"b"}`, payload: `{"TopicArn":"a","Message":"b"}`},
	} {
		in := lambdaEvent("q", "record")
		if in.Records[0].Body = c.body; c.raw {
			in.Records[0].MessageAttributes = map[string]events.SQSMessageAttribute{awsmsg.AttrID: {DataType: "String", StringValue: new(testID.String())}}
		}
		var payload string
		var logged strings.Builder
		c.Logger, c.ReportBatchItemFailures = slog.New(slog.NewTextHandler(&logged, nil)), true
		c.Handler = func(_ context.Context, m outbox.Message) error {
			payload = string(m.Payload)
			return nil
		}
		answer, err := c.Handle(t.Context(), in)
		returned := len(answer.BatchItemFailures) > 0
		if err != nil || payload != c.payload || returned != (c.payload == "") || !strings.Contains(logged.String(), c.logged) {
			t.Errorf("%s: %v, returned %t, handled %.40q, logged %s", name, err, returned, payload, &logged)
		}
	}
}

func TestLambdaRefuses(t *testing.T) {
	if _, err := (Lambda{}).Handle(t.Context(), lambdaEvent("q", "a")); err == nil {
		t.Error("no error without a Handler")
	}
	l := Lambda{Handler: func(context.Context, outbox.Message) error { return nil }}
	for _, records := range [][]events.SQSMessage{nil, {{}}, {{MessageId: "a", EventSourceARN: "arn:aws:kinesis:us-east-1:1:stream/s"}}} {
		if _, err := l.Handle(t.Context(), events.SQSEvent{Records: records}); err == nil || !strings.Contains(err.Error(), "not from SQS") {
			t.Errorf("%+v: %v", records, err)
		}
	}
}
