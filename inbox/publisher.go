package inbox

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/outbox"
)

// Reserver is an optional interface of a Store that may share its connection pool with a relay.
// The stores for PostgreSQL, MySQL and SQLite implement it. Applications do not need it.
type Reserver interface {
	// Reserve waits until one more handler may run and still leave a connection for others.
	// Inbox.Publisher calls it before each message, and calls release once afterwards. Reserve
	// returns an error if ctx ends first.
	Reserve(ctx context.Context) (release func(), err error)
}

// Publisher returns the publisher of a route that needs no broker. The relay then runs effect in its
// own process, once for each message. A message counts as sent when its transaction has committed.
// effect and the middleware are those of Consume, so the handler can move behind a broker later.
//
// Give each handler its own route and its own Inbox. Route.Concurrency is how many messages it handles
// concurrently; a Reserver may allow fewer. Messages with the same key are handled sequentially.
//
// An error or a panic rolls the transaction back and uses one of the route's attempts. An
// outbox.Permanent error fails the message at once. After an outbox.Unavailable error, and while the
// store is unavailable, the route waits and uses no attempt. On PostgreSQL, if another process is still
// handling a message, only that message's key waits, and uses no attempt. The same holds after
// outbox.Snooze.
//
// effect has a timeout of 10 minutes, unless Timeout, another middleware or Route.PublishTimeout sets a
// deadline. Its context also ends if the relay loses its lease, 23 s after a shutdown begins, and half a
// lease after a pause begins. relay.Config.Drain changes that.
// Timeout always uses an attempt, whereas Route.PublishTimeout uses one only while other messages succeed.
//
// If effect has not returned a second after its context ended, it is abandoned: its transaction is
// aborted, and the route continues without it. While four times Route.Concurrency abandoned calls have
// not returned, the route waits. This needs a store for PostgreSQL, MySQL or SQLite.
// On SQLite, and on PostgreSQL with a driver other than pgx, the relay first waits for a statement that
// was not given ctx. If pgstore.Inbox has a wrapper instead of a *pgxpool.Pool, the transaction ends,
// but the call's key still waits. Once such calls have filled Route.Concurrency for a lease, others take their slots.
//
// With Options.Keep the relay deletes old records, and Keep is the default of Route.InboxRetention.
// relay.New reports invalid options.
func (i *Inbox[Tx]) Publisher(effect func(ctx context.Context, tx Tx, m outbox.Message) error, around ...Middleware) outbox.Publisher {
	handler := &once[Tx]{store: i.store, consumer: i.name, effect: effect, logger: i.options.Logger, inRelay: true}
	p := &publisher{
		inbox:  contract.Inbox{Name: i.name, Store: i.store},
		logger: i.options.Logger,
	}
	if i.giveUp != nil {
		handler.effect = i.orGiveUp(effect)
		p.inbox.GivesUp = func(contract.Event) bool { return true }
	}
	p.handle = Recover(Chain(p.withDefaultTimeout(handler.handle), around...))
	p.inbox.Attach = p.attach
	p.inbox.Recorded = func(ctx context.Context, id uuid.UUID) (bool, error) {
		return contract.Recorded(ctx, i.store, handler.consumer, id)
	}
	if reserver, ok := i.store.(Reserver); ok {
		p.inbox.Reserve = reserver.Reserve
	}
	if limiter, ok := i.store.(contract.PoolLimiter); ok {
		p.inbox.Pool = func() (pool contract.HandlerPool) {
			pool.ID, pool.Connections, pool.Handlers = limiter.PoolLimit()
			return pool
		}
	}
	forgetting, err := i.forgetting()
	if p.inbox.Err = err; forgetting.Keep > 0 {
		p.inbox.Keep = forgetting.Keep
		p.inbox.Forget = func(ctx context.Context) { forgetting.forget(ctx) }
		p.inbox.ForgetOnce = func(ctx context.Context) { forgetting.forgetOnce(ctx) }
	}
	p.inbox.SetName = func(consumer string) {
		if consumer != handler.consumer { // an abandoned call of an earlier relay may still read it
			handler.consumer, forgetting.Name = consumer, consumer
		}
	}
	return p
}

// abandonedPerSlot bounds the goroutines of abandoned handlers, in multiples of Route.Concurrency.
const abandonedPerSlot = 4

