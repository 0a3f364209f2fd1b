// Package memstore keeps messages in memory. It is a small but real store for examples and tests.
// It has transactions, leases with fencing tokens, and parked messages. Insert assigns sequence
// numbers before the commit, so late commits and gaps occur as they do in a database. Nothing
// survives the process, and no message is ever deleted.
//
// Applications need it only in tests. Start with [New], [Store.Begin] and [Store.Messages], and use
// [Inbox] for a consumer.
//
//	store := memstore.New(memstore.Options{})
//	tx := store.Begin()
//	err := outbox.NewWriter(store).Enqueue(ctx, tx, outbox.Message{Topic: "orders"})
//	…
//	err = tx.Commit() // now store.Messages() has the message
//
// The package reads the clock only through time.Now, so testing/synctest can drive it.
package memstore

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/schedules"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/internal/storage/timers"
	"github.com/postrider/postrider/outbox"
)

// DefaultShards is the number of shards if Options.Shards is not set.
const DefaultShards = 4

// ErrTxDone means that the transaction has already ended.
var ErrTxDone = errors.New("memstore: the transaction has already ended")

// Options are the settings of a Store. The zero value is ready to use.
type Options struct {
	// Shards is the number of partitions of the outbox. Each has its own lease, and all messages of
	// a key are in one of them. Anything less than 1 means DefaultShards.
	Shards int
}

// Store keeps the messages. It implements outbox.Inserter[*Tx], outbox.KeyLocker[*Tx],
// outbox.Scheduler[*Tx] and storage.Store. It is safe for concurrent use. Use New to create one.
type Store struct {
	contract.PlainStore

	mu            sync.Mutex
	shards        [][]row // a row's number is its index plus one
	cursors       map[cursorKey]*cursor
	names         string           // see package routenames
	shardCoverage []string         // see coverage.ShardRow
	inbox         map[inboxKey]*Tx // which transaction recorded a message
	locks         map[string]*Tx   // by key, the transaction that has the lock
	timers        timerTable
	schedules     map[string]schedules.Row // by topic
	replayCount   int64
	changed       chan struct{} // closed and replaced when there may be more to receive

	members   map[string]member // by owner
	joinCount int
	paused    map[string]pause // the paused routes, by name
	audit     []admin.Entry    // an entry's ID is its index plus one

	actions map[admin.Ref][]int64 // the IDs of the audit entries that have changed a message
}

type row struct {
	message outbox.Message
	tx      *Tx
}

// New returns an empty Store.
func New(options Options) *Store {
	if options.Shards < 1 {
		options.Shards = DefaultShards
	}
	return &Store{
		shards:  make([][]row, options.Shards),
		cursors: make(map[cursorKey]*cursor),
		inbox:   make(map[inboxKey]*Tx),
		locks:   make(map[string]*Tx),
		timers:  timerTable{rows: make(map[timers.Name]*timerRow)},
		changed: make(chan struct{}),

		schedules:     make(map[string]schedules.Row),
		shardCoverage: make([]string, options.Shards),

		members: make(map[string]member),
		paused:  make(map[string]pause),
		actions: make(map[admin.Ref][]int64),
	}
}

// Shards returns the number of shards.
func (s *Store) Shards(context.Context) (int, error) { return len(s.shards), nil }

// Insert writes the messages in tx. It assigns their sequence numbers immediately, in the given
// order. The messages are invisible to others until tx commits.
func (s *Store) Insert(_ context.Context, tx *Tx, msgs []outbox.Message) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := tx.usable(s); err != nil {
		return err
	}
	now := asStored(time.Now())
	for _, m := range msgs {
		s.insert(tx, m, now)
	}
	return nil
}

// insert adds a copy of the message to its shard. The caller holds s.mu.
func (s *Store) insert(tx *Tx, m outbox.Message, now time.Time) {
	m.CreatedAt, m.NotBefore, m.Expires, m.Replay = now, asStored(m.NotBefore), asStored(m.Expires), 0
	m.Payload = slices.Clone(m.Payload)
	m.Headers = maps.Clone(m.Headers)
	shard := stored.Shard(m.Key, len(s.shards))
	s.shards[shard] = append(s.shards[shard], row{m, tx})
}

// asStored returns a time as databases store it: in microseconds, without the monotonic clock.
func asStored(t time.Time) time.Time {
	if t.IsZero() {
		return t
	}
	return t.Truncate(time.Microsecond).UTC()
}

