package sqlitestore_test

import (
	"database/sql"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/internal/storage/timers"
	"github.com/postrider/postrider/internal/testkit/timertest"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/sqlitestore"
)

func openForTimers(t testing.TB, shards int) *sqlitestore.Store {
	return open(t, filepath.Join(t.TempDir(), "outbox.db"), sqlitestore.Options{Shards: shards})
}

func dueTimer(key string, payload []byte) outbox.Timer {
	return outbox.Timer{Message: outbox.Message{Topic: "orders", Key: key, Payload: payload, NotBefore: time.Unix(1, 0)}}
}

func scheduleAll(t testing.TB, db *sql.DB, list ...outbox.Timer) error {
	writer := outbox.NewWriter(sqlitestore.SQL{}).WithLargePayloads()
	return sqltx.InTx(t.Context(), db, func(tx *sql.Tx) error {
		for _, timer := range list {
			if err := writer.Schedule(t.Context(), tx, timer); err != nil {
				return err
			}
		}
		return nil
	})
}

func firePass(t testing.TB, s *sqlitestore.Store) timers.Pass {
	t.Helper()
	pass, err := s.Timers().Fire(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return pass
}

func TestTimers(t *testing.T) {
	timertest.Run(t, timertest.Options{SingleWriter: true}, func(t *testing.T) timertest.Store[*sql.Tx] {
		s := openForTimers(t, 2)
		return timertest.Store[*sql.Tx]{
			Inserter: sqlitestore.SQL{}, Begin: s.DB().Begin, Commit: (*sql.Tx).Commit, Rollback: (*sql.Tx).Rollback,
			Relay: s, Admin: sqlitestore.NewAdmin(s.DB()),
			Age: func(by time.Duration) error {
				_, err := s.DB().Exec("UPDATE postrider_timer SET created_at = created_at - ?", by.Microseconds())
				return err
			},
		}
	})
}

func TestIdleTimerPollTakesNoWriteLock(t *testing.T) {
	s := openForTimers(t, 1)
	later := dueTimer("k", nil)
	later.NotBefore = time.Now().Add(time.Hour)
	if err := scheduleAll(t, s.DB(), later); err != nil {
		t.Fatal(err)
	}
	writing, err := s.DB().Begin()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = writing.Rollback() }()
	if pass := firePass(t, s); !pass.Waiting {
		t.Errorf("got %+v", pass)
	}
}

func TestBrokenTimerStopsNoOther(t *testing.T) {
	s := openForTimers(t, 1)
	exec1(t, s.DB(), `CREATE TRIGGER guard BEFORE INSERT ON postrider_log_0 WHEN new.key = 'b' BEGIN SELECT RAISE(ABORT, 'not b'); END`)
	if err := scheduleAll(t, s.DB(), dueTimer("a", nil), dueTimer("b", nil), dueTimer("c", nil)); err != nil {
		t.Fatal(err)
	}
	if pass := firePass(t, s); pass.Fired != 2 || len(pass.Broken) != 1 || !strings.Contains(pass.Broken[0].Error, "not b") || pass.Next <= 0 {
		t.Fatalf("got %+v", pass)
	}
	summary, err := sqlitestore.NewAdmin(s.DB()).TimerTable().Summary(t.Context())
	if err != nil || summary.Broken != 1 || summary.FirstBroken.Key != "b" {
		t.Errorf("got %+v, %v", summary, err)
	}
	exec1(t, s.DB(), `DROP TRIGGER guard; UPDATE postrider_timer SET retry_at = 1`)
	if pass := firePass(t, s); pass.Fired != 1 || pass.Waiting {
		t.Errorf("after the repair: %+v", pass)
	}
}

func TestLargePayloadsApplyToTimers(t *testing.T) {
	s, large := openForTimers(t, 1), dueTimer("k", make([]byte, 16<<20+1))
	if err := scheduleAll(t, s.DB(), large); err == nil || !strings.Contains(err.Error(), "16777216") {
		t.Fatalf("before they are allowed: %v", err)
	}
	if err := errors.Join(sqlitestore.AllowLargePayloads(t.Context(), s.DB()), scheduleAll(t, s.DB(), large)); err != nil {
		t.Fatal(err)
	}
	if pass := firePass(t, s); pass.Fired != 1 {
		t.Errorf("got %+v", pass)
	}
}

func TestScheduleBeforeTheMigrationSaysWhatToRun(t *testing.T) {
	s := openForTimers(t, 1)
	exec1(t, s.DB(), "DROP TABLE postrider_timer")
	if err := scheduleAll(t, s.DB(), dueTimer("k", nil)); !errors.Is(err, sqlitestore.ErrNoTables) {
		t.Errorf("got %v", err)
	}
}

func BenchmarkFireTimers(b *testing.B) {
	s := openForTimers(b, 4)
	list := make([]outbox.Timer, b.N)
	for i := range list {
		list[i] = dueTimer(fmt.Sprint(i), make([]byte, 200))
	}
	if err := scheduleAll(b, s.DB(), list...); err != nil {
		b.Fatal(err)
	}
	b.ResetTimer()
	for fired := 0; fired < b.N; {
		fired += firePass(b, s).Fired
	}
}
