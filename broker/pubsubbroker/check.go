package pubsubbroker

import (
	"context"
	"errors"
	"fmt"

	"cloud.google.com/go/pubsub/v2"
	"cloud.google.com/go/pubsub/v2/apiv1/pubsubpb"
	"google.golang.org/api/iterator"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/postrider/postrider/internal/shellword"
	"github.com/postrider/postrider/outbox"
)

var _ outbox.Checker = (*Publisher)(nil)

// sample stands for a message's values in a name. A name has at least three characters.
const sample = "xxx"

// Check implements outbox.Checker. It checks that the topic exists, and warns if the topic drops its
// messages. If the topic's name depends on the message, Check asks for an arbitrary name. Any answer
// shows that Pub/Sub can be reached and accepts the credentials.
func (p *Publisher) Check(ctx context.Context) (found outbox.Checked, err error) {
	topic, err := p.topic.Expand(&outbox.Message{Topic: sample, Key: sample, Type: sample})
	if err != nil {
		return found, outbox.Refused(fmt.Errorf("pubsubbroker: %w", err))
	}
	drops, err := dropsMessages(ctx, p.cfg.Client, topic)
	switch code := status.Code(err); {
	case p.topic.Derived() && (code == codes.OK || code == codes.NotFound || code == codes.PermissionDenied):
		found.Partly = true
	case code == codes.PermissionDenied:
		found.Unknown = "whether the topic is there and has a subscription: " + status.Convert(err).Message()
	case err != nil:
		return found, classify(ctx, fmt.Errorf("pubsubbroker: look at topic %q: %w", topic, err), false)
	case drops:
		found.Warnings = []outbox.Warning{{
			Problem: fmt.Sprintf("messages are dropped while topic %q has no subscription", topic),
			Mend:    "gcloud pubsub subscriptions create NAME --enable-message-ordering --expiration-period never --topic " + shellword.Quote(fullName(p.cfg.Client.Project(), "topic", topic)),
		}}
	}
	return found, nil
}

// dropsMessages reports whether the topic has no subscription, and keeps no messages itself:
// https://cloud.google.com/pubsub/docs/replay-overview#topic_message_retention
func dropsMessages(ctx context.Context, client *pubsub.Client, topic string) (bool, error) {
	name := fullName(client.Project(), "topic", topic)
	found, err := client.TopicAdminClient.GetTopic(ctx, &pubsubpb.GetTopicRequest{Topic: name}, noRetries)
	if err != nil || found.GetMessageRetentionDuration().AsDuration() > 0 {
		return false, err
	}
	_, err = client.TopicAdminClient.ListTopicSubscriptions(ctx, &pubsubpb.ListTopicSubscriptionsRequest{Topic: name}, noRetries).Next()
	if errors.Is(err, iterator.Done) {
		return true, nil
	}
	return false, err
}
