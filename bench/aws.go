package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/eventbridge"
	events "github.com/aws/aws-sdk-go-v2/service/eventbridge/types"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/postrider/postrider/broker/eventbridgebroker"
	"github.com/postrider/postrider/broker/sqsbroker"
	"github.com/postrider/postrider/examples/orders/awsemulator"
	"github.com/postrider/postrider/outbox"
)

// startSQS starts the emulator, in this process, and returns its address with the name of a
// queue at the end.
func startSQS(ctx context.Context) (string, func() error, error) {
	emulator := awsemulator.Start()
	stop := func() error { emulator.Close(); return nil }
	_, err := sqs.NewFromConfig(emulator.Config()).CreateQueue(ctx, &sqs.CreateQueueInput{QueueName: aws.String("orders")})
	return emulator.Endpoint + "/orders", stop, err
}

func cutQueue(address string) (endpoint, queue string) {
	at := strings.LastIndexByte(address, '/')
	return address[:at], address[at+1:]
}

func openSQS(address string) (outbox.Publisher, func() error, error) {
	endpoint, queue := cutQueue(address)
	p, err := sqsbroker.NewPublisher(sqsbroker.PublisherConfig{Client: sqs.NewFromConfig(awsemulator.Config(endpoint)), Queue: queue})
	return p, func() error { return nil }, err
}

func bareSQS(ctx context.Context, address string) (func(context.Context, []outbox.Message) error, func() error, error) {
	endpoint, name := cutQueue(address)
	client := sqs.NewFromConfig(awsemulator.Config(endpoint))
	at, err := client.GetQueueUrl(ctx, &sqs.GetQueueUrlInput{QueueName: &name})
	if err != nil {
		return nil, nil, err
	}
	send := func(ctx context.Context, msgs []outbox.Message) error {
		entries := make([]types.SendMessageBatchRequestEntry, len(msgs))
		for i, m := range msgs {
			text := func(value string) types.MessageAttributeValue {
				return types.MessageAttributeValue{DataType: aws.String("String"), StringValue: &value}
			}
			entries[i] = types.SendMessageBatchRequestEntry{Id: aws.String(fmt.Sprint(i)), MessageBody: aws.String(string(m.Payload)),
				MessageAttributes: map[string]types.MessageAttributeValue{
					"EventType": text(m.Type), "postrider-id": text(m.ID.String()), "postrider-key": text(m.Key), "content-type": text(m.ContentType),
				}}
		}
		answer, err := client.SendMessageBatch(ctx, &sqs.SendMessageBatchInput{QueueUrl: at.QueueUrl, Entries: entries})
		if err == nil && len(answer.Failed) > 0 {
			err = errors.New("some were refused")
		}
		return err
	}
	return inRequests(send), func() error { return nil }, nil
}

// inRequests sends messages in requests of 10, and 4 requests at a time.
func inRequests(send func(context.Context, []outbox.Message) error) func(context.Context, []outbox.Message) error {
	const request, together = 10, 4
	return func(ctx context.Context, msgs []outbox.Message) error {
		requests, errs := make(chan []outbox.Message), make([]error, together)
		var senders sync.WaitGroup
		for i := range together {
			senders.Go(func() {
				for part := range requests {
					errs[i] = errors.Join(errs[i], send(ctx, part))
				}
			})
		}
		for len(msgs) > 0 {
			n := min(request, len(msgs))
			requests <- msgs[:n]
			msgs = msgs[n:]
		}
		close(requests)
		senders.Wait()
		return errors.Join(errs...)
	}
}

// startEventBridge starts the emulator, in this process. It has the bus default.
func startEventBridge(context.Context) (string, func() error, error) {
	emulator := awsemulator.Start()
	return emulator.Endpoint, func() error { emulator.Close(); return nil }, nil
}

func openEventBridge(endpoint string) (outbox.Publisher, func() error, error) {
	p, err := eventbridgebroker.NewPublisher(eventbridgebroker.PublisherConfig{Client: eventbridge.NewFromConfig(awsemulator.Config(endpoint)), Bus: "default"})
	return p, func() error { return nil }, err
}

func bareEventBridge(_ context.Context, endpoint string) (func(context.Context, []outbox.Message) error, func() error, error) {
	client := eventbridge.NewFromConfig(awsemulator.Config(endpoint))
	send := func(ctx context.Context, msgs []outbox.Message) error {
		entries := make([]events.PutEventsRequestEntry, len(msgs))
		for i, m := range msgs {
			detail, err := json.Marshal(struct {
				ID, Topic, Key, ContentType string
				Data                        json.RawMessage
			}{m.ID.String(), m.Topic, m.Key, m.ContentType, m.Payload})
			if err != nil {
				return err
			}
			entries[i] = events.PutEventsRequestEntry{EventBusName: aws.String("default"), Source: aws.String("shop"), DetailType: &m.Type, Detail: aws.String(string(detail))}
		}
		answer, err := client.PutEvents(ctx, &eventbridge.PutEventsInput{Entries: entries})
		if err == nil && answer.FailedEntryCount > 0 {
			err = errors.New("some were refused")
		}
		return err
	}
	return inRequests(send), func() error { return nil }, nil
}
