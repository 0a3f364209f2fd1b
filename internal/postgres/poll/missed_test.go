package poll_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
)

// handStream is a stream that hands over only what the test tells it to. A real
// server's stream misses nothing on demand.
type handStream struct {
	mu       sync.Mutex
	follower postgres.Follower
}

func (s *handStream) Live() bool { return true }

func (s *handStream) Follow(_ int, f postgres.Follower) (leave func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.follower = f
	return func() {}
}

// hand hands a message over, and looks busy for a second more.
func (s *handStream) hand(d storage.Delivery) { s.handLate(d, -time.Second) }

func (s *handStream) handLate(d storage.Delivery, late time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.follower != nil {
		s.follower.Committed([]storage.Delivery{d}, 1, 1, late)
	}
}

// A message that the stream did not hand over arrives soon, although the stream is
// never silent for long enough to wait for a poll.
func TestMessageMissedByABusyStream(t *testing.T) {
	t.Parallel()
	pool, _ := migrated(t, postgres.Options{Shards: 1})
	stream := &handStream{}
	store, err := poll.New(poll.Config{Pool: pool, Stream: stream})
	if err != nil {
		t.Fatal(err)
	}
	lease, err := store.Acquire(t.Context(), storage.Claim{Route: "route", Owner: "relay", TTL: time.Hour, Topics: []string{"**"}})
	if err != nil {
		t.Fatal(err)
	}
	enqueue := func() {
		t.Helper()
		if _, err := pool.Exec(t.Context(), `SELECT postrider.enqueue('t', '')`); err != nil {
			t.Fatal(err)
		}
	}
	receive := func(patience time.Duration) storage.Delivery {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		got, err := lease.Receive(ctx, 1)
		if err != nil {
			t.Fatal(err)
		}
		return got[0]
	}
	enqueue()
	known := receive(time.Minute)

	// The stream hands over a number that no transaction has drawn yet, until the lease
	// takes it. Then the lease has joined.
	next := known
	next.Seq, next.Streamed = known.Seq+1, true
	busy, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	running.Go(func() {
		for busy.Err() == nil {
			stream.hand(next)
			time.Sleep(time.Millisecond)
		}
	})
	if got := receive(time.Minute); !got.Streamed {
		t.Fatalf("message %d came by a poll", got.Seq)
	}
	enqueue() // the one that the stream has handed over
	for missed := next.Seq + 1; missed <= next.Seq+3; missed++ {
		enqueue()
		if got := receive(5 * time.Second); got.Streamed || got.Seq != missed {
			t.Errorf("received message %d, streamed: %t; want %d", got.Seq, got.Streamed, missed)
		}
	}
}

// While the stream brings each message first, a lease polls five times a second. That still finds
// what the stream misses.
func TestIdleStreamNeedsFewPolls(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	pool, _ := migrated(t, postgres.Options{Shards: 1})
	db := &countingPool{Pool: pool}
	stream := &handStream{}
	store, err := poll.New(poll.Config{Pool: db, Stream: stream})
	if err != nil {
		t.Fatal(err)
	}
	lease, err := store.Acquire(t.Context(), storage.Claim{Route: "route", Owner: "relay", TTL: time.Hour, Topics: []string{"**"}})
	if err != nil {
		t.Fatal(err)
	}
	receive := func(patience time.Duration) (messages int, polls int64) {
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		got, err := lease.Receive(ctx, 1)
		if err != nil && ctx.Err() == nil {
			t.Fatal(err)
		}
		return len(got), db.polls.Swap(0)
	}
	enqueue := func() {
		if _, err := pool.Exec(t.Context(), `SELECT postrider.enqueue('t', '')`); err != nil {
			t.Fatal(err)
		}
	}
	for seq := int64(1); ; seq++ {
		enqueue()
		stream.handLate(storage.Delivery{Seq: seq, Streamed: true, Message: outbox.Message{Topic: "t"}}, 0)
		receive(maxWait)
		if _, polls := receive(time.Second); polls <= 8 {
			break
		} else if seq == 20 {
			t.Fatalf("%d polls in a second", polls)
		}
	}
	enqueue()
	if messages, _ := receive(maxWait); messages != 1 {
		t.Error("no poll has found the message")
	}
}
