// Package admin is the operator API for messages and routes: inspect, retry, release, discard,
// replay, pause and remove. The postrider command and the dashboard are built on it.
//
// An application needs it only to build its own operator tools, not to enqueue or consume. For
// those, see [github.com/postrider/postrider]. Start with [New], which takes a store such as
// the result of pgstore.NewAdmin. Then use:
//
//   - [Admin.Status] and [Status.Findings] for the health of the outbox
//   - [Admin.List] and [Admin.Show] to find messages
//   - [Admin.Act] to retry, release, discard or replay them
//   - [Admin.Pause] and [Admin.Resume] to control routes
//
// Every action is recorded in the audit table, in the same transaction.
//
// docs/guide/concepts.md has the glossary. A [Place] is what the manual calls a message
// reference, and a field named Mend holds a suggested fix.
//
// # For authors of stores
//
// The methods of [Store] and its parts ([Reader], [Changer], [Router], [Auditor]), the types
// [Operation], [Operate], [Scan] and [Window], and the optional interfaces ([ContentReader],
// [Historian], [KeyReader], [TailReader], [UnroutedReader]) are the contract between Admin and
// a store. Applications do not need them.
package admin

import (
	"context"
	"errors"

	"github.com/google/uuid"
)

var (
	// ErrNoRoute means that the store does not know the route.
	ErrNoRoute = errors.New("there is no such route")
	// ErrServed means that a relay serves the route.
	ErrServed = errors.New("a relay serves the route")
	// ErrNotFound means that the message does not exist.
	ErrNotFound = errors.New("there is no such message")
	// ErrNoEntry means that the audit entry does not exist.
	ErrNoEntry = errors.New("there is no such audit entry")
)

// Action is an operator's action on messages.
type Action string

const (
	// Retry makes a failed, retrying, expired, discarded or postponed pending message due immediately,
	// with a full set of attempts. See Request.SendEarly and Request.IncludeExpired for the exceptions.
	Retry Action = "retry"
	// Release lets a key continue after a failed message, on a route with on_failure: hold.
	// The message stays failed.
	Release Action = "release"
	// Discard gives up on a pending, retrying, blocked, scheduled, failed or expired message. Later
	// messages of the key continue. An unrouted message is discarded by an Operation with an empty Route.
	// It also deletes timers, but only if the filter has the state Timer.
	Discard Action = "discard"
	// Replay resends a message that counts as done and is still in its message table. The replay is
	// unordered: it neither waits for nor blocks other messages of its key. A skipped or unrouted
	// message is sent for the first time: it joins its key's order now, and keeps its NotBefore and
	// Expires.
	Replay Action = "replay"
)

// MaxOperation is the maximum number of messages in one Operation.
const MaxOperation = 1000

// Operation is one action on messages of one shard of one route.
type Operation struct {
	Action Action
	Route  string
	Shard  int
	// Seqs are the sequence numbers of the messages, in ascending order and without duplicates.
	// There are at most MaxOperation.
	Seqs []int64
	// IDs are the ids of these messages, in the same order, or nil. After a failover a sequence
	// number may belong to another message. A store that can fail over leaves such a message
	// unchanged.
	IDs []uuid.UUID
	// KeepNotBefore makes a Retry schedule a discarded message again, with its Expires, if its NotBefore
	// is in the future. This does not apply to a replay.
	KeepNotBefore bool
	// KeepExpires makes a Retry keep the Expires of all messages. By default it is removed.
	KeepExpires bool
}

// Operate performs an Operation inside the transaction that also records it. It returns the
// sequence numbers of the messages that it changed. Every store has one.
//
// Operate works whether or not a relay has the lease on the shard. A relay learns of the change
// shortly, and nothing is lost. If the relay is recording outcomes at the same time, one waits
// for the other.
//
// Operate leaves a message unchanged, and does not return it, if the Action does not accept
// its state. A message that the relay is publishing at the moment may still be sent. In
// that case its state becomes sent, whatever the Action was.
//
// Discarding a pending message that is not parked differs: it revokes the lease, which the relay
// notices when it next records outcomes. The message stays discarded even if it was sent in the
// meantime.
type Operate[Tx any] func(ctx context.Context, tx Tx, op Operation) (changed []int64, err error)

// Store is what Admin needs from a store.
type Store interface {
	Reader
	Changer
	Router
	Auditor
}

// Changer changes messages.
type Changer interface {
	// Change performs op and records it in one transaction. It returns the sequence numbers of the
	// messages that it changed. If entry has no ID, it is new: it gets an ID if anything was
	// changed. If it has an ID, its count is increased.
	Change(ctx context.Context, op Operation, entry *Entry) (changed []int64, err error)
}

// Router pauses and removes routes.
type Router interface {
	// SetPaused pauses the route or lets it continue. changed is false if nothing had to
	// change. A change is recorded. The error is ErrNoRoute if no relay has ever served the
	// route and it is not paused.
	SetPaused(ctx context.Context, route string, paused bool, entry *Entry) (changed bool, err error)
	// RemoveRoute deletes everything that the store knows about the route. It uses
	// transactions of limited size. If it is interrupted, call it again to finish. Without
	// force, the error is ErrServed while a relay has a lease on the route. It is
	// ErrNoRoute if the store knows nothing about the route.
	RemoveRoute(ctx context.Context, route string, force bool, entry *Entry) (Removed, error)
}

// Auditor reads the audit log.
type Auditor interface {
	// Audit returns at most limit entries, the newest first. It returns entries with an ID
	// below before, or the newest ones if before is 0.
	Audit(ctx context.Context, before int64, limit int) ([]Entry, error)
}
