package cli_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib" // for deployment

	"github.com/postrider/postrider/test/internal/deployment"
	"github.com/postrider/postrider/test/internal/programs"
)

// scheduled is a deployment with the route jobs, which sends to a webhook.
type scheduled struct {
	*deployment.Deployment
	route   string // the keys that name it
	to      string
	got     programs.Output
	refuses atomic.Bool
}

func newScheduled(d *deployment.Deployment) *scheduled {
	s := &scheduled{Deployment: d, route: "name: jobs"}
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if s.refuses.Load() {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		_, _ = io.Copy(&s.got, r.Body) // a missing payload fails the test
	}))
	d.T.Cleanup(receiver.Close)
	s.to = receiver.URL + "/#signed=false&allow=127.0.0.1"
	return s
}

// config returns the flag for a file with the route and more lines.
func (s *scheduled) config(more string) string {
	text := fmt.Sprintf("routes: [{%s, topics: [cleanup], to: %q, retry: {max_attempts: 1}}]\n%s", s.route, s.to, more)
	return " --config=" + write(s.T, s.T.TempDir(), "p.yaml", text)
}

// yearly returns the flag for a file whose schedule runs at a minute after each New Year.
func (s *scheduled) yearly(minute int) string {
	return s.config(fmt.Sprintf(`schedules: [{topic: cleanup, cron: "%d 0 1 1 *"}]`, minute))
}

// miss makes the schedule miss its last two times.
func (s *scheduled) miss() {
	twoYears := fmt.Sprint((2 * 366 * 24 * time.Hour).Microseconds())
	if s.Tables == "postrider." {
		twoYears = "interval '2 years'"
	}
	s.Exec("UPDATE @cron SET reached = reached - " + twoYears)
}

// newYear returns the time of that schedule, so many years from now.
func newYear(years, minute int) string {
	return time.Date(time.Now().UTC().Year()+years, 1, 1, 0, minute, 0, 0, time.UTC).Format(time.RFC3339)
}

func (s *scheduled) wantRuns(minutes ...int) {
	s.T.Helper()
	want := ""
	for _, minute := range minutes {
		want += `{"at":"` + newYear(0, minute) + `"}`
	}
	programs.Eventually(s.T, "the runs arrive", nil, func() error { return programs.Unless(s.got.String() == want, "got %s, want %s", &s.got, want) })
}

func TestAScheduleOfTheFile(t *testing.T) {
	deployment.Each(t, func(d *deployment.Deployment) {
		s := newScheduled(d)
		d.Run(0, "relay --once"+s.yearly(0), "sent 0", "the next message is due at "+newYear(1, 0)[:4])
		d.Run(0, "status --check --once", "SCHEDULE", "cleanup   0 0 1 1 *  UTC        -         "+newYear(1, 0))

		s.miss()
		d.Run(1, "status --check", "ERROR: route jobs: no relay is running", "The schedule of topic cleanup is overdue by")
		d.Run(1, "status --check --once", "No relay or worker with this schedule is running")
		d.Run(0, "status --json", `"schedules_overdue"`)

		relay := d.Start(s.yearly(0))
		s.wantRuns(0)
		d.Await("status has the relay's schedule", func() bool {
			all := d.Status().Schedules
			return len(all) == 1 && len(all[0].Relays) == 1
		})
		d.Run(0, "status --json", `"last_run_at": "`+newYear(0, 0), `"next_run_at": "`+newYear(1, 0), `"cron": "0 0 1 1 *"`, `"time_zone": "UTC"`)
		d.Run(0, "status --check", newYear(0, 0))
		relay.Terminate()

		// A relay that watches does not enqueue the missed run, and does not withdraw the schedule.
		s.miss()
		watch := write(d.T, d.T.TempDir(), "p.yaml", `schedules: [{topic: cleanup, cron: "0 0 1 1 *"}]`)
		d.Run(0, "relay --once --to stdout: --route watch --config "+watch, "enqueues no runs")
		d.Run(1, "status --check --once", "the schedule of topic cleanup is overdue")

		d.Run(0, "relay --once"+s.config(""))
		if out := d.Run(0, "status --check --once"); strings.Contains(out, "SCHEDULE ") {
			d.T.Errorf("the removed schedule is listed:\n%s", out)
		}
	})
}

