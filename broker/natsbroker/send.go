package natsbroker

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/postrider/postrider/internal/transport/answer"
	"github.com/postrider/postrider/internal/transport/waves"
	"github.com/postrider/postrider/internal/transport/wire"
	"github.com/postrider/postrider/outbox"
)

// askTimeout is how long Check and a failed Publish wait for JetStream's answers to their
// questions about streams.
const askTimeout = 2 * time.Second

// item is one message that is being published.
type item struct {
	index int // position in the results
	key   string
	msg   *nats.Msg
}

// Line implements waves.Item.
func (it item) Line() waves.Line { return waves.Line{Place: it.msg.Subject, Key: it.key} }

// Index implements waves.Item.
func (it item) Index() int { return it.index }

func (p *Publisher) item(m *outbox.Message) (item, error) {
	subject, err := p.subject.Expand(m)
	if err == nil {
		err = p.subject.Guard(subject, isSpecialSubject)
	}
	if err != nil {
		return item{}, err
	}
	header, err := encode(m, subject)
	if err != nil {
		return item{}, fmt.Errorf("subject %q: %w", subject, err)
	}
	if p.cfg.Stream != "" {
		header[jetstream.ExpectedStreamHeader] = []string{p.cfg.Stream}
	}
	return item{key: m.Key, msg: &nats.Msg{Subject: subject, Header: header, Data: m.Payload}}, nil
}

// call is one call of Publish.
type call struct {
	*Publisher
	js           jetstream.JetStream
	results      []outbox.Result
	noAnswerErrs map[string]error // by subject: why no stream answered

	changed       chan struct{} // signals that denied or connectionErr has changed
	mu            sync.Mutex
	denied        map[string]error // subjects to which we may not publish, with the server's errors
	connectionErr error            // why the connection has ended, or nil
}

func (c *call) fail(it item, err error) { c.results[it.index] = outbox.Result{Err: err} }

// errorPrefix returns the beginning of error texts.
func errorPrefix(subject string) string { return "natsbroker: subject " + strconv.Quote(subject) }

// clientAnswer is the client's answer to a message: a future for the acknowledgement, or an
// error. Both are nil if the message was not handed to the client.
type clientAnswer struct {
	ack jetstream.PubAckFuture
	err error
}

// send publishes the items and waits for their acknowledgements. It returns early if ctx ends.
func (c *call) send(ctx context.Context, items []item) {
	all := make([]clientAnswer, len(items))
	// The client ignores ctx while its window is full, while it connects, and while the server
	// reads nothing.
	if !answer.Await(ctx, func() {
		for i := range items {
			if ctx.Err() != nil {
				return
			}
			all[i].ack, all[i].err = c.publish(items[i].msg)
		}
	}) {
		for _, it := range items {
			c.fail(it, answer.ClassifyContextEnd(ctx, fmt.Errorf("%s: no answer: %w", errorPrefix(it.msg.Subject), ctx.Err())))
		}
		return
	}
	for i, it := range items {
		switch s := all[i]; {
		case s.err != nil:
			c.fail(it, classify(fmt.Errorf("%s: not sent: %w", errorPrefix(it.msg.Subject), c.link.addCause(s.err)), c.subject.Derived()))
		case s.ack == nil:
			c.fail(it, outbox.Unsent(answer.ClassifyContextEnd(ctx, fmt.Errorf("%s: not sent: %w", errorPrefix(it.msg.Subject), ctx.Err()))))
		default:
			c.results[it.index] = c.answer(ctx, it, s.ack)
		}
	}
}

func (c *call) publish(msg *nats.Msg) (jetstream.PubAckFuture, error) {
	// If no stream answers, refusal asks JetStream why. So the client need not try again.
	ack, err := c.js.PublishMsgAsync(msg, jetstream.WithStallWait(c.cfg.AckTimeout), jetstream.WithRetryAttempts(0))
	if errors.Is(err, nats.ErrMaxPayload) {
		err = fmt.Errorf("%w: it has %d bytes with its headers, but the server allows %d (max_payload): "+wire.TooLargeAdvice,
			err, msg.Size()-len(msg.Subject), c.js.Conn().MaxPayload())
	}
	return ack, unmaskDisconnect(err)
}