// publisher runs a handler in place of sending to a broker.
type publisher struct {
	handle Handler
	inbox  contract.Inbox
	logger *slog.Logger // of the inbox's options; may be nil

	route     atomic.Pointer[contract.HandlerRoute] // nil without a relay
	abandoned atomic.Int64                          // calls that have not returned
	failures  failureLog
	// batchFailures has its own limit, so that the halves of a batch do not hide the message at fault.
	batchFailures failureLog
}

// attach implements contract.Inbox.Attach.
func (p *publisher) attach(route contract.HandlerRoute) {
	if p.logger != nil {
		route.Log = p.logger.With("route", route.Name)
	}
	p.route.Store(&route)
}

func (p *publisher) log() *slog.Logger {
	if route := p.route.Load(); route != nil {
		return route.Log
	}
	return cmp.Or(p.logger, slog.Default())
}

// maxAbandoned returns the number of abandoned calls at which the handler gets no more messages.
func (p *publisher) maxAbandoned() int64 {
	if route := p.route.Load(); route != nil {
		return abandonedPerSlot * int64(route.Concurrency)
	}
	return abandonedPerSlot
}

var _ contract.HandlerPublisher = (*publisher)(nil)

// Inbox implements contract.HandlerPublisher.
func (p *publisher) Inbox() contract.Inbox { return p.inbox }

// CallLimits implements outbox.CallLimiter.
func (p *publisher) CallLimits(concurrency int) (calls int, timeout time.Duration) {
	return concurrency, 0
}

// Endpoint implements outbox.Endpointer.
func (p *publisher) Endpoint() outbox.Endpoint {
	return outbox.Endpoint{System: "postrider", Destination: p.inbox.Name}
}

// Publish handles the messages one after the other. A relay gives it one in each call.
func (p *publisher) Publish(ctx context.Context, msgs []outbox.Message) []outbox.Result {
	results := make([]outbox.Result, len(msgs))
	for i, m := range msgs {
		own := contract.WithAttempts(ctx, []contract.Attempt{contract.AttemptOf(ctx, i)})
		results[i].Err = p.publish(own, m, nil)
	}
	return results
}

// PublishBatch records the messages in one transaction. If any is new, it runs the handler once, with
// the first message in place of all. batch has the IDs of msgs, and tells the handler which are new.
func (p *publisher) PublishBatch(ctx context.Context, msgs []outbox.Message, batch *contract.Batch) error {
	for i := range msgs {
		if err := checkMessage(&msgs[i]); err != nil {
			return err
		}
	}
	return p.publish(ctx, msgs[0], batch)
}

func (p *publisher) publish(ctx context.Context, m outbox.Message, batch *contract.Batch) error {
	if p.inbox.Err != nil {
		return outbox.Unsent(outbox.Refused(p.inbox.Err))
	}
	if n := p.abandoned.Load(); n >= p.maxAbandoned() {
		return outbox.Unsent(outbox.Unavailable(fmt.Errorf(
			"inbox: %d abandoned calls of handler %q have not returned: make it return when its context ends, and restart the process", n, p.inbox.Name)))
	}
	if p.inbox.Reserve != nil && !contract.CallOf(ctx).Reserved {
		progress := contract.ProgressOf(ctx)
		progress.SetWaiting(true)
		release, err := p.inbox.Reserve(ctx)
		progress.SetWaiting(false)
		if err != nil {
			return outbox.Unsent(outbox.Unavailable(fmt.Errorf("inbox: wait for a connection: %w", err)))
		}
		defer release()
	}
	err := p.call(ctx, asConsumed(m), batch)
	if err == nil {
		return nil
	}
	if _, classified := errors.AsType[*outbox.Error](err); !classified {
		if ctx.Err() != nil { // the relay has ended the call, and knows why
			err = outbox.Unavailable(err)
		} else { // also the end of a context of the handler's own, as behind a broker
			err = outbox.Retryable(err)
		}
	}
	if errors.Is(err, contract.ErrSilent) {
		contract.WarnOfSilence(p.log())
	} else if batch != nil && len(batch.IDs) > 1 {
		p.logBatchError(ctx, len(batch.IDs), err)
	} else {
		p.logError(ctx, m.ID, err)
	}
	return err
}

// logBatchError logs the error of several messages. It names none, because any may be the cause.
func (p *publisher) logBatchError(ctx context.Context, messages int, err error) {
	p.logLimited(ctx, &p.batchFailures, "a batch failed, and is split to find the message that causes it", err, "consumer", p.inbox.Name, "messages", messages, "error", err)
}

