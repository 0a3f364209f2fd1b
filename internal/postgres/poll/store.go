// Package poll finds committed messages by polling PostgreSQL.
//
// Its [Store] is the storage.Store of PostgreSQL. pgrelay.New and the program create it. wake_state.go says when it
// polls.
//
// It delivers every committed message, and none that was rolled back. It keeps the order of each
// key. A transaction that stays open does not delay the messages of other transactions, whether it
// runs in this database or elsewhere in the cluster.
//
// Rows are read in the order of their sequence numbers. A missing number belongs to a transaction
// that is still open or was rolled back, and is remembered as a gap. The store keeps looking for it
// until the row appears, or until it can prove that the row never will. docs/design/storage.md
// describes the whole protocol.
package poll

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/batching"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/pgtx"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/internal/storage/outdated"
	"github.com/postrider/postrider/internal/storage/schedules"
	"github.com/postrider/postrider/internal/storage/timers"
	"github.com/postrider/postrider/internal/text/topics"
)

// Config holds the settings of a Store. Only Pool is required.
type Config struct {
	// Pool is the connection pool. Required. Each lease uses up to two connections at a time,
	// and the store uses one more. If the pool is a *pgxpool.Pool of at least four connections, an
	// idle store also keeps a connection for notifications, which does not count against the pool's size.
	//
	// Behind a pooler that shares sessions, the pool must not use named prepared statements: set
	// pgx.QueryExecModeCacheDescribe. The search_path of the pool's role must not name a schema
	// before pg_catalog.
	//
	// A wrapper of a *pgxpool.Pool must also forward Config and Reset. Without them the relay
	// cannot disconnect from a former primary that still responds.
	Pool postgres.DB
	// Stream reports committed messages sooner than a poll does. The default is no stream.
	// The caller starts and stops it.
	Stream postgres.Stream
	// Schema is the database schema that holds the tables. The default is
	// postgres.DefaultSchema.
	Schema postgres.Schema
	// MinInterval and MaxInterval limit the pause between two polls. The pause is shortest
	// while messages arrive, and longest when none do. The defaults are 2 ms and 25 ms. If neither
	// MaxInterval nor IdleInterval is set, the pause grows further in a silence; see
	// relay.Config.MaxPollInterval.
	MinInterval, MaxInterval time.Duration
	// IdleInterval is the longest pause while the store is idle. It saves work if one process reads
	// many databases. The store is idle until its first message, and again when it has had none for
	// IdleAfter. IdleInterval defaults to 0, which means that the store is never idle. IdleAfter
	// defaults to 1 minute.
	IdleInterval, IdleAfter time.Duration
	// PageSize is the maximum number of rows that one statement reads. The default is 2000.
	PageSize int
	// InlineGaps is the maximum number of missing sequence numbers that every read looks for. If
	// more are missing, or only long transactions could fill them, a separate pass looks for them. It
	// does so only when such a transaction has ended. The default is 1000.
	InlineGaps int
}

// Store is a storage.Store on PostgreSQL. Pass it to relay.New, which calls its methods. It is safe
// for concurrent use.
type Store struct {
	cfg       Config
	pauses    *pauses
	batches   batching.Queue
	lockWaits chan struct{}
	firer     timers.Firer

	opening sync.Mutex
	watch   atomic.Pointer[watch] // for the number of shards that was read last; nil before that

	mu    sync.Mutex
	stood map[postgres.RouteShard]*postgres.Stood // last state of leases whose cursor row was deleted

	// rowsHidden is true after the database has hidden rows from the pool's sessions. These
	// sessions may keep query plans that still leave the rows out.
	rowsHidden atomic.Bool

	nextAddressCheck atomic.Int64 // in ns since 1970; see followAddress

	cleanMu sync.Mutex
	cleaner *postgres.Cleaner // created at first use
	cleans  *watch            // whose shards the cleaner has
}

// lockWaitsAtOnce is how many calls may wait in the server for a cursor's row. It is enough for one
// route with the default number of shards.
const lockWaitsAtOnce = postgres.DefaultShards

// sharingPool makes the cursors that use it share their statements, and the places to wait for locks.
// It implements postgres.LeasePool.
type sharingPool struct {
	postgres.DB
	store *Store
}

func (p sharingPool) Batches() *batching.Queue { return &p.store.batches }
func (p sharingPool) LockWaits() chan struct{} { return p.store.lockWaits }

