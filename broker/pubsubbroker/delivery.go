package pubsubbroker

import (
	"context"
	"fmt"
	"maps"
	"strconv"

	"cloud.google.com/go/pubsub/v2/apiv1/pubsubpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/postrider/postrider/internal/transport/consume"
	"github.com/postrider/postrider/outbox"
)

// entry is a message that Pub/Sub delivered to us. We have neither acknowledged it nor given it
// back. It implements consume.Delivery.
type entry struct {
	consume.Claim
	s          *session
	received   *pubsubpb.PubsubMessage
	message    outbox.Message
	err        error  // why the message cannot be decoded
	deliveries int    // how often the message was handled
	ackID      string // of the latest delivery; the session's lock guards it
	ackTries   int    // how often Pub/Sub refused the acknowledgement's id
}

func (e *entry) Key() string { return e.received.GetMessageId() }

func (e *entry) Message() (outbox.Message, error) { return e.message, e.err }

func (e *entry) Attrs() []any { return []any{"pubsub_id", e.Key()} }

// Begin never drops a message, also if its claim may have run out. Pub/Sub does not say whether it
// has, and the next message of the key must not overtake this one. An inbox ignores the copy.
func (e *entry) Begin(count int) (ours bool, err error) {
	e.deliveries = count
	return true, nil
}

// End has a finished message acknowledged.
func (e *entry) End(how consume.Outcome) {
	if how == consume.Done {
		e.s.Finish(e)
	}
}

// Bury publishes the message to the dead letters, unless their topic might drop it.
func (e *entry) Bury(why error) error {
	s, topic := e.s, e.s.cfg.DeadLetters
	ctx, cancel := context.WithTimeout(s.Work, requestTimeout)
	defer cancel()
	t, err := readTopic(ctx, s.cfg.Client, topic, 1)
	if err == nil && len(t.subscriptions) == 0 {
		return outbox.Refused(fmt.Errorf("pubsubbroker: topic %q would drop dead letters: give it a subscription", topic))
	}
	if status.Code(err) == codes.PermissionDenied {
		return outbox.Refused(fmt.Errorf("pubsubbroker: cannot check that topic %q keeps dead letters: grant roles/pubsub.viewer on it: %w", topic, err))
	}
	if err == nil {
		_, err = publish(ctx, s.cfg.Client, topic, e.deadLetter(why))
	}
	if err != nil {
		return s.failed(ctx, fmt.Sprintf("publish to topic %q, the dead letters of", topic), err)
	}
	return nil
}

// deadLetter returns the original message with attributes that say why it failed. A message of
// another program may have no room for them.
func (e *entry) deadLetter(why error) *pubsubpb.PubsubMessage {
	attributes := map[string]string{}
	maps.Copy(attributes, e.received.GetAttributes())
	maps.DeleteFunc(attributes, func(name, _ string) bool { return isGoogles(name) || isOfDeadLetter(name) })
	if len(attributes) <= ownAttributes {
		attributes[attributeError] = firstValue(consume.ErrorText(why))
		attributes[attributeSource] = e.s.subscription
		attributes[attributeDeliveries] = strconv.Itoa(e.deliveries)
	}
	return &pubsubpb.PubsubMessage{Data: e.received.GetData(), Attributes: attributes, OrderingKey: e.received.GetOrderingKey()}
}
