package target

import (
	"context"
	"fmt"
	"strconv"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/postrider/postrider/internal/transport/awsmsg"
)

// CreateSQS creates a FIFO queue. A standard queue keeps no order that could be checked.
func CreateSQS(ctx context.Context, client *sqs.Client, name string) (*Target, error) {
	name += ".fifo"
	client = sqs.New(client.Options(), func(o *sqs.Options) { o.HTTPClient = awsmsg.WrapHTTPClient(o.HTTPClient) })
	queue, err := client.CreateQueue(ctx, &sqs.CreateQueueInput{QueueName: &name, Attributes: map[string]string{"FifoQueue": "true"}})
	if err != nil {
		return nil, fmt.Errorf("create the SQS queue %s: %w", name, err)
	}
	return &Target{
		To:    "sqs://" + name,
		About: "SQS, queue " + *queue.QueueUrl,
		Read: func(ctx context.Context, got func([]byte)) error {
			received, err := client.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: queue.QueueUrl, MaxNumberOfMessages: 10, WaitTimeSeconds: 1})
			if err != nil || len(received.Messages) == 0 {
				return err
			}
			done := &sqs.DeleteMessageBatchInput{QueueUrl: queue.QueueUrl}
			for i, m := range received.Messages {
				got([]byte(*m.Body))
				done.Entries = append(done.Entries, types.DeleteMessageBatchRequestEntry{Id: new(strconv.Itoa(i)), ReceiptHandle: m.ReceiptHandle})
			}
			_, err = client.DeleteMessageBatch(ctx, done) // an entry that fails comes again
			return err
		},
		Delete: func(ctx context.Context) error {
			_, err := client.DeleteQueue(ctx, &sqs.DeleteQueueInput{QueueUrl: queue.QueueUrl})
			return err
		},
	}, nil
}
