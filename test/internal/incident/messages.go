package incident

import (
	"context"
	"errors"
	"fmt"

	"github.com/google/uuid"

	"github.com/postrider/postrider/outbox"
)

// broker refuses a message with the text in its header "permanent" or "retryable". No real broker
// lets a test choose its words.
type broker struct{ *Outbox }

func (b broker) Publish(_ context.Context, msgs []outbox.Message) []outbox.Result {
	results := make([]outbox.Result, len(msgs))
	for i, m := range msgs {
		switch broken := !b.Mended.Load(); {
		case broken && m.Headers["permanent"] != "":
			results[i].Err = outbox.Permanent(errors.New(m.Headers["permanent"]))
		case broken && m.Headers["retryable"] != "":
			results[i].Err = outbox.Retryable(errors.New(m.Headers["retryable"]))
		default:
			results[i].BrokerID = fmt.Sprint("7/", b.Sent.Add(1))
		}
	}
	return results
}

// Payload has integers that a float cannot hold.
const Payload = `{"order":9007199254740993,"customer":9223372036854775807,"items":[{"sku":"horn","cents":1990}]}`

// Order returns a message that the broker accepts.
func Order(key string) outbox.Message {
	return outbox.Message{ID: uuid.New(), Topic: "orders", Key: key, Type: "order.created", Payload: []byte(Payload)}
}

// Fail lets n messages fail. Of ten, six are "too large", three have "no leader", and one is "invalid".
func (o *Outbox) Fail(n int) {
	msgs := make([]outbox.Message, n)
	for i := range msgs {
		msgs[i] = Order("")
		text := fmt.Sprintf("the record is too large: %d bytes, and the limit is 1048588", 1_100_000+i)
		if i%10 == 9 {
			text = fmt.Sprintf("record %s is invalid: it has no schema", msgs[i].ID)
		} else if i%10 >= 6 {
			text = fmt.Sprintf("partition orders-%d has no leader", i%7)
		}
		msgs[i].Headers = map[string]string{"permanent": text}
	}
	o.Enqueue(msgs...)
	o.Await(n, "parked WHERE state = 'failed' AND key = ''")
}

// Poison lets a message fail after two attempts, and two more of its key wait for it.
func (o *Outbox) Poison(head outbox.Message, why string) {
	if head.Headers == nil {
		head.Headers = map[string]string{}
	}
	head.Headers["retryable"] = why
	o.Enqueue(head, Order(head.Key), Order(head.Key))
	o.Await(3, "parked WHERE state IN ('failed', 'blocked') AND key <> ''")
}
