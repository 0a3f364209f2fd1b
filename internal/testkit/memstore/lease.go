package memstore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/dueorder"
	"github.com/postrider/postrider/internal/storage/inflight"
	"github.com/postrider/postrider/internal/storage/numset"
)

var errClosed = errors.New("memstore: the lease was closed")

type cursorKey struct {
	route string
	shard int
}

// cursor is the state of one shard of one route. The Store's mutex guards it.
type cursor struct {
	owner    string // of the relay that has the lease; empty after the lease was closed
	deaths   int    // how many leases in a row ended in a crash
	token    int64  // of the present lease; it grows by one with each lease
	expires  time.Time
	topics   []string // of the last claim
	coverage string   // see coverage.Cursor
	outdated bool     // the lease must read no further
	revoked  bool     // an operator has fenced the lease

	inboxRetention time.Duration // of the last claim
	hold           bool          // likewise
	to             string        // likewise

	topicsFrom int64 // the present topics hold for messages after this number
	started    int64 // the route began after this number

	// These two are from the last Settle. Every number up to pos is settled, except those in
	// unsettled. Those were handed out and have no outcome, or their transaction is still open.
	pos       int64
	unsettled numset.Set

	parked      map[int64]*parked        // by number
	keys        map[string]*parkedOfKey  // by key
	due         [inflight.Bands]dueQueue // without those in scheduled
	scheduled   dueQueue
	lastArrival int64 // the last place that a parked message got
}

// lease implements storage.Lease. The Store's mutex guards its fields.
type lease struct {
	store      *Store
	cursor     *cursor
	claim      storage.Claim
	takesTopic func(topic string) bool
	token      int64
	closed     bool
	closedKeys map[string]int

	deadline   time.Time
	takenAt    time.Time
	readBefore int64 // messages up to this number were read before the lease was taken
	lastNumber int64 // of the shard when the lease was taken
	finite     bool  // see contract.WithSingleRun
	deaths     int
	passed     storage.Passed
	survived   bool
	bytesLeft  int // of the page that Receive is collecting

	// The lease reads ahead of what is settled. These three are its own position.
	pos       int64
	unsettled inflight.Numbers
	backlog   numset.Set // also unsettled, but not read yet

	parked    inflight.Parked
	fragments atomic.Int64 // see Fragments

	queue *dueorder.Queue // orders new and scheduled messages
}

// Acquire takes the lease on one shard of one route. The error is storage.ErrHeld if another owner
// has the lease. It implements storage.Store.
func (s *Store) Acquire(ctx context.Context, claim storage.Claim) (storage.Lease, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if _, err := claim.Validate(len(s.shards)); err != nil {
		return nil, fmt.Errorf("memstore: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	key := cursorKey{claim.Route, claim.Shard}
	c := s.cursors[key]
	if c == nil {
		c = s.newCursor(claim)
		s.cursors[key] = c
	}
	if c.owner != "" && c.owner != claim.Owner && now.Before(c.expires) {
		return nil, storage.ErrHeld
	}
	c.token++
	c.revoked = false
	if c.owner != "" && !(claim.Alive && c.owner == claim.Owner) { // the lease before was not closed
		c.deaths++
	}
	c.owner, c.expires = claim.Owner, now.Add(claim.TTL)
	passed, err := s.chooseTopics(ctx, c, claim)
	if err != nil {
		return nil, fmt.Errorf("memstore: %w", err)
	}
	c.inboxRetention = claim.InboxRetention
	c.hold, c.to = claim.Hold, claim.To
	c.prepareForLease(claim.Hold)
	l := &lease{
		store: s, cursor: c, claim: claim, takesTopic: c.takesTopic, token: c.token, deadline: now.Add(claim.TTL),
		takenAt: now, readBefore: c.pos, lastNumber: int64(len(s.shards[claim.Shard])), deaths: c.deaths, passed: passed,
		closedKeys: make(map[string]int),
		pos:        c.pos, backlog: c.unsettled.Clone(),
	}
	l.queue = l.newQueue()
	for name, ofKey := range c.keys {
		if ofKey.keyBlockers > 0 {
			l.closedKeys[name] = ofKey.keyBlockers
		}
	}
	s.wake() // the owner of the lease before learns that it is fenced
	return l, nil
}

func (s *Store) newCursor(claim storage.Claim) *cursor {
	c := &cursor{topics: slices.Clone(claim.Topics), parked: make(map[int64]*parked), keys: make(map[string]*parkedOfKey)}
	if claim.Start == storage.StartNow {
		log := s.shards[claim.Shard]
		c.pos = int64(len(log))
		c.started, c.topicsFrom = c.pos, c.pos
		for i, r := range log {
			if r.tx.state == txOpen { // it commits after the cursor exists
				c.unsettled.Add(int64(i+1), int64(i+1))
			}
		}
	}
	return c
}

func (l *lease) ClosedKeys() map[string]int { return l.closedKeys }

// Deaths returns how many leases in a row before this one ended in a crash. It implements
// storage.Lease.
func (l *lease) Deaths() int { return l.deaths }

// Survived makes the next Settle reset the count of crashes to 0. It implements storage.Lease.
func (l *lease) Survived() {
	l.store.mu.Lock()
	defer l.store.mu.Unlock()
	l.survived = true
}

func (l *lease) Deadline() time.Time {
	l.store.mu.Lock()
	defer l.store.mu.Unlock()
	return l.deadline
}

func (l *lease) Close(context.Context) error {
	s := l.store
	s.mu.Lock()
	defer s.mu.Unlock()
	if !l.closed && l.cursor.token == l.token {
		l.cursor.owner, l.cursor.deaths = "", 0
	}
	l.closed = true
	s.wake()
	return nil
}

func (l *lease) usable() error {
	switch {
	case l.cursor.token != l.token:
		return storage.ErrFenced
	case l.closed:
		return errClosed
	case l.cursor.revoked:
		return fmt.Errorf("%w: %w", storage.ErrFenced, contract.ErrRevoked)
	default:
		return nil
	}
}

// Recycle implements storage.Lease. The lease reuses no memory.
func (*lease) Recycle([]storage.Delivery) {}

// LimitParked implements storage.Lease.
func (l *lease) LimitParked(messages, calls int) {
	l.store.mu.Lock()
	defer l.store.mu.Unlock()
	l.parked.Limit(messages, calls)
}

// Fragments returns how many ranges the last settle wrote for the messages in flight.
func (l *lease) Fragments() int { return int(l.fragments.Load()) }
