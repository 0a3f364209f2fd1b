package destinations

import (
	"context"
	"errors"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"github.com/postrider/postrider/examples/orders/awsemulator"
	"github.com/postrider/postrider/test/internal/awsrig"
	"github.com/postrider/postrider/test/internal/ministack"
	"github.com/postrider/postrider/test/internal/pubsubserver"
)

// eventBridge has a rule that sends all events to an SQS queue. From is the name of that queue.
func eventBridge(ctx context.Context) (Destination, error) {
	server, err := ministack.Start(ctx)
	if err != nil {
		return Destination{}, err
	}
	emulator := awsemulator.Config(server.Endpoint)
	if err := awsrig.Bus(ctx, emulator, "orders", `{"source":["postrider"]}`); err != nil {
		return Destination{}, errors.Join(err, server.Close())
	}
	return Destination{To: "eventbridge://orders", ToTopic: "eventbridge://{topic}", From: "orders", Env: awsrig.Environment(emulator), Close: server.Close}, nil
}

// pubSub has a short deadline, so that the messages of a killed consumer come again soon.
func pubSub(ctx context.Context) (Destination, error) {
	server, err := pubsubserver.Start()
	if err != nil {
		return Destination{}, err
	}
	if err := server.Topic(ctx, "orders", 1, group); err != nil {
		return Destination{}, errors.Join(err, server.Close())
	}
	const project = "pubsub://" + pubsubserver.Project
	return Destination{
		To: project + "/orders", ToTopic: project + "/{topic}", From: project + "?subscription=" + group,
		Env: []string{"PUBSUB_EMULATOR_HOST=" + server.Addr}, Close: server.Close,
	}, nil
}

// snsTopic is a FIFO topic with one FIFO queue. From is the name of that queue. It is on ministack,
// because the other emulator shuffles the messages of a group when their visibility timeout ends.
func snsTopic(ctx context.Context) (Destination, error) {
	server, err := ministack.Start(ctx)
	if err != nil {
		return Destination{}, err
	}
	emulator := awsemulator.Config(server.Endpoint)
	name, topics := "orders.fifo", sns.NewFromConfig(emulator)
	_, errQueue := sqs.NewFromConfig(emulator).CreateQueue(ctx, &sqs.CreateQueueInput{QueueName: &name, Attributes: map[string]string{"FifoQueue": "true"}})
	topic, err := topics.CreateTopic(ctx, &sns.CreateTopicInput{Name: &name, Attributes: map[string]string{"FifoTopic": "true"}})
	if err = errors.Join(errQueue, err); err == nil {
		_, err = topics.Subscribe(ctx, &sns.SubscribeInput{
			TopicArn: topic.TopicArn, Protocol: new("sqs"), Endpoint: new(strings.Replace(*topic.TopicArn, ":sns:", ":sqs:", 1)),
			Attributes: map[string]string{"RawMessageDelivery": "true"},
		})
	}
	if err != nil {
		return Destination{}, errors.Join(err, server.Close())
	}
	return Destination{To: "sns://" + name, ToTopic: "sns://{topic}.fifo", From: name, Env: awsrig.Environment(emulator), Close: server.Close}, nil
}
