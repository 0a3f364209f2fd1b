package storage

import (
	"context"
	"time"

	"github.com/postrider/postrider/internal/contract"
)

// Lease gives one relay the right to work on one shard of one route. It delivers messages and records their outcomes.
// Receive and Settle may run concurrently, each in one goroutine.
//
// After an error of Receive, Reload, Settle or Recall other than the end of the context, only HandBack, the methods for left
// calls and Close may follow. The next lease redelivers what was not recorded.
type Lease interface {
	// Receive blocks until messages are available, or ctx ends. It returns at most max deliveries.
	// The caller may retain and modify the slice.
	//
	// New messages are delivered in sequence number order. A message can be late, because its
	// transaction committed after higher numbers were delivered. It is still delivered before any
	// newer message with the same key.
	//
	// Parked messages are delivered when they are due, in their key's order. When a message is
	// settled with an outcome that closes its key (see Outcome.Closes), the blocked messages
	// behind it are no longer due. Scheduled messages and those with PlaceNone are delivered when
	// they are due, even if other messages of their key are parked.
	//
	// A scheduled message is delivered after the messages of its key that were committed before
	// its NotBefore, and before those that were enqueued after that time. To keep this order,
	// Receive may deliver it as Scheduled even after that time, and may wait until that outcome is
	// settled.
	//
	// A Lease redelivers a message in only two cases: it was settled as Retrying, Pending, Blocked
	// or Scheduled and is now due, or an operator has changed it. Every lease learns of such a
	// change within about a second.
	Receive(ctx context.Context, max int) ([]Delivery, error)
	// Settle records the outcomes in one transaction and extends the lease. Without outcomes it
	// only extends the lease. Settle the outcomes of one key in the key's order, in one call or in
	// several. Settle does not retain the slice.
	//
	// After an error nothing is recorded, with one exception: if the connection broke, it
	// is unknown whether the outcomes are recorded. The error is ErrFenced if another relay
	// has taken the lease.
	Settle(ctx context.Context, outcomes []Outcome) error
	// ClosedKeys returns the keys that were closed (blocked) by parked messages when the lease was
	// acquired, each with the number of those messages. Receive will deliver that many messages
	// with PlaceKept. Do not modify the map.
	ClosedKeys() map[string]int
	// Deadline returns the end of the lease, by the clock of this process. It counts from
	// the moment before the last successful renewal was sent. Publish nothing after it.
	Deadline() time.Time
	// StoreTime returns a close lower bound of the store's time. It must not wait. It may run at the same
	// time as the other methods.
	StoreTime() time.Time
	// Finish does what a long lease would do over time, and finds the next parked message. A single run calls it after
	// the last Receive, and then settles once more. Receive heeds contract.WithSingleRun.
	Finish(ctx context.Context) (contract.NextDue, error)
	// Close releases the lease durably, so that another relay can acquire it immediately. Close
	// also frees the resources of the lease. After a takeover it only frees them.
	Close(ctx context.Context) error

	// These concern messages that were received, and have no outcome.

	// Reload reads messages again that Receive has handed out from the message table, so that the relay can set a backlog
	// aside without parking it. seqs ascend, and so does the result. It may end early, after at least one message. Deleted
	// messages are left out. One call may run at the same time as the other methods.
	Reload(ctx context.Context, seqs []int64) ([]Delivery, error)
	// Fragments returns how many ranges of unsettled numbers the last Settle has written. It must not wait.
	Fragments() int
	// Discarded returns those of the messages that are discarded. It only reads, and may run at the same time as the
	// other methods.
	Discarded(ctx context.Context, seqs []int64) ([]int64, error)
	// Recycle takes back a slice that Receive has returned, and that nobody uses any more. It must not
	// wait. It may run at the same time as the other methods, and after Close.
	Recycle(empty []Delivery)

	// These concern parked messages.

	// LimitParked keeps about so many parked messages in flight at most, apart from scheduled ones. It
	// allows more if that is too few for the route's concurrent calls. Call it before the first Receive.
	LimitParked(messages, calls int)
	// HadParked returns false only if no message was parked when the lease was taken. It does no I/O.
	HadParked() bool
	// ListParked returns up to limit parked messages of an outbox.State whose numbers follow after, in the
	// order of their numbers. It only reads, and may run at the same time as the other methods.
	ListParked(ctx context.Context, state string, after int64, limit int) ([]ParkedRow, error)
	// Recall makes the messages with the given sequence numbers due immediately, if they are
	// parked as pending. For a retrying one with waits.NoFunction, the wait ends now, and it loses its
	// error. It takes its turn as any retry does. Others stay as they are. It may run concurrently with Receive, but not
	// with Settle. Recall does not retain the slice. The error is ErrFenced if another relay has
	// taken the lease. In that case nothing has changed.
	Recall(ctx context.Context, seqs []int64) error

	// These concern earlier leases.

	// Deaths returns how many leases in a row, up to this one, ended in a crash. A lease that was
	// closed does not count. Neither does a lease whose process stayed alive and claimed the shard
	// again (Claim.Alive).
	Deaths() int
	// Survived tells the store that, for one full lease duration, no message that may have caused
	// the earlier crashes was in flight. The next Settle resets the count to 0. Do not call
	// Survived while Settle is running.
	Survived()
	// Passed counts the messages that the route had already read past when its topics changed. It returns the zero Passed
	// if the previous lease had the same topics, or if there was none. It examines at most the newest MostBefore messages.
	// It may run concurrently with any other method.
	Passed(ctx context.Context) (Passed, error)

	// With the rest, calls and their results outlive the lease.
	//
	// The lease first hands the messages of its running calls back with waits.Running and a token: as pending for
	// one lease, or as blocked behind another message of their batch. That also works for a discarded message. A row is
	// leased while its reason is that of a left call and its due time lies ahead. A retry skips a leased row and
	// those of its batch. A discard or an erasure keeps the lease, so the key stays closed.
	//
	// RenewCalls and EndCalls change only rows that are running with the token. They work after Close.
	// All three lock the cursor's row first, but do not need the lease's own token. They may be called again after an error.

	// HandBack records the outcomes that handback.Select chooses, in one transaction, and extends the lease. It uses nothing
	// that the lease has read, so it works after an error or a revocation. The error wraps ErrFenced if a later lease
	// was granted. Receive and Settle must not follow it.
	HandBack(ctx context.Context, outcomes []Outcome) error
	// RenewCalls moves the due time of the leased rows one lease ahead. It leaves a due row alone, because the holder
	// may have read it. It returns the numbers of the rows that are blocked, or leased and not discarded.
	RenewCalls(ctx context.Context, token string, seqs []int64) (held []int64, err error)
	// ServerChanged reports whether the database has failed over or restarted since the lease was granted. It works after Close.
	ServerChanged(ctx context.Context) (bool, error)
	// EndCalls records a success in any row, and another outcome only in a leased one. It removes no row and opens no
	// key, because the holder counts them. The holder receives a success as StateSent, and a failure that must not
	// block its key as released. Without a success, a discarded message stays discarded. Its lease then ends, unless
	// the outcome is waits.CutOff. A blocked row takes only the outcome's error and facts.
	EndCalls(ctx context.Context, token string, outcomes []Outcome) error
}
