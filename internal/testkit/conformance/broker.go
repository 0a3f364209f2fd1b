package conformance

import (
	"bytes"
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/google/uuid"
	"pgregory.net/rapid"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/outbox"
)

// BrokerHarness is one new, empty queue (or the broker's equivalent), with a publisher and
// consumers. It also describes the broker's properties to the suites.
type BrokerHarness struct {
	// Publisher publishes every message to the queue, whatever its topic and key are.
	Publisher outbox.Publisher
	// Consumer creates another consumer of the queue. Each message goes to only one of the
	// consumers.
	Consumer func(t testing.TB) inbox.Consumer
	// Refuses reports whether the broker rejects a message. If it is nil, the broker accepts all
	// messages.
	Refuses func(m outbox.Message) bool
	// MaxBytes is the largest payload that the broker accepts, if that is less than
	// outbox.MaxPayload. If it is 0, the broker accepts every payload that an outbox can hold.
	MaxBytes int
	// OrderPerKey means that the broker keeps the order of messages with the same key, if they are
	// published sequentially. They are then handled sequentially, too.
	OrderPerKey bool
	// Hidden is the visibility timeout: how long the broker hides a delivered message from other
	// consumers, unless the consumer extends it. If it is 0, the message stays hidden as long as
	// the consumer lives.
	Hidden time.Duration
	// Left returns how many messages wait in the queue or are being handled.
	Left func(ctx context.Context) (int, error)
	// Poison adds something to the queue that no consumer can decode. Leave it nil if the harness
	// cannot do that.
	Poison func(ctx context.Context) error
	// Hang makes the broker stop responding until resume is called. Leave it nil if the harness
	// cannot do that.
	Hang func() (resume func())
	// Picky makes the destination reject each message whose type is word, without indicating that
	// the message is at fault: it closes the connection, or a gateway responds with 502. This lasts
	// until end is called, which must be safe to call twice. Leave it nil if the harness cannot do
	// that.
	Picky func(word string) (end func())
	// Slow delays each response of the broker by late, until end is called. Leave it nil if the
	// harness cannot do that.
	Slow func(late time.Duration) (end func())
}

// BrokerFactory creates a new, empty queue. It registers its own cleanup with t.
type BrokerFactory func(t testing.TB) BrokerHarness

// brokerPatience is how long the broker suites wait for something that must happen.
const brokerPatience = 60 * time.Second

// failer is a test or one run of a property.
type failer interface {
	Helper()
	Fatalf(format string, args ...any)
}

type brokerRig struct {
	BrokerHarness
	t *testing.T
}

type brokerTest struct {
	name string
	run  func(r *brokerRig)
}

// runBrokerTests runs the tests, in parallel if sideBySide is true. It must be false if one of
// them is a property.
func runBrokerTests(t *testing.T, factory BrokerFactory, sideBySide bool, tests []brokerTest) {
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			if sideBySide {
				t.Parallel() // they mostly wait
			}
			test.run(&brokerRig{BrokerHarness: factory(t), t: t})
		})
	}
}

// texts returns n messages without keys that every broker accepts.
func (r *brokerRig) texts(n int) []outbox.Message {
	r.t.Helper()
	msgs := make([]outbox.Message, n)
	for i := range msgs {
		msgs[i] = outbox.Message{
			ID: newID(r.t), Topic: "orders", Type: "order.created", ContentType: outbox.DefaultContentType,
			Payload: fmt.Appendf(nil, `{"n":%d}`, i),
		}
	}
	return msgs
}

func newID(t failer) uuid.UUID {
	t.Helper()
	id, err := outbox.NewID()
	if err != nil {
		t.Fatalf("make an id: %v", err)
	}
	return id
}

// publish publishes the messages and checks that there is one result for each.
func (r *brokerRig) publish(t failer, ctx context.Context, msgs []outbox.Message) []outbox.Result {
	t.Helper()
	results := r.Publisher.Publish(ctx, msgs)
	if len(results) != len(msgs) {
		t.Fatalf("%d results for %d messages", len(results), len(msgs))
	}
	return results
}

// send publishes messages that the broker must accept.
func (r *brokerRig) send(msgs ...outbox.Message) {
	r.t.Helper()
	for i, result := range r.publish(r.t, r.t.Context(), msgs) {
		if result.Err != nil {
			r.t.Fatalf("message %d: %v", i, result.Err)
		}
	}
}

