package sqsbroker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/postrider/postrider/internal/transport/awsmsg"
	"github.com/postrider/postrider/outbox"
)

// queueName matches valid names. A name has up to 80 characters, including .fifo:
// https://docs.aws.amazon.com/AWSSimpleQueueService/latest/SQSDeveloperGuide/quotas-queues.html
var queueName = regexp.MustCompile(`^[A-Za-z0-9_-]{1,80}(\.fifo)?$`)

// queueRef is a queue in one of the forms that users write: a name, a URL or an ARN.
type queueRef struct {
	url     string // set if a URL was given
	name    string
	account string // the owner, if an ARN was given
}

func (q queueRef) fifo() bool { return strings.HasSuffix(q.name, ".fifo") }

func parseQueue(s string) (queueRef, error) {
	var q queueRef
	switch {
	case s == "":
		return q, errors.New("a queue is required: give its name, URL or ARN")
	case strings.HasPrefix(s, "http://"), strings.HasPrefix(s, "https://"):
		u, err := url.Parse(s)
		if err != nil {
			return q, fmt.Errorf("queue %q is not a URL: %w", s, err)
		}
		q.url, q.name = s, u.Path[strings.LastIndexByte(u.Path, '/')+1:]
	case strings.HasPrefix(s, "arn:"):
		parts := strings.Split(s, ":")
		if len(parts) != 6 || parts[2] != "sqs" {
			return q, fmt.Errorf("queue %q is not the ARN of a queue: want arn:aws:sqs:REGION:ACCOUNT:NAME", s)
		}
		q.account, q.name = parts[4], parts[5]
	default:
		q.name = s
	}
	if len(q.name) > 80 || !queueName.MatchString(q.name) {
		return q, fmt.Errorf("queue %q: SQS accepts names of 1 to 80 letters, digits, hyphens and underscores, optionally followed by .fifo", s)
	}
	return q, nil
}

func checkQueue(s string) error {
	_, err := parseQueue(s)
	return err
}

// QueueURL returns the URL of a queue that is given by name, URL or ARN. It asks SQS unless it
// was given the URL. Its errors have the same classes as those of Publisher.Publish.
func QueueURL(ctx context.Context, client *sqs.Client, queue string) (string, error) {
	q, err := parseQueue(queue)
	if err != nil {
		return "", outbox.Refused(fmt.Errorf("sqsbroker: %w", err))
	}
	return q.lookUp(ctx, inRegionOf(queue, client))
}

func (q queueRef) lookUp(ctx context.Context, client *sqs.Client) (string, error) {
	if q.url != "" {
		return q.url, nil
	}
	in := &sqs.GetQueueUrlInput{QueueName: aws.String(q.name)}
	if q.account != "" {
		in.QueueOwnerAWSAccountId = aws.String(q.account)
	}
	out, err := client.GetQueueUrl(ctx, in, callOptions)
	if err != nil {
		return "", awsmsg.Classify(ctx, fmt.Errorf("sqsbroker: look up queue %q: %w", q.name, err))
	}
	return aws.ToString(out.QueueUrl), nil
}

// QueueRetention returns how long a queue keeps a message that nobody deletes. The queue is given
// by name, URL or ARN. QueueRetention needs the permission sqs:GetQueueAttributes. Its errors have
// the same classes as those of Publisher.Publish. Applications do not need it.
func QueueRetention(ctx context.Context, client *sqs.Client, queue string) (time.Duration, error) {
	url, err := QueueURL(ctx, client, queue)
	if err != nil {
		return 0, err
	}
	const name = types.QueueAttributeNameMessageRetentionPeriod
	out, err := inRegionOf(queue, client).GetQueueAttributes(ctx, &sqs.GetQueueAttributesInput{QueueUrl: &url, AttributeNames: []types.QueueAttributeName{name}}, callOptions)
	if err != nil {
		return 0, awsmsg.Classify(ctx, fmt.Errorf("sqsbroker: read how long queue %q keeps messages: %w", queue, err))
	}
	seconds, err := strconv.Atoi(out.Attributes[string(name)])
	if err != nil {
		return 0, fmt.Errorf("sqsbroker: queue %q has no valid retention period: %w", queue, err)
	}
	return time.Duration(seconds) * time.Second, nil
}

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
	out, err := inRegionOf(queue, client).GetQueueAttributes(ctx, &sqs.GetQueueAttributesInput{QueueUrl: &url, AttributeNames: []types.QueueAttributeName{name}}, callOptions)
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

// inRegionOf returns a client for the region in the queue's ARN. The client's own region may
// have a queue of the same name. A URL needs no such care: SQS refuses the URL of another
// region.
func inRegionOf(queue string, client *sqs.Client) *sqs.Client {
	parts := strings.Split(queue, ":")
	if client == nil || parts[0] != "arn" || len(parts) < 4 || parts[3] == "" || parts[3] == client.Options().Region {
		return client
	}
	return sqs.New(client.Options(), func(o *sqs.Options) { o.Region = parts[3] })
}

// callOptions are the options of every call. They switch off the SDK's checksums: the SDK would
// fail a whole request because of one changed body. Send and decode check each message instead.
// The HTTP client gets the corrections of awsmsg.WrapHTTPClient; see there.
func callOptions(o *sqs.Options) {
	o.DisableMessageChecksumValidation = true
	o.HTTPClient = awsmsg.WrapHTTPClient(o.HTTPClient)
}

// maxResolved limits the number of cached queue URLs, since templates may name many queues.
const maxResolved = 10_000

// queues sends messages to queues and caches their URLs. A queue keeps its URL if it is deleted
// and created again.
type queues struct {
	client *sqs.Client

	mu   sync.Mutex
	urls map[string]string // by name, URL or ARN
}

func newQueues(client *sqs.Client) *queues { return &queues{client: client, urls: map[string]string{}} }

// Resolve implements awsmsg.Broker. It returns the queue's URL.
func (q *queues) Resolve(ctx context.Context, queue string) (string, error) {
	q.mu.Lock()
	u, ok := q.urls[queue]
	q.mu.Unlock()
	if ok {
		return u, nil
	}
	u, err := QueueURL(ctx, q.client, queue)
	if err != nil {
		return "", err
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.urls) >= maxResolved {
		clear(q.urls)
	}
	q.urls[queue] = u
	return u, nil
}
