package poll_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
)

// shortReceive is how long a reader waits before it settles, and longReceive how
// long at most while nothing comes: a busy machine may need it for one statement.
const shortReceive, longReceive = 20 * time.Millisecond, 2 * time.Second

// reader receives, settles, and is killed now and then.
type reader struct {
	w       *world
	random  *rand.Rand
	next    map[string]int64 // the last counter that came of each key
	times   map[uuid.UUID]int
	settled map[uuid.UUID]bool
	kills   int
}

func (r *reader) run(ctx context.Context, writersDone <-chan struct{}) error {
	for {
		done, err := r.readUntilKilled(ctx, writersDone)
		if done || err != nil {
			return err
		}
		r.kills++
	}
}

// killNow draws whether the next read is the lease's last. A short run needs its kills sooner. But
// a lease needs some time before a stream feeds it, and seconds on a busy machine. So the first
// lease lives until that has happened.
func (r *reader) killNow() bool {
	if r.w.stream != nil {
		return r.random.IntN(60) == 0 && r.w.streamed.Load() > 0
	}
	return r.random.IntN(testsize.Pick(15, 60)) == 0
}

// readUntilKilled reads until a kill (false) or until everything is settled (true).
func (r *reader) readUntilKilled(ctx context.Context, writersDone <-chan struct{}) (bool, error) {
	store, err := poll.New(poll.Config{Pool: rewriting{r.w.pool, r.w.rewrite}, InlineGaps: r.w.inline, Stream: r.w.stream})
	if err != nil {
		return false, err
	}
	lease, err := store.Acquire(ctx, storage.Claim{Route: "route", Owner: "reader", TTL: time.Minute, Topics: []string{"t"}})
	if err != nil {
		return false, err
	}
	mine := map[int64]bool{}
	var unsettled []storage.Outcome
	quiet := time.Now()
	patience := shortReceive
	for {
		stop := r.killNow()
		receive, cancel := context.WithTimeout(ctx, patience)
		got, err := lease.Receive(receive, 1+r.random.IntN(200))
		cancel()
		if err != nil && receive.Err() == nil {
			return false, fmt.Errorf("receive: %w", err)
		}
		if patience = shortReceive; len(got) == 0 {
			patience = min(max(2*time.Since(quiet), shortReceive), longReceive)
		}
		for _, d := range got {
			if mine[d.Seq] {
				return false, fmt.Errorf("number %d was handed out twice by one lease", d.Seq)
			}
			mine[d.Seq] = true
			if d.Streamed {
				r.w.streamed.Add(1)
			}
			if err := r.take(d); err != nil {
				return false, err
			}
			unsettled = append(unsettled, storage.Outcome{Delivery: d, State: outbox.StateSent})
			quiet = time.Now()
		}
		if stop {
			return false, nil
		}
		// Settle some, in any order, and sometimes nothing.
		r.random.Shuffle(len(unsettled), func(i, j int) { unsettled[i], unsettled[j] = unsettled[j], unsettled[i] })
		n := len(unsettled)
		if r.random.IntN(2) == 0 {
			n = r.random.IntN(n + 1)
		}
		if err := lease.Settle(ctx, unsettled[:n]); err != nil {
			return false, fmt.Errorf("settle: %w", err)
		}
		for _, o := range unsettled[:n] {
			r.settled[o.Delivery.Message.ID] = true
		}
		unsettled = unsettled[n:]

		select {
		case <-writersDone:
			missing, err := r.missing(ctx)
			if err != nil || len(missing) == 0 && len(unsettled) == 0 {
				return err == nil, err
			}
			if time.Since(quiet) > 20*time.Second && len(unsettled) == 0 {
				return false, fmt.Errorf("%d committed messages were not handed out, after %d kills: numbers %v", len(missing), r.kills, missing[:min(len(missing), 20)])
			}
		default:
		}
	}
}

// take checks one delivery.
func (r *reader) take(d storage.Delivery) error {
	m := d.Message
	if r.settled[m.ID] {
		return fmt.Errorf("number %d came again although it was settled", d.Seq)
	}
	r.times[m.ID]++
	if m.Key == "" || r.times[m.ID] > 1 {
		return nil
	}
	n, err := strconv.ParseInt(string(m.Payload), 10, 64)
	if err != nil {
		return fmt.Errorf("number %d of key %s has payload %q", d.Seq, m.Key, m.Payload)
	}
	if n != r.next[m.Key]+1 {
		return fmt.Errorf("message %d of key %s (number %d) came after message %d", n, m.Key, d.Seq, r.next[m.Key])
	}
	r.next[m.Key] = n
	return nil
}

// missing are the numbers of committed messages that did not come. A message
// that came and is not there is an error.
func (r *reader) missing(ctx context.Context) ([]int64, error) {
	rows, err := r.w.pool.Query(ctx, `SELECT seq, id FROM postrider.log_0 WHERE topic = 't' ORDER BY seq`)
	if err != nil {
		return nil, err
	}
	var seq int64
	var id uuid.UUID
	there := map[uuid.UUID]bool{}
	var missing []int64
	_, err = pgx.ForEachRow(rows, []any{&seq, &id}, func() error {
		there[id] = true
		if r.times[id] == 0 {
			missing = append(missing, seq)
		}
		return nil
	})
	for id := range r.times {
		if err == nil && !there[id] {
			err = fmt.Errorf("message %s was handed out although it was rolled back", id)
		}
	}
	return missing, err
}
