// Package awsmsg holds what the brokers for SQS, SNS and EventBridge share. It
//
//   - converts a message to a body and attributes or to an event, and back
//   - checks the names of destinations, which may be templates
//   - splits messages into requests and gives each message its own result
//   - classifies the errors of AWS, also those of DynamoDB and S3
package awsmsg

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"

	"github.com/postrider/postrider/internal/transport/answer"
	"github.com/postrider/postrider/internal/transport/destination"
	"github.com/postrider/postrider/internal/transport/wire"
	"github.com/postrider/postrider/outbox"
)

// MaxBatch is the largest number of messages in one request:
// https://docs.aws.amazon.com/AWSSimpleQueueService/latest/APIReference/API_SendMessageBatch.html
// https://docs.aws.amazon.com/sns/latest/api/API_PublishBatch.html
// https://docs.aws.amazon.com/eventbridge/latest/APIReference/API_PutEvents.html
const MaxBatch = 10

// Broker is the part of SQS, SNS or EventBridge that the Sender needs. It must be safe for concurrent use.
type Broker interface {
	// Resolve returns the address of a destination. Its errors have a class, as from Classify.
	Resolve(ctx context.Context, destination string) (address string, err error)
	// Look checks a destination without publishing; see outbox.Checker.
	Look(ctx context.Context, destination string) (outbox.Checked, error)
	// Send sends one request. The id of an entry is its position in the request, as EntryID
	// returns it. The error concerns the whole request and has no class.
	Send(ctx context.Context, address string, entries []Entry) (Answer, error)
}

// Encoder is an optional interface of a Broker whose service has no attributes.
type Encoder interface {
	// Encode replaces the function Encode. Its errors are permanent.
	Encode(*outbox.Message, Encoding) (Encoded, error)
}

// Entry is one message of a request.
type Entry struct {
	Encoded
	Message *outbox.Message
	// GroupID and DeduplicationID are set for FIFO destinations. A fair queue has only GroupID.
	GroupID, DeduplicationID string
}

// EntryID returns the id of the entry at position i of its request.
func EntryID(i int) *string {
	id := strconv.Itoa(i)
	return &id
}

// Answer is AWS's answer for each entry.
type Answer struct {
	Sent   []Sent
	Failed []Failed
}

// Sent is an entry that AWS acknowledged.
type Sent struct {
	ID       *string
	BrokerID string
	// Err is set if AWS acknowledged something other than the message.
	Err error
}

// Failed is an entry that AWS refused.
type Failed struct {
	ID  *string
	Err *EntryError
}

// Sender publishes messages. All fields but TenantHeader are required.
type Sender struct {
	// Package, Service and Kind are for error texts, such as "sqsbroker", "SQS" and "queue".
	Package, Service, Kind string

	Broker      Broker
	Template    *destination.Template
	Encoding    Encoding
	Concurrency int // largest number of requests of one Publish at the same time
	// MessageBytes is the limit for one message. RequestBytes is the limit for several messages
	// in one request. A message above RequestBytes is sent alone. If AWS refuses it, it is too
	// large.
	MessageBytes, RequestBytes int
	// TenantHeader names the header that becomes the message group on standard destinations.
	TenantHeader string
}

// Publish implements outbox.Publisher. Each message has its own result, so one refused message
// does not affect the others. If AWS refuses a whole request because of its content, Publish
// sends each of its messages again alone.
//
// If a destination's name ends in .fifo, messages of one call with the same key are sent in
// order, each after the acknowledgement of the one before. If one of them must be tried again,
// the following ones are not sent, and their errors have the same class. A permanent failure
// does not stop the following ones.
func (s *Sender) Publish(ctx context.Context, msgs []outbox.Message) []outbox.Result {
	c := &call{
		Sender:  s,
		msgs:    msgs,
		results: make([]outbox.Result, len(msgs)),
		slots:   make(chan struct{}, s.Concurrency),
	}
	byDestination := map[string][]int{}
	for i := range msgs {
		name, err := s.Template.Expand(&msgs[i])
		if err != nil {
			c.results[i].Err = outbox.Permanent(fmt.Errorf("%s: %w", s.Package, err))
			continue
		}
		byDestination[name] = append(byDestination[name], i)
	}
	var wg sync.WaitGroup
	for name, indices := range byDestination {
		wg.Go(func() { c.toDestination(ctx, name, indices) })
	}
	wg.Wait()
	return c.results
}

