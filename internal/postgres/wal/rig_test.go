package wal_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/internal/postgres/wal"
	"github.com/postrider/postrider/internal/servers/pgserver"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/outbox"
)

// patience bounds every wait for something that must happen.
const patience = time.Minute

// rig is a server of the test's own with the outbox in it.
type rig struct {
	t      testing.TB
	server *pgserver.Server
	url    string
	pool   *pgxpool.Pool
}

// newRig starts a server; settings are written name=value.
func newRig(t testing.TB, settings ...string) *rig {
	t.Helper()
	server := pgtest.Server(t, settings...)
	r := &rig{t: t, server: server, url: server.URL("postgres")}
	r.pool = r.connect(r.url)
	if _, err := postgres.Migrate(t.Context(), r.pool, postgres.Options{Shards: 1}); err != nil {
		t.Fatal(err)
	}
	return r
}

// connect returns a pool as a relay has it.
func (r *rig) connect(url string) *pgxpool.Pool {
	r.t.Helper()
	config, err := pgxpool.ParseConfig(url)
	if err != nil {
		r.t.Fatal(err)
	}
	config.MaxConns = 20
	postgres.Watchful(config, 0)
	pool, err := pgxpool.NewWithConfig(context.WithoutCancel(r.t.Context()), config)
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(pool.Close)
	return pool
}

func (r *rig) exec(sql string, args ...any) {
	r.t.Helper()
	if _, err := r.pool.Exec(r.t.Context(), sql, args...); err != nil {
		r.t.Fatalf("%s: %v", sql, err)
	}
}

// text is the one value of a query.
func (r *rig) text(sql string, args ...any) (value string) {
	r.t.Helper()
	if err := r.pool.QueryRow(r.t.Context(), sql, args...).Scan(&value); err != nil {
		r.t.Fatalf("%s: %v", sql, err)
	}
	return value
}

// enqueue commits one message and returns its id.
func (r *rig) enqueue(payload string) (id uuid.UUID) {
	r.t.Helper()
	if err := r.pool.QueryRow(r.t.Context(), `SELECT postrider.enqueue('t', convert_to($1, 'UTF8'))`, payload).Scan(&id); err != nil {
		r.t.Fatal(err)
	}
	return id
}

// startStream begins one, that ends with the test or by the returned function.
func (r *rig) startStream(change func(*wal.Config)) (s *wal.Stream, stop func()) {
	r.t.Helper()
	conn, err := pgconn.ParseConfig(r.url)
	if err != nil {
		r.t.Fatal(err)
	}
	config := wal.Config{Pool: r.pool, Conn: conn}
	if change != nil {
		change(&config)
	}
	if s, err = wal.New(config); err != nil {
		r.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(r.t.Context()))
	var running sync.WaitGroup
	running.Go(func() { s.Run(ctx) })
	stop = func() { cancel(); running.Wait() }
	r.t.Cleanup(stop)
	return s, stop
}

// awaitStreaming waits until messages come by the stream.
func (r *rig) awaitStreaming(s *wal.Stream) {
	r.t.Helper()
	r.eventually("stream", func() error {
		if st := s.Status(); !s.Live() || st.State != wal.Streaming {
			return fmt.Errorf("%+v", st)
		}
		return nil
	})
}

// awaitState waits until the stream is in a state, for a reason.
func (r *rig) awaitState(s *wal.Stream, state wal.State, reason string) wal.Status {
	r.t.Helper()
	var st wal.Status
	r.eventually("be "+string(state), func() error {
		if st = s.Status(); st.State != state || !strings.Contains(st.Reason, reason) {
			return fmt.Errorf("%+v", st)
		}
		return nil
	})
	return st
}

func (r *rig) eventually(what string, check func() error) {
	r.t.Helper()
	eventually(r.t, what, check)
}

