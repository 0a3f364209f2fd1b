package trouble

import (
	"context"
	"io"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/internal/postgres/wal"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/load"
)

// A stream that is lost, and comes back, under a steady load: no message waits for
// long, none comes twice, and every key keeps its order.
func TestLosingTheStreamDelaysNothing(t *testing.T) {
	url := pgtest.Server(t).URL("postgres")
	pool, err := pgxpool.New(t.Context(), url+"&pool_max_conns=20")
	if err != nil {
		t.Fatal(err)
	}
	defer pool.Close()
	if _, err := pgstore.Migrate(t.Context(), pool, pgstore.Options{}); err != nil {
		t.Fatal(err)
	}
	conn, err := pgconn.ParseConfig(url)
	if err != nil {
		t.Fatal(err)
	}
	logger := slog.New(slog.NewTextHandler(io.Discard, nil))
	stream, err := wal.New(wal.Config{Pool: pool, Conn: conn, Logger: logger})
	if err != nil {
		t.Fatal(err)
	}
	store, err := poll.New(poll.Config{Pool: pool, Stream: stream})
	if err != nil {
		t.Fatal(err)
	}
	counter := load.NewCounter(0)
	r, err := relay.New(relay.Config{Store: store, Logger: logger, Routes: []relay.Route{{Name: "count", Topics: []string{"**"}, Publisher: counter}}})
	if err != nil {
		t.Fatal(err)
	}
	background := func(run func(context.Context) error) (stop func()) {
		ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context()))
		ended := make(chan error, 1)
		go func() { ended <- run(ctx) }()
		return func() {
			t.Helper()
			cancel()
			if err := <-ended; err != nil {
				t.Error(err)
			}
		}
	}
	endStream := background(func(ctx context.Context) error { stream.Run(ctx); return nil })
	endRelay := background(r.Run)
	live := func() {
		t.Helper()
		for deadline := time.Now().Add(time.Minute); !stream.Live(); time.Sleep(10 * time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatalf("it does not stream: %+v", stream.Status())
			}
		}
	}
	live()
	l := &load.Load{Pool: pool, Rate: testsize.Pick(200, 2000), Writers: 8, Size: 200, Name: "load"}
	endLoad := background(l.Run)
	const apart = 2 * time.Second
	for range testsize.Pick(1, 10) {
		for what, sql := range map[string]string{
			"connection":  `SELECT pg_terminate_backend(active_pid) FROM pg_replication_slots WHERE active`,
			"publication": `DROP PUBLICATION postrider`,
		} {
			time.Sleep(apart)
			counter.Report()
			begun, lost := time.Now(), stream.Status().Lost
			if _, err := pool.Exec(t.Context(), sql); err != nil {
				t.Fatalf("%s: %v", sql, err)
			}
			for deadline := begun.Add(2 * time.Minute); stream.Status().Lost == lost; time.Sleep(10 * time.Millisecond) {
				if time.Now().After(deadline) {
					t.Fatalf("nothing was lost with the %s: %+v", what, stream.Status())
				}
			}
			live()
			back := time.Since(begun)
			time.Sleep(apart)
			report := counter.Report()
			t.Logf("without its %s: back after %s; %d messages meanwhile, p99 %s, slowest %s", what, back.Round(time.Millisecond), report.Samples, report.P99, report.Worst)
			if report.Worst > 5*time.Second {
				t.Errorf("without its %s a message waited for %s", what, report.Worst)
			}
		}
	}
	endLoad()
	for deadline := time.Now().Add(time.Minute); counter.Report().Got < l.Committed() && time.Now().Before(deadline); {
		time.Sleep(10 * time.Millisecond)
	}
	endRelay()
	endStream()
	if got := counter.Report(); got.Got != l.Committed() || got.Doubles > 0 || got.Disorder > 0 || got.Wrong > 0 {
		t.Errorf("%d messages were committed: %+v", l.Committed(), got)
	}
}
