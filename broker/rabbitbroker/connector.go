package rabbitbroker

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/transport/answer"
	"github.com/postrider/postrider/outbox"
)

// connectBackoff is the longest pause between two attempts to connect. Only calls of Publish
// cause attempts. The pause grows with each failed attempt.
const connectBackoff = 2 * time.Second

var errClosed = errors.New("rabbitbroker: the publisher is closed")

// connector keeps one connection. It connects when a caller needs the connection, and again
// after the connection was lost. Callers that come at the same time wait for the same attempt.
type connector struct {
	server   Server
	ctx      context.Context // ends when the connector is closed
	end      context.CancelFunc
	attempts sync.WaitGroup // running attempts

	mu          sync.Mutex
	link        *link
	attempt     *attempt // the attempt that is under way, or nil
	pause       *backoff.Backoff
	nextAttempt time.Time // the earliest time of the next attempt
}

// attempt is one attempt to connect.
type attempt struct {
	done chan struct{}
	link *link
	err  error
}

func newConnector(server Server) *connector {
	c := &connector{server: server, pause: &backoff.Backoff{Most: connectBackoff}}
	c.ctx, c.end = context.WithCancel(context.Background())
	return c
}

// get returns the connection. Its error has a class and means that nothing was sent.
func (c *connector) get(ctx context.Context) (*link, error) {
	a, l, err := c.current()
	if a == nil {
		return l, err
	}
	select {
	case <-a.done:
		return a.link, a.err
	case <-ctx.Done():
		return nil, answer.ClassifyContextEnd(ctx, fmt.Errorf("rabbitbroker: waiting for the connection: %w", ctx.Err()))
	}
}

// current returns the connection. If there is none, it returns the attempt to connect.
func (c *connector) current() (*attempt, *link, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.ctx.Err() != nil:
		return nil, nil, outbox.Unavailable(errClosed)
	case c.attempt != nil:
		return c.attempt, nil, nil
	case c.link != nil && c.link.alive():
		return nil, c.link, nil
	}
	a := &attempt{done: make(chan struct{})}
	c.attempt = a
	c.attempts.Go(func() { c.try(a) })
	return a, nil, nil
}

// try makes one attempt. It continues even if no caller waits for it any more.
func (c *connector) try(a *attempt) {
	c.mu.Lock()
	wait := time.Until(c.nextAttempt)
	c.mu.Unlock()
	if backoff.Pause(c.ctx, wait) {
		a.link, a.err = c.server.connect(c.ctx)
	} else {
		a.err = outbox.Unavailable(errClosed)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.attempt = nil
	if a.err == nil {
		c.link, c.nextAttempt = a.link, time.Time{}
		c.pause.Reset()
	} else {
		c.nextAttempt = time.Now().Add(c.pause.Next())
	}
	close(a.done)
}

// close closes the connection and ends all attempts.
func (c *connector) close() error {
	c.mu.Lock()
	c.end()
	c.mu.Unlock()
	c.attempts.Wait()
	c.mu.Lock()
	l := c.link
	c.mu.Unlock()
	if l == nil {
		return nil
	}
	return l.close()
}
