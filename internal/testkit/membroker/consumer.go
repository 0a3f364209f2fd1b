package membroker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/transport/consume"
)

// These are the defaults of a Consumer's fields.
const (
	DefaultConcurrency = 4
	DefaultRedelivery  = time.Second
)

// Consumer receives messages from a queue. It implements inbox.Consumer. Set its fields before
// its first use.
type Consumer struct {
	// Broker and Queue are the source of the messages. Required.
	Broker *Broker
	Queue  string
	// Concurrency is the maximum number of handlers that run concurrently. The default is
	// DefaultConcurrency.
	Concurrency int
	// Redelivery is how long a message stays invisible after its handler has failed. The
	// default is DefaultRedelivery.
	Redelivery time.Duration
	// MaxReceives is how many times a message is delivered before it goes to the queue DeadLetters.
	// By default there is no limit.
	MaxReceives int
	// DeadLetters is the queue for failed messages. Required with MaxReceives.
	DeadLetters string
	// Logger logs when something that the handler needs becomes unavailable, and when it is
	// back. The default is slog.Default().
	Logger *slog.Logger
}

// Consume implements inbox.Consumer. A panic of the handler counts as a failure. While the handler
// reports an outage (outbox.Unavailable), its messages wait, and Consume receives no others.
func (c *Consumer) Consume(ctx context.Context, handle inbox.Handler) error {
	if err := c.check(); err != nil {
		return err
	}
	workers := c.Concurrency
	if workers == 0 {
		workers = DefaultConcurrency
	}
	handle = inbox.Recover(handle)
	gate := consume.NewGate(ctx, consume.NewLog(ctx, cmp.Or(c.Logger, slog.Default()), "queue", c.Queue))
	defer gate.Wait()
	var group sync.WaitGroup
	for range workers {
		group.Go(func() {
			for gate.Await() {
				w := c.take(ctx)
				if w == nil {
					return
				}
				called, err := gate.Call(nil, func() error { return handle(context.WithoutCancel(ctx), w.message) })
				if called {
					c.finish(w, err)
				} else {
					c.giveBack(w)
				}
			}
		})
	}
	group.Wait()
	return nil
}

func (c *Consumer) check() error {
	var errs []error
	if c.Broker == nil || c.Queue == "" {
		errs = append(errs, errors.New("a broker and a queue are required"))
	}
	if c.Concurrency < 0 || c.Redelivery < 0 || c.MaxReceives < 0 {
		errs = append(errs, errors.New("neither concurrency, redelivery nor max receives may be negative"))
	}
	if c.MaxReceives > 0 && c.DeadLetters == "" {
		errs = append(errs, errors.New("max receives needs a queue for dead letters"))
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("membroker: consumer: %w", err)
	}
	return nil
}

// take waits for a message. It returns nil after ctx has ended.
func (c *Consumer) take(ctx context.Context) *pendingMessage {
	for ctx.Err() == nil {
		w, next, changed := c.tryTake()
		if w != nil {
			return w
		}
		var due <-chan time.Time
		var timer *time.Timer
		if !next.IsZero() {
			timer = time.NewTimer(time.Until(next))
			due = timer.C
		}
		select {
		case <-changed:
		case <-due:
		case <-ctx.Done():
		}
		if timer != nil {
			timer.Stop()
		}
	}
	return nil
}

// tryTake takes the first visible message. If there is none, it returns when the next message
// becomes visible, and a channel that is closed when the queue changes.
func (c *Consumer) tryTake() (w *pendingMessage, next time.Time, changed <-chan struct{}) {
	c.Broker.mu.Lock()
	defer c.Broker.mu.Unlock()
	q := c.Broker.queue(c.Queue)
	now := time.Now()
	for _, w := range q.pending {
		switch {
		case w.taken:
		case w.visibleAt.After(now):
			if next.IsZero() || w.visibleAt.Before(next) {
				next = w.visibleAt
			}
		default:
			w.taken = true
			w.receives++
			return w, time.Time{}, nil
		}
	}
	return nil, next, q.changed
}

// finish removes a handled message. A failed message comes again or goes to the dead letters.
func (c *Consumer) finish(w *pendingMessage, err error) {
	c.Broker.mu.Lock()
	defer c.Broker.mu.Unlock()
	q := c.Broker.queue(c.Queue)
	dead := err != nil && c.MaxReceives > 0 && w.receives >= c.MaxReceives
	if err == nil || dead {
		q.pending = slices.DeleteFunc(q.pending, func(other *pendingMessage) bool { return other == w })
		if dead {
			d := c.Broker.queue(c.DeadLetters)
			d.log = append(d.log, w.message)
			d.pending = append(d.pending, &pendingMessage{message: w.message})
			d.wake()
		}
		return
	}
	w.taken, w.visibleAt = false, time.Now().Add(cmp.Or(c.Redelivery, DefaultRedelivery))
	q.wake()
}

// giveBack returns a message that no handler could take. The delivery does not count.
func (c *Consumer) giveBack(w *pendingMessage) {
	c.Broker.mu.Lock()
	defer c.Broker.mu.Unlock()
	w.taken = false
	w.receives--
	c.Broker.queue(c.Queue).wake()
}