// Messages returns all committed messages, sorted by shard and then by sequence number.
func (s *Store) Messages() []outbox.Message {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.messagesOf(func(tx *Tx) bool { return tx.state == txCommitted })
}

// messagesOf returns the messages of the chosen transactions. The caller holds s.mu.
func (s *Store) messagesOf(chosen func(*Tx) bool) []outbox.Message {
	var out []outbox.Message
	for _, log := range s.shards {
		for _, r := range log {
			if chosen(r.tx) {
				out = append(out, r.message)
			}
		}
	}
	return out
}

// wake tells every waiting Receive to look again. The caller holds s.mu.
func (s *Store) wake() {
	close(s.changed)
	s.changed = make(chan struct{})
}

type txState int

const (
	txOpen txState = iota
	txCommitted
	txRolledBack
)

// Tx is a transaction on a Store. Only one goroutine at a time may use it.
type Tx struct {
	store     *Store
	state     txState       // store.mu guards it
	done      chan struct{} // closed when the transaction ends
	inboxKeys []inboxKey
	locks     []string
	timers    []timers.Name // those that it has locked
}

// Begin starts a transaction. End it with Commit or Rollback.
func (s *Store) Begin() *Tx { return &Tx{store: s, done: make(chan struct{})} }

// Messages returns the messages that the transaction has enqueued, sorted by shard and then by
// sequence number. It returns ErrTxDone if the transaction has ended.
func (tx *Tx) Messages() ([]outbox.Message, error) {
	s := tx.store
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := tx.usable(s); err != nil {
		return nil, err
	}
	return s.messagesOf(func(writer *Tx) bool { return writer == tx }), nil
}

// Commit makes everything that the transaction wrote visible at once. It returns ErrTxDone if the
// transaction has already ended.
func (tx *Tx) Commit() error { return tx.end(txCommitted) }

// Rollback undoes the transaction's writes. Its sequence numbers remain gaps forever. If the
// transaction has already ended, Rollback does nothing and returns ErrTxDone, so it is safe to
// defer.
func (tx *Tx) Rollback() error { return tx.end(txRolledBack) }

func (tx *Tx) end(state txState) error {
	s := tx.store
	s.mu.Lock()
	defer s.mu.Unlock()
	if tx.state != txOpen {
		return ErrTxDone
	}
	tx.state = state
	if state == txRolledBack {
		for _, r := range tx.inboxKeys {
			delete(s.inbox, r)
		}
	}
	for _, key := range tx.locks {
		delete(s.locks, key)
	}
	tx.inboxKeys, tx.locks = nil, nil
	s.timers.end(tx)
	close(tx.done)
	s.wake()
	return nil
}

func (tx *Tx) usable(s *Store) error {
	if tx.store != s {
		return errors.New("memstore: the transaction belongs to another store")
	}
	if tx.state != txOpen {
		return ErrTxDone
	}
	return nil
}

// LockKeys takes one lock for each key, and waits for it if necessary. It sorts the keys first. The
// locks end with the transaction.
func (s *Store) LockKeys(ctx context.Context, tx *Tx, keys []string) error {
	keys = slices.Compact(slices.Sorted(slices.Values(keys)))
	for _, key := range keys {
		err := s.waitUntilFree(ctx, tx, func() *Tx {
			holder := s.locks[key]
			if holder == nil {
				s.locks[key] = tx
				tx.locks = append(tx.locks, key)
			}
			return holder
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// waitUntilFree calls try until the transaction that try returns is nil, tx itself, or committed.
// It calls try with the lock held. Between two calls it waits until the returned transaction has
// ended.
func (s *Store) waitUntilFree(ctx context.Context, tx *Tx, try func() *Tx) error {
	for {
		s.mu.Lock()
		if err := tx.usable(s); err != nil {
			s.mu.Unlock()
			return err
		}
		holder := try()
		free := holder == nil || holder == tx || holder.state == txCommitted
		s.mu.Unlock()
		if free {
			return nil
		}
		select {
		case <-holder.done:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

type inboxKey struct {
	consumer string
	id       uuid.UUID
}

// Clean implements storage.Store. It deletes nothing, so that tests can inspect all messages.
func (*Store) Clean(context.Context, storage.Retention) (storage.Cleaned, error) {
	return storage.Cleaned{}, nil
}

// KeepReceipts implements storage.Store. The store keeps no history.
func (*Store) KeepReceipts(context.Context, string, int, []storage.Receipt) error { return nil }