// Check implements outbox.Checker. If the destination's name depends on the message, Check asks
// for an arbitrary name. Any answer shows that AWS can be reached and accepts the credentials.
func (s *Sender) Check(ctx context.Context) (outbox.Checked, error) {
	name, err := s.Template.Expand(&outbox.Message{Topic: "x", Key: "x", Type: "x"})
	if err != nil {
		return outbox.Checked{}, outbox.Refused(fmt.Errorf("%s: %w", s.Package, err))
	}
	found, err := s.Broker.Look(ctx, name)
	if s.Template.Derived() {
		found = outbox.Checked{Partly: true}
		if meaningOf(err) == missing || IsDenied(err) {
			err = nil
		}
	}
	return found, err
}

// NewTemplate returns a template for the name of a queue or topic. check reports what is wrong
// with a name that has no placeholders.
func NewTemplate(kind, text string, check func(name string) error) (*destination.Template, error) {
	return destination.New(text, destination.Rules{Kind: kind, Check: check, Character: allowedInName})
}

func allowedInName(r rune) bool {
	return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '-' || r == '_' || r == '.'
}

// permanentIfNamedByMessage makes the error about a missing destination permanent if the message
// named the destination.
func (s *Sender) permanentIfNamedByMessage(err error) error {
	if s.Template.Derived() && meaningOf(err) == missing {
		return outbox.Permanent(err)
	}
	return err
}

// call is one call of Publish. Only one goroutine writes each result.
type call struct {
	*Sender
	msgs    []outbox.Message
	results []outbox.Result
	slots   chan struct{}
}

// item is one message that is being published.
type item struct {
	index int
	entry Entry
}

type target struct{ destination, address string }

// errorPrefix returns the beginning of error texts.
func (c *call) errorPrefix(destination string) string {
	return fmt.Sprintf("%s: %s %q", c.Package, c.Kind, destination)
}

func (c *call) toDestination(ctx context.Context, destination string, indices []int) {
	fifo := strings.HasSuffix(destination, ".fifo")
	items := make([]item, 0, len(indices))
	for _, i := range indices {
		it, err := c.newItem(i, fifo)
		if err != nil {
			c.results[i].Err = outbox.Permanent(fmt.Errorf("%s: %w", c.errorPrefix(destination), err))
			continue
		}
		items = append(items, it)
	}
	if len(items) == 0 {
		return
	}
	if !c.acquire(ctx) {
		c.failAll(items, c.notSent(ctx, destination))
		return
	}
	address, err := c.Broker.Resolve(ctx, destination)
	c.release()
	if err != nil {
		c.failAll(items, outbox.Unsent(c.permanentIfNamedByMessage(err)))
		return
	}
	to := target{destination: destination, address: address}
	if !fifo {
		c.sendAll(ctx, to, items)
		return
	}
	for wave := range waves(items) {
		c.sendAll(ctx, to, c.withoutBlocked(wave, items))
	}
}

func (c *call) newItem(i int, fifo bool) (item, error) {
	m := &c.msgs[i]
	e, err := c.encode(m)
	if err != nil {
		return item{}, err
	}
	if e.Size > c.MessageBytes {
		return item{}, fmt.Errorf("message has %d bytes with its attributes, at most %d are allowed: %s", e.Size, c.MessageBytes, wire.TooLargeAdvice)
	}
	it := item{index: i, entry: Entry{Encoded: e, Message: m}}
	if fifo {
		it.entry.GroupID, it.entry.DeduplicationID = GroupID(m), wire.DeduplicationID(m)
	} else if c.TenantHeader != "" {
		it.entry.GroupID = asGroupID(tenantOf(m, c.TenantHeader))
	}
	return it, nil
}

func (s *Sender) encode(m *outbox.Message) (Encoded, error) {
	if own, ok := s.Broker.(Encoder); ok {
		return own.Encode(m, s.Encoding)
	}
	return Encode(m, s.Encoding, s.Service)
}

