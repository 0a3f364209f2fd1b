package storage

import (
	"context"
	"time"

	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/internal/storage/schedules"
	"github.com/postrider/postrider/internal/storage/timers"
)

// Store holds the messages. A key always belongs to the same shard. Only one relay at a time reads a shard of a route.
// This keeps the order of each key. It is safe for concurrent use.
//
// The implementations are poll.Store for PostgreSQL, sqlstore for MySQL and SQLite, and memstore for tests. Every method
// is required. A wrapper embeds the Store.
type Store interface {
	// Shards returns the number of shards. It is fixed when the store is created.
	Shards(ctx context.Context) (int, error)
	// Acquire takes the lease on one shard of one route and loads its state. The error is
	// ErrHeld while the lease of another owner has not expired. If the same owner asks
	// again, it gets a new lease at once, and its old lease is fenced.
	Acquire(ctx context.Context, claim Claim) (Lease, error)

	// The roster is the list of running relays. They use it to divide the shards of each route, and to learn which routes
	// are paused. Leases prevent two relays from reading the same shard, whatever the roster says.

	// Look is the relay's heartbeat: it adds the member to the roster or renews its entry, and
	// returns the roster. It takes one round trip and is cheap enough for two calls a second.
	//
	// If the member does not call Look again, it leaves the roster after ttl, or up to a
	// third of ttl earlier. If somebody has removed the member, Look adds it again as a new
	// one.
	Look(ctx context.Context, self Member, ttl time.Duration) (Roster, error)
	// Leave removes the member from the roster at once. It returns no error if the member
	// is not on the roster.
	Leave(ctx context.Context, owner string) error
	// Report replaces the relay's report of its current errors, which operators see. The store deletes the report when the
	// relay leaves the roster. If the relay is not on the roster, the store keeps nothing and returns no error.
	Report(ctx context.Context, owner string, r Report) error
	// Reports returns the last Report of each relay on the roster, as JSON, by owner.
	Reports(ctx context.Context) (map[string][]byte, error)

	// Before returns the other routes that have already read messages of these topics, which the
	// new route would read again from the beginning. It returns nothing if the route already has a
	// position.
	Before(ctx context.Context, route string, topics []string) ([]Predecessor, error)

	// Coverage returns the record of which topics each route has read, and of the routes' names. It does no I/O.
	Coverage() coverage.Tables
	// Timers returns what fires the due timers. It does no I/O.
	Timers() timers.Firer
	// Schedules returns the table of schedules. It does no I/O.
	Schedules() schedules.Table
	// Clean deletes some of the messages whose retention has passed. It uses short transactions,
	// and enqueueing never waits for them. It returns the numbers of deleted messages, even with
	// an error. All fields of keep must be set: Clean does not fill in defaults. Several relays may
	// clean at the same time.
	Clean(ctx context.Context, keep Retention) (Cleaned, error)
	// KeepReceipts stores receipts of one shard of a route. A receipt replaces the one whose sequence number is the same
	// modulo ReceiptSlots. It has the id of its message, so it stays true after a failover.
	KeepReceipts(ctx context.Context, route string, shard int, receipts []Receipt) error

	// Only PostgreSQL has a use for the rest. The other stores embed contract.PlainStore.

	// BrokenSources returns, by route, why an adopted or captured table no longer produces messages.
	BrokenSources(ctx context.Context) (map[string]string, error)
	// AwaitChange blocks only while the store knows that the roster is as it was at since, and that no timer is due soon.
	// So an idle relay asks for both less often, and notices a change just as soon.
	AwaitChange(ctx context.Context, since time.Time)
}
