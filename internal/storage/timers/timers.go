// Package timers has what relays and operators need from a store's table of timers.
//
// A timer is a message that waits outside the message tables, so a transaction can replace or cancel it.
// Firing deletes its row and enqueues its message in one transaction. See "Timers" in docs/design/storage.md.
//
// All times are by the database's clock.
package timers

import (
	"context"
	"errors"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/outbox"
)

// ErrDenied means that the role lacks a privilege on the table.
// Everything except timers still works.
var ErrDenied = errors.New("this role has no privileges on the table of timers")

// Name identifies a timer. Its fields are the primary key, in that order, and compare bytewise.
type Name struct {
	Key, Topic, Type string
}

// Timer is a row of the table. NotBefore is its due time, which Latest has already limited. CreatedAt is
// when it was last scheduled.
type Timer struct {
	outbox.Timer
	// Size is the length of the payload, also if that was not read.
	Size int
	// Error says why the timer could not fire. It is empty if no attempt has failed.
	Error string
}

// Name returns the timer's primary key.
func (t *Timer) Name() Name { return Name{Key: t.Key, Topic: t.Topic, Type: t.Type} }

// Firer is the result of storage.Store's Timers. It is safe for concurrent use.
type Firer interface {
	// Fire enqueues the messages of due timers and deletes their rows, in one transaction of limited size.
	// A message keeps its timer's ID and expiry, and has no NotBefore. The timers of a key fire in the order
	// of their due times, and with equal times in the order of scheduling.
	//
	// Only one call fires at a time, over all relays. It passes over timers that other transactions have
	// locked, and over those that cannot be enqueued. With nothing due, it costs one read-only query.
	Fire(ctx context.Context) (Pass, error)
}

// Pass is the result of Fire.
type Pass struct {
	// Fired counts the enqueued messages.
	Fired int
	// Broken has the timers that could not be enqueued in this pass, without payloads. They stay in the
	// table with their Error, and are tried again after RetryBroken.
	Broken []Timer
	// More means that the pass reached its size limit, so the next one should follow at once.
	More bool
	// Busy means that due timers were left because another relay was firing.
	Busy bool
	// Waiting means that timers are left, and Next says when the first is due. Next is not positive for a
	// timer that is due, but locked.
	Waiting bool
	Next    time.Duration
}

// RetryBroken is the time between attempts to fire a timer that could not be enqueued.
const RetryBroken = time.Minute

// Table is what an operator's store returns from TimerTable. Entry is admin.Entry.
type Table[Entry any] interface {
	// Summary describes the table for status. It reads a bounded number of rows.
	Summary(ctx context.Context) (Summary, error)
	// Scan returns the timers that fit, in the order of their names. It returns fewer than Query.Limit at
	// the end of the table, or if it reads payloads and they are large: only an empty result is the end.
	Scan(ctx context.Context, q Query) ([]Timer, error)
	// Delete removes those of the timers that still have their name and ID, and returns their names. It waits
	// for a relay that is firing one of them. It fails, and removes none, if an application's transaction
	// keeps one locked for several seconds. It records the entry in the same transaction, as
	// admin.Changer does, if it removed any.
	Delete(ctx context.Context, list []Timer, entry *Entry) ([]Name, error)
}

// Query selects timers. A field with its zero value selects all. The caller applies further filters.
type Query struct {
	// After continues a scan behind this name.
	After *Name
	// Key must match exactly.
	Key *string
	// KeyPrefix is the beginning of the key.
	KeyPrefix string
	// IDs selects these timers. There is no index on them.
	IDs []uuid.UUID
	// Payloads says whether to read payloads and headers.
	Payloads bool
	// Limit is the most timers in the result. It must be positive.
	Limit int
}

// CountLimit is where each count of a Summary stops.
const CountLimit = 100_000

// OverdueAfter is how long a due timer may wait before it counts as overdue.
const OverdueAfter = time.Minute

// Summary describes the timers of a store.
type Summary struct {
	// Waiting counts all timers.
	Waiting int64
	// Overdue counts those without an Error that have been due, and scheduled, for more than OverdueAfter.
	Overdue int64
	// Oldest is the first of them, without its payload, and Late is how long it has been able to fire.
	Oldest *Timer
	Late   time.Duration
	// Broken counts the timers with an Error. FirstBroken is one of them, without its payload.
	Broken      int64
	FirstBroken *Timer
}

// What a relay reports about firing. A relay that fires no timers reports none of these.
const (
	ReportFiring  = "firing"  // it fires timers when they are due
	ReportBehind  = "behind"  // more timers are due than one pass takes
	ReportDenied  = "denied"  // its role lacks a privilege
	ReportFailing = "failing" // its last pass failed with another error
)
