package rabbitbroker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/transport/redrive"
	"github.com/postrider/postrider/outbox"
)

// DeadLettersConfig names a dead-letter queue.
type DeadLettersConfig struct {
	// Server is the RabbitMQ server. Required.
	Server Server
	// Queue is the queue's name. Required.
	Queue string
}

// DeadLetters is a dead-letter queue. Its messages may come from RabbitMQ or from a Consumer. It
// implements inbox.DeadLetters.
//
// In AMQP, the only way to look at a message is to receive it. When they finish, List and Redrive
// requeue the remaining messages at their original positions. Until then no other consumer gets
// them.
//
// Before RabbitMQ 4.3, a quorum queue counts this as a delivery. After too many deliveries
// (x-delivery-limit, 20 by default since RabbitMQ 4.0) it drops the message. So from the 15th
// delivery on, List and Redrive replace the message with a copy, which goes to the end of the
// queue. This needs the permission to write to the default exchange. A lower limit still drops
// messages.
type DeadLetters struct {
	server Server
	queue  string
}

var _ inbox.DeadLetters = (*DeadLetters)(nil)

// NewDeadLetters creates a DeadLetters. Its error lists all problems in the configuration.
// NewDeadLetters does not connect.
func NewDeadLetters(cfg DeadLettersConfig) (*DeadLetters, error) {
	server, err := cfg.Server.withDefaults()
	if cfg.Queue == "" {
		err = errors.Join(err, errors.New("a queue is required (in a URL: ?queue=NAME)"))
	}
	if err != nil {
		return nil, fmt.Errorf("rabbitbroker: dead letters: %w", err)
	}
	return &DeadLetters{server, cfg.Queue}, nil
}

// OpenDeadLetters creates a DeadLetters from a URL. The URL has the same form as for OpenConsumer.
// OpenDeadLetters does not connect.
func OpenDeadLetters(text string) (*DeadLetters, error) {
	u, server, err := parse(text, paramQueue)
	if err != nil {
		return nil, fmt.Errorf("rabbitbroker: dead letters: %w", err)
	}
	return NewDeadLetters(DeadLettersConfig{Server: server, Queue: u.Value(paramQueue)})
}

// scan is one pass through the queue. At its end, the messages that were received but not
// acknowledged are given back.
type scan struct {
	*DeadLetters
	link *link
	ch   *amqp.Channel
	worn []*amqp.Delivery // messages that were delivered so often that they must not go back
}

// mostLooks is how often a dead letter is given back to a quorum queue. It leaves some room to
// RabbitMQ's default limit of 20, in case that the message cannot be replaced at once.
const mostLooks = 15

func (d *DeadLetters) begin(ctx context.Context) (*scan, error) {
	l, err := d.server.connect(ctx)
	if err != nil {
		return nil, err
	}
	k := &scan{DeadLetters: d, link: l}
	if err := k.do(ctx, "look into", func() (err error) { k.ch, err = l.conn.Channel(); return err }); err != nil {
		return nil, errors.Join(err, l.close())
	}
	return k, nil
}

// do runs f, which waits for RabbitMQ, for at most requestTimeout.
func (k *scan) do(ctx context.Context, what string, f func() error) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if err := k.link.do(ctx, f); err != nil {
		return classify(fmt.Errorf("rabbitbroker: %s queue %q: %w", what, k.queue, err))
	}
	return nil
}

// next returns the next message, or nil at the end of the queue. It does not pass on the end of
// ctx: that would close the connection while acknowledgements are in flight.
func (k *scan) next(ctx context.Context) (*amqp.Delivery, error) {
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	var d amqp.Delivery
	var ok bool
	err := k.do(context.WithoutCancel(ctx), "receive from", func() (err error) { d, ok, err = k.ch.Get(k.queue, false); return err })
	if err != nil || !ok {
		return nil, err
	}
	if deliveredBefore(&d) >= mostLooks {
		k.worn = append(k.worn, &d)
	}
	return &d, nil
}

// end gives back the messages that were not acknowledged. It waits for RabbitMQ's answer, which
// comes after RabbitMQ has read all earlier acknowledgements.
func (k *scan) end() error {
	return errors.Join(k.replaceWorn(), k.do(context.Background(), "return to", func() error {
		// Since RabbitMQ 4.3, this does not count as a delivery, but closing the channel does
		// (https://www.rabbitmq.com/docs/4.3/nack).
		if err := k.ch.Nack(0, true, true); err != nil { // 0: all of them
			return err
		}
		return k.ch.Close()
	}), k.link.close())
}

// replaceWorn replaces messages that were delivered too often with copies whose count begins
// at 0.
func (k *scan) replaceWorn() error {
	if len(k.worn) == 0 {
		return nil
	}
	sender := newSender(k.server, 1, 1)
	defer sender.close() //nolint:errcheck // every message has its answer by now
	for _, in := range k.worn {
		headers := maps.Clone(in.Headers)
		for _, name := range notCopied {
			delete(headers, name)
		}
		if err := k.send(context.Background(), sender, in, k.queue, headers); err != nil {
			return fmt.Errorf("the dead letters were read so often that RabbitMQ may soon delete them: give queue %q a higher delivery limit (docs/brokers/rabbitmq.md): %w", k.queue, err)
		}
	}
	return nil
}

