// Package sqlstore is what the stores for SQLite and MySQL share: leases, parked messages, retention
// and the operators' store. In both, a shard's numbers become visible in their order, so a reader
// never meets a gap. An Engine provides the rest, and a Dialect translates the SQL.
package sqlstore

import (
	"context"
	"database/sql"
	"sync"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/contract"
)

// Database is what an Admin needs from its kind of database.
type Database interface {
	Dialect() *Dialect
	// CheckTables returns an error if this program cannot use the tables.
	CheckTables(ctx context.Context, q Querier) (shards int, err error)
	// Number returns when all messages that were committed before the call are in the message tables.
	Number(ctx context.Context) error
	// AddStatus adds what only this kind of database knows.
	AddStatus(ctx context.Context, tx *sql.Tx, s *admin.Status) error
	// Denied reports whether a statement has failed for lack of a privilege.
	Denied(error) bool
	// TimedOut reports whether the server has ended a statement that took too long.
	TimedOut(error) bool
}

// Engine is what a Store needs from its kind of database. It is safe for concurrent use.
type Engine interface {
	Database
	// NewNumbering returns the steps of Number, for a caller that has other work between them.
	NewNumbering() Numbering
	// Origin tells the database from all its copies. After a restore or a failover, a copy may have
	// the token of a lease, but other messages under the same numbers.
	Origin(ctx context.Context) (int64, error)
	// Query runs a query of a lease. On another origin, the error is an OtherOrigin.
	Query(ctx context.Context, origin int64, text string, args ...any) (*sql.Rows, error)
	// Write runs fn in a transaction. On another origin, the error is an OtherOrigin. Unless durable
	// is true, a power failure may undo the commit.
	Write(ctx context.Context, origin int64, durable bool, fn func(context.Context, *sql.Tx) error) error
	// LogVersion is cheap, because a lease of each shard calls it every few milliseconds.
	LogVersion(ctx context.Context, shard int) (LogVersion, error)
	// Silence returns the same value each time.
	Silence() *Silence
	// TooNew reports whether an error of CheckTables comes from the migration of a later version.
	TooNew(error) bool
	// Stalled returns an error while new messages cannot get numbers.
	Stalled() error
	// Refusal returns the reason if an INSERT has failed because of one of its rows, and otherwise "".
	// The reason quotes no value.
	Refusal(error) string
}

// Numbering numbers at most one batch of messages, or waits briefly while somebody else does. It is done when all
// messages that were committed before its first call are in the message tables. It may be called again after an error.
type Numbering func(ctx context.Context) (done bool, err error)

// AnyOrigin lets Engine.Write run on every origin.
const AnyOrigin = -1

// OtherOrigin is the error of a statement that has reached a copy of the lease's database.
type OtherOrigin struct{ Reason error }

func (o OtherOrigin) Error() string { return o.Reason.Error() }

// LogVersion stands for the state of a shard's message table. If two versions differ, the table may
// have grown in between. They say nothing else. The zero value is no version.
type LogVersion struct {
	Generation int64           // of the connection that was asked
	Last       int64           // the last number in the table
	Outdated   <-chan struct{} // is closed when there is a newer version; nil: the leases must ask
}

// Store implements storage.Store. It is safe for concurrent use. Public
// types embed it, so each exported method is public.
type Store struct {
	contract.PlainStore

	engine        Engine
	dialect       *Dialect
	shards        int
	reads, writes pool // for statements that belong to no lease
	createdAt     time.Time
	silence       *Silence
	room          waitingRoom
	acquiring     chan struct{} // holds a value for each Acquire at work

	mu         sync.Mutex
	lastStates map[cursorKey]cursorState     // where leases stood whose cursor's row is gone
	renewals   map[renewalKind]*renewalGroup // the groups that a lease can still join

	cleaning sync.Mutex
	cleaner  cleaner

	firer firer
}

// NewStore returns a Store. The two pools may be the same. They stay the caller's.
func NewStore(e Engine, shards int, reads, writes *sql.DB) *Store {
	d := e.Dialect()
	s := &Store{engine: e, dialect: d, shards: shards, reads: d.pool(reads), writes: d.pool(writes), createdAt: time.Now(), silence: e.Silence(),
		room: newWaitingRoom(shards), acquiring: make(chan struct{}, mostAcquiring), renewals: map[renewalKind]*renewalGroup{}}
	s.firer.store, s.firer.start.always = s, !d.mysql
	return s
}

// Shards returns the number of shards. It was fixed when the store was created.
func (s *Store) Shards(context.Context) (int, error) { return s.shards, nil }

func (s *Store) write(ctx context.Context, origin int64, durable bool, fn func(context.Context, *transaction) error) error {
	return s.engine.Write(ctx, origin, durable, func(ctx context.Context, tx *sql.Tx) error { return fn(ctx, s.dialect.transaction(tx)) })
}
