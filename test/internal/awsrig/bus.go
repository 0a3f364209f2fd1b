package awsrig

import (
	"context"
	"errors"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/eventbridge"
	events "github.com/aws/aws-sdk-go-v2/service/eventbridge/types"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

// Bus creates an event bus and a queue of the same name. A rule sends the events that match the
// pattern to the queue. Use it only on ministack: the other emulator delivers to a fixed port.
func Bus(ctx context.Context, ministack aws.Config, name, pattern string) error {
	queues, buses := sqs.NewFromConfig(ministack), eventbridge.NewFromConfig(ministack)
	queue, err := queues.CreateQueue(ctx, &sqs.CreateQueueInput{QueueName: &name})
	if err != nil {
		return err
	}
	about, err := queues.GetQueueAttributes(ctx, &sqs.GetQueueAttributesInput{QueueUrl: queue.QueueUrl, AttributeNames: []types.QueueAttributeName{"QueueArn"}})
	if err != nil {
		return err
	}
	_, errBus := buses.CreateEventBus(ctx, &eventbridge.CreateEventBusInput{Name: &name})
	_, errRule := buses.PutRule(ctx, &eventbridge.PutRuleInput{EventBusName: &name, Name: &name, EventPattern: &pattern})
	_, errTarget := buses.PutTargets(ctx, &eventbridge.PutTargetsInput{
		EventBusName: &name, Rule: &name, Targets: []events.Target{{Id: aws.String("queue"), Arn: aws.String(about.Attributes["QueueArn"])}},
	})
	return errors.Join(errBus, errRule, errTarget)
}

// Environment returns the variables with which a program reaches an emulator.
func Environment(emulator aws.Config) []string {
	return []string{"AWS_ENDPOINT_URL=" + *emulator.BaseEndpoint, "AWS_REGION=" + emulator.Region, "AWS_ACCESS_KEY_ID=emulator", "AWS_SECRET_ACCESS_KEY=emulator"}
}
