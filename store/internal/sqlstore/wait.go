package sqlstore

import (
	"context"
	"time"

	"github.com/postrider/postrider/internal/batching"
	"github.com/postrider/postrider/internal/db/sqltx"
)

// timedRoutesSQL lists the routes that have a parked message with a due time on a shard.
const timedRoutesSQL = `SELECT route FROM postrider_cursor AS c WHERE shard = ?
	AND (SELECT due FROM postrider_parked {index by_due} WHERE route = c.route AND shard = c.shard AND due IS NOT NULL LIMIT 1) IS NOT NULL`

// waitingRoom lets the idle leases of one shard share their work.
type waitingRoom struct {
	// turn is full while a lease asks for commits. When that one finds some, the next gets its turn.
	turn chan struct{}

	looking  chan struct{} // full while a lease uses the fields below
	lookedAt time.Time
	timed    map[string]bool // the result of timedRoutesSQL
}

func newWaitingRooms(shards int) []waitingRoom {
	rooms := make([]waitingRoom, shards)
	for i := range rooms {
		rooms[i] = waitingRoom{turn: make(chan struct{}, 1), looking: make(chan struct{}, 1)}
	}
	return rooms
}

// wait returns when something was enqueued or settled, or when a parked message may be due. After
// each maxWait it looks for what operators have changed.
func (l *lease) wait(ctx context.Context, before LogVersion, due time.Duration) error {
	for {
		if err := l.store.engine.Stalled(); err != nil {
			return err
		}
		end := batching.Next(l.store.createdAt, time.Now(), maxWait)
		if due >= 0 {
			end = time.Now().Add(due)
		}
		if news, err := l.waitUntil(ctx, before, end); err != nil || news || due >= 0 {
			return err
		}
		if timed, err := l.hasTimed(ctx, end); err != nil || timed {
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
	room := &l.store.rooms[l.claim.Shard]
	turn := room.turn // nil while this lease has it
	defer func() {
		if turn == nil {
			<-room.turn
		}
	}()
	var poll <-chan time.Time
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
			turn = nil
		case <-poll:
			l.pollInterval = min(l.pollInterval*3/2, maxPollInterval)
		}
		if now, err := l.store.engine.LogVersion(ctx, l.claim.Shard); err != nil || now != before || last {
			return now != before, err
		}
		poll = time.After(l.pollInterval)
	}
}

// hasTimed reports whether a parked message of the lease has a due time. It may use what another
// lease has read since the given time.
func (l *lease) hasTimed(ctx context.Context, since time.Time) (bool, error) {
	room := &l.store.rooms[l.claim.Shard]
	select {
	case room.looking <- struct{}{}:
		defer func() { <-room.looking }()
	case <-ctx.Done():
		return false, ctx.Err()
	}
	if room.lookedAt.Before(since) {
		began, timed := time.Now(), map[string]bool{}
		err := sqltx.EachRow(ctx, l.reads, timedRoutesSQL, []any{l.claim.Shard}, func(scan func(...any) error) error {
			var route string
			err := scan(&route)
			timed[route] = true
			return err
		})
		if err != nil {
			timed = nil // each lease asks for itself, and gets its own error
		}
		room.lookedAt, room.timed = began, timed
	}
	return room.timed == nil || room.timed[l.claim.Route], nil
}
