package postgres_test

import (
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/storage/schedules"
)

// A message of the subscriber's own would take a number that the publisher uses too, and so stop the subscription.
func TestARelayEnqueuesNothingOnASubscriber(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 2})
	table, at := postgres.Schedules(pool, ""), time.Now().Truncate(time.Minute)
	row := schedules.Row{Topic: "cleanup", ID: uuid.New(), Cron: "* * * * *", TimeZone: "UTC", Reached: at.Add(-time.Hour)}
	enqueue := func() error { return table.Enqueue(t.Context(), []schedules.Run{schedules.RunOf(&row, "", at)}) }
	if err := table.Declare(t.Context(), []schedules.Row{row}); err != nil {
		t.Fatal(err)
	}
	scheduleMany(t, pool, "k", 1, "0")
	const count = `SELECT ((SELECT count(*) FROM postrider.log_0) + (SELECT count(*) FROM postrider.log_1))::text`

	exec(t, pool, `INSERT INTO pg_subscription_rel VALUES (1, 'postrider.log_0'::regclass, 'r')`)
	_, fireErr := newFirer(pool, "").Fire(t.Context())
	for _, err := range []error{fireErr, enqueue(), table.Declare(t.Context(), []schedules.Row{row})} {
		wantError(t, err, "a subscription writes to the outbox's tables")
	}
	if n := textOf(t, pool, count); n != "0" {
		t.Errorf("the subscriber has %s messages", n)
	}

	exec(t, pool, `DELETE FROM pg_subscription_rel`)
	wantFired(t, newFirer(pool, ""), 1)
	if err := enqueue(); err != nil || textOf(t, pool, count) != "2" {
		t.Errorf("the run was not enqueued after the subscription: %v", err)
	}
}
