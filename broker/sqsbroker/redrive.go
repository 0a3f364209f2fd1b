package sqsbroker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/transport/awsmsg"
	"github.com/postrider/postrider/internal/transport/redrive"
	"github.com/postrider/postrider/outbox"
)

const (
	// defaultHidden is how long SQS hides a dead letter from others while a scan runs. The end
	// of the scan makes it visible again.
	defaultHidden = 5 * time.Minute
	// scanWait is long enough that a receive request asks all servers of SQS. The queue counts
	// as read to its end after emptyAnswers requests in a row without a message.
	scanWait, emptyAnswers = time.Second, 2
)

// DeadLettersConfig names a dead-letter queue.
type DeadLettersConfig struct {
	// Client is the caller's client. Required.
	Client *sqs.Client
	// Queue is the name, URL or ARN of the dead-letter queue. Required.
	Queue string
	// Envelope and EventBridge have the same meaning as in ConsumerConfig.
	Envelope, EventBridge bool
	// Hidden is the visibility timeout: how long List and Redrive hide a message from others, in
	// whole seconds, rounded up. They make the message visible again when they end. They may run
	// for longer than this. The default is 5 minutes, the maximum 12 hours.
	Hidden time.Duration
}

// DeadLetters is a dead-letter queue. It implements inbox.DeadLetters. SQS counts listing a message
// as a delivery. So be careful if the dead-letter queue has a dead-letter queue of its own.
//
// On a FIFO queue, a moved message gets its message id from the dead-letter queue as its
// deduplication id. So two redrives within five minutes send it only once. A message keeps its
// group, and the messages of a group are moved in order. While some messages of a group are held by
// List or Redrive, SQS delivers no others of that group. So List may not show a whole group. If a
// message is not moved, neither are the later ones of its group.
//
// If SQS does not name a message's source, and exactly one queue uses the dead-letter queue, then
// DeadLetter.Source is the URL of that queue. This needs the permission
// sqs:ListDeadLetterSourceQueues.
type DeadLetters struct {
	consumer *Consumer // decodes the messages
	hidden   time.Duration
}

var _ inbox.DeadLetters = (*DeadLetters)(nil)

// NewDeadLetters creates a DeadLetters. Its error lists all problems in the configuration.
// NewDeadLetters sends nothing.
func NewDeadLetters(cfg DeadLettersConfig) (*DeadLetters, error) {
	c, err := NewConsumer(ConsumerConfig{Client: cfg.Client, Queue: cfg.Queue, Envelope: cfg.Envelope, EventBridge: cfg.EventBridge})
	if err != nil {
		return nil, err
	}
	hidden := cmp.Or(cfg.Hidden, defaultHidden)
	if hidden < time.Second || hidden > maxVisibility {
		return nil, fmt.Errorf("sqsbroker: dead letters: hidden for %v: it must be between 1s and %v", cfg.Hidden, maxVisibility)
	}
	return &DeadLetters{c, time.Duration(seconds(hidden)) * time.Second}, nil
}

// scan is one pass through the queue.
type scan struct {
	*DeadLetters
	url      string
	seen     map[string]bool   // ids of all messages that were received (MessageId)
	receipts map[string]string // receipt handles of the hidden messages, by message id
	lastNew  time.Time         // when the last new message came
	// onlySource returns the queue that uses this dead-letter queue, if there is exactly one.
	onlySource func() string
}

func (d *DeadLetters) begin(ctx context.Context) (*scan, error) {
	url, err := d.consumer.queue.lookUp(ctx, d.consumer.cfg.Client)
	s := &scan{DeadLetters: d, url: url, seen: map[string]bool{}, receipts: map[string]string{}, lastNew: time.Now()}
	s.onlySource = sync.OnceValue(func() string { return s.askForSource(ctx) })
	return s, err
}

// askForSource returns the URL of the only queue whose redrive policy names this queue. It returns
// an empty string after an error, too: the operator can still name a queue.
// https://docs.aws.amazon.com/AWSSimpleQueueService/latest/APIReference/API_ListDeadLetterSourceQueues.html
func (s *scan) askForSource(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	out, err := s.consumer.cfg.Client.ListDeadLetterSourceQueues(ctx, &sqs.ListDeadLetterSourceQueuesInput{QueueUrl: &s.url}, callOptions)
	if err != nil || len(out.QueueUrls) != 1 {
		return ""
	}
	return out.QueueUrls[0]
}

