package outboxtest_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/outboxtest"
)

func TestTheClockFiresSchedules(t *testing.T) {
	const day = 24 * time.Hour
	pool, err := pgxpool.New(t.Context(), pgtest.Database(t))
	check(t, err)
	defer pool.Close()
	check(t, postrider.Migrate(t.Context(), pool))
	var times []time.Time
	var result error
	cleanup := postrider.NewTopic[postrider.Run]("cleanup", postrider.TopicOptions{Type: "nightly"})
	purge := cleanup.HandleWithoutTx("purge", func(_ context.Context, m postrider.Received[postrider.Run]) error {
		times = append(times, m.Data.At)
		return result
	})
	other := cleanup.HandleWithoutTx("other", func(context.Context, postrider.Received[postrider.Run]) error { return nil })

	began := time.Now()
	w := outboxtest.NewWorker(t, pool, purge.Cron("0 3 * * *", "Asia/Tokyo"), other.Cron("0 3 * * *", "Asia/Tokyo"))
	if sent := w.Deliver(); len(sent) > 0 {
		t.Fatalf("runs before the clock has moved: %v", sent)
	}
	for range 24 {
		w.Advance(time.Hour)
		w.Deliver()
	}
	if len(times) != 1 || times[0].UTC().Hour() != 18 || times[0].Before(began) || time.Until(times[0]) > day {
		t.Fatalf("the runs of the first day are %v", times)
	}
	first := times[0]
	wantRun := func(days time.Duration) {
		t.Helper()
		times = nil
		sent := w.Deliver()
		if len(times) != 1 || !times[0].Equal(first.Add(days*day)) || len(sent["other"]) != 1 {
			t.Fatalf("the runs are %v, want one %d days after %v; sent: %v", times, days, first, sent)
		}
	}
	w.Advance(3 * day)
	wantRun(3)
	w.Advance(day)
	w.Advance(day)
	wantRun(5)

	// A run that has failed blocks no later one, and the retries of a frequent job end.
	w, result = outboxtest.NewWorker(t, pool, purge.Cron("* * * * *", "")), errors.New("broken")
	for range 2 {
		w.Advance(time.Minute)
		if failures := w.DeliverWithRetries(); len(failures) != 1 || failures[0].Attempts != 10 {
			t.Fatalf("the failures are %+v", failures)
		}
	}

	wantFailure(t, "has two schedules", func(t testing.TB) {
		outboxtest.NewWorker(t, pool, purge.Cron("@daily", ""), other.Cron("@hourly", ""))
	})
}