// letter converts a message to the form that operators see.
func (d *DeadLetters) letter(in *amqp.Delivery) inbox.DeadLetter {
	l := inbox.DeadLetter{BrokerID: in.MessageId, At: in.Timestamp}
	l.Message, l.Undecodable = decode(d.queue, in)
	l.Reason, _ = in.Headers[errorHeader].(string)
	l.Source, _ = in.Headers[sourceHeader].(string)
	if n, ok := in.Headers[deliveriesHeader].(int32); ok {
		l.Receives = int(n)
	}
	// RabbitMQ adds its own entries to x-death. The first entry is the latest.
	deaths, _ := in.Headers["x-death"].([]any)
	if len(deaths) == 0 {
		return l
	}
	death, _ := deaths[0].(amqp.Table)
	if at, ok := death["time"].(time.Time); ok {
		l.At = at
	}
	if l.Source == "" {
		l.Source, _ = death["queue"].(string)
		l.Reason, _ = death["reason"].(string)
	}
	return l
}

// List implements inbox.DeadLetters.
func (d *DeadLetters) List(ctx context.Context, most int) (letters []inbox.DeadLetter, more bool, err error) {
	k, err := d.begin(ctx)
	if err != nil {
		return nil, false, err
	}
	defer func() { err = errors.Join(err, k.end()) }()
	for len(letters) < most {
		in, err := k.next(ctx)
		if err != nil || in == nil {
			return letters, false, err
		}
		letters = append(letters, d.letter(in))
	}
	in, err := k.next(ctx)
	return letters, in != nil, err
}

// Redrive implements inbox.DeadLetters. To is a queue's name. Redrive acknowledges a message in the
// dead-letter queue only after RabbitMQ has confirmed its copy. If a message fails again and comes
// back during the call, it is not moved a second time, provided that it has a message id.
//
// Messages that are not selected, or cannot be moved, stay unacknowledged until the end. If
// that takes longer than RabbitMQ's consumer_timeout (30 minutes), RabbitMQ ends the call. The
// next call continues.
func (d *DeadLetters) Redrive(ctx context.Context, r inbox.Redrive) (done inbox.Redriven, err error) {
	m, err := redrive.New(r)
	if err != nil {
		return done, fmt.Errorf("rabbitbroker: %w", err)
	}
	k, err := d.begin(ctx)
	if err != nil {
		return done, err
	}
	defer func() { err = errors.Join(err, k.end()) }()
	sender := newSender(d.server, 1, 1)
	defer sender.close() //nolint:errcheck // every message has its answer by now
	moved := map[string]bool{}
	for m.Wants(1) > 0 {
		in, err := k.next(ctx)
		if err != nil || in == nil {
			return m.Done, err
		}
		if moved[in.MessageId] {
			m.Done.Left++
			continue
		}
		letter := d.letter(in)
		ok, err := m.Take(ctx, &letter, func(ctx context.Context, to string) error { return k.move(ctx, sender, in, to) })
		if err != nil {
			return m.Done, err
		}
		if ok && in.MessageId != "" {
			moved[in.MessageId] = true
		}
	}
	return m.Done, nil
}

// move sends a message to another queue and then acknowledges it here.
func (k *scan) move(ctx context.Context, s *sender, in *amqp.Delivery, to string) error {
	if to == k.queue {
		return outbox.Unavailable(fmt.Errorf("rabbitbroker: queue %q is the queue of the dead letters: choose another one", to))
	}
	if err := k.send(ctx, s, in, to, withoutDeathHeaders(in.Headers)); err != nil {
		return err
	}
	k.worn = slices.DeleteFunc(k.worn, func(w *amqp.Delivery) bool { return w == in })
	return nil
}

// send sends a copy of a message to a queue and then acknowledges the message here.
func (k *scan) send(ctx context.Context, s *sender, in *amqp.Delivery, to string, headers amqp.Table) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	j := &job{items: []*item{{
		key: to, mandatory: true, fixed: true, fixedExchange: true, msg: republished(in, headers),
	}}, results: make([]outbox.Result, 1), states: make([]state, 1)}
	if err := s.send(ctx, j)[0].Err; err != nil {
		return err
	}
	if err := in.Ack(false); err != nil {
		return outbox.Unavailable(fmt.Errorf("rabbitbroker: message %q was sent to queue %q, but cannot be removed from queue %q: %w", in.MessageId, to, k.queue, err))
	}
	return nil
}

// withoutDeathHeaders returns the headers without those that say how the message became a dead
// letter.
func withoutDeathHeaders(headers amqp.Table) amqp.Table {
	headers = maps.Clone(headers)
	maps.DeleteFunc(headers, func(name string, _ any) bool { return isReservedHeader(name) })
	return headers
}
