package worker

import (
	"context"
	"math"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/postrider/postrider/internal/wrap"
	"github.com/postrider/postrider/relay"
)

// withdrawWait limits the wait for running calls, so that a slow one leaves time to expire the leases.
const withdrawWait = abandonTimeout / 3

// withdrawable is the store of a relay that may keep running after its worker has released its shards.
// Once withdrawn, that relay can neither take a shard nor register again. Otherwise other workers
// would leave its share alone for a whole lease.
type withdrawable struct {
	relay.Store
	relay.Sharer

	withdrawn atomic.Bool
	calls     *semaphore.Weighted // each running call holds one unit
	roster    relay.Roster        // the last result of Look, which only one goroutine calls
}

func newWithdrawable(store relay.Store) *withdrawable {
	sharer, _ := wrap.As[relay.Sharer](store) // the store of every database has a roster
	return &withdrawable{Store: store, Sharer: sharer, calls: semaphore.NewWeighted(math.MaxInt64)}
}

// Unwrap lets the relay find the store's optional interfaces.
func (s *withdrawable) Unwrap() relay.Store { return s.Store }

// Acquire implements relay.Store.
func (s *withdrawable) Acquire(ctx context.Context, claim relay.Claim) (relay.Lease, error) {
	if !s.begin() {
		return nil, relay.ErrHeld
	}
	defer s.calls.Release(1)
	return s.Store.Acquire(ctx, claim)
}

// Look implements relay.Sharer.
func (s *withdrawable) Look(ctx context.Context, self relay.Member, ttl time.Duration) (relay.Roster, error) {
	if !s.begin() {
		return s.roster, nil
	}
	defer s.calls.Release(1)
	roster, err := s.Sharer.Look(ctx, self, ttl)
	if err == nil {
		s.roster = roster
	}
	return roster, err
}

// begin reports whether a call may go to the store. If so, the caller must release its unit.
func (s *withdrawable) begin() bool {
	return !s.withdrawn.Load() && s.calls.TryAcquire(1)
}

// withdraw refuses further calls, waits for those that are running, and deregisters the relay.
func (s *withdrawable) withdraw(ctx context.Context, owner string) error {
	s.withdrawn.Store(true)
	waiting, cancel := context.WithTimeout(ctx, withdrawWait)
	defer cancel()
	_ = s.calls.Acquire(waiting, math.MaxInt64) // after a timeout, releasing the shards still helps
	return s.Leave(ctx, owner)
}
