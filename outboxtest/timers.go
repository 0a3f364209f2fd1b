package outboxtest

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/storage/timers"
)

// timerClock tells when timers are due for a Worker. As for messages, the time that a test has skipped
// counts only from when a timer, or its limit, was set. The zero value follows the real time.
type timerClock struct {
	elapsed time.Duration
	seen    map[timerValue]time.Duration // the value of elapsed when it was first read
}

// timerValue identifies one version of a timer, or its limit. A limit outlives versions, so it has no ID.
type timerValue struct {
	name timers.Name
	id   uuid.UUID
	time int64
}

// skipped returns how far the clock has moved since the value was set.
func (c *timerClock) skipped(t *timers.Timer, id uuid.UUID, value time.Time) time.Duration {
	key := timerValue{t.Name(), id, value.UnixMicro()}
	if c.seen == nil {
		c.seen = map[timerValue]time.Duration{}
	}
	if _, known := c.seen[key]; !known {
		c.seen[key] = c.elapsed
	}
	return c.elapsed - c.seen[key]
}

// inRealTime moves the timer's due time and expiry back by the skipped time.
func (c *timerClock) inRealTime(t *timers.Timer) {
	skipped := c.skipped(t, t.ID, t.NotBefore)
	t.NotBefore = t.NotBefore.Add(-skipped)
	if !t.Expires.IsZero() {
		t.Expires = t.Expires.Add(-skipped)
	}
	if t.Latest.IsZero() {
		return
	}
	if latest := t.Latest.Add(-c.skipped(t, uuid.Nil, t.Latest)); latest.Before(t.NotBefore) {
		t.NotBefore = latest
	}
}

// fire enqueues the messages of the due timers, as a relay would.
func (c *timerClock) fire(t testing.TB, from store) {
	t.Helper()
	if err := c.fireDue(t.Context(), from); err != nil {
		t.Fatalf("outboxtest: fire timers: %v", err)
	}
}

func (c *timerClock) fireDue(ctx context.Context, from store) error {
	waiting, err := from.timers(ctx)
	if err != nil {
		return err
	}
	for i := range waiting {
		c.inRealTime(&waiting[i])
	}
	slices.SortStableFunc(waiting, func(a, b timers.Timer) int { return a.NotBefore.Compare(b.NotBefore) })
	for _, timer := range waiting {
		if timer.NotBefore.After(time.Now()) {
			break
		}
		if err := from.fire(ctx, timer); err != nil {
			return err
		}
	}
	return nil
}
