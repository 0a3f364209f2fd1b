package docs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/getsentry/sentry-go"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/programs"
)

// The recipe "Report errors".

func report(ctx context.Context, _ []outbox.Message, next func(context.Context) error) error {
	hub := sentry.CurrentHub().Clone() // a handler finds it with sentry.GetHubFromContext
	err := next(sentry.SetHubOnContext(ctx, hub))
	if err != nil && outbox.SnoozeDelay(err) == 0 && !outbox.IsUnsent(err) {
		hub.CaptureException(err)
	}
	if failure := inbox.AttemptOf(ctx).Failure; err == nil && failure != nil { // a give-up function has succeeded
		hub.CaptureMessage("given up: " + failure.Error)
	}
	return err
}

func reportOne(next inbox.Handler) inbox.Handler {
	return func(ctx context.Context, m outbox.Message) error {
		return report(ctx, nil, func(ctx context.Context) error { return inbox.Recover(next)(ctx, m) })
	}
}

var reporting = postrider.Options{
	Middleware:      []inbox.Middleware{reportOne},
	BatchMiddleware: []postrider.BatchMiddleware{report},
}

// startSentry points the SDK to a server on loopback. reported returns the tag "call" of each event, sorted.
func startSentry(t *testing.T) (reported func() []string) {
	var mu sync.Mutex
	var calls []string
	tag := regexp.MustCompile(`"tags":\{"call":"([^"]*)"`)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		mu.Lock()
		defer mu.Unlock()
		if found := tag.FindSubmatch(body); found != nil {
			calls = append(calls, string(found[1]))
		} else if strings.Contains(string(body), `"exception"`) {
			calls = append(calls, "without a tag")
		}
	}))
	t.Cleanup(server.Close)
	if err := sentry.Init(sentry.ClientOptions{Dsn: strings.Replace(server.URL, "://", "://public@", 1) + "/1"}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(sentry.CurrentHub().Client().Close)
	return func() []string {
		sentry.Flush(time.Minute)
		mu.Lock()
		defer mu.Unlock()
		return slices.Sorted(slices.Values(calls))
	}
}

func TestEveryFailedCallReachesSentry(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	reported := startSentry(t)
	pool, err := pgxpool.New(ctx, pgtest.Database(t))
	check(err)
	defer pool.Close()
	check(postrider.Migrate(ctx, pool))
	_, err = pool.Exec(ctx, `CREATE TABLE seats (name text UNIQUE DEFERRABLE INITIALLY DEFERRED)`)
	check(err)

	fail := func(ctx context.Context, tx pgx.Tx, handler string, m postrider.Received[string]) error {
		sentry.GetHubFromContext(ctx).Scope().SetTag("call", handler+" "+m.Key)
		switch {
		case m.Data == "panic":
			panic("no seat")
		case m.Data == "snooze":
			return postrider.Snooze(time.Hour, nil)
		case m.Data == "timeout":
			<-ctx.Done()
			return ctx.Err()
		case m.Data == "commit" && tx != nil:
			_, err := tx.Exec(ctx, `INSERT INTO seats VALUES ($1), ($1)`, handler+m.Key)
			return err
		}
		return errors.New("no seat")
	}
	giveUp := func(ctx context.Context, _ pgx.Tx, _ postrider.Received[string]) error {
		sentry.GetHubFromContext(ctx).Scope().SetTag("call", "given up")
		return nil
	}
	seats, returns := postrider.NewTopic[string]("seats"), postrider.NewTopic[string]("returns")
	once := postrider.HandlerOptions{MaxAttempts: 1, Timeout: 500 * time.Millisecond}
	patient := postrider.HandlerOptions{MaxAttempts: 1}
	worker, err := postrider.NewWorker(pool, postrider.Options{
		Logger: slog.New(slog.DiscardHandler), Middleware: reporting.Middleware, BatchMiddleware: reporting.BatchMiddleware,
	},
		seats.Handle("one", func(ctx context.Context, tx pgx.Tx, m postrider.Received[string]) error {
			return fail(ctx, tx, "one", m)
		}, once),
		seats.HandleWithoutTx("call", func(ctx context.Context, m postrider.Received[string]) error {
			return fail(ctx, nil, "call", m)
		}, once),
		seats.HandleBatch("batch", func(ctx context.Context, tx pgx.Tx, ms []postrider.Received[string]) error {
			return fail(ctx, tx, "batch", ms[0])
		}, once, postrider.HandlerOptions{BatchSize: 1}),
		returns.Handle("lenient", func(ctx context.Context, tx pgx.Tx, m postrider.Received[string]) error {
			return fail(ctx, tx, "lenient", m)
		}, patient),
		returns.GiveUp("lenient", giveUp),
		returns.HandleBatch("lenient-batch", func(ctx context.Context, tx pgx.Tx, ms []postrider.Received[string]) error {
			return fail(ctx, tx, "lenient", ms[0])
		}, patient, postrider.HandlerOptions{BatchSize: 1}),
		returns.GiveUp("lenient-batch", giveUp),
	)
	check(err)

	check(pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error { return returns.Enqueue(ctx, tx, "k", "error") }))
	want := []string{"lenient k", "lenient k", "given up", "given up"}
	causes := append([]string{"snooze", "timeout", "panic", "commit"}, slices.Repeat([]string{"error"}, 9)...)
	for i, cause := range causes {
		key := fmt.Sprint(cause, i)
		check(pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error { return seats.Enqueue(ctx, tx, key, cause) }))
		if cause != "snooze" {
			want = append(want, "one "+key, "call "+key, "batch "+key)
		}
	}
	ended := make(chan error)
	go func() { ended <- worker.Run(ctx) }()
	programs.Eventually(t, "each message has failed, is snoozed or is given up", nil, func() error {
		var n, givenUp uint64
		for _, route := range worker.Stats().Routes {
			if strings.HasPrefix(route.Name, "lenient") {
				givenUp += route.Sent
			} else {
				n += route.Failed + route.Retried
			}
		}
		return programs.Unless(n >= uint64(3*len(causes)) && givenUp == 2, "%d have, and %d are given up", n, givenUp)
	})
	stop()
	check(<-ended)
	slices.Sort(want)
	if got := reported(); !slices.Equal(got, want) {
		t.Errorf("Sentry has %q, want %q", got, want)
	}
}
