package postgres_test

import (
	"errors"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/storage/schedules"
)

// declareSchedules declares 20 schedules, and returns a function that enqueues their runs of a day.
func declareSchedules(t *testing.T, table schedules.Table) (enqueue func(day int) error) {
	t.Helper()
	start := time.Date(2020, time.January, 1, 0, 0, 0, 0, time.UTC)
	var rows []schedules.Row
	for n := range 20 {
		rows = append(rows, schedules.Row{Topic: strconv.Itoa(10 + n), ID: uuid.New(), Reached: start})
	}
	wantError(t, table.Declare(t.Context(), rows), "")
	return func(day int) error {
		var runs []schedules.Run
		for _, row := range rows {
			runs = append(runs, schedules.RunOf(&row, "", start.AddDate(0, 0, day)))
		}
		return table.Enqueue(t.Context(), runs)
	}
}

func TestRunsUseTheNewShardsDuringAndAfterAReshard(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 3})
	enqueue := declareSchedules(t, postgres.Schedules(connectAndRun(t, pool, ""), ""))
	wantError(t, enqueue(1), "")

	lastStep := connectAndRun(t, pool, `BEGIN; LOCK postrider.audit`)
	waiting := func(count string) func() bool {
		return func() bool {
			return textOf(t, pool, `SELECT count(*)::text FROM pg_stat_activity WHERE wait_event = 'relation' AND datname = current_database()`) == count
		}
	}
	var group sync.WaitGroup
	var reshardErr, enqueueErr error
	group.Go(func() { _, reshardErr = postgres.NewAdmin(pool, "").Resharder().Run(t.Context(), splitOptions(12)) })
	await(t, "the reshard has closed the gate", waiting("1"))
	group.Go(func() { enqueueErr = enqueue(2) })
	await(t, "the relay waits", waiting("2"))
	exec(t, lastStep, `COMMIT`)
	group.Wait()
	wantError(t, errors.Join(reshardErr, enqueueErr), "")

	exec(t, pool, `DROP FUNCTION postrider.forward_message CASCADE`)
	wantError(t, enqueue(3), "")
	wantPlaced(t, pool, "", 12, 60)
}

// The function that enqueues runs has an owner that may call none of the other functions.
func TestRunsNeedNoPrivilegeOnEnqueue(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 1})
	asNewRole(t, pool, "owner", `GRANT ALL ON ALL TABLES IN SCHEMA postrider TO {role}; GRANT ALL ON ALL SEQUENCES IN SCHEMA postrider TO {role};
		ALTER FUNCTION postrider.cron_enqueue OWNER TO {role};
		ALTER FUNCTION `+enqueueBytes+` SECURITY DEFINER; REVOKE ALL ON FUNCTION `+enqueueBytes+`, postrider.shard_of FROM PUBLIC`)
	relay := asNewRole(t, pool, "relay", `GRANT SELECT, INSERT, UPDATE ON postrider.cron TO {role}; GRANT EXECUTE ON FUNCTION postrider.cron_enqueue TO {role}`)
	wantError(t, declareSchedules(t, postgres.Schedules(relay, ""))(1), "")
	wantPlaced(t, pool, "", 1, 20)
}

func TestSchedulesNameAMissingPrivilege(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 1})
	relay := asNewRole(t, pool, "relay", `GRANT SELECT, INSERT, UPDATE ON postrider.cron TO {role}`)
	if err := declareSchedules(t, postgres.Schedules(relay, ""))(1); !errors.Is(err, schedules.ErrDenied) {
		t.Errorf("got %v, want ErrDenied", err)
	}
}

func TestSchedulesWorkWithUnusualSettings(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 1})
	odd := setDatabase(t, pool, `standard_conforming_strings = off`, `default_transaction_isolation = serializable`, `DateStyle = German`, `TimeZone = 'Asia/Kathmandu'`)
	wantError(t, declareSchedules(t, postgres.Schedules(odd, ""))(1), "")
	if got := textOf(t, pool, `SELECT DISTINCT convert_from(payload, 'UTF8') FROM postrider.log_0`); got != `{"at":"2020-01-02T00:00:00Z"}` {
		t.Errorf("the payload is %s", got)
	}
}
