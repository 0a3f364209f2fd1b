package natsbroker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/connect/netconn"
	"github.com/postrider/postrider/internal/transport/answer"
	"github.com/postrider/postrider/outbox"
)

// Server holds the settings for connecting to NATS.
type Server struct {
	// URLs are the servers, in the form that nats.Connect accepts, such as
	// nats://one:4222,nats://other:4222. Required. One server of a cluster is enough, but it must
	// be reachable for the first connection.
	URLs string
	// Options are further options of nats.Connect: credentials, certificates, timeouts, handlers.
	// The package's own settings for reconnecting override them.
	Options []nats.Option
}

func (s Server) check() error {
	if s.URLs == "" {
		return errors.New("a server is required")
	}
	return nil
}

const (
	// connectTimeout is how long each server may take to accept a connection.
	connectTimeout = 5 * time.Second
	// The client closes a connection if the server leaves maxPingsOut pings unanswered, or if a
	// write takes longer than writeTimeout.
	pingInterval, maxPingsOut = 10 * time.Second, 2
	writeTimeout              = 10 * time.Second
	maxReconnectDelay         = 5 * time.Second
)

var errClosed = errors.New("natsbroker: the connection is closed")

// link is one connection. It is opened when it is first needed. The client reconnects after a
// failure. A message that is sent meanwhile fails: if the client buffered it, nobody would know
// when it was sent.
type link struct {
	server  Server
	options []jetstream.JetStreamOpt

	// Never call the client while holding mu. The client holds its own lock while it connects,
	// or while it writes to a server that reads nothing.
	mu        sync.Mutex
	current   *connection                                   // nil if there was no connection yet, or if it was closed for good
	dialing   *dial                                         // the attempt to connect that is under way, or nil
	listeners map[*func(subject string, err error)]struct{} // see addListener
	closed    bool
}

// connection is one connection and its state, as the client's callbacks reported it.
type connection struct {
	conn              *nats.Conn
	js                jetstream.JetStream
	connected, closed bool  // closed: the client has closed the connection for good
	cause             error // why there is no connection
}

// dial is one attempt to connect. Several callers may wait for it.
type dial struct {
	done chan struct{}
	js   jetstream.JetStream
	err  error
}

func newLink(server Server, options ...jetstream.JetStreamOpt) *link {
	return &link{server: server, options: options, listeners: map[*func(string, error)]struct{}{}}
}

// get returns the connection, and waits for one that is being opened. Its error has a class and
// says that nothing was sent.
func (l *link) get(ctx context.Context) (jetstream.JetStream, error) {
	l.mu.Lock()
	switch c := l.current; {
	case l.closed:
		l.mu.Unlock()
		return nil, outbox.Unsent(outbox.Unavailable(errClosed))
	case c != nil && c.connected:
		l.mu.Unlock()
		return c.js, nil
	case c != nil && !c.closed:
		why := cmp.Or(c.cause, nats.ErrDisconnected)
		l.mu.Unlock()
		return nil, l.failed("not connected to", why)
	case l.dialing == nil:
		l.dialing = &dial{done: make(chan struct{})}
		go l.connect(l.dialing)
	}
	d := l.dialing
	l.mu.Unlock()
	select {
	case <-d.done:
		return d.js, d.err
	case <-ctx.Done():
		return nil, outbox.Unsent(answer.ClassifyContextEnd(ctx, fmt.Errorf("natsbroker: connect to %s: %w", l.server.hosts(), ctx.Err())))
	}
}

func (l *link) failed(what string, err error) error {
	if errors.Is(err, nats.ErrTLS) && !netconn.IsSetting(err) && !netconn.IsTimeout(err) {
		// If the server closes the connection first, its reason is lost.
		err = fmt.Errorf("%w: the server may require a client certificate, or another one", err)
	}
	return outbox.Unsent(classify(fmt.Errorf("natsbroker: %s %s: %w", what, l.server.hosts(), err), false))
}

