package rabbitbroker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/transport/consume"
	"github.com/postrider/postrider/outbox"
)

// consumption is one call of Consume. It outlives its sessions, as handlers do. A message takes
// this way:
//
//	session → lane → handle → acknowledged
//	                   └ error → held → again, or given back, or dead letter
//
// RabbitMQ delivers at most Handlers messages that are not acknowledged. So a consumption needs
// no limit of its own.
type consumption struct {
	cfg    ConsumerConfig
	handle inbox.Handler
	// work is the context of everything that goes on after a stop.
	work           context.Context
	log            consume.Log
	stopping       <-chan struct{}
	gate           *consume.Gate
	running        sync.WaitGroup
	unacknowledged atomic.Int64 // messages that were handled after the stop but not acknowledged
	unconfirmedErr error        // the last session's error if RabbitMQ did not confirm that it read all acknowledgements
	deadLetters    *sender      // publishes dead letters; nil without MaxDeliveries

	mu      sync.Mutex
	lanes   map[string]*lane
	tries   memory // how often messages that were given back have failed
	handled memory // messages that were handled after their session had ended
	owed    memory // messages that failed after their session had ended, and what countHeader should say then
}

// lane holds messages that wait for each other. These are the messages of one key, or the
// deliveries of one message. A message is delivered again if its session ends while its handler
// runs.
type lane struct {
	waiting []*delivery
	added   chan struct{} // signals that a delivery was added
}

// delivery is one message as RabbitMQ delivered it.
type delivery struct {
	amqp.Delivery
	s       *channelSession
	message outbox.Message
	err     error // why the message cannot be decoded
}

// deadLetterChannels is how many dead letters are published at the same time.
const deadLetterChannels = 4

func newConsumption(ctx context.Context, cfg ConsumerConfig, handle inbox.Handler) *consumption {
	log := consume.NewLog(ctx, cfg.Logger, "queue", cfg.Queue)
	c := &consumption{
		cfg: cfg, handle: inbox.Recover(handle), work: context.WithoutCancel(ctx), stopping: ctx.Done(),
		log: log, gate: consume.NewGate(ctx, log), lanes: map[string]*lane{},
	}
	if cfg.MaxDeliveries > 0 {
		c.deadLetters = newSender(cfg.Server, 1, deadLetterChannels)
	}
	return c
}

func (c *consumption) closeDeadLetters() {
	if c.deadLetters != nil {
		_ = c.deadLetters.close()
	}
}

// awaitHandlers waits for the handlers. It returns an error if handled messages will come again.
func (c *consumption) awaitHandlers() error {
	c.running.Wait()
	c.gate.Wait()
	lost := c.unacknowledged.Load()
	switch {
	case c.unconfirmedErr != nil:
		return fmt.Errorf("rabbitbroker: stopped, and queue %q did not confirm the last acknowledgements: at least %d and at most %d handled messages will be redelivered: %w",
			c.cfg.Queue, lost, c.cfg.Handlers, c.unconfirmedErr)
	case lost > 0:
		return fmt.Errorf("rabbitbroker: stopped with %d handled messages that could not be acknowledged to queue %q: they will be redelivered", lost, c.cfg.Queue)
	}
	return nil
}

// addDelivery puts a delivery into its lane and starts the lane if it is new.
func (c *consumption) addDelivery(s *channelSession, in amqp.Delivery) {
	d := &delivery{Delivery: in, s: s}
	d.message, d.err = decode(c.cfg.Queue, &in)
	name := d.lane()
	if name == "" {
		c.running.Go(func() { c.handleDelivery(nil, d) })
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	l, ok := c.lanes[name]
	if !ok {
		l = &lane{added: make(chan struct{}, 1)}
		c.lanes[name] = l
		c.running.Go(func() { c.handleLane(name, l) })
	}
	l.waiting = append(l.waiting, d)
	select {
	case l.added <- struct{}{}:
	default:
	}
}

// lane returns the name of the delivery's lane. It is empty if the delivery waits for no other.
func (d *delivery) lane() string {
	switch {
	case d.err != nil:
		return ""
	case d.message.Key != "":
		return "key " + d.message.Key
	case d.message.ID != uuid.Nil:
		return "id " + d.message.ID.String()
	}
	return ""
}

// handleLane handles the deliveries of a lane one after the other, until the lane is empty.
func (c *consumption) handleLane(name string, l *lane) {
	for {
		c.mu.Lock()
		if len(l.waiting) == 0 {
			delete(c.lanes, name)
			c.mu.Unlock()
			return
		}
		d := l.waiting[0]
		l.waiting = l.waiting[1:]
		c.mu.Unlock()
		c.handleDelivery(l, d)
	}
}

// hasFollowers reports whether other messages of the same session wait behind the delivery.
func (c *consumption) hasFollowers(l *lane, d *delivery) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.ContainsFunc(l.waiting, func(w *delivery) bool { return w.s == d.s && w.message.ID != d.message.ID })
}

// moveToFront moves the next delivery of the message to the head of its lane. It returns false
// if there is none.
func (c *consumption) moveToFront(l *lane, id uuid.UUID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	i := slices.IndexFunc(l.waiting, func(w *delivery) bool { return w.message.ID == id })
	if i < 0 {
		return false
	}
	d := l.waiting[i]
	l.waiting = slices.Insert(slices.Delete(l.waiting, i, i+1), 0, d)
	return true
}