// answer waits for the result of one message.
func (c *call) answer(ctx context.Context, it item, future jetstream.PubAckFuture) outbox.Result {
	for {
		select {
		case ack := <-future.Ok():
			return acknowledged(ack)
		case err := <-future.Err():
			return outbox.Result{Err: c.refusal(ctx, it, err)}
		default:
		}
		if err := c.serverError(it.msg.Subject); err != nil {
			return outbox.Result{Err: classify(fmt.Errorf("%s: %w", errorPrefix(it.msg.Subject), err), false)}
		}
		select {
		case ack := <-future.Ok():
			return acknowledged(ack)
		case err := <-future.Err():
			return outbox.Result{Err: c.refusal(ctx, it, err)}
		case <-c.changed:
		case <-ctx.Done():
			return outbox.Result{Err: answer.ClassifyContextEnd(ctx, fmt.Errorf("%s: no acknowledgement: %w", errorPrefix(it.msg.Subject), ctx.Err()))}
		}
	}
}

func acknowledged(ack *jetstream.PubAck) outbox.Result {
	return outbox.Result{BrokerID: ack.Stream + "/" + strconv.FormatUint(ack.Sequence, 10)}
}

func (c *call) refusal(ctx context.Context, it item, err error) error {
	if !errors.Is(err, jetstream.ErrNoStreamResponse) {
		return classify(fmt.Errorf("%s: %w", errorPrefix(it.msg.Subject), c.link.addCause(err)), c.subject.Derived())
	}
	why, known := c.noAnswerErrs[it.msg.Subject]
	if !known {
		why = c.whyNoAnswer(ctx, it)
		if c.noAnswerErrs == nil {
			c.noAnswerErrs = map[string]error{}
		}
		c.noAnswerErrs[it.msg.Subject] = why
	}
	return why
}

// whyNoAnswer returns why no stream answered. Either no stream takes the subject, or the stream
// has no leader right now.
func (c *call) whyNoAnswer(ctx context.Context, it item) error {
	asking, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	var stream string
	var err error
	if !answer.Await(ctx, func() { stream, err = c.js.StreamNameBySubject(asking, it.msg.Subject) }) {
		return answer.ClassifyContextEnd(ctx, fmt.Errorf("%s: no stream answers: %w", errorPrefix(it.msg.Subject), ctx.Err()))
	}
	switch {
	case err == nil:
		return outbox.Unavailable(fmt.Errorf("%s: stream %q captures it, but does not respond", errorPrefix(it.msg.Subject), stream))
	case errors.Is(err, jetstream.ErrStreamNotFound) && c.isStreamMissing(asking):
		return outbox.Refused(fmt.Errorf("%s: there is no stream %q: %w", errorPrefix(it.msg.Subject), c.cfg.Stream, err))
	case errors.Is(err, jetstream.ErrStreamNotFound):
		return classify(fmt.Errorf("%s: no stream captures this subject: %w", errorPrefix(it.msg.Subject), err), c.subject.Derived())
	}
	return outbox.Refused(fmt.Errorf("%s: no stream answers, and the list of streams cannot be read: %w", errorPrefix(it.msg.Subject), err))
}

// isStreamMissing reports whether the configured stream does not exist. Then every subject
// would fail, and the message is not at fault.
func (c *call) isStreamMissing(ctx context.Context) bool {
	if c.cfg.Stream == "" {
		return false
	}
	names := c.js.StreamNames(ctx)
	for name := range names.Name() {
		if name == c.cfg.Stream {
			return false
		}
	}
	return names.Err() == nil
}

// noteServerError is the callback for link.addListener. It notes errors that concern the
// connection or a subject.
func (c *call) noteServerError(subject string, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if subject == "" {
		c.connectionErr = err
	} else {
		if c.denied == nil {
			c.denied = map[string]error{}
		}
		c.denied[subject] = err
	}
	select {
	case c.changed <- struct{}{}:
	default:
	}
}

// serverError returns the reason why no answer will come for the subject, or nil.
func (c *call) serverError(subject string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.denied[subject]; err != nil {
		return err
	}
	return c.connectionErr
}
