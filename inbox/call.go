package inbox

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/outbox"
)

// abandonAfter is how long a handler may take to return after its context has ended.
const abandonAfter = time.Second

var (
	errAbandoned = errors.New("the handler did not return when its context ended, so its transaction was rolled back and the call abandoned")
	errGoexit    = errors.New("the handler called runtime.Goexit")
)

// call is one run of a Publisher's handler and middleware. A nil call stands for the handler of a
// consumer, which is never abandoned.
type call struct {
	publisher *publisher
	progress  *contract.Progress
	batch     *contract.Batch // nil unless it is a call of PublishBatch
	abandoned chan error      // gets the call's result if it is abandoned
	inEffect  atomic.Bool
	hasBegun  atomic.Bool
}

type callKey struct{}

func callOf(ctx context.Context) *call {
	c, _ := ctx.Value(callKey{}).(*call)
	return c
}

// call runs the handler in its own goroutine, until it returns or is abandoned.
func (p *publisher) call(ctx context.Context, m outbox.Message, batch *contract.Batch) error {
	c := &call{publisher: p, progress: contract.ProgressOf(ctx), batch: batch, abandoned: make(chan error, 1)}
	if callOf(ctx) != nil { // another handler calls this one, so the relay's call has started
		started := contract.CallOf(ctx)
		started.MayStart = nil
		ctx = contract.WithCall(ctx, started)
	}
	ctx = context.WithValue(contract.WithHandler(ctx), callKey{}, c)
	returned := make(chan error, 1)
	go func() {
		err := errGoexit
		defer func() { returned <- err }()
		err = p.handle(ctx, m)
	}()
	select {
	case err := <-returned:
		return err
	case err := <-c.abandoned:
		p.abandoned.Add(1)
		go func() {
			<-returned
			p.abandoned.Add(-1)
		}()
		return err
	}
}

// beginWait notes that the call waits for its connection and inbox record, and pauses its timeouts.
// end may be called more than once.
func (c *call) beginWait(ctx context.Context) (end func()) {
	if c == nil {
		return func() {}
	}
	c.progress.SetWaiting(true)
	timeout := timeoutOf(ctx)
	timeout.pause()
	return sync.OnceFunc(func() {
		if timeout != nil {
			c.progress.SetDeadline(timeout.resume())
		}
		c.progress.SetWaiting(false)
	})
}

// begin returns an error if the effect may no longer start. Once it has started, a middleware may run it again.
func (c *call) begin(ctx context.Context) error {
	if c == nil || c.hasBegun.Load() {
		return nil
	}
	err := contract.CheckStart(ctx)
	c.hasBegun.Store(err == nil)
	return err
}

// supervise runs an effect, and abandons it if it outlives its context. An abandoned effect always
// fails, so that the store commits nothing.
func (c *call) supervise(ctx context.Context, t *contract.Transaction, effect func() error) (err error) {
	if c == nil {
		return effect()
	}
	c.inEffect.Store(true)
	defer c.inEffect.Store(false)
	if t.Abandon == nil {
		return effect()
	}
	c.progress.SetTransaction()
	returned, verdict := make(chan struct{}), make(chan error, 1)
	stop := context.AfterFunc(ctx, func() { verdict <- c.abandonUnless(ctx, t, returned) })
	defer func() { // also after a panic, because the store must not use the connection during Abandon
		close(returned)
		if stop() {
			return
		}
		if abandoned := <-verdict; abandoned != nil {
			err = abandoned
		}
	}()
	return effect()
}

// abandonUnless gives an effect whose context has ended a moment to return. The result is nil if it does.
func (c *call) abandonUnless(ctx context.Context, t *contract.Transaction, returned <-chan struct{}) error {
	select {
	case <-returned:
		return nil
	case <-time.After(abandonAfter):
	}
	err := fmt.Errorf("%w; %w", context.Cause(ctx), errAbandoned)
	if t.Abandon() {
		select {
		case c.abandoned <- err:
		default: // a middleware has run the handler again
		}
	}
	return err
}