// memory holds a number for each of the latest memorySize messages.
type memory struct {
	numbers map[uuid.UUID]int
	order   []uuid.UUID
}

// memorySize is far more than a consumer holds at a time. But if all messages fail, many more
// may have been given back.
const memorySize = 10000

func (m *memory) set(id uuid.UUID, n int) {
	if id == uuid.Nil {
		return
	}
	if m.numbers == nil {
		m.numbers = map[uuid.UUID]int{}
	}
	if _, ok := m.numbers[id]; !ok {
		m.order = append(m.order, id)
	}
	m.numbers[id] = n
	if len(m.order) > memorySize {
		delete(m.numbers, m.order[0])
		m.order = m.order[1:]
	}
}

func (m *memory) get(id uuid.UUID) int { return m.numbers[id] }

func (m *memory) forget(id uuid.UUID) {
	if _, ok := m.numbers[id]; !ok {
		return
	}
	delete(m.numbers, id)
	m.order = slices.DeleteFunc(m.order, func(o uuid.UUID) bool { return o == id })
}

// channelSession is one channel that consumes messages.
type channelSession struct {
	link       *link
	ch         *amqp.Channel
	tag        string
	deliveries <-chan amqp.Delivery
	closes     chan *amqp.Error
	cancels    chan string
	ended      chan struct{} // closed when its messages can no longer be acknowledged
	retired    chan struct{} // signals that the session must end

	acknowledged atomic.Bool // the session has acknowledged a message
}

// consumeOnChannel consumes messages until ctx ends, the connection is lost, or RabbitMQ cancels
// the consumer. It calls well as soon as messages can arrive.
func (c *consumption) consumeOnChannel(ctx context.Context, well func()) error {
	l, err := c.cfg.Server.connect(ctx)
	if err != nil {
		return err
	}
	defer l.close()
	s := &channelSession{link: l, tag: "postrider", ended: make(chan struct{}), retired: make(chan struct{}, 1)}
	limited, cancel := context.WithTimeout(ctx, requestTimeout)
	err = l.do(limited, func() error { return s.open(&c.cfg) })
	cancel()
	if err != nil {
		close(s.ended)
		return classify(fmt.Errorf("rabbitbroker: consume from queue %q: %w", c.cfg.Queue, err))
	}
	well()
	for {
		select {
		case d, ok := <-s.deliveries:
			if !ok {
				close(s.ended)
				return classify(fmt.Errorf("rabbitbroker: consume from queue %q: %w", c.cfg.Queue, s.endReason()))
			}
			c.addDelivery(s, d)
		case <-s.retired:
			close(s.ended)
			return nil
		case <-ctx.Done():
			c.stopSession(s)
			return nil
		}
	}
}

func (s *channelSession) open(cfg *ConsumerConfig) (err error) {
	if s.ch, err = s.link.conn.Channel(); err != nil {
		return err
	}
	s.closes = s.ch.NotifyClose(make(chan *amqp.Error, 1))
	s.cancels = s.ch.NotifyCancel(make(chan string, 1))
	if err = s.ch.Qos(cfg.Handlers, 0, false); err != nil {
		return err
	}
	s.deliveries, err = s.ch.Consume(cfg.Queue, s.tag, false, false, false, false, nil)
	return err
}

var errCancelled = errors.New("the server has cancelled the consumer: its queue was deleted or moved, or a message was not acknowledged in time (consumer_timeout)")

// endReason returns why no more messages arrive.
func (s *channelSession) endReason() error {
	select {
	case _, ok := <-s.cancels: // the cancellation arrives before the deliveries end
		if ok {
			return errCancelled
		}
	default:
	}
	if reply := <-s.closes; reply != nil {
		return errorOfReply(reply)
	}
	return s.link.endReason()
}

// stopSession ends the consumer, gives back the messages that no handler has, and waits for the
// handlers.
func (c *consumption) stopSession(s *channelSession) {
	defer close(s.ended)
	_ = c.withStopTimeout(s.link, func() error { return s.ch.Cancel(s.tag, false) })
	for d := range s.deliveries {
		_ = d.Nack(false, true)
	}
	c.running.Wait()
	// RabbitMQ answers after it has read all earlier acknowledgements.
	if err := c.withStopTimeout(s.link, s.close); s.acknowledged.Load() {
		c.unconfirmedErr = err
	}
}

// withStopTimeout runs f, which waits for RabbitMQ, for at most StopTimeout.
func (c *consumption) withStopTimeout(l *link, f func() error) error {
	ctx, cancel := context.WithTimeout(c.work, c.cfg.StopTimeout)
	defer cancel()
	return l.do(ctx, f)
}

func (s *channelSession) close() error {
	if s.ch.IsClosed() {
		return amqp.ErrClosed
	}
	return s.ch.Close()
}

// retire ends the session. All messages that were not acknowledged go back to the queue.
func (s *channelSession) retire() {
	select {
	case s.retired <- struct{}{}:
	default:
	}
}

// alive reports whether the session's messages can still be acknowledged.
func (s *channelSession) alive() bool {
	select {
	case <-s.ended:
		return false
	default:
		return !s.ch.IsClosed()
	}
}

// pause waits for d. It returns false if the session ends first, or if stop is closed.
func (s *channelSession) pause(d time.Duration, stop <-chan struct{}) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-s.ended:
	case <-stop:
	}
	return false
}
