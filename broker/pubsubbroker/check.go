package pubsubbroker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"cloud.google.com/go/pubsub/v2"
	"cloud.google.com/go/pubsub/v2/apiv1/pubsubpb"
	"golang.org/x/sync/errgroup"
	"google.golang.org/api/iterator"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/postrider/postrider/internal/text/shellword"
	"github.com/postrider/postrider/outbox"
)

var _ outbox.Checker = (*Publisher)(nil)

// sample stands for a message's values in a name. A name has at least three characters.
const sample = "xxx"

// checkedSubscriptions is how many subscriptions of a topic Check reads. A topic can have thousands.
const checkedSubscriptions = 100

// A dead-letter policy allows between 5 and 100 deliveries, by default 5. Each message that a consumer
// gives back, or holds when it crashes, uses one:
// https://cloud.google.com/java/docs/reference/google-cloud-pubsub/1.117.0/com.google.pubsub.v1.DeadLetterPolicy.Builder
const fewestDeliveries, mostDeliveries = 5, 100

// Check implements outbox.Checker. It checks that the topic exists. It warns if the topic has no
// subscription, or if a dead-letter topic of a subscription has none. It also warns of a dead-letter
// policy that allows fewer than 100 deliveries.
//
// If the topic's name depends on the message, Check asks for an arbitrary name. Any response shows
// that Pub/Sub can be reached and accepts the credentials.
func (p *Publisher) Check(ctx context.Context) (found outbox.Checked, err error) {
	topic, err := p.topic.Expand(&outbox.Message{Topic: sample, Key: sample, Type: sample})
	if err != nil {
		return found, outbox.Refused(fmt.Errorf("pubsubbroker: %w", err))
	}
	t, err := readTopic(ctx, p.cfg.Client, topic, checkedSubscriptions)
	switch code := status.Code(err); {
	case p.topic.Derived() && (code == codes.OK || code == codes.NotFound || code == codes.PermissionDenied):
		found.Partly = true
	case code == codes.PermissionDenied:
		found.Unknown = "whether the topic exists and has a subscription: " + status.Convert(err).Message()
	case err != nil:
		return found, classify(ctx, fmt.Errorf("pubsubbroker: check topic %q: %w", topic, err), false)
	case len(t.subscriptions) == 0:
		found.Warnings = []outbox.Warning{t.dropWarning("messages", topic)}
	default:
		if found.Warnings, err = checkSubscriptions(ctx, p.cfg.Client, t.subscriptions); err != nil {
			found.Unknown = "whether the subscriptions keep their dead letters: " + status.Convert(err).Message()
		}
	}
	return found, nil
}

// checkSubscriptions returns all warnings that it could find, and the first error.
func checkSubscriptions(ctx context.Context, client *pubsub.Client, names []string) ([]outbox.Warning, error) {
	each := make([][]outbox.Warning, len(names))
	var asking errgroup.Group
	for i, name := range names {
		asking.Go(func() (err error) {
			each[i], err = checkSubscription(ctx, client, name)
			return err
		})
	}
	err := asking.Wait()
	var all []outbox.Warning
	for _, w := range slices.Concat(each...) {
		if !slices.Contains(all, w) { // subscriptions can share a dead-letter topic
			all = append(all, w)
		}
	}
	return all, err
}

func checkSubscription(ctx context.Context, client *pubsub.Client, name string) (warnings []outbox.Warning, err error) {
	var deadTopics []string
	if parts := withProject.FindStringSubmatch(name); parts != nil {
		if topic := fullName(parts[1], "topic", parts[3]+deadSuffix); checkName("topic", topic) == nil {
			deadTopics = append(deadTopics, topic)
		}
	}
	subscription, err := client.SubscriptionAdminClient.GetSubscription(ctx, &pubsubpb.GetSubscriptionRequest{Subscription: name}, noRetries)
	if policy := subscription.GetDeadLetterPolicy(); policy != nil {
		deadTopics = append(deadTopics, policy.DeadLetterTopic)
		if n := cmp.Or(policy.MaxDeliveryAttempts, fewestDeliveries); n < mostDeliveries {
			warnings = append(warnings, outbox.Warning{
				Problem: fmt.Sprintf("subscription %q makes a message a dead letter after %d deliveries; each restart of a consumer uses one, even while its database is unavailable", name, n),
				Mend:    fmt.Sprintf("gcloud pubsub subscriptions update %s --max-delivery-attempts %d --dead-letter-topic %s", shellword.Quote(name), mostDeliveries, shellword.Quote(policy.DeadLetterTopic)),
			})
		}
	}
	for _, topic := range deadTopics {
		switch t, topicErr := readTopic(ctx, client, topic, 1); {
		case status.Code(topicErr) == codes.NotFound: // a failed message then stays in its subscription
		case topicErr != nil:
			err = cmp.Or(err, topicErr)
		case len(t.subscriptions) == 0:
			warnings = append(warnings, t.dropWarning("dead letters", topic))
		}
	}
	return warnings, err
}

// topicState says whether a topic keeps messages. Only a subscription does. A topic's own retention
// just lets a later subscription seek back, for at most 31 days:
// https://cloud.google.com/pubsub/docs/replay-overview#topic_message_retention
type topicState struct {
	name          string   // the full name
	subscriptions []string // full names
	retention     time.Duration
}

// readTopic reads a topic, and at most limit of its subscriptions' names.
func readTopic(ctx context.Context, client *pubsub.Client, topic string, limit int) (topicState, error) {
	t := topicState{name: fullName(client.Project(), "topic", topic)}
	found, err := client.TopicAdminClient.GetTopic(ctx, &pubsubpb.GetTopicRequest{Topic: t.name}, noRetries)
	if err != nil {
		return t, err
	}
	t.retention = found.GetMessageRetentionDuration().AsDuration()
	list := client.TopicAdminClient.ListTopicSubscriptions(ctx, &pubsubpb.ListTopicSubscriptionsRequest{Topic: t.name}, noRetries)
	for len(t.subscriptions) < limit {
		name, err := list.Next()
		if errors.Is(err, iterator.Done) {
			break
		}
		if err != nil {
			return t, err
		}
		t.subscriptions = append(t.subscriptions, name)
	}
	return t, nil
}

// dropWarning is the warning for a topic without subscriptions. topic is the name to show.
func (t topicState) dropWarning(what, topic string) outbox.Warning {
	dropped := "dropped"
	if t.retention > 0 {
		dropped = fmt.Sprintf("dropped after %v", t.retention)
	}
	return outbox.Warning{
		Problem: fmt.Sprintf("%s are %s while topic %q has no subscription", what, dropped, topic),
		Mend:    "gcloud pubsub subscriptions create NAME --enable-message-ordering --expiration-period never --topic " + shellword.Quote(t.name),
	}
}
