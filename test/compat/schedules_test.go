package compat

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/test/internal/programs"
)

// The released script runs after the migration, so no role may change the table of schedules.
func TestARelayWithoutPrivilegesOnSchedules(t *testing.T) {
	only(t, seventh, func(t *testing.T, version, kind string) {
		db := released(t, version, kind)
		succeed(t, db, "migrate", "up")
		as := releasedRoles(t, version, db)
		relayOnce := func(settings string) (code int, said string) {
			path := filepath.Join(t.TempDir(), "postrider.yaml")
			if err := os.WriteFile(path, []byte("routes: [{name: cleanup, topics: [cleanup], to: 'stdout:'}]\n"+settings), 0o600); err != nil {
				t.Fatal(err)
			}
			code, _, said = programs.Run(t, programs.Environment(t), programs.Postrider, "relay", "--once", "--config", path, "--db", as("relay"))
			return code, said
		}
		if code, said := relayOnce(""); code != 0 || strings.Contains(said, "of schedules") {
			t.Errorf("without a schedule, the exit code is %d:\n%s", code, said)
		}
		const schedule = "schedules: [{topic: cleanup, cron: '0 0 1 1 *'}]"
		if code, said := relayOnce(schedule); code == 0 || !strings.Contains(said, "no privileges on the table of schedules") {
			t.Errorf("with a schedule, the exit code is %d:\n%s", code, said)
		}

		level, text, steps := privilegesOf(t, as("relay"))
		if level != "warning" || !strings.Contains(text, "lacks privileges on timers or schedules") {
			t.Fatalf("doctor says %s: %s", level, text)
		}
		for _, grant := range steps[1:] {
			if _, err := connect(t, db).ExecContext(t.Context(), grant); err != nil {
				t.Fatalf("%s: %v", grant, err)
			}
		}
		if code, said := relayOnce(schedule); code != 0 {
			t.Errorf("after the grants of doctor, the exit code is %d:\n%s", code, said)
		}
	}, bothServers("postgres")...)
}

// With the released grants, each schedule goes on where a released relay has left it. It enqueues the newest time that it
// has missed, and none that has had its run. testdata/make/fa944883.go describes the schedules.
func TestReleasedSchedules(t *testing.T) {
	sampleSince(t, eighth, func(t *testing.T, version, kind string) {
		db, as := migratedWithRoles(t, version, kind)
		firstRun, err := time.Parse(time.RFC3339, column(t, connect(t, db), `SELECT run_at FROM first_run`)[0])
		if err != nil {
			t.Fatal(err)
		}
		yearly := firstRun.In(time.FixedZone("Asia/Tokyo", 9*60*60)).Format("4 15 2 1 *")
		broker, began := membroker.New(), time.Now()
		for range 2 { // the second relay must not repeat the first one's runs either
			runOnce(t, as("relay"), relay.Config{
				Routes: []relay.Route{{Name: "runs", Topics: []string{"runs.*"}, Publisher: &membroker.Publisher{Broker: broker, Queue: "runs"}}},
				Schedules: []relay.Schedule{
					{Topic: "runs.sent", Cron: "* * * * *"},
					{Topic: "runs.retrying", Cron: "* * * * *"},
					{Topic: "runs.failed", Cron: "* * * * *"},
					{Topic: "runs.yearly", Cron: yearly, TimeZone: "Asia/Tokyo"},
				},
			})
		}

		times := map[string][]time.Time{}
		for _, m := range broker.Messages("runs") {
			var run struct{ At time.Time }
			if err := json.Unmarshal(m.Payload, &run); err != nil {
				t.Fatal(err)
			}
			times[m.Topic] = append(times[m.Topic], run.At)
		}
		if got := times["runs.retrying"]; len(got) == 0 || !got[0].Equal(firstRun) {
			t.Fatalf("the run of %v had begun, and must come first: %v", firstRun, got)
		}
		times["runs.retrying"] = times["runs.retrying"][1:]
		for _, topic := range []string{"runs.sent", "runs.retrying", "runs.failed"} {
			if got := times[topic]; len(got) == 0 || got[0].Before(began.Truncate(time.Minute)) {
				t.Errorf("%s: want a run for the newest missed time, and none for an older one: %v", topic, got)
			}
		}
		for topic, got := range times {
			last := firstRun
			for _, at := range got {
				if !at.After(last) {
					t.Errorf("%s has a run for %v after that for %v", topic, at, last)
				}
				last = at
			}
		}
		awaitStates(t, openAdmin(t, as("viewer")), admin.Filter{Route: "runs", States: []outbox.State{"failed", "blocked", "retrying"}}, states{"failed": 1})
	}, allDialects...)
}
