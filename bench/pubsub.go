package main

import (
	"context"

	"cloud.google.com/go/pubsub/v2"
	"cloud.google.com/go/pubsub/v2/apiv1/pubsubpb"
	"cloud.google.com/go/pubsub/v2/pstest"
	"google.golang.org/api/option"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/postrider/postrider/broker/pubsubbroker"
	"github.com/postrider/postrider/outbox"
)

func startPubSub(ctx context.Context) (string, func() error, error) {
	server := pstest.NewServerWithAddress("127.0.0.1:0")
	_, err := server.GServer.CreateTopic(ctx, &pubsubpb.Topic{Name: "projects/shop/topics/orders"})
	return server.Addr, server.Close, err
}

func pubSubClient(addr string) (*pubsub.Client, error) {
	return pubsub.NewClient(context.Background(), "shop", option.WithEndpoint(addr), option.WithoutAuthentication(), option.WithTelemetryDisabled(),
		option.WithGRPCDialOption(grpc.WithTransportCredentials(insecure.NewCredentials())))
}

func openPubSub(addr string) (outbox.Publisher, func() error, error) {
	client, err := pubSubClient(addr)
	if err != nil {
		return nil, nil, err
	}
	p, err := pubsubbroker.NewPublisher(pubsubbroker.PublisherConfig{Client: client, Topic: "orders"})
	return p, client.Close, err
}

// barePubSub uses the library's own publisher. Flush spares it the wait for fuller requests.
func barePubSub(_ context.Context, addr string) (func(context.Context, []outbox.Message) error, func() error, error) {
	client, err := pubSubClient(addr)
	if err != nil {
		return nil, nil, err
	}
	topic := client.Publisher("orders")
	topic.EnableMessageOrdering = true
	publish := func(ctx context.Context, msgs []outbox.Message) error {
		results := make([]*pubsub.PublishResult, len(msgs))
		for i, m := range msgs {
			results[i] = topic.Publish(ctx, &pubsub.Message{Data: m.Payload, OrderingKey: m.Key, Attributes: map[string]string{
				"postrider-id": m.ID.String(), "postrider-topic": m.Topic, "postrider-key": m.Key, "EventType": m.Type, "content-type": m.ContentType,
			}})
		}
		topic.Flush()
		for _, result := range results {
			if _, err := result.Get(ctx); err != nil {
				return err
			}
		}
		return nil
	}
	return publish, func() error { topic.Stop(); return client.Close() }, nil
}