func (l *link) connect(d *dial) {
	c := &connection{connected: true}
	standard := []nats.Option{nats.Timeout(connectTimeout), nats.PingInterval(pingInterval), nats.MaxPingsOutstanding(maxPingsOut), nats.FlusherTimeout(writeTimeout)}
	var err error
	c.conn, err = nats.Connect(l.server.URLs, append(append(standard, l.server.Options...), func(o *nats.Options) error { l.overrideReconnect(o, c); return nil })...)
	if err == nil {
		if c.js, err = jetstream.New(c.conn, l.options...); err != nil {
			c.conn.Close() // it would reconnect for ever
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case err != nil:
		d.err = l.failed("connect to", err)
	case l.closed:
		go c.conn.Close()
		d.err = outbox.Unsent(outbox.Unavailable(errClosed))
	default:
		l.current, d.js = c, c.js
	}
	l.dialing = nil
	close(d.done)
}

// overrideReconnect sets the options that override the caller's. The caller's handlers are still
// called.
func (l *link) overrideReconnect(o *nats.Options, c *connection) {
	o.AllowReconnect, o.MaxReconnect, o.IgnoreAuthErrorAbort, o.RetryOnFailedConnect = true, -1, true, false
	o.ReconnectBufSize = -1 // do not buffer messages while reconnecting
	again := backoff.Backoff{Most: maxReconnectDelay}
	o.CustomReconnectDelayCB = func(attempts int) time.Duration {
		if attempts == 1 {
			again.Reset()
		}
		return again.Next()
	}
	onDisconnected, onReconnectError, onReconnected, onAsyncError, onClosed := o.DisconnectedErrCB, o.ReconnectErrCB, o.ReconnectedCB, o.AsyncErrorCB, o.ClosedCB
	o.DisconnectedErrCB = func(conn *nats.Conn, err error) {
		l.setState(c, false, err)
		if onDisconnected != nil {
			onDisconnected(conn, err)
		}
	}
	o.ReconnectErrCB = func(conn *nats.Conn, err error) {
		l.setState(c, false, err)
		if onReconnectError != nil {
			onReconnectError(conn, err)
		}
	}
	o.ReconnectedCB = func(conn *nats.Conn) {
		l.setState(c, true, nil)
		if onReconnected != nil {
			onReconnected(conn)
		}
	}
	o.AsyncErrorCB = func(conn *nats.Conn, sub *nats.Subscription, err error) {
		l.onServerError(c, err)
		if onAsyncError != nil {
			onAsyncError(conn, sub, err)
		}
	}
	o.ClosedCB = func(conn *nats.Conn) {
		why := cmp.Or(conn.LastError(), nats.ErrConnectionClosed)
		l.mu.Lock()
		c.connected, c.closed, c.cause = false, true, why
		l.mu.Unlock()
		l.notifyListeners("", why)
		if onClosed != nil {
			onClosed(conn)
		}
	}
}

func (l *link) setState(c *connection, up bool, why error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c.connected, c.cause = up, why
}

// onServerError handles an error that the server sent on its own, not as an answer.
func (l *link) onServerError(c *connection, err error) {
	switch {
	case errors.Is(err, nats.ErrPermissionViolation) && strings.Contains(err.Error(), "Subscription to"):
		// No answer can reach us any more.
		l.mu.Lock()
		c.cause = err
		l.mu.Unlock()
		l.notifyListeners("", err)
		go c.conn.Close() // the next call opens a new connection
	case errors.Is(err, nats.ErrPermissionViolation):
		l.notifyListeners(subjectOf(err), err)
	case meaningOf(err) == answer.Refused: // the server does not accept our login any more
		l.mu.Lock()
		defer l.mu.Unlock()
		c.cause = err
	}
}

// addCause adds the cause to an error that says only that the connection has ended.
func (l *link) addCause(err error) error {
	if !errors.Is(err, nats.ErrConnectionClosed) && !errors.Is(err, nats.ErrDisconnected) {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.current == nil || l.current.cause == nil || errors.Is(err, l.current.cause) {
		return err
	}
	return fmt.Errorf("%w: %w", err, l.current.cause)
}

// addListener calls f when the server reports that we may not publish to a subject. The server
// sends no other answer to such a message. addListener also calls f, with an empty subject, when
// the connection has ended for good. f must not block. The returned function ends the listening.
func (l *link) addListener(f func(subject string, err error)) (end func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.listeners[&f] = struct{}{}
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		delete(l.listeners, &f)
	}
}

func (l *link) notifyListeners(subject string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for f := range l.listeners {
		(*f)(subject, err)
	}
}

// subjectOf returns the subject from an error such as: Permissions Violation for Publish to
// "orders.new".
func subjectOf(err error) string {
	text := err.Error()
	quoted, _ := strconv.QuotedPrefix(text[max(0, strings.IndexByte(text, '"')):])
	subject, _ := strconv.Unquote(quoted)
	return subject
}

// flush waits until the server has read everything that was sent.
func (l *link) flush(ctx context.Context) error {
	l.mu.Lock()
	c := l.current
	l.mu.Unlock()
	if c == nil {
		return nil
	}
	return c.conn.FlushWithContext(ctx)
}

// close closes the connection. Calls that wait for it return an error.
func (l *link) close() {
	l.mu.Lock()
	l.closed = true
	c := l.current
	l.mu.Unlock()
	if c != nil {
		c.conn.Close()
	}
}

// hosts returns the servers' addresses without user, password or token.
func (s Server) hosts() string {
	var hosts []string
	for text := range strings.SplitSeq(s.URLs, ",") {
		_, host, found := strings.Cut(strings.TrimSpace(text), "://")
		if !found {
			host = text
		}
		if u, err := url.Parse("nats://" + host); err == nil {
			hosts = append(hosts, u.Host)
		}
	}
	return strings.Join(hosts, ",")
}
