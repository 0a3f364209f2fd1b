package postrider_test

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/relay"
)

var Cleanup = postrider.NewTopic[postrider.Run]("cleanup", postrider.TopicOptions{Type: "yearly"})

func purge(ctx context.Context, tx pgx.Tx, m postrider.Received[postrider.Run]) error {
	return write(ctx, tx, "cleanup", m.Key+" "+m.Data.At.Format("01-02T15:04Z07"))
}

func TestAWorkerRunsTheTimeThatItHasMissed(t *testing.T) {
	f := newFixture(t)
	handler := Cleanup.Handle("cleanup", purge).Cron("@yearly", "Asia/Tokyo")
	_, stop := f.start(handler)
	f.eventually("the schedule is saved", func() bool {
		moved, err := f.pool.Exec(t.Context(), `UPDATE postrider.cron SET reached = reached - $1::interval`, 3*366*24*time.Hour)
		return err == nil && moved.RowsAffected() == 1
	})
	stop()
	f.start(handler)
	f.eventually("the run is handled", func() bool { return f.effects("cleanup") != "" })
	f.wantEffects("cleanup", "cleanup 12-31T15:00Z")
}

func TestABadScheduleNamesItsHandler(t *testing.T) {
	f := newEmptyFixture(t)
	handler := Cleanup.Handle("cleanup", purge)
	for want, handlers := range map[string][]postrider.Handler{
		`handler "cleanup": cron expression "0 0 3 * * *": it has 6 fields`: {handler.Cron("0 0 3 * * *", "")},
		`handler "cleanup": time zone "Berlin" is unknown`:                  {handler.Cron("@daily", "Berlin")},
		`handler "billing": the topic refuses the payload of a run`:         {Orders.Handle("billing", bill).Cron("@daily", "")},
		`topic "cleanup" has two schedules`:                                 {handler.Cron("@daily", ""), Cleanup.Handle("other", purge).Cron("@hourly", "")},
		`handler "cleanup": the method Cron does not apply with From`:       {handler.From(&membroker.Consumer{}).Cron("@daily", "")},
		`handler "all": Cron does not apply to Route`:                       {postrider.Route(relay.Route{Name: "all"}).Cron("@daily", "")},
	} {
		_, err := postrider.NewWorker(f.pool, postrider.Options{}, handlers...)
		wantError(t, err, want)
	}
}
