package inbox

import (
	"context"
	"fmt"
	"runtime/debug"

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
