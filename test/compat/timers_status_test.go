package compat

import (
	"database/sql"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/connect/mysqlurl"
	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/mysqlstore"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/store/sqlitestore"
	"github.com/postrider/postrider/test/internal/deployment"
	"github.com/postrider/postrider/test/internal/programs"
)

// scheduleOverdueTimer adds a timer that should have fired an hour ago.
func scheduleOverdueTimer(t *testing.T, db string) {
	t.Helper()
	writer, table, hour := outbox.NewWriter(pgstore.SQL{}), "postrider.timer", "INTERVAL '1' HOUR"
	switch {
	case mysqlurl.Is(db):
		writer, table = outbox.NewWriter(mysqlstore.SQL{}), "postrider_timer"
	case strings.HasPrefix(db, "sqlite:"):
		writer, table, hour = outbox.NewWriter(sqlitestore.SQL{}), "postrider_timer", "3600000000"
		db += "?_pragma=busy_timeout(60000)&_txlock=immediate"
	}
	ctx := t.Context()
	timer := outbox.Timer{Message: outbox.Message{Topic: "orders", Key: "4711", Payload: []byte("{}"), NotBefore: time.Now().Add(-time.Hour)}}
	err := sqltx.InTx(ctx, connect(t, db), func(tx *sql.Tx) error {
		if err := writer.Schedule(ctx, tx, timer); err != nil {
			return err
		}
		_, err := tx.ExecContext(ctx, "UPDATE "+table+" SET created_at = created_at - "+hour)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestOverdueTimersAreReportedWhileNoRelayRuns(t *testing.T) {
	sampleDeployments(t, "postgres", func(d *deployment.Deployment) {
		d.Run(0, "migrate up --shards 2")
		scheduleOverdueTimer(d.T, d.URL)
		d.Run(1, "status --check", "1 timer waiting", "1 timer is overdue by 1h", "no relay has run yet")
		d.Run(1, "status --check --once")
		d.Run(0, "status --check --once --max-age 2h")

		file := filepath.Join(d.T.TempDir(), "postrider.prom")
		d.Run(0, "status --metrics-file "+file)
		expectLines(d.T, file, `postrider_problems{kind="timers_overdue",level="error",route=""} 1`, "postrider_waiting_timers 1", "postrider_store_up 1")

		d.Start(d.Config("shop: orders"))
		d.Await("the timer has fired", func() bool { return len(column(d.T, d.SQL, "SELECT 1 FROM "+d.Tables+"timer")) == 0 })
		if status := d.Run(0, "status"); strings.Contains(status, "timer waiting") || strings.Contains(status, "timers waiting") {
			d.T.Errorf("status mentions timers:\n%s", status)
		}
	})
}

func expectLines(t *testing.T, file string, lines ...string) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range lines {
		if !strings.Contains(string(text), "\n"+line+"\n") {
			t.Errorf("there is no line %s in\n%s", line, text)
		}
	}
}

// The released script runs after the migration, so no role has privileges on timers.
func TestStatusAndDoctorWithoutPrivilegesOnTimers(t *testing.T) {
	only(t, beforeTimers, func(t *testing.T, version, kind string) {
		db := released(t, version, kind)
		succeed(t, db, "migrate", "up")
		as := releasedRoles(t, version, db)
		scheduleOverdueTimer(t, db)
		if status := succeed(t, as("viewer"), "status"); !strings.Contains(status, "timers: not checked") || strings.Contains(status, "too slow") {
			t.Errorf("status says:\n%s", status)
		}

		level, text, steps := privilegesOf(t, as("relay"))
		if level != "warning" || !strings.Contains(text, "lacks privileges on timers") {
			t.Fatalf("doctor says %s: %s", level, text)
		}
		for _, grant := range steps[1:] {
			if _, err := connect(t, db).ExecContext(t.Context(), grant); err != nil {
				t.Fatalf("%s: %v", grant, err)
			}
		}
		if level, text, steps := privilegesOf(t, as("relay")); level != "ok" {
			t.Errorf("after the grants, doctor says %s: %s %q", level, text, steps)
		}
		succeed(t, as("relay"), "relay", "--once", "--route", "timers", "--to", "stdout:")
		if status := succeed(t, as("relay"), "status"); strings.Contains(status, "timer waiting") || strings.Contains(status, "not checked") {
			t.Errorf("the timer has not fired:\n%s", status)
		}
	}, bothServers("mysql")...)
}

// privilegesOf returns doctor's result about the privileges.
func privilegesOf(t *testing.T, db string) (level, text string, steps []string) {
	t.Helper()
	_, stdout, stderr := programs.Run(t, programs.Environment(t), programs.Postrider, "doctor", "--json", "--db", db)
	var report struct {
		Findings []struct {
			Name, Level, Text string
			Mend              []string
		} `json:"lines"`
	}
	if err := json.Unmarshal([]byte(stdout), &report); err != nil {
		t.Fatalf("%v\n%s%s", err, stdout, stderr)
	}
	for _, f := range report.Findings {
		if f.Name == "rights" {
			return f.Level, f.Text, f.Mend
		}
	}
	t.Fatalf("doctor does not check the privileges:\n%s", stdout)
	return "", "", nil
}
