package consume

import (
	"context"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/contract"
)

// Heartbeat renews a consumer's claims until ctx ends. timeout returns how long a claim lasts.
// Heartbeat calls renew every third of this time. renew must renew the claims that are at least
// silent old, which is a sixth of the time. So each claim is renewed before half of its time is
// over. If one renewal fails, the next one still comes in time.
func Heartbeat(ctx context.Context, timeout func() time.Duration, renew func(silent time.Duration)) {
	for begun := time.Now(); ; {
		beat := timeout() / 3
		if !backoff.Pause(ctx, beat-time.Since(begun)) {
			return
		}
		begun = time.Now()
		renew(beat / 2)
	}
}

// Acks acknowledges handled messages in batches. A batch holds the messages that were finished
// while the previous batch was being acknowledged.
type Acks[E any] struct {
	// Tell acknowledges a batch. It returns the messages that the broker did not confirm, and
	// the reason. Acks tries these again.
	Tell func(batch []E) (left []E, err error)
	// Most is the largest size of a batch.
	Most int
	// Delay is how long the first message of a batch waits for others. With 0 it does not wait,
	// and only one Run may be active at a time.
	Delay time.Duration
	// StopTimeout is how long a failed acknowledgement is tried again after the stop.
	StopTimeout time.Duration
	Log         Log
}

// Run acknowledges the messages from done until the channel is closed and empty. ctx ends with
// the stop, but Run continues after it. A message that comes after StopTimeout is tried once.
func (a *Acks[E]) Run(ctx context.Context, done <-chan E) {
	retrying, giveUp := context.WithCancel(context.WithoutCancel(ctx))
	defer giveUp()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(a.StopTimeout, giveUp) })()
	trouble := &TroubleLog{Log: a.Log, Fails: "cannot acknowledge handled messages; trying again", Works: "handled messages are acknowledged again"}
	for first := range done {
		a.acknowledge(retrying, a.collect(first, done), trouble)
	}
}

func (a *Acks[E]) acknowledge(retrying context.Context, batch []E, trouble *TroubleLog) {
	for wait := (backoff.Backoff{}); ; {
		end := contract.BeginAck(retrying, len(batch))
		left, err := a.Tell(batch)
		end(err)
		if err == nil {
			trouble.Worked()
			return
		}
		trouble.Failed(err, "messages", len(left))
		if !wait.Sleep(retrying) {
			return
		}
		batch = left
	}
}

func (a *Acks[E]) collect(first E, done <-chan E) []E {
	batch := []E{first}
	var late <-chan time.Time
	if a.Delay > 0 {
		late = time.After(a.Delay)
	}
	for len(batch) < a.Most && (late != nil || len(done) > 0) {
		select {
		case e, ok := <-done:
			if !ok {
				return batch
			}
			batch = append(batch, e)
		case <-late:
			return batch
		}
	}
	return batch
}
