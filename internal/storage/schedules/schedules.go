// Package schedules has what relays and operators need from a store's table of schedules.
//
// The table records how far each schedule has come, and never its next time. Each relay computes that by its own
// expression, so old and new relays have no stored future to disagree about. See docs/design/schedules.md.
//
// All times are by the database's clock.
package schedules

import (
	"context"
	"errors"
	"time"

	"github.com/google/uuid"
)

// ErrDenied means that the role lacks a privilege on the table. Everything except schedules still works.
var ErrDenied = errors.New("this role has no privileges on the table of schedules")

// ClockSlack is how far a stored time may lie ahead, as after a failover to a server whose clock is behind. A later one
// means that the clock was wrong.
const ClockSlack = 5 * time.Minute

// Times says when a schedule runs.
type Times struct {
	// Cron is the expression, with single spaces.
	Cron string `json:"cron"`
	// TimeZone is a name of the IANA database, and never empty.
	TimeZone string `json:"time_zone"`
}

// Row is the state of one topic's schedule.
type Row struct {
	// Topic is the primary key, and compares bytewise.
	Topic string
	// ID is random, so the runs of two outboxes have different IDs. It never changes.
	ID uuid.UUID
	// Database names the database that the row was read from. It is not stored, so a copy under another name has its own.
	Database string
	// Times are those of the relay that has declared the schedule last.
	Times
	// Route is the stored name of one route of that relay. It is empty if a relay has since served the route without
	// the schedule.
	Route string
	// Reached is the time up to which no further run is enqueued. It never decreases.
	Reached time.Time
	// LastRun is the time for which the newest run was enqueued, or zero.
	LastRun time.Time
	// LastLocal is the Local of the newest run.
	LastLocal string
}

// Table is the result of storage.Store's Schedules. It is safe for concurrent use.
//
// Each change is one durable transaction, which a frozen client does not keep open. The caller sorts the topics, so that two
// changes cannot deadlock.
type Table interface {
	// Read returns all rows in the order of their topics, and the database's time. It is one read-only query.
	Read(ctx context.Context) (rows []Row, now time.Time, err error)
	// Declare inserts the rows, without a last run. An existing row takes Times and Route. If that changes its Times, or
	// it was withdrawn, it also takes Reached, unless its own is later.
	Declare(ctx context.Context, rows []Row) error
	// Withdraw empties the Route of those topics whose Route is among routes.
	Withdraw(ctx context.Context, topics, routes []string) error
	// Enqueue enqueues the Message of each run whose row exists, with a Reached before the run's time, and the LastLocal that
	// the run follows. It sets Reached and LastRun to that time, and LastLocal to the run's. It waits for no transaction of
	// an application, except on SQLite.
	Enqueue(ctx context.Context, runs []Run) error
}