func TestAScheduleOutlastsTheRenameOfItsRoute(t *testing.T) {
	t.Parallel()
	s := newScheduled(deployment.New(t, migratedSQLite(t)))
	s.Run(0, "relay --once"+s.yearly(0))
	s.route = "name: chores, continue: jobs"
	s.Run(0, "relay --once"+s.yearly(0))
	s.miss()
	s.Run(0, "status --json", `"earlier_names"`, `"schedules_overdue"`)
}

func TestAScheduleReturnsAfterItsRouteWasRemoved(t *testing.T) {
	deployment.Each(t, func(d *deployment.Deployment) {
		s := newScheduled(d)
		d.Run(0, "relay --once"+s.yearly(0))
		d.Run(0, "route remove jobs --yes")
		s.miss()
		d.Run(0, "relay --once"+s.yearly(0), "sent 0")
	})
}

func TestFailedAndSupersededRuns(t *testing.T) {
	deployment.Each(t, func(d *deployment.Deployment) {
		s := newScheduled(d)
		runOnce := func(minute, code int) {
			d.Run(0, "relay --once"+s.yearly(minute)) // it saves the expression
			s.miss()
			d.Run(code, "relay --once"+s.yearly(minute))
		}
		s.refuses.Store(true)
		runOnce(0, 1)
		s.refuses.Store(false)
		if out := d.Run(1, "status --check --once", "route jobs: 1 message failed\n", "postrider retry"); strings.Contains(out, "block") {
			d.T.Errorf("a failed run blocks nothing:\n%s", out)
		}

		d.Run(0, "pause jobs")
		runOnce(1, 0)
		runOnce(2, 0)
		d.Run(0, "resume jobs")
		d.Run(0, "relay --once"+s.yearly(2))
		s.wantRuns(2)
		d.Run(0, "status --once", "1 message expired", "before its schedule's next run")
		d.Run(0, "list --state expired --wide", "the schedule had a newer run before this one began")

		d.Run(0, "retry --route jobs --yes")
		d.Run(0, "relay --once"+s.yearly(2))
		s.wantRuns(2, 0)
		d.Run(0, "retry --route jobs --state expired --yes")
		d.Run(0, "relay --once"+s.yearly(2))
		s.wantRuns(2, 0, 1)
	})
}

func TestARoleThatMayNotReadSchedules(t *testing.T) {
	t.Parallel()
	db := leastPrivileged(t, "wal_level=replica")
	s := newScheduled(deployment.New(t, db.owner))
	s.Exec("REVOKE ALL ON @cron FROM postrider_relay")
	s.URL = db.relay
	s.Run(0, "status --check")

	s.Start(s.yearly(0))
	s.Await("the relay reports its error", func() bool { return s.Status().Relays[0].ScheduleError != "" })
	s.Run(1, "status --check", "cannot enqueue the runs of its schedules", "permission denied")
}

func TestBadSchedulesStopTheStart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := write(t, dir, "p.yaml", "schedules:\n  - topic: cleanup\n    cron: */5 * * * *\n")
	for _, command := range [][]string{{"relay", "--to", "stdout:"}, {"doctor"}} {
		p := world{}.run(t, append(command, "--config", file, "--db", "sqlite:"+filepath.Join(dir, "shop.db"))...)
		if said := p.stdout.String() + p.stderr.String(); p.code == 0 || !strings.Contains(said, "p.yaml:3:") || !strings.Contains(said, "needs quotes") {
			t.Errorf("%s: exit code %d: %s", command[0], p.code, said)
		}
	}
}
