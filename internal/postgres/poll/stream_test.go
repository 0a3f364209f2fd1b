package poll_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/postrider/postrider/internal/postgres/wal"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
)

// The same promises as without a stream hold while one comes and goes: its
// connection is cut, its slot dropped, its publication dropped or narrowed.
func TestRandomWritersWithABreakingStream(t *testing.T) {
	testsize.Slow(t)
	for range testsize.Pick(1, 20) {
		w := newWorldAt(t, pgtest.Server(t, pgtest.TwoPhase).URL("postgres"))
		stream := startStream(t, w)
		w.stream = stream
		// The run shows nothing until the stream has fed a lease and has broken.
		untested := func() bool { return w.streamed.Load() == 0 || stream.Status().Lost == 0 }
		deadline := time.Now().Add(3 * time.Minute)
		w.goOn = func() bool { return untested() && time.Now().Before(deadline) }
		breaking, stop := context.WithCancel(t.Context())
		var breaker sync.WaitGroup
		breaker.Go(func() { w.breakStream(breaking, testsize.Rand(w.seed, "breaker")) })
		err := w.run(testsize.Pick(150, 600))
		stop()
		breaker.Wait()
		if err != nil {
			t.Fatal(err)
		}
		st := stream.Status()
		t.Logf("%d messages came by the stream, which began %d times", w.streamed.Load(), st.Begun)
		if untested() {
			t.Errorf("%d messages came by the stream, which was lost %d times", w.streamed.Load(), st.Lost)
		}
	}
}

// startStream returns a stream that tells of commits.
func startStream(t *testing.T, w *world) *wal.Stream {
	t.Helper()
	conn, err := pgconn.ParseConfig(w.url)
	if err != nil {
		t.Fatal(err)
	}
	stream, err := wal.New(wal.Config{Pool: w.pool, Conn: conn})
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { stream.Run(ctx) })
	t.Cleanup(func() { stop(); running.Wait() })
	for deadline := time.Now().Add(time.Minute); !stream.Live(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("it does not stream: %+v", stream.Status())
		}
	}
	return stream
}

// breakStream does harm, now and then, until ctx ends, but not before something
// has come by the stream. It begins with what is noticed at once.
func (w *world) breakStream(ctx context.Context, random *rand.Rand) {
	kinds := 1
	for before := w.streamed.Load(); ; before, kinds = w.streamed.Load(), 4 {
		for first := true; first || w.streamed.Load() == before; first = false {
			if pause(ctx, time.Duration(200+random.IntN(1500))*time.Millisecond) != nil {
				return
			}
		}
		harm := []string{
			`SELECT pg_terminate_backend(active_pid) FROM pg_replication_slots WHERE active`,
			`DROP PUBLICATION IF EXISTS postrider`,
			`ALTER PUBLICATION postrider DROP TABLE postrider.log_0`,
			`SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots, pg_terminate_backend(active_pid, 1000)`,
		}[random.IntN(kinds)]
		_, err := w.pool.Exec(ctx, harm)
		if pgErr, ok := errors.AsType[*pgconn.PgError](err); err != nil && ctx.Err() == nil && !(ok && (pgErr.Code == "42704" || pgErr.Code == "55006")) && !errors.Is(err, pgx.ErrNoRows) {
			w.tb.Errorf("%s: %v", harm, err)
		}
	}
}
