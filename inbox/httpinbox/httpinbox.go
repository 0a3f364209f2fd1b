// Package httpinbox receives webhooks: those of Postrider's relay, and of every other sender that
// follows Standard Webhooks 1.0 (https://www.standardwebhooks.com).
//
// A Receiver is an http.Handler that checks the signature and the timestamp of each request. It is
// also an inbox.Consumer. With an inbox, a request takes effect once, however often it is delivered.
//
// Only applications that receive webhooks need this package. Create a [Receiver] with [New], serve
// it, and pass it to [inbox.Inbox.Consume]:
//
//	receiver, err := httpinbox.New(httpinbox.Config{SecretFile: "hook.key"})
//	…
//	mux.Handle("/hooks", receiver)
//	err = billing.Consume(ctx, receiver, effect)
//
// A request with the header webhook-challenge is not a message. The Receiver answers it with its
// first key, and does not call the handler.
//
// The signature covers the id, the timestamp and the body. It does not cover the topic, the key, the
// type and the headers of a message, so use TLS.
package httpinbox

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
	"github.com/postrider/postrider/internal/transport/webhook"
	"github.com/postrider/postrider/outbox"
)

// Config says which requests a Receiver accepts.
type Config struct {
	// Secrets are the keys: shared secrets (whsec_…), or public Ed25519 keys (whpk_…). A request
	// needs the signature of one of them. Required, unless SecretFile is set.
	Secrets []string
	// SecretFile is a file with one key per line. It is read for each request.
	SecretFile string
	// EndpointID is the id that the sender has given this receiver. With it, public keys check
	// signatures of the version v2a, which cover this id. Without it they check v1a.
	EndpointID string
	// Tolerance is how far a request's timestamp may be from this machine's clock. The inbox's
	// retention must be longer, or a captured request could be replayed and take effect again. The
	// default is 5 minutes.
	Tolerance time.Duration
	// MaxBytes is the maximum size of a request body. A body is in memory before its signature can
	// be checked. The default is outbox.MaxPayload.
	MaxBytes int64
	// Logger gets the errors of the handler. The default is slog.Default().
	Logger *slog.Logger
}

// Receiver verifies webhook requests and passes their messages to a handler. It is safe for
// concurrent use.
type Receiver struct {
	cfg  Config
	keys webhook.Source

	mu      sync.Mutex
	current *consumption // nil while Consume does not run
}

// consumption is one call of Consume.
type consumption struct {
	ctx     context.Context // for the handler; it never ends
	handle  inbox.Handler
	running sync.WaitGroup
}

var _ inbox.Consumer = (*Receiver)(nil)

// New creates a Receiver. It answers 503 until Consume is called.
func New(cfg Config) (*Receiver, error) {
	cfg.Tolerance, cfg.MaxBytes = cmp.Or(cfg.Tolerance, 5*time.Minute), cmp.Or(cfg.MaxBytes, outbox.MaxPayload)
	cfg.Logger = cmp.Or(cfg.Logger, slog.Default())
	r := &Receiver{cfg: cfg, keys: webhook.Source{Secrets: slices.Clone(cfg.Secrets), File: cfg.SecretFile, EndpointID: cfg.EndpointID}}
	_, err := r.keys.Keys()
	if cfg.Tolerance < 0 || cfg.MaxBytes < 0 {
		err = errors.Join(err, fmt.Errorf("tolerance %v and max bytes %d: neither may be negative", cfg.Tolerance, cfg.MaxBytes))
	}
	if err != nil {
		return nil, fmt.Errorf("httpinbox: %w", err)
	}
	return r, nil
}

// Consume implements inbox.Consumer. It calls handle for each valid request, until ctx ends. It does
// not listen: give the Receiver to your HTTP server. Only one Consume may run at a time.
//
// The sender keeps a message until handle has returned nil, and it decides when to try again. The
// response status is 204 for nil, 503 for an error of class outbox.ClassUnavailable, 422 for a
// permanent one, and otherwise 500. It never contains the error's text.
func (r *Receiver) Consume(ctx context.Context, handle inbox.Handler) error {
	c := &consumption{ctx: context.WithoutCancel(ctx), handle: inbox.Recover(handle)}
	if !r.replace(nil, c) {
		return errors.New("httpinbox: Consume runs already: create one Receiver for each handler")
	}
	<-ctx.Done()
	r.replace(c, nil)
	c.running.Wait()
	return nil
}

// Ready reports whether Consume is running and accepting requests. Use it for a readiness
// check.
func (r *Receiver) Ready() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.current != nil
}

func (r *Receiver) replace(old, next *consumption) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.current != old {
		return false
	}
	r.current = next
	return true
}

// begin returns the consumption, which then waits for running.Done. It returns nil if there is none.
func (r *Receiver) begin() *consumption {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.current != nil {
		r.current.running.Add(1)
	}
	return r.current
}

// Endpoint implements outbox.Endpointer.
func (r *Receiver) Endpoint() outbox.Endpoint { return outbox.Endpoint{System: "webhook"} }
