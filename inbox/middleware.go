package inbox

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/outbox"
)

// Middleware wraps a Handler in another one.
type Middleware func(Handler) Handler

// Chain wraps handle in the given middleware. The first one is the outermost.
func Chain(handle Handler, around ...Middleware) Handler {
	for i := len(around) - 1; i >= 0; i-- {
		handle = around[i](handle)
	}
	return handle
}

// PanicError is the error that a handler's panic is turned into.
type PanicError struct {
	Value any    // the value passed to panic
	Stack []byte // the stack of the goroutine that panicked
}

func (p *PanicError) Error() string { return fmt.Sprintf("the handler panicked: %v", p.Value) }

// Recover turns a panic of the handler into a *PanicError. The process continues, and the
// message is redelivered. The consumers of this module do this automatically. Use Recover
// inside other middleware and in tests of handlers.
func Recover(handle Handler) Handler {
	return func(ctx context.Context, m outbox.Message) (err error) {
		defer func() {
			if p := recover(); p != nil {
				err = &PanicError{p, debug.Stack()}
			}
		}()
		if err = handle(ctx, m); err != nil {
			_ = err.Error() // if err is a nil pointer, it panics here, and not in the caller
		}
		return err
	}
}

// RetryPolicy says how often and when Retry calls a handler again. The zero value of each field
// selects its default.
type RetryPolicy struct {
	// Attempts is the maximum number of calls, the first one included. The default is 3.
	Attempts int
	// Initial is the wait after the first call. The default is 100 ms.
	Initial time.Duration
	// Factor multiplies the wait after each subsequent call. The default is 2.
	Factor float64
	// Max is the longest wait. The default is 5 s, or Initial if that is longer.
	Max time.Duration
	// Jitter is the fraction by which a wait may randomly differ, up to 1. A negative value
	// means none. The default is 0.2.
	Jitter float64
}

func (p RetryPolicy) normal() RetryPolicy {
	if p.Attempts <= 0 {
		p.Attempts = 3
	}
	if p.Initial <= 0 {
		p.Initial = 100 * time.Millisecond
	}
	if p.Factor < 1 {
		p.Factor = 2
	}
	if p.Max <= 0 {
		p.Max = max(p.Initial, 5*time.Second)
	}
	if p.Jitter == 0 {
		p.Jitter = 0.2
	}
	return p
}

// wait returns the wait after the given number of calls.
func (p RetryPolicy) wait(attempts int) time.Duration {
	d := float64(p.Initial)
	for range attempts - 1 {
		d = min(d*p.Factor, float64(p.Max))
	}
	d = min(d, float64(p.Max))
	if p.Jitter > 0 {
		d *= 1 + min(p.Jitter, 1)*(2*rand.Float64()-1)
	}
	return time.Duration(d)
}

// Retry returns a Middleware that calls the handler again after a transient error, such as a
// lock held by another transaction. Meanwhile the message stays with this consumer. Permanent
// errors and snoozes are not retried, and nothing is retried after the context has ended.
//
// You do not need Retry for outages: consumers wait them out automatically (see Handler).
func Retry(policy RetryPolicy) Middleware {
	policy = policy.normal()
	return func(handle Handler) Handler {
		return func(ctx context.Context, m outbox.Message) error {
			for attempt := 1; ; attempt++ {
				err := handle(ctx, m)
				isFinal := outbox.ClassOf(err) == outbox.ClassPermanent || outbox.SnoozeDelay(err) > 0 || errors.Is(err, contract.ErrUnstarted)
				if err == nil || isFinal || attempt >= policy.Attempts {
					return err
				}
				select {
				case <-ctx.Done():
					return err
				case <-time.After(policy.wait(attempt)):
				}
			}
		}
	}
}

// Trace returns a Middleware that continues the trace of the message in the handler.
// extract reads the trace from the headers traceparent, tracestate and baggage (W3C Trace
// Context and Baggage). A propagator of OpenTelemetry can do this:
//
//	inbox.Trace(func(ctx context.Context, headers map[string]string) context.Context {
//		return otel.GetTextMapPropagator().Extract(ctx, propagation.MapCarrier(headers))
//	})
func Trace(extract func(ctx context.Context, headers map[string]string) context.Context) Middleware {
	return func(handle Handler) Handler {
		return func(ctx context.Context, m outbox.Message) error {
			return handle(extract(ctx, m.Headers), m)
		}
	}
}
