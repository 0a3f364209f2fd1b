package contender

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/wal"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/store/pgstore"
)

const (
	// liveWithin bounds the wait for a stream to be level with what commits: that a
	// backlog of the usual sizes is gone through, and two heartbeats.
	liveWithin = 30 * time.Second
	// dropWithin bounds the dropping of a slot, which waits for its reader to go.
	dropWithin = 10 * time.Second
	// mostRetained is more than any backlog here: none is given up for its size.
	mostRetained = 64 << 30
)

// stream is a wal.Stream with its goroutine.
type stream struct {
	*wal.Stream
	url     string
	running sync.WaitGroup
	cancel  context.CancelFunc
}

// newStream makes a stream of the database, which does not run yet.
func newStream(db *pgxpool.Pool, url string) (*stream, error) {
	conn, err := pgconn.ParseConfig(url)
	if err != nil {
		return nil, err
	}
	s, err := wal.New(wal.Config{Pool: db, Conn: conn, MaxRetained: mostRetained})
	if err != nil {
		return nil, err
	}
	return &stream{Stream: s, url: url, cancel: func() {}}, nil
}

// start lets it run until stop, whatever becomes of ctx.
func (s *stream) start(ctx context.Context) {
	ctx, s.cancel = context.WithCancel(context.WithoutCancel(ctx))
	s.running.Go(func() { s.Run(ctx) })
}

// startStream makes one that tells of what commits from now on.
func startStream(ctx context.Context, db *pgxpool.Pool, url string) (*stream, error) {
	s, err := newStream(db, url)
	if err != nil {
		return nil, err
	}
	s.start(ctx)
	if err := s.awaitLive(ctx); err != nil {
		s.stop()
		return nil, err
	}
	return s, nil
}

// awaitLive waits until the stream is level with what commits.
func (s *stream) awaitLive(ctx context.Context) error {
	for end := time.Now().Add(liveWithin); !s.Live(); pause(ctx, idlePause) {
		if ctx.Err() != nil || time.Now().After(end) {
			return fmt.Errorf("the stream was not live within %v: %+v", liveWithin, s.Status())
		}
	}
	return nil
}

// stop ends it, and its slot with it.
func (s *stream) stop() {
	s.cancel()
	s.running.Wait()
}

// dropSlot drops a slot whose reader has just gone.
func dropSlot(ctx context.Context, url, slot string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), dropWithin)
	defer cancel()
	conn, err := replicate(ctx, url)
	if err != nil {
		return err
	}
	defer conn.Close(ctx) //nolint:errcheck // nothing is lost
	if err := pglogrepl.DropReplicationSlot(ctx, conn, slot, pglogrepl.DropReplicationSlotOptions{Wait: true}); err != nil {
		return fmt.Errorf("drop slot %s: %w", slot, err)
	}
	return nil
}

// replicate connects for replication.
func replicate(ctx context.Context, url string) (*pgconn.PgConn, error) {
	config, err := pgconn.ParseConfig(url)
	if err != nil {
		return nil, err
	}
	config.RuntimeParams["replication"] = "database"
	return pgconn.ConnectConfig(ctx, config)
}

// Stream is a stream of the write-ahead log alone, with somebody behind it who
// only counts: what it can do at all.
type Stream struct{}

// Misses marks it as one that tells nothing while it is late.
func (Stream) Misses() {}

// Setup makes Postrider's tables.
func (Stream) Setup(ctx context.Context, db *pgxpool.Pool) error { return Postrider{}.Setup(ctx, db) }

// Fill copies the source into the shards' logs.
func (Stream) Fill(ctx context.Context, db *pgxpool.Pool) error { return Postrider{}.Fill(ctx, db) }

// Reset makes the tables anew.
func (Stream) Reset(ctx context.Context, db *pgxpool.Pool) error { return Postrider{}.Reset(ctx, db) }

// Open follows all shards. A shard that has lost the stream follows again once
// there is one, and what committed between is missing.
func (Stream) Open(ctx context.Context, o Options, sink *Sink) (func(context.Context) error, error) {
	db, err := connectPostrider(ctx, o.URL)
	if err != nil {
		return nil, err
	}
	s, err := startStream(ctx, db, o.URL)
	if err != nil {
		return nil, err
	}
	shards := make([]*counter, pgstore.DefaultShards)
	for shard := range shards {
		shards[shard] = &counter{sink: sink}
		s.Follow(shard, shards[shard])
	}
	return func(ctx context.Context) error {
		for ctx.Err() == nil {
			for shard, c := range shards {
				if s.Live() && c.lost.Swap(false) {
					s.Follow(shard, c)
				}
			}
			pause(ctx, followPause)
		}
		level := s.awaitLive(context.WithoutCancel(ctx)) // what it goes through without telling counts
		s.stop()
		return level
	}, nil
}

// followPause is how often it is seen to that every shard follows.
const followPause = 100 * time.Millisecond

// counter is a follower for whom everything is done at once.
type counter struct {
	sink *Sink
	lost atomic.Bool
}

// Committed implements postgres.Follower.
func (c *counter) Committed(rows []storage.Delivery, _ postgres.LSN, _ uint64, _ time.Duration) {
	for i := range rows {
		c.sink.MarkPayload(rows[i].Message.Payload)
	}
	c.sink.Batch(len(rows))
}

// Lost implements postgres.Follower.
func (c *counter) Lost() { c.lost.Store(true) }

// Settled implements postgres.Follower.
func (*counter) Settled() (postgres.LSN, bool) { return 0, true }
