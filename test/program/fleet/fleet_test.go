package fleet

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/programs"
)

// Three relays serve 100 databases. Ten are away, ten are active, and one relay is killed. Only the
// full size has these numbers, and only it measures times.
func TestManyDatabases(t *testing.T) {
	if !testsize.Full() {
		t.Parallel()
	}
	databases, some, lease := testsize.Pick(8, 100), testsize.Pick(2, 10), time.Duration(testsize.Pick(4, 15))*time.Second
	r := newRig(t, databases, lease)
	active, away, idle := r.names[1:1+some], r.names[1+some:1+2*some], r.names[1+2*some:]
	present := slices.Concat(r.names[:1+some], idle)
	relays := []relay{r.relay(), r.relay(), r.relay()}
	r.served(1, r.names, relays...)
	for _, name := range away {
		r.setAway(name, true)
	}
	finish := r.load(20, active...)
	withinBudget := func() (err error) {
		open := r.lastStatements()
		atMost := func(name string, budget int) error {
			// Each database may have one more connection, which checks for a failover.
			if len(open[name]) == budget+1 && slices.ContainsFunc(open[name], failoverCheck.MatchString) {
				return nil
			}
			return programs.Unless(len(open[name]) > 0 && len(open[name]) <= budget, "%s may have 1 to %d connections, and has %.80q", name, budget, open[name])
		}
		for _, name := range idle {
			err = errors.Join(err, atMost(name, 1))
		}
		for _, name := range active {
			err = errors.Join(err, atMost(name, config.DefaultFleetConnections))
		}
		return errors.Join(err, atMost(r.names[0], 1+len(relays)))
	}
	steady := func(when string) {
		programs.Eventually(t, "the connections are within the budget", nil, withinBudget)
		if !testsize.Full() {
			return
		}
		r.counter.Report()
		for range 30 {
			time.Sleep(time.Second) // the measurement lasts this long
			must(t, withinBudget())
		}
		got := r.counter.Report()
		t.Logf("%s: p50 %v, p99 %v of %d messages", when, got.P50, got.P99, got.Samples)
	}
	r.flows("at first", active...)
	steady("three relays")

	relays[0].Kill()
	killed := time.Now()
	relays = relays[1:]
	r.taken(present, relays...)
	taken := time.Since(killed)
	r.served(1, present, relays...)
	t.Logf("after the kill, each database had a relay within %v, and shards within %v", taken, time.Since(killed))
	r.flows("after the kill", active...)
	r.caughtUp(active)
	steady("two relays")

	for _, name := range away {
		r.setAway(name, false)
	}
	r.flows("at last", r.names...)
	finish()
	if got := r.counter.Report(); got.Disorder+got.Wrong > 0 {
		t.Errorf("the consumer has seen %+v", got)
	}
	if testsize.Full() { // after a minute without messages
		active, idle = nil, r.names[1:]
		programs.Eventually(t, "all databases are idle", nil, withinBudget)
	}
}

// failoverCheck matches the last statement of a connection that checks for a failover: none yet,
// the budget's census, or the check itself.
var failoverCheck = regexp.MustCompile(`^$|pg_stat_get_activity|^SELECT pg_postmaster_start_time\(\) WHERE`)

// lastStatements returns the last statement of each connection of the relays, by database.
func (r *rig) lastStatements() map[string][]string {
	rows, _ := r.admin.Query(r.t.Context(), `SELECT datname, query FROM pg_stat_activity WHERE application_name = 'postrider'`)
	all, name, statement := map[string][]string{}, "", ""
	_, err := pgx.ForEachRow(rows, []any{&name, &statement}, func() error { all[name] = append(all[name], statement); return nil })
	must(r.t, err)
	return all
}

// taken waits until some relay has started on each of the databases.
func (r *rig) taken(names []string, relays ...relay) {
	r.t.Helper()
	programs.Eventually(r.t, "each database is taken", nil, func() (err error) {
		metrics := ""
		for _, one := range relays {
			metrics += one.get("/metrics")
		}
		for _, name := range names {
			err = errors.Join(err, programs.Unless(strings.Contains(metrics, `postrider_database_started{database="`+name+`"} 1`), "%s is not", name))
		}
		return err
	})
}

// caughtUp waits until no old message waits in the databases.
func (r *rig) caughtUp(names []string) {
	for _, name := range names {
		programs.Eventually(r.t, name+" has caught up", nil, func() error {
			code, out, _ := programs.Run(r.t, programs.Environment(r.t), programs.Postrider, "status", "--config", r.settings, "--db", name, "--check", "--max-age", "2s")
			return programs.Unless(code == 0, "%s", out)
		})
	}
}

func TestDatabasesChangeWithoutARestart(t *testing.T) {
	t.Parallel()
	r := newRig(t, 2, 10*time.Second)
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer silent.Close()
	r.write("silent", "postgres://user:hunter2@"+silent.Addr().String()+"/db?connect_timeout=600")
	relay := r.relay()
	r.flows("beside a silent server", r.names...)
	must(t, os.Remove(filepath.Join(r.folder, "silent")))

	r.create("new")
	r.write("broken", "postgres://user:hunter2/x@host")
	relay.shows(t, "/readyz", "database new: the outbox tables are missing")
	relay.shows(t, "/metrics", `postrider_database_started{database="broken"} 0`)
	relay.shows(t, "/readyz", "ready\ndatabase broken: its file")
	if said := r.command(1, "migrate", "up"); !strings.Contains(said, "1 of 4 databases are not migrated: broken") {
		t.Errorf("migrate up says:\n%s", said)
	}
	r.flows("in a new database", "new")

	r.write("new", "")
	relay.Said("/new: ")
	r.setAway("new", true) // the relay must connect again
	r.setAway("new", false)
	r.flows("with a broken file", "new")
	must(t, os.Rename(r.settings, r.settings+".moved"))
	relay.Said("keeps the previous list")
	r.flows("with broken settings", "new")
	must(t, os.Rename(r.settings+".moved", r.settings))

	must(t, os.Remove(filepath.Join(r.folder, "new")))
	programs.Eventually(t, "the removed database is left alone", nil, func() error {
		return programs.Unless(r.connections()["new"] == 0 && !strings.Contains(relay.get("/metrics"), `"new"`), "it has connections or metrics")
	})
	relay.Stop()
	if strings.Contains(relay.Output.String(), "hunter2") {
		t.Error("the log has a secret")
	}
}

func TestHomeAway(t *testing.T) {
	t.Parallel()
	r := newRig(t, 3, 4*time.Second)
	relays := []relay{r.relay("--relays-per-database=2"), r.relay("--relays-per-database=2"), r.relay("--relays-per-database=2")}
	r.served(2, r.names, relays...)
	r.setAway(r.names[0], true)
	relays[0].shows(t, "/metrics", "postrider_fleet_home_up 0")
	relays[0].shows(t, "/readyz", "the home database has been unreachable since")
	r.flows("while home is away", r.names[1:]...)
	r.setAway(r.names[0], false)
	r.flows("when home is back", r.names...)
	relays[0].shows(t, "/metrics", "postrider_fleet_home_up 1")
}

func TestOneDatabaseHasNoLabel(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, 10*time.Second)
	one := r.relay("--db", r.names[0])
	one.shows(t, "/metrics", `postrider_shards_held{route="all"} 4`)
	one.Said("no dashboard, because it needs a login")
	if metrics := one.get("/metrics"); strings.Contains(metrics, "database=") {
		t.Errorf("the metrics have the label database:\n%s", metrics)
	}
}