// eventually waits until check returns nil.
func eventually(t testing.TB, what string, check func() error) {
	t.Helper()
	err := check()
	for end := time.Now().Add(patience); err != nil; err = check() {
		if time.Now().After(end) {
			t.Fatalf("%s: %v", what, err)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// consumer reads the shard as a relay does.
type consumer struct {
	r    *rig
	hold func(storage.Delivery) bool // what it does not settle

	mu       sync.Mutex
	got      map[uuid.UUID]int
	order    []string // payloads
	streamed int
	held     []storage.Outcome
	stop     func()
}

// startConsumer begins to read; slow is the pause between polls where no stream feeds.
func (r *rig) startConsumer(s *wal.Stream, slow time.Duration, hold func(storage.Delivery) bool) *consumer {
	r.t.Helper()
	c := &consumer{r: r, hold: hold, got: map[uuid.UUID]int{}}
	config := poll.Config{Pool: r.pool, MinInterval: slow, MaxInterval: slow}
	if s != nil {
		config.Stream = s
	}
	store, err := poll.New(config)
	if err != nil {
		r.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(r.t.Context()))
	var running sync.WaitGroup
	running.Go(func() {
		for ctx.Err() == nil {
			if err := c.lease(ctx, store); err != nil && ctx.Err() == nil {
				r.t.Logf("the lease ended: %v", err)
				time.Sleep(100 * time.Millisecond)
			}
		}
	})
	c.stop = sync.OnceFunc(func() { cancel(); running.Wait() })
	r.t.Cleanup(c.stop)
	return c
}

func (c *consumer) lease(ctx context.Context, store storage.Store) error {
	lease, err := store.Acquire(ctx, storage.Claim{Route: "route", Owner: "consumer", TTL: 15 * time.Second, Topics: []string{"**"}})
	if err != nil {
		return err
	}
	defer lease.Close(context.WithoutCancel(ctx)) //nolint:errcheck // the next one takes it anyway
	for renewed := time.Now(); ; {
		receive, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
		got, err := lease.Receive(receive, 1000)
		cancel()
		if err != nil && !errors.Is(err, context.DeadlineExceeded) {
			return err
		}
		outcomes := c.take(got)
		if len(outcomes) > 0 || time.Since(renewed) > time.Second {
			if err := lease.Settle(context.WithoutCancel(ctx), outcomes); err != nil {
				return err
			}
			renewed = time.Now()
		}
	}
}

// take returns what is to be settled.
func (c *consumer) take(got []storage.Delivery) (outcomes []storage.Outcome) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, d := range got {
		c.got[d.Message.ID]++
		c.order = append(c.order, string(d.Message.Payload))
		if d.Streamed {
			c.streamed++
		}
		o := storage.Outcome{Delivery: d, State: outbox.StateSent}
		if c.hold != nil && c.hold(d) {
			c.held = append(c.held, o)
		} else {
			outcomes = append(outcomes, o)
		}
	}
	if c.hold == nil {
		outcomes, c.held = append(outcomes, c.held...), nil
	}
	return outcomes
}

// release lets what was held be settled.
func (c *consumer) release() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.hold = nil
}

// awaitMessages waits until the messages have come, each once.
func (c *consumer) awaitMessages(ids ...uuid.UUID) {
	c.r.t.Helper()
	c.r.eventually("come", func() error {
		c.mu.Lock()
		defer c.mu.Unlock()
		missing := 0
		for _, id := range ids {
			switch c.got[id] {
			case 0:
				missing++
			case 1:
			default:
				c.r.t.Fatalf("message %s came %d times", id, c.got[id])
			}
		}
		if missing > 0 {
			return fmt.Errorf("%d of %d messages have not come", missing, len(ids))
		}
		return nil
	})
}

// streamedCount is how many messages came by the stream.
func (c *consumer) streamedCount() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.streamed
}

// awaitStreamed waits until messages come by the stream.
func (c *consumer) awaitStreamed() {
	c.r.t.Helper()
	before := c.streamedCount()
	c.r.eventually("come by the stream", func() error {
		c.awaitMessages(c.r.enqueue("probe"))
		if c.streamedCount() == before {
			return errors.New("a message came by polling")
		}
		return nil
	})
}

// startFedConsumer begins a stream and a consumer that messages come to by it.
func (r *rig) startFedConsumer(change func(*wal.Config), hold func(storage.Delivery) bool) (s *wal.Stream, c *consumer, stop func()) {
	r.t.Helper()
	s, stop = r.startStream(change)
	r.awaitStreaming(s)
	c = r.startConsumer(s, 0, hold)
	c.awaitStreamed()
	return s, c, stop
}