// next returns messages that this scan has not seen before, or none at the end of the queue.
//
// In a long scan, the first messages become visible and come again. That does not mean that the
// rest of the queue was read. But if all of them have come again and nothing new has come,
// there is nothing new.
func (s *scan) next(ctx context.Context, most int) ([]*types.Message, error) {
	for empty := 0; empty < emptyAnswers && time.Since(s.lastNew) < 2*s.hidden; {
		out, err := s.consumer.cfg.Client.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{
			QueueUrl: aws.String(s.url), MaxNumberOfMessages: int32(min(most, maxBatch)), WaitTimeSeconds: seconds(scanWait), VisibilityTimeout: seconds(s.hidden),
			MessageAttributeNames: []string{"All"}, MessageSystemAttributeNames: []types.MessageSystemAttributeName{types.MessageSystemAttributeNameAll},
		}, callOptions)
		if err != nil {
			return nil, s.failed(ctx, "receive from", err)
		}
		var fresh []*types.Message
		for i := range out.Messages {
			id := aws.ToString(out.Messages[i].MessageId)
			s.receipts[id] = aws.ToString(out.Messages[i].ReceiptHandle)
			if !s.seen[id] {
				s.seen[id] = true
				fresh = append(fresh, &out.Messages[i])
			}
		}
		if len(fresh) > 0 {
			s.lastNew = time.Now()
			return fresh, nil
		}
		if len(out.Messages) == 0 {
			empty++
		} else {
			empty = 0
		}
	}
	return nil, nil
}

// end makes the messages that are still held visible again. It does so even if ctx has ended.
func (s *scan) end(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), requestTimeout)
	defer cancel()
	for batch := range slices.Chunk(slices.Collect(maps.Values(s.receipts)), maxBatch) {
		in := &sqs.ChangeMessageVisibilityBatchInput{QueueUrl: aws.String(s.url)}
		for i, handle := range batch {
			in.Entries = append(in.Entries, types.ChangeMessageVisibilityBatchRequestEntry{Id: aws.String(strconv.Itoa(i)), ReceiptHandle: aws.String(handle)})
		}
		// An entry that SQS refuses is visible already.
		if _, err := s.consumer.cfg.Client.ChangeMessageVisibilityBatch(ctx, in, callOptions); err != nil {
			return s.failed(ctx, fmt.Sprintf("release, before their visibility timeout of %s, messages of", s.hidden), err)
		}
	}
	return nil
}

func (s *scan) failed(ctx context.Context, what string, err error) error {
	return awsmsg.Classify(ctx, fmt.Errorf("sqsbroker: %s queue %q: %w", what, s.consumer.queue.name, err))
}

// letter converts a message to the form that operators see.
func (s *scan) letter(in *types.Message) inbox.DeadLetter {
	system := func(name types.MessageSystemAttributeName) string { return in.Attributes[string(name)] }
	l := inbox.DeadLetter{BrokerID: aws.ToString(in.MessageId), Source: system(types.MessageSystemAttributeNameDeadLetterQueueSourceArn)}
	if l.Source == "" {
		l.Source = s.onlySource()
	}
	l.Message, l.Undecodable = s.consumer.decode(in)
	l.Receives, _ = strconv.Atoi(system(types.MessageSystemAttributeNameApproximateReceiveCount))
	if ms, err := strconv.ParseInt(system(types.MessageSystemAttributeNameSentTimestamp), 10, 64); err == nil {
		l.At = time.UnixMilli(ms)
	}
	return l
}

// List implements inbox.DeadLetters. DeadLetter.At is when the message was first sent.
func (d *DeadLetters) List(ctx context.Context, most int) (letters []inbox.DeadLetter, more bool, err error) {
	s, err := d.begin(ctx)
	if err != nil {
		return nil, false, err
	}
	defer func() { err = errors.Join(err, s.end(ctx)) }()
	for len(letters) <= most {
		fresh, err := s.next(ctx, most+1-len(letters))
		if err != nil || len(fresh) == 0 {
			return letters, false, err
		}
		for _, m := range fresh {
			letters = append(letters, s.letter(m))
		}
	}
	return letters[:most], true, nil
}

// Redrive implements inbox.DeadLetters. To is a queue's name, URL or ARN.
func (d *DeadLetters) Redrive(ctx context.Context, r inbox.Redrive) (done inbox.Redriven, err error) {
	moving, err := redrive.New(r)
	if err != nil {
		return done, fmt.Errorf("sqsbroker: %w", err)
	}
	s, err := d.begin(ctx)
	if err != nil {
		return done, err
	}
	defer func() { err = errors.Join(err, s.end(ctx)) }()
	m := mover{scan: s, Mover: moving, queues: newQueues(d.consumer.cfg.Client), stayingGroups: map[string]bool{}}
	for m.Wants(1) > 0 {
		fresh, err := s.next(ctx, m.Wants(maxBatch))
		if err != nil || len(fresh) == 0 {
			return m.Done, err
		}
		for _, in := range fresh {
			if err := m.moveOrLeave(ctx, in); err != nil {
				return m.Done, err
			}
		}
	}
	return m.Done, nil
}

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