// logError logs what the relay does not. That reports outages, and messages that have finally failed.
func (p *publisher) logError(ctx context.Context, id uuid.UUID, err error) {
	attrs := []any{"consumer", p.inbox.Name, "message_id", id, "error", err}
	if errors.Is(err, contract.ErrRecordHeld) {
		p.log().WarnContext(ctx, "a message and its key wait for another transaction",
			append(attrs, "fix", "if this persists, look for a frozen worker or a long transaction")...)
		return
	}
	if panicked, ok := errors.AsType[*PanicError](err); ok {
		p.log().ErrorContext(ctx, "handler panicked, which counts as a failed attempt",
			append(attrs, "fix", "fix the code that the stack shows", "stack", string(panicked.Stack))...)
		return
	}
	if errors.Is(err, errAbandoned) && ctx.Err() != nil {
		p.log().WarnContext(ctx, "handler abandoned, because it did not return when it was cancelled",
			append(attrs, "fix", "make the handler return when its context ends")...)
		return
	}
	p.logLimited(ctx, &p.failures, "handler failed", err, attrs...)
}

// logLimited logs an error that is neither an outage nor a snooze, if the limit admits it.
func (p *publisher) logLimited(ctx context.Context, limit *failureLog, text string, err error, attrs ...any) {
	if outbox.ClassOf(err) == outbox.ClassUnavailable || outbox.SnoozeDelay(err) > 0 {
		return
	}
	omitted, admitted := limit.admit(err.Error(), time.Now())
	if !admitted {
		return
	}
	if omitted > 0 {
		attrs = append(attrs, "omitted", omitted)
	}
	p.log().WarnContext(ctx, text, append(attrs, "fix", "if this repeats, fix the cause that the error names")...)
}

// asConsumed returns a message as a consumer gets it from a broker. The handler may change it
// without changing the next attempt, and cannot come to depend on times that no broker carries.
func asConsumed(m outbox.Message) outbox.Message {
	m.Payload, m.Headers = bytes.Clone(m.Payload), maps.Clone(m.Headers)
	m.CreatedAt, m.NotBefore, m.Expires = time.Time{}, time.Time{}, time.Time{}
	return m
}

// Attempt describes the relay's current attempt at the message that a handler is processing.
type Attempt struct {
	// Number starts at 1. Snoozes and outages do not increase it.
	Number int
	// Last means that an error causes no retry: the message fails, or is given up.
	Last bool
	// EnqueuedAt is the time of enqueueing, by the database's clock.
	EnqueuedAt time.Time
	// Failure is nil unless the attempt is that of the give-up function; see [Inbox.GiveUp].
	Failure *Failure
}

// AttemptOf returns the Attempt from the context of a handler of Inbox.Publisher. Behind a broker, which
// counts deliveries itself, it returns the zero value.
func AttemptOf(ctx context.Context) Attempt {
	told := contract.AttemptOf(ctx, 0)
	attempt := Attempt{Number: told.Number, Last: told.Last, EnqueuedAt: told.EnqueuedAt}
	if told.Failure != nil {
		attempt.Failure = &Failure{State: told.Failure.State, Error: told.Failure.Error}
	}
	return attempt
}

const (
	// failureLines is how many errors of one handler are logged in a minute.
	failureLines = 10
	// repeatLines is how many of them may repeat a text. The rest is kept for new errors.
	repeatLines = 3
)

// failureLog limits the log lines about a handler's errors. It is safe for concurrent use.
type failureLog struct {
	mu      sync.Mutex
	lines   []failureLine // of the last minute, oldest first
	omitted int           // errors since the last line
}

type failureLine struct {
	at     time.Time
	text   string
	repeat bool
}

// admit reports whether an error may be logged, and how many were left out before it.
func (l *failureLog) admit(text string, now time.Time) (omitted int, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.lines) > 0 && now.Sub(l.lines[0].at) >= time.Minute {
		l.lines = l.lines[1:]
	}
	repeat, repeats := false, 0
	for _, line := range l.lines {
		repeat = repeat || line.text == text
		if line.repeat {
			repeats++
		}
	}
	if len(l.lines) >= failureLines || (repeat && repeats >= repeatLines) {
		l.omitted++
		return 0, false
	}
	l.lines = append(l.lines, failureLine{now, text, repeat})
	omitted, l.omitted = l.omitted, 0
	return omitted, true
}
