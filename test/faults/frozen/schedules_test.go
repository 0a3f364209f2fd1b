package frozen

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/storage/schedules"
	"github.com/postrider/postrider/test/internal/programs"
)

// saveDueSchedule saves the relays' schedule as it is after a long absence, and with another route.
const saveDueSchedule = `INSERT INTO postrider.cron VALUES ('cleanup', gen_random_uuid(), '0 0 1 1 *', 'UTC', 'other', '2020-01-01')`

const runIsEnqueued = `EXISTS (SELECT FROM postrider.cron WHERE last_run IS NOT NULL)`

// changeSchedules makes each change that a relay makes to the table of schedules.
func changeSchedules(ctx context.Context, db string, runAt time.Time) error {
	conn, err := pgx.Connect(ctx, db)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	table, row := postgres.Schedules(conn, ""), schedules.Row{Topic: "cleanup", ID: uuid.New(), Route: "main", Reached: runAt.Add(-time.Hour)}
	if err := table.Declare(ctx, []schedules.Row{row}); err != nil {
		return err
	}
	if err := table.Enqueue(ctx, []schedules.Run{schedules.RunOf(&row, "", runAt)}); err != nil {
		return err
	}
	return table.Withdraw(ctx, []string{row.Topic}, []string{row.Route})
}

// Nobody ends the session of a relay that has locked a schedule's row. So the server must, wherever the relay stops.
func TestARelayFreezesWhileItChangesASchedule(t *testing.T) {
	t.Parallel()
	server := newServer(t)
	for name, text := range map[string]string{"declare": "INSERT INTO", "enqueue": "cron_enqueue", "withdraw": "SET route"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, server)
			r.run("migrate up --shards 1")
			p := newProxy(t, with(r, r.url, "application_name", "frozen"), func(st statement) verdict {
				if strings.Contains(st.text, text) {
					return freezeWithin
				}
				return pass
			})
			now := time.Now().Truncate(time.Second)
			go func() { _ = changeSchedules(t.Context(), p.url, now) }() // it ends with the test
			programs.Eventually(t, "it freezes", nil, func() error { return programs.Unless(p.frozen.Load(), "it goes on") })

			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
			defer cancel()
			must(0, changeSchedules(ctx, r.url, now.Add(time.Minute)))(t)
		})
	}
}
