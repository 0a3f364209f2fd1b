// Package consumers reads the inboxes that the settings name. It says whether a message was handled,
// and how far each consumer is behind. Nothing that sends messages waits for it.
package consumers

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/admin/overview"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/internal/text/clean"
	"github.com/postrider/postrider/internal/text/topics"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program/internal/inboxes"
)

// closeWaits is how long Close waits. Closing a frozen connection takes much longer.
const closeWaits = 500 * time.Millisecond

// Set has the consumers of all routes. It opens an inbox at the first look-up. All databases of a
// fleet share it. It is safe for concurrent use.
type Set struct {
	all    []*consumer
	ctx    context.Context // ends with Close
	cancel context.CancelFunc
}

type consumer struct {
	config.Consumer
	route string
	takes func(topic string) bool
	inbox inbox
	// measuring lets the databases of a fleet take turns at the inbox.
	measuring sync.Mutex
}

type inbox interface {
	handled(ctx context.Context, ids []uuid.UUID) (map[uuid.UUID]time.Time, error)
	close()
}

// New returns the consumers of routes that config.Load has checked.
func New(routes []config.Route) *Set {
	s := &Set{}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	for _, r := range routes {
		for _, c := range r.Consumers {
			takes, _ := topics.Matcher(c.Topics) // Load has tried it
			s.all = append(s.all, &consumer{Consumer: c, route: r.Name, takes: takes, inbox: newRemote(c)})
		}
	}
	return s
}

// Empty reports whether the settings name no consumer.
func (s *Set) Empty() bool { return len(s.all) == 0 }

// Close ends all measurements, and closes the inboxes.
func (s *Set) Close() {
	s.cancel()
	var closing sync.WaitGroup
	for _, c := range s.all {
		closing.Go(c.inbox.close)
	}
	closed := make(chan struct{})
	go func() { closing.Wait(); close(closed) }()
	select {
	case <-closed:
	case <-time.After(closeWaits):
	}
}

// Names returns the names of a route's consumers.
func (s *Set) Names(route string) (names []string) {
	for _, c := range s.all {
		if c.route == route {
			names = append(names, c.Name)
		}
	}
	return names
}

// Handling looks a message up in the inbox of a consumer that Names has returned.
func (s *Set) Handling(ctx context.Context, route, name string, m *outbox.Message) overview.Handling {
	c := s.all[slices.IndexFunc(s.all, func(c *consumer) bool { return c.route == route && c.Name == name })]
	h := overview.Handling{Route: route, Consumer: name, State: overview.NotHandled}
	handled, err := c.inbox.handled(ctx, []uuid.UUID{m.ID})
	switch at, ok := handled[m.ID]; {
	case ok:
		h.State, h.At = overview.Handled, at.UTC()
	case !c.takes(m.Topic):
		h.State, h.Why = overview.NotTaken, fmt.Sprintf("its topics are %q", c.Topics)
	case slices.Contains(c.Ignore, m.Type):
		h.State, h.Why = overview.NotTaken, fmt.Sprintf("it ignores the type %q", m.Type)
	case m.CreatedAt.Before(c.Since):
		h.State, h.Why = overview.NotTaken, "it began later, at "+c.Since.Format(time.RFC3339)
	case err != nil:
		h.State, h.Why = overview.Unknown, err.Error()
	case stored.MayBeForgotten(stored.EarliestSend(m.CreatedAt, m.NotBefore), time.Now(), c.InboxRetention):
		h.State, h.Why = overview.Unknown, "the message is older than inbox_retention, so the inbox may have forgotten it"
	case m.Expires.Equal(stored.ErasedExpires):
		h.State = overview.Erased
	}
	return h
}

// inboxTimeout limits one look-up, with the connect before it.
const inboxTimeout = 3 * time.Second

var errSilent = fmt.Errorf("the inbox has not answered within %s", inboxTimeout)

// remote is a consumer's inbox. It is opened when it is needed, and again when its file has a new URL.
type remote struct {
	settings config.Consumer
	// turn allows one call at a time, so a frozen inbox collects no goroutines. It guards the other fields.
	turn   chan struct{}
	url    string
	open   *inboxes.Inbox
	closed bool
}

func newRemote(c config.Consumer) *remote {
	return &remote{settings: c, turn: make(chan struct{}, 1), url: c.Inbox.Reveal()}
}

// handled returns in time, even if a driver does not.
func (r *remote) handled(ctx context.Context, ids []uuid.UUID) (map[uuid.UUID]time.Time, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, inboxTimeout, errSilent)
	defer cancel()
	select {
	case r.turn <- struct{}{}:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	var handled map[uuid.UUID]time.Time
	done := make(chan error, 1)
	go func() {
		defer func() { <-r.turn }()
		err := r.connect(ctx)
		if err == nil {
			handled, err = r.open.Handled(ctx, r.settings.Name, ids)
		}
		done <- err
	}()
	select {
	case err := <-done:
		if err == nil {
			return handled, nil
		}
		return nil, cmp.Or(context.Cause(ctx), err)
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

func (r *remote) connect(ctx context.Context) (err error) {
	if r.closed {
		return context.Canceled
	}
	if url := r.urlInFile(); url != "" && url != r.url {
		r.url = url
		r.disconnect()
	}
	if r.open == nil {
		r.open, err = inboxes.Open(ctx, inboxes.Address{URL: r.url, Schema: r.settings.InboxSchema})
	}
	return err
}

// urlInFile returns an empty string if there is no usable file. The old URL may then still be right.
func (r *remote) urlInFile() string {
	if r.settings.InboxFile == "" {
		return ""
	}
	data, err := clean.ReadFile(r.settings.InboxFile)
	if err != nil {
		return ""
	}
	url, _ := clean.Line(data) // empty after an error
	return url
}

func (r *remote) disconnect() {
	if r.open != nil {
		_ = r.open.Close() // nothing was written
		r.open = nil
	}
}

func (r *remote) close() {
	r.turn <- struct{}{}
	defer func() { <-r.turn }()
	r.closed = true
	r.disconnect()
}
