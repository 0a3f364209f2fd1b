package relay

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"time"

	"github.com/postrider/postrider/internal/wrap"
	"github.com/postrider/postrider/outbox"
)

// await makes a Publish call, and returns its results.
//
// The call of an outbox.CallLimiter may run a handler, which may never return. So it gets its own
// goroutine. The relay abandons a cancelled call once it has no time left under its lease, because
// the whole shard would otherwise wait for it.
func (w *worker) await(ctx context.Context, c *call, msgs []outbox.Message) []outbox.Result {
	r := w.r
	if c.run {
		return r.callRun(ctx, w.runs, msgs)
	}
	if !r.rules.each {
		return r.callPublisher(ctx, w.publisher, msgs)
	}
	log, done := w.callLogger(msgs), make(chan []outbox.Result, 1)
	go func() {
		results := []outbox.Result{{Err: errGoexit}}
		defer func() { done <- results }()
		defer c.reserved.end() // an abandoned handler keeps it until it returns
		results = r.callPublisher(ctx, w.publisher, msgs)
	}()
	select {
	case results := <-done:
		return results
	case <-ctx.Done():
	}
	c.reserved.cancelled()
	for warned := false; ; warned = true {
		select {
		case results := <-done:
			return results
		case <-r.relay.run.Done(): // Config.Drain limits a stop
			return <-done
		case <-time.After(r.relay.config.Lease / 2):
		}
		if w.timeLeft() <= 0 {
			log().Error("a handler or publisher has not returned after its context ended; the call is abandoned, and the message is sent again",
				"fix", "make it return when its context ends")
			c.reserved.abandoned()
			return []outbox.Result{{Err: outbox.Unavailable(ctx.Err())}}
		}
		if !warned {
			log().Warn("a handler or publisher ignores its cancelled context, so it keeps its connection and later messages of its key wait",
				"fix", "make it return when its context ends")
		}
	}
}

var errGoexit = outbox.Retryable(errors.New("the handler or publisher called runtime.Goexit"))

// callPublisher runs the publisher. It always returns one result per message. If the publisher
// panics or returns a wrong number of results, every message gets an error.
func (r *route) callPublisher(ctx context.Context, publisher outbox.Publisher, msgs []outbox.Message) (results []outbox.Result) {
	all := func(err error) []outbox.Result {
		results := make([]outbox.Result, len(msgs))
		for i := range results {
			results[i].Err = outbox.Retryable(err)
		}
		return results
	}
	defer func() {
		if p := recover(); p != nil {
			r.logPanic(p)
			results = all(fmt.Errorf("the publisher panicked: %v", p))
		}
	}()
	n := len(msgs)
	results = r.publishUnhandled(ctx, publisher, msgs)
	if len(results) != n {
		return all(fmt.Errorf("the publisher returned %d results for %d messages", len(results), n))
	}
	return results
}

// callRun publishes a run. It returns the results up to the first error. If the publisher panics or
// returns too many results, there are none, because no single message is at fault.
func (r *route) callRun(ctx context.Context, publish wrap.Run, msgs []outbox.Message) []outbox.Result {
	defer func() {
		if p := recover(); p != nil {
			r.logPanic(p)
		}
	}()
	results := publish(ctx, msgs)
	if len(results) > len(msgs) {
		return nil
	}
	if at := wrap.FirstError(results); at >= 0 {
		return results[:at+1]
	}
	return results
}

// logPanic writes a message that postrider prove looks for.
func (r *route) logPanic(p any) {
	r.log.Error("publisher panicked", "panic", fmt.Sprint(p), "stack", string(debug.Stack()),
		"fix", "fix the code that the stack shows")
}

// retry spends an attempt on a message.
func (w *worker) retry(it *item, err error) {
	attempts := it.delivery.Attempts + 1
	if attempts >= w.r.Retry.MaxAttempts {
		w.fail(it, err)
		return
	}
	w.refused(it, Outcome{
		State: outbox.StateRetrying, Attempts: attempts, Error: describe(err), Class: outbox.ClassOf(err).String(),
		RetryAfter: w.beforeExpiry(it.delivery, w.r.Retry.wait(attempts, rand.Float64())),
	})
}

// fail ends a message as failed.
func (w *worker) fail(it *item, err error) {
	d := it.delivery
	o := Outcome{State: outbox.StateFailed, Attempts: d.Attempts + 1, Error: describe(err), Class: outbox.ClassOf(err).String()}
	w.r.failed.add(w.shard, d, o)
	w.refused(it, o)
}