// until waits until the condition is true.
func (r *brokerRig) until(what string, condition func() bool) {
	r.t.Helper()
	deadline := time.Now().Add(brokerPatience)
	for !condition() {
		if time.Now().After(deadline) {
			r.t.Fatalf("not within %v: %s", brokerPatience, what)
		}
		time.Sleep(2 * time.Millisecond)
	}
}

// nothingLeft waits until every message was acknowledged.
func (r *brokerRig) nothingLeft() {
	r.t.Helper()
	r.until("the queue is empty", func() bool { return r.left() == 0 })
}

func (r *brokerRig) left() int {
	r.t.Helper()
	n, err := r.Left(r.t.Context())
	if err != nil {
		r.t.Fatalf("count what is left: %v", err)
	}
	return n
}

// running is a running consumer.
type running struct {
	t    *testing.T
	stop context.CancelFunc
	done chan error

	mu      sync.Mutex
	handled []outbox.Message // in the order in which their handlers started
}

// consume starts a consumer. If handle is nil, every message succeeds.
func (r *brokerRig) consume(handle inbox.Handler) *running {
	r.t.Helper()
	ctx, stop := context.WithCancel(context.Background())
	c := &running{t: r.t, stop: stop, done: make(chan error, 1)}
	consumer := r.Consumer(r.t)
	go func() {
		c.done <- consumer.Consume(ctx, func(ctx context.Context, m outbox.Message) error {
			c.mu.Lock()
			c.handled = append(c.handled, m)
			c.mu.Unlock()
			if handle == nil {
				return nil
			}
			return handle(ctx, m)
		})
	}()
	r.t.Cleanup(c.end)
	return c
}

// end stops the consumer and waits for it. It may be called twice.
func (c *running) end() {
	c.t.Helper()
	c.stop()
	select {
	case err := <-c.done:
		c.done <- nil
		if err != nil {
			c.t.Errorf("the consumer ended with %v", err)
		}
	case <-time.After(brokerPatience):
		c.t.Errorf("the consumer did not end within %v", brokerPatience)
		c.done <- nil
	}
}

// times returns how often each message was delivered.
func (c *running) times() map[uuid.UUID]int {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := map[uuid.UUID]int{}
	for _, m := range c.handled {
		n[m.ID]++
	}
	return n
}

func (c *running) count() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.handled)
}

// find returns the first delivery of the message with this id.
func (c *running) find(id uuid.UUID) (outbox.Message, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, m := range c.handled {
		if m.ID == id {
			return m, true
		}
	}
	return outbox.Message{}, false
}

// exactlyOnce checks that the consumers together handled each message once.
func exactlyOnce(t failer, msgs []outbox.Message, consumers ...*running) {
	t.Helper()
	total := map[uuid.UUID]int{}
	for _, c := range consumers {
		for id, n := range c.times() {
			total[id] += n
		}
	}
	for i, m := range msgs {
		if total[m.ID] != 1 {
			t.Fatalf("message %d was handled %d times, want once", i, total[m.ID])
		}
	}
	if len(total) != len(msgs) {
		t.Fatalf("%d messages were handled, %d were published", len(total), len(msgs))
	}
}

// differArrived compares a published message with the one that arrived. It ignores the fields
// that are not sent.
func differArrived(want, got outbox.Message) string {
	for _, m := range []*outbox.Message{&want, &got} {
		m.NotBefore, m.Expires, m.CreatedAt = time.Time{}, time.Time{}, time.Time{}
		if m.ContentType == "" {
			m.ContentType = outbox.DefaultContentType
		}
	}
	if bytes.Equal(want.Payload, got.Payload) {
		want.Payload, got.Payload = nil, nil // cmp is slow with a megabyte
	}
	return cmp.Diff(want, got, cmpopts.EquateEmpty())
}

// travelling generates messages. Half of the payloads are text, since some brokers accept
// nothing else.
func travelling() *rapid.Generator[outbox.Message] {
	whole := anyMessage(time.Now())
	return rapid.Custom(func(t *rapid.T) outbox.Message {
		m := whole.Draw(t, "message")
		m.NotBefore, m.Expires = time.Time{}, time.Time{}
		if rapid.Bool().Draw(t, "plain") {
			m.Payload = []byte(rapid.StringMatching(`\{"n":[0-9]{1,20},"s":"[ -~é🐎]{0,30}"\}`).Draw(t, "json"))
			m.Topic, m.Key, m.Type, m.ContentType = "orders", rapid.StringMatching(`[ -~]{0,40}`).Draw(t, "plain key"), "order.created", "application/json"
		}
		return m
	})
}