// New fills in the defaults. It does not connect. Only the schema comes from users, so it checks nothing else.
func New(cfg Config) (*Store, error) {
	if err := cfg.Schema.Validate(); err != nil {
		return nil, fmt.Errorf("poll: %w", err)
	}
	grows := cfg.MaxInterval == 0 && cfg.IdleInterval == 0
	cfg.MinInterval = cmp.Or(cfg.MinInterval, 2*time.Millisecond)
	cfg.MaxInterval = cmp.Or(cfg.MaxInterval, max(cfg.MinInterval, backoff.BusyPollInterval))
	cfg.IdleAfter = cmp.Or(cfg.IdleAfter, time.Minute)
	cfg.PageSize = cmp.Or(cfg.PageSize, 2000)
	cfg.InlineGaps = cmp.Or(cfg.InlineGaps, 1000)
	pauses := newPauses(cfg)
	pauses.grows = grows
	return &Store{
		lockWaits: make(chan struct{}, lockWaitsAtOnce), cfg: cfg, pauses: pauses, stood: make(map[postgres.RouteShard]*postgres.Stood),
		firer: postgres.TimerFirer(cfg.Pool, cfg.Schema),
	}, nil
}

// Idle reports whether the store is currently polling at its idle rate; see Config.IdleInterval.
func (s *Store) Idle() bool { return s.pauses.idle() }

// Shards reads the number of shards from the database. It returns postgres.ErrNoSchema if
// tables are missing or incomplete. It returns postgres.ErrNewerSchema if a later version has
// migrated the tables and this version cannot use them. It also fails while `postrider reshard` runs.
func (s *Store) Shards(ctx context.Context) (int, error) {
	if postgres.ReshardRunning(ctx, s.cfg.Pool, s.cfg.Schema.Name()) {
		return 0, outdated.Resharding{}
	}
	status, err := postgres.CheckSchema(ctx, s.cfg.Pool, s.cfg.Schema)
	if errors.Is(err, postgres.ErrNoSchema) {
		return 0, outdated.NotMigrated{Err: err}
	}
	if err != nil {
		return 0, markUnreachable(err)
	}
	s.opening.Lock()
	defer s.opening.Unlock()
	if known := s.watch.Load(); known == nil || known.shards() != status.Shards {
		w := newWatch(s.cfg.Pool, s.cfg.Schema, status.Shards, s.pauses)
		w.wake = wake{pool: lenderOf(s.cfg, s.pauses), stream: s.cfg.Stream}
		// The first poll takes all sequences for changed, and so voids earlier inspections. If it
		// fails here, the leases' first poll does that, or reports the error.
		_, _ = w.poll(ctx, w.sql)
		w.firstOrigins = slices.Clone(w.lastResult.origins)
		s.watch.Store(w)
	}
	return status.Shards, nil
}

// opened returns the number of shards and the watch. It calls Shards if nobody has yet.
func (s *Store) opened(ctx context.Context) (int, *watch, error) {
	if s.watch.Load() == nil {
		if _, err := s.Shards(ctx); err != nil {
			return 0, nil, err
		}
	}
	w := s.watch.Load()
	return w.shards(), w, nil
}

// Acquire takes the lease of one shard of one route. It returns storage.ErrHeld if another relay
// holds the lease. It also returns an error if something could hide messages from the lease, or if
// sequence numbers of the shard were reissued; see postgres.Acquire.
func (s *Store) Acquire(ctx context.Context, claim storage.Claim) (storage.Lease, error) {
	s.pauses.silence.SetLimit(contract.MaxPollInterval(ctx))
	lease, err := s.acquire(ctx, claim)
	return lease, markUnreachable(markDiskFull(err))
}

// diskFull is PostgreSQL's code for a write that finds no space.
const diskFull = "53100"

// markDiskFull adds contract.ErrDiskFull to that error. err may be nil.
func markDiskFull(err error) error {
	if answer, ok := errors.AsType[*pgconn.PgError](err); ok && answer.Code == diskFull {
		return fmt.Errorf("%w: %w", contract.ErrDiskFull, err)
	}
	return err
}

// markUnreachable wraps the error of a failed connect in a storage.UnreachableError. A server
// that answers, for example that the password is wrong, can be reached, unless it is just
// starting or stopping.
func markUnreachable(err error) error {
	if _, connect := errors.AsType[*pgconn.ConnectError](err); !connect {
		return err
	}
	if answer, ok := errors.AsType[*pgconn.PgError](err); ok && answer.Code != "57P03" {
		return pgtx.ExplainFull(err)
	}
	return &storage.UnreachableError{Err: err}
}

func (s *Store) acquire(ctx context.Context, claim storage.Claim) (storage.Lease, error) {
	shards, watch, err := s.opened(ctx)
	if err != nil {
		return nil, err
	}
	match, err := claim.Validate(shards)
	if err != nil {
		return nil, fmt.Errorf("poll: %w", err)
	}
	if err := s.inspectShared(ctx, watch, claim.Shard); err != nil {
		return nil, err
	}
	at := postgres.RouteShard{Route: claim.Route, Shard: claim.Shard}
	s.mu.Lock()
	stood := s.stood[at]
	s.mu.Unlock()
	cursor, err := postgres.Acquire(ctx, sharingPool{s.cfg.Pool, s}, s.cfg.Schema, claim, stood)
	if err == nil || errors.Is(err, storage.ErrHeld) { // the cursor row exists
		s.remember(at, nil)
	}
	if err != nil {
		return nil, err
	}
	if r := claim.Request; r != nil && !slices.Equal(r.Reads, claim.Topics) {
		match = func(topic string) bool { return topics.Match(r.Reads, topic) }
	}
	l := newLease(s, watch, claim, match, cursor)
	l.reader.rowsHidden = &s.rowsHidden
	l.reader.places = watch.reads[claim.Shard]
	l.reader.buildSQL(cursor.Log)
	if err := l.loadAdopted(ctx, cursor.DB(), claim.Route); err != nil {
		return nil, errors.Join(err, l.Close(context.WithoutCancel(ctx)))
	}
	return l, nil
}

