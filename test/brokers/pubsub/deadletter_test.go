package pubsub_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"cloud.google.com/go/pubsub/v2/apiv1/pubsubpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/postrider/postrider/broker/pubsubbroker"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
)

// retaining creates a topic that has message retention, and no subscription.
func (r *rig) retaining(topic string) {
	_, err := r.client.TopicAdminClient.CreateTopic(r.t.Context(), &pubsubpb.Topic{Name: "projects/shop/topics/" + topic, MessageRetentionDuration: durationpb.New(time.Hour)})
	must(r.t, err)
}

// warns checks that Check has one warning for each text, in this order.
func warns(t *testing.T, p outbox.Checker, texts ...string) {
	t.Helper()
	found := brokertest.Check(t, p)
	if len(found.Warnings) != len(texts) {
		t.Fatalf("want warnings with %q: %+v", texts, found)
	}
	for i, w := range found.Warnings {
		if !strings.Contains(w.Problem+"; "+w.Mend, texts[i]) {
			t.Errorf("%q is not in %+v", texts[i], w)
		}
	}
}

func TestRetentionDoesNotKeepADeadLetter(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.retaining("mail.dead")
	brokertest.Publish(t, r.orders(), brokertest.Orders(t, 1)...)
	var log brokertest.Log
	brokertest.Consume(t, r.consumer(pubsubbroker.ConsumerConfig{Logger: log.Logger()}), func(context.Context, outbox.Message) error {
		return outbox.Permanent(errors.New("never"))
	})
	brokertest.Until(t, "the consumer decides", func() bool { return log.Has("would drop dead letters") || r.Left("orders") == 0 })
	if r.Left("orders") != 1 || !log.Has("alarm=true") {
		t.Fatal("the message is gone, or there is no alarm")
	}
	must(t, r.Subscribe(t.Context(), "mail.dead", 10, "dead"))
	r.allHandled()
}

func TestADeadLetterWaitsUntilItsTopicCanBeChecked(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.retaining("mail.dead")
	brokertest.Publish(t, r.orders(), brokertest.Orders(t, 1)...)
	grant := r.refuse("GetTopic", codes.PermissionDenied, "no viewer")
	var log brokertest.Log
	brokertest.Consume(t, r.consumer(pubsubbroker.ConsumerConfig{Logger: log.Logger()}), func(context.Context, outbox.Message) error {
		return outbox.Permanent(errors.New("never"))
	})
	brokertest.Until(t, "the consumer decides", func() bool { return log.Has("grant roles/pubsub.viewer") || r.Left("orders") == 0 })
	if r.Left("orders") != 1 || !log.Has("alarm=true") {
		t.Fatal("the message is gone, or there is no alarm")
	}
	must(t, r.Subscribe(t.Context(), "mail.dead", 10, "dead"))
	grant()
	r.allHandled()
}

func TestCheckWarnsOfRetentionWithoutASubscription(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.retaining("mail.dead")
	warns(t, r.orders(), "--topic projects/shop/topics/mail.dead")
	warns(t, r.publisher(pubsubbroker.PublisherConfig{Topic: "mail.dead"}), "after 1h0m0s")
	must(t, r.Subscribe(t.Context(), "mail.dead", 10, "dead"))
	warns(t, r.orders())
}

func TestCheckWarnsOfADeadLetterPolicy(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.retaining("graves")
	for _, attempts := range []int32{0, 100} { // 0 means 5
		_, err := r.client.SubscriptionAdminClient.CreateSubscription(t.Context(), &pubsubpb.Subscription{
			Name: fmt.Sprint("projects/shop/subscriptions/max", attempts), Topic: "projects/shop/topics/orders", AckDeadlineSeconds: 10,
			DeadLetterPolicy: &pubsubpb.DeadLetterPolicy{DeadLetterTopic: "projects/shop/topics/graves", MaxDeliveryAttempts: attempts},
		})
		must(t, err)
	}
	warns(t, r.orders(), "after 5 deliveries", "--topic projects/shop/topics/graves")
	must(t, r.Subscribe(t.Context(), "graves", 10, "dead"))
	warns(t, r.orders(), "update projects/shop/subscriptions/max0 --max-delivery-attempts 100 --dead-letter-topic projects/shop/topics/graves")

	// A publisher needs no permission on subscriptions.
	r.refuse("GetSubscription", codes.PermissionDenied, "no viewer")
	if found := brokertest.Check(t, r.orders()); found.Warnings != nil || !strings.Contains(found.Unknown, "no viewer") {
		t.Errorf("without the permission: %+v", found)
	}
}