// sendAll splits the items into requests and sends several at the same time.
func (c *call) sendAll(ctx context.Context, to target, items []item) {
	var wg sync.WaitGroup
	for len(items) > 0 {
		n := c.nextBatch(items)
		batch := items[:n]
		items = items[n:]
		wg.Go(func() {
			if !c.acquire(ctx) {
				c.failAll(batch, c.notSent(ctx, to.destination))
				return
			}
			defer c.release()
			c.send(ctx, to, batch)
		})
	}
	wg.Wait()
}

// nextBatch returns how many of the first items fit into one request. It is at least one.
func (c *call) nextBatch(items []item) int {
	n, size := 1, items[0].entry.Size
	for n < len(items) && n < MaxBatch && size+items[n].entry.Size <= c.RequestBytes {
		size += items[n].entry.Size
		n++
	}
	return n
}

// send sends one request. If AWS refuses all messages and the content of one may be the reason,
// send sends each message again alone.
func (c *call) send(ctx context.Context, to target, batch []item) {
	entries := make([]Entry, len(batch))
	for i := range batch {
		entries[i] = batch[i].entry
	}
	answer, err := c.Broker.Send(ctx, to.address, entries)
	switch {
	case err == nil && len(answer.Sent)+len(answer.Failed) == 0:
		c.failAll(batch, outbox.Unavailable(fmt.Errorf("%s: the response has no result for any message, so it is probably not from %s", c.errorPrefix(to.destination), c.Service)))
	case err == nil:
		c.settle(to, batch, answer)
	case len(batch) > 1 && isAboutContents(err):
		for i := range batch {
			c.send(ctx, to, batch[i:i+1])
		}
	default:
		tooLarge := len(batch) == 1 && entries[0].Size > c.RequestBytes && isAboutContents(err)
		err = fmt.Errorf("%s: send: %w", c.errorPrefix(to.destination), err)
		if tooLarge {
			err = outbox.Permanent(fmt.Errorf("%w (the message has %d bytes with its attributes: %s)", err, entries[0].Size, wire.TooLargeAdvice))
		} else {
			err = Classify(ctx, err)
		}
		c.failAll(batch, c.permanentIfNamedByMessage(err))
	}
}

func (c *call) settle(to target, batch []item, answer Answer) {
	answered := make([]bool, len(batch))
	result := func(id *string) *outbox.Result {
		if id == nil {
			return nil
		}
		i, err := strconv.Atoi(*id)
		if err != nil || i < 0 || i >= len(batch) {
			return nil
		}
		answered[i] = true
		return &c.results[batch[i].index]
	}
	for _, sent := range answer.Sent {
		r := result(sent.ID)
		if r == nil {
			continue
		}
		r.BrokerID = sent.BrokerID
		if sent.Err != nil {
			r.Err = outbox.Retryable(fmt.Errorf("%s acknowledged a different message: %w", c.errorPrefix(to.destination), sent.Err))
		}
	}
	for _, failed := range answer.Failed {
		r := result(failed.ID)
		if r == nil {
			continue
		}
		err := ClassifyEntry(fmt.Errorf("%s rejected the message: %w", c.errorPrefix(to.destination), failed.Err), len(answer.Sent) > 0)
		*r = outbox.Result{Err: c.permanentIfNamedByMessage(err)}
	}
	for i := range batch {
		if !answered[i] {
			c.results[batch[i].index].Err = outbox.Retryable(fmt.Errorf("%s returned no result for this message", c.errorPrefix(to.destination)))
		}
	}
}

func (c *call) notSent(ctx context.Context, destination string) error {
	return outbox.Unsent(answer.ClassifyContextEnd(ctx, fmt.Errorf("%s: nothing sent: %w", c.errorPrefix(destination), ctx.Err())))
}

func (c *call) failAll(items []item, err error) {
	for _, it := range items {
		c.results[it.index].Err = err
	}
}

func (c *call) acquire(ctx context.Context) bool {
	if ctx.Err() != nil {
		return false
	}
	select {
	case c.slots <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

func (c *call) release() { <-c.slots }

// CheckConcurrency returns n, or the default 4 if n is 0. It returns an error if n is negative.
func CheckConcurrency(n int) (int, error) {
	if n < 0 {
		return n, fmt.Errorf("concurrency %d is negative", n)
	}
	if n == 0 {
		return 4, nil
	}
	return n, nil
}
