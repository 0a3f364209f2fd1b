package sqsbroker

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/postrider/postrider/internal/awsmsg"
)

// DeadLetterRetention returns how long the dead-letter queue of a queue keeps a message, or 0 if
// there is no dead-letter queue. The queue is given by name, URL or ARN. DeadLetterRetention needs
// the permission sqs:GetQueueAttributes on both queues. Its errors have the same classes as those
// of Publisher.Publish. Applications do not need it.
func DeadLetterRetention(ctx context.Context, client *sqs.Client, queue string) (time.Duration, error) {
	url, err := QueueURL(ctx, client, queue)
	if err != nil {
		return 0, err
	}
	const name = types.QueueAttributeNameRedrivePolicy
	out, err := client.GetQueueAttributes(ctx, &sqs.GetQueueAttributesInput{QueueUrl: &url, AttributeNames: []types.QueueAttributeName{name}}, callOptions)
	if err != nil {
		return 0, awsmsg.Classify(ctx, fmt.Errorf("sqsbroker: find the dead-letter queue of queue %q: %w", queue, err))
	}
	text := out.Attributes[string(name)]
	if text == "" {
		return 0, nil
	}
	var policy struct{ DeadLetterTargetArn string }
	if err := json.Unmarshal([]byte(text), &policy); err != nil {
		return 0, fmt.Errorf("sqsbroker: the redrive policy of queue %q is not JSON: %w", queue, err)
	}
	return QueueRetention(ctx, client, policy.DeadLetterTargetArn)
}
