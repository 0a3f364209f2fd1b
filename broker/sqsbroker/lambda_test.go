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

	"github.com/postrider/postrider/internal/awsmsg"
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
			l := Lambda{Logger: slog.New(slog.NewTextHandler(&logged, nil)), Handler: func(ctx context.Context, m outbox.Message) error {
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
