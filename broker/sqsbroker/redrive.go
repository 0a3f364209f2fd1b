package sqsbroker

import (
	"context"
	"fmt"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/postrider/postrider/broker/internal/redrive"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/awsmsg"
	"github.com/postrider/postrider/outbox"
)

// mover moves dead letters one by one. This is slower than SQS's own redrive, on purpose: an
// operator can count the messages and stop at any of them.
type mover struct {
	*scan
	*redrive.Mover
	queues *queues
	// stayingGroups holds the groups of FIFO queues from which a message stays. The later
	// messages of such a group stay too.
	stayingGroups map[string]bool
}

// moveOrLeave moves one message, or leaves it. It returns an error if no other message can be
// moved either.
func (m *mover) moveOrLeave(ctx context.Context, in *types.Message) error {
	group := in.Attributes[string(types.MessageSystemAttributeNameMessageGroupId)]
	if m.stayingGroups[group] {
		m.Done.Left++
		return nil
	}
	letter := m.letter(in)
	moved, err := m.Take(ctx, &letter, func(ctx context.Context, to string) error { return m.move(ctx, in, &letter, to) })
	if !moved && group != "" && strings.HasSuffix(m.url, ".fifo") {
		m.stayingGroups[group] = true
	}
	return err
}

// move sends a message to another queue and then deletes it here.
func (m *mover) move(ctx context.Context, in *types.Message, letter *inbox.DeadLetter, to string) error {
	url, err := m.queues.Resolve(ctx, to)
	if err != nil {
		return err
	}
	if url == m.url {
		return outbox.Unavailable(fmt.Errorf("sqsbroker: queue %q is the dead-letter queue: choose another one", to))
	}
	out := &sqs.SendMessageInput{QueueUrl: aws.String(url), MessageBody: in.Body, MessageAttributes: in.MessageAttributes}
	if strings.HasSuffix(url, ".fifo") {
		out.MessageGroupId, out.MessageDeduplicationId = aws.String(awsmsg.GroupID(&letter.Message)), in.MessageId
	}
	// A message of a standard queue may have a group, too. SQS shares such a queue fairly
	// between groups, and promises no order
	// (https://docs.aws.amazon.com/AWSSimpleQueueService/latest/SQSDeveloperGuide/sqs-fair-queues.html).
	// Such a group is a tenant, so it must not replace the key on a FIFO queue.
	byKey := out.MessageGroupId != nil && !strings.HasSuffix(m.url, ".fifo") && letter.Message.Key != ""
	if group, ok := in.Attributes[string(types.MessageSystemAttributeNameMessageGroupId)]; ok && !byKey {
		out.MessageGroupId = aws.String(group)
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if _, err := inRegionOf(to, m.consumer.cfg.Client).SendMessage(ctx, out, callOptions); err != nil {
		return awsmsg.Classify(ctx, fmt.Errorf("sqsbroker: send to queue %q: %w", to, err))
	}
	if _, err := m.consumer.cfg.Client.DeleteMessage(ctx, &sqs.DeleteMessageInput{QueueUrl: aws.String(m.url), ReceiptHandle: in.ReceiptHandle}, callOptions); err != nil {
		return m.failed(ctx, fmt.Sprintf("message %s was moved to queue %q, but cannot be deleted from the dead letters: delete from", aws.ToString(in.MessageId), to), err)
	}
	delete(m.receipts, aws.ToString(in.MessageId))
	return nil
}
