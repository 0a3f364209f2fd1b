package sqlstore

import (
	"context"
	"math"
	"sync"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/batching"
)

// lookTimeout keeps a connection that hangs from holding up all idle leases.
const lookTimeout = 5 * time.Second

// waitingRoom lets the idle leases of a Store share their work.
type waitingRoom struct {
	// turns has a channel for each shard. It is full while a lease asks for commits. When that one finds
	// some, the next gets its turn.
	turns []chan struct{}

	looking  chan struct{} // full while a lease uses the fields below
	lookedAt time.Time
	origin   int64               // of the lease that has looked
	dueSoon  map[cursorKey]int64 // the result of readDueSoon
}

func newWaitingRoom(shards int) waitingRoom {
	room := waitingRoom{looking: make(chan struct{}, 1)}
	for range shards {
		room.turns = append(room.turns, make(chan struct{}, 1))
	}
	return room
}

// nextLook returns when the leases look for parked messages next. All do so at the same moments.
func (s *Store) nextLook() time.Time { return batching.Next(s.createdAt, time.Now(), maxWait) }

// wait returns when something was enqueued or settled, or when a parked message may be due. After
// each maxWait it looks for what operators have changed.
func (l *lease) wait(ctx context.Context, before LogVersion, due time.Duration) error {
	for {
		if err := l.store.engine.Stalled(); err != nil {
			return err
		}
		if end := time.Now().Add(due); due >= 0 && end.Before(l.lookAt) {
			_, err := l.waitUntil(ctx, before, end)
			return err
		}
		if news, err := l.waitUntil(ctx, before, l.lookAt); err != nil || news {
			return err
		}
		l.lookAt = l.store.nextLook()
		dueSoon, err := l.hasDueSoon(ctx, l.lookAt.Add(-maxWait))
		if dueSoon {
			l.mayBeDue.Store(true)
		}
		if err != nil || dueSoon || due >= 0 {
			return err
		}
	}
}

// wake ends a wait, because parked messages may have become due.
func (l *lease) wake() {
	select {
	case l.settled <- struct{}{}:
	default:
	}
}

// waitUntil returns true as soon as something was enqueued or settled.
func (l *lease) waitUntil(ctx context.Context, before LogVersion, end time.Time) (bool, error) {
	over := time.NewTimer(time.Until(end))
	defer over.Stop()
	var turn chan struct{}
	if before.Outdated == nil { // nothing announces commits
		turn = l.store.room.turns[l.claim.Shard]
	}
	var poll <-chan time.Time
	var broken <-chan struct{}
	for last := false; ; {
		select {
		case <-ctx.Done():
			return false, ctx.Err()
		case <-l.settled:
			return true, nil
		case <-before.Outdated:
			return true, nil
		case <-over.C:
			last = true
		case turn <- struct{}{}:
			defer func(taken chan struct{}) { <-taken }(turn)
			turn = nil
		case <-poll:
			l.pollInterval = min(l.pollInterval*3/2, backoff.BusyPollInterval)
		case <-broken:
		}
		now, err := l.store.engine.LogVersion(ctx, l.claim.Shard)
		if err == nil && now != before {
			l.store.silence.Break() // also for messages that no route takes
		}
		if err != nil || now != before || last {
			return now != before, err
		}
		poll, broken = l.nextPoll()
	}
}

// nextPoll returns two channels, either of which ends the pause before the lease asks for commits again.
func (l *lease) nextPoll() (<-chan time.Time, <-chan struct{}) {
	longest, broken := l.store.silence.NextPause()
	if longest <= backoff.BusyPollInterval {
		return time.After(min(l.pollInterval, longest)), nil
	}
	together := batching.Next(l.store.createdAt, time.Now(), longest) // so one answer serves all shards
	return time.After(time.Until(together)), broken
}

// hasDueSoon reports whether a parked message of the lease may be due before the next look. It may use
// what another lease has read since the given time.
func (l *lease) hasDueSoon(ctx context.Context, since time.Time) (bool, error) {
	room := &l.store.room
	select {
	case room.looking <- struct{}{}:
		defer func() { <-room.looking }()
	case <-ctx.Done():
		return false, ctx.Err()
	}
	if room.lookedAt.Before(since) {
		room.origin, room.dueSoon = l.origin, l.readDueSoon(ctx)
		room.lookedAt = since
	}
	if room.dueSoon == nil || room.origin != l.origin {
		return true, nil // each lease asks for itself, and gets its own error
	}
	_, isDueSoon := room.dueSoon[cursorKey{l.claim.Route, l.claim.Shard}]
	return isDueSoon, nil
}

// readDueSoon returns the cursors with a parked message that may be due before the next look, or nil after an error.
func (l *lease) readDueSoon(ctx context.Context) map[cursorKey]int64 {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	found, err := firstDueTimes(ctx, l.reads, math.MinInt64, 2*maxWait)
	if err != nil {
		return nil
	}
	return found
}

// Silence paces all polls of a Store. It is a backoff.Silence that also ends the long pauses that have begun.
type Silence struct {
	*backoff.Silence

	mu     sync.Mutex
	broken chan struct{}
}

// NewSilence returns a silence that begins now.
func NewSilence() *Silence {
	return &Silence{Silence: backoff.NewSilence(), broken: make(chan struct{})}
}

// Break records that there are messages.
func (s *Silence) Break() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.LongestPause() > backoff.BusyPollInterval {
		close(s.broken)
		s.broken = make(chan struct{})
	}
	s.Silence.Break()
}

// NextPause returns how long a pause that begins now may be. It must end early if broken is closed.
func (s *Silence) NextPause() (longest time.Duration, broken <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.LongestPause(), s.broken
}
