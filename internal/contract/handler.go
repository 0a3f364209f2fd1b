package contract

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/google/uuid"
)

// HandlerPublisher is an optional interface of an outbox.Publisher that runs a handler in the
// relay's process. inbox.Inbox.Publisher implements it.
// The relay and package tracing ask for it.
type HandlerPublisher interface {
	// Inbox always returns the same value, and does not wait.
	Inbox() Inbox
}

// Inbox describes the inbox of a handler.
type Inbox struct {
	Name  string
	Store any
	// BatchSize, if above 1, is the most messages that one Publish call may have. They commit together, so all
	// get the same result. A key's messages come in their order. The relay splits a batch that fails, and an
	// error counts against a message only when that was alone in its call.
	BatchSize int
	// Events says which messages the handler takes and ignores. It is nil if the handler takes all.
	Events *Events
	// GivesUp reports whether the handler has a give-up function for an event. It does not block, and may be nil.
	GivesUp func(Event) bool
	// FixedSlots means that the handler cannot run another call in place of an overdue one.
	FixedSlots bool
	// ExtraCalls returns how many calls the publisher takes beyond the route's concurrency. It lets them wait briefly,
	// and ends those that it cannot start with ErrUnstarted. The result changes only when a call ends. It does not
	// block, and may be nil.
	ExtraCalls func() int
	// Blocked reports whether the handler runs in another process, which lives but does not respond. The relay then
	// hands the route's shards over. It does not block, and may be nil.
	Blocked func() bool
	// Timeout limits how long a call of such a process keeps its key, if its Progress has no deadline. 0 means no limit.
	Timeout time.Duration
	// Keep is how long it remembers a message. 0 means for ever.
	Keep time.Duration
	// Forget deletes old records until ctx ends. It is nil if Keep is 0.
	Forget func(ctx context.Context)
	// ForgetOnce deletes the records that are old now. It is nil if Keep is 0.
	ForgetOnce func(ctx context.Context)
	// Reserve is that of inbox.Reserver, or nil. See Call.Reserved.
	Reserve func(ctx context.Context) (release func(), err error)
	// Pool describes what Reserve waits for. It may be nil.
	Pool func() HandlerPool
	// Recorded reports whether a handler has committed the message. The error wraps ErrRecordHeld
	// while one may still do so. It changes nothing, and may be nil.
	Recorded func(ctx context.Context, id uuid.UUID) (bool, error)
	// Renamable is nil unless Name is always the route's name, so that a rename of the route also renames the inbox.
	Renamable *Renamable
	// SetName makes the publisher record messages under another name. Only package inbox sets it, for Renamable.Use.
	SetName func(consumer string)
	// Attach tells the publisher which route it serves, before the first call. It may be nil.
	Attach func(HandlerRoute)
	// Err says why the inbox cannot work.
	Err error
}

// Renamable is what the relay needs to give a renamed handler the inbox records of all its names.
type Renamable struct {
	// Use tells the publisher under which name it records messages. The relay calls it before any other function.
	Use func(consumer string)
	// HasRecords reports whether the store has any message for a consumer.
	HasRecords func(ctx context.Context, consumer string) (bool, error)
	// Handled returns those of the messages that the store has for a consumer.
	Handled func(ctx context.Context, consumer string, ids []uuid.UUID) (map[uuid.UUID]time.Time, error)
}

const (
	// DefaultBatchSize is the Inbox.BatchSize of a batch handler that sets none.
	DefaultBatchSize = 100
	// MaxBatchSize is the largest Inbox.BatchSize.
	MaxBatchSize = 1000
)

// HandlerRoute is what a handler's publisher knows about its route.
type HandlerRoute struct {
	Name        string
	Concurrency int
	Log         *slog.Logger // names the route
}

// HandlerPool describes a connection pool. The zero value is a pool without a limit.
type HandlerPool struct {
	ID          any // equal for inboxes that share the pool
	Connections int // that can write at the same time
	Handlers    int // that may run at the same time
}

// PoolLimiter is an optional interface of an inbox.Reserver.
type PoolLimiter interface {
	// PoolLimit returns the fields of a HandlerPool.
	PoolLimit() (pool any, connections, handlers int)
}

// ErrRecordHeld is what a store's Record wraps if it does not wait for another transaction; see WithNoWait.
var ErrRecordHeld = errors.New("another transaction holds its inbox record")

// ClaimTimeout is how long a connection may take for what precedes a handler: its pool's ping, BEGIN and the inbox
// record. On PostgreSQL, the record waits only 250 ms for another transaction. The packages for Node.js and Python
// have the same value.
const ClaimTimeout = 10 * time.Second

// ErrSilent is the error of a call whose connection has exceeded ClaimTimeout.
var ErrSilent = errors.New("the handler's database connection stopped answering")

// WarnOfSilence logs an ErrSilent. log names the route.
func WarnOfSilence(log *slog.Logger) {
	log.Warn("a database connection of a handler has stopped answering, so it is replaced; this spends no attempt",
		"fix", "if this repeats, check the proxy, pooler or firewall between the application and the database")
}

// ErrUnstarted is the result of a call that the publisher gives back; see Inbox.ExtraCalls and CheckStart. The call
// counts as not made.
var ErrUnstarted = errors.New("the handler could not start in time")

// PromptStart is how long a call may take to reach its handler without counting as having waited.
const PromptStart = 100 * time.Millisecond

type noWaitKey struct{}

// WithNoWait returns a context for a store's Record. It asks the store to return ErrRecordHeld if the handler of
// another relay has the same message in an open transaction. A store may wait all the same.
// Package inbox sets it.
func WithNoWait(ctx context.Context) context.Context {
	return context.WithValue(ctx, noWaitKey{}, true)
}

// IsNoWait reports whether ctx comes from WithNoWait.
func IsNoWait(ctx context.Context) bool { return ctx.Value(noWaitKey{}) != nil }

type handlerKey struct{}

// WithHandler returns the context of a route's handler. Unlike the relay's own statements, those
// of a handler may take any time.
// Package inbox sets it, and so does a listener for notifications. pgstore.Watchful reads it.
func WithHandler(ctx context.Context) context.Context {
	return context.WithValue(ctx, handlerKey{}, ctx)
}

// IsHandler reports whether ctx comes from WithHandler.
func IsHandler(ctx context.Context) bool { return ctx.Value(handlerKey{}) != nil }

// CallerOf returns the context that WithHandler was given, or nil. Its values come from the caller of the
// relay's Run, and not from the message or a middleware.
func CallerOf(ctx context.Context) context.Context {
	caller, _ := ctx.Value(handlerKey{}).(context.Context)
	return caller
}