// remember stores the last state of a lease whose cursor row was deleted. With nil it forgets
// the state, because the database has it.
func (s *Store) remember(at postgres.RouteShard, stood *postgres.Stood) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if delete(s.stood, at); stood != nil {
		s.stood[at] = stood
	}
}

// Coverage implements storage.Store.
func (s *Store) Coverage() coverage.Tables { return postgres.Coverage(s.cfg.Pool, s.cfg.Schema) }

// Timers implements storage.Store.
func (s *Store) Timers() timers.Firer { return wakingFirer{s.firer, s} }

// Schedules implements storage.Store.
func (s *Store) Schedules() schedules.Table {
	return wakingSchedules{postgres.Schedules(s.cfg.Pool, s.cfg.Schema), s}
}

// wakingSchedules does for runs what wakingFirer does for timers.
type wakingSchedules struct {
	schedules.Table
	store *Store
}

func (t wakingSchedules) Enqueue(ctx context.Context, runs []schedules.Run) error {
	defer t.store.expectMessages()
	return t.Table.Enqueue(ctx, runs)
}

// wakingFirer ends the store's silence when timers fire, so that their messages do not wait for
// a long pause to end.
type wakingFirer struct {
	timers.Firer
	store *Store
}

func (f wakingFirer) Fire(ctx context.Context) (timers.Pass, error) {
	pass, err := f.Firer.Fire(ctx)
	if pass.Fired > 0 {
		f.store.expectMessages()
	}
	return pass, err
}

// expectMessages ends the store's silence, and brings the next poll forward.
func (s *Store) expectMessages() {
	s.pauses.noteMessages()
	if w := s.watch.Load(); w != nil {
		w.signalLeader()
	}
}

// Clean deletes old messages. It implements storage.Store.
func (s *Store) Clean(ctx context.Context, keep storage.Retention) (storage.Cleaned, error) {
	s.cleanMu.Lock()
	defer s.cleanMu.Unlock()
	shards, w, err := s.opened(ctx)
	if err != nil {
		return storage.Cleaned{}, err
	}
	if s.cleans != w {
		s.cleaner, s.cleans = postgres.NewCleaner(s.cfg.Pool, s.cfg.Schema, shards), w
	}
	return s.cleaner.Clean(ctx, keep)
}

// Look registers the relay or renews its registration, and returns the roster: the running relays
// and the paused routes. It implements storage.Store.
func (s *Store) Look(ctx context.Context, self storage.Member, ttl time.Duration) (storage.Roster, error) {
	s.followAddress(ctx)
	return postgres.Look(ctx, s.cfg.Pool, s.cfg.Schema, self, ttl)
}

// Leave removes the relay's registration. It implements storage.Store.
func (s *Store) Leave(ctx context.Context, owner string) error {
	return postgres.Leave(ctx, s.cfg.Pool, s.cfg.Schema, owner)
}

// Report stores the relay's report of its current problems and traffic. It implements
// storage.Store.
func (s *Store) Report(ctx context.Context, owner string, r storage.Report) error {
	return postgres.Report(ctx, s.cfg.Pool, s.cfg.Schema, owner, r)
}

// Reports returns the latest report of each running relay as JSON, keyed by owner.
func (s *Store) Reports(ctx context.Context) (map[string][]byte, error) {
	return postgres.Reports(ctx, s.cfg.Pool, s.cfg.Schema)
}

// KeepReceipts stores the destination and the broker's id of sent messages. It implements
// storage.Store.
func (s *Store) KeepReceipts(ctx context.Context, route string, shard int, receipts []storage.Receipt) error {
	return postgres.KeepReceipts(ctx, s.cfg.Pool, s.cfg.Schema, route, shard, receipts)
}

// Before returns the other routes that have already read messages of these topics. It
// implements storage.Store.
func (s *Store) Before(ctx context.Context, route string, topics []string) ([]storage.Predecessor, error) {
	shards, _, err := s.opened(ctx)
	if err != nil {
		return nil, err
	}
	before, err := postgres.Before(ctx, s.cfg.Pool, s.cfg.Schema, shards, route, topics)
	if err != nil {
		return nil, fmt.Errorf("read the other routes' positions: %w", err)
	}
	return before, nil
}
