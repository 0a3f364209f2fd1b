package consumers

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/text/clean"
	"github.com/postrider/postrider/program/internal/inboxes"
)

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
