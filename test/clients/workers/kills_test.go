//go:build unix

package workers

import (
	"fmt"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/programs"
)

func TestKillsOnPostgreSQL(t *testing.T) {
	slow(t)
	server := pgtest.Server(t, "synchronous_commit=on", "max_connections=200")
	testKills(t, postgresAt(t, server.URL("postgres")), func() {
		check(t, server.Kill())
		time.Sleep(outage())
		check(t, server.Restart(t.Context()))
	})
}

func TestKillsOnMariaDB(t *testing.T) {
	slow(t)
	server := mysqltest.Server(t, mysqltest.MariaDB)
	testKills(t, mariaDBAt(t, server.Database(t)), func() {
		server.Kill()
		time.Sleep(outage())
		check(t, server.Start(t.Context()))
	})
}

// outage is how long the database stays down. At full size it outlasts the lease.
func outage() time.Duration { return time.Duration(testsize.Pick(1, 20)) * time.Second }

// keys is enough to keep all shards busy.
const keys = 8

// load enqueues the numbers 0, 1, 2, … for each key.
type load struct {
	*database
	perKey int
}

// burst enqueues more messages, and returns while the application is handling them.
func (l *load) burst(a *application) {
	first := l.perKey
	var msgs []outbox.Message
	for ; l.perKey < first+6; l.perKey++ {
		for key := range keys {
			msgs = append(msgs, order(strconv.Itoa(key), strconv.Itoa(l.perKey)))
		}
	}
	l.enqueue(msgs...)
	l.await(1, fmt.Sprintf("SELECT 1 FROM effects WHERE worker = '%s' AND n = %d", a.name, first))
}

// awaitOwner waits until the first child of a parent holds a shard. An owner's name has its process id.
func (d *database) awaitOwner(a *application, parent *programs.Process) {
	var pids []int
	programs.Eventually(d.t, a.name+" starts its child", nil, func() error {
		pids = a.children(strconv.Itoa(parent.ID()))
		return programs.Unless(len(pids) > 0, "it has none")
	})
	d.await(1, fmt.Sprintf("SELECT 1 FROM @cursor WHERE owner LIKE '%%-%d-%%'", pids[0]))
}

func testKills(t *testing.T, d *database, crashDatabase func()) {
	random := testsize.Rand(testsize.Seed(t), "victims")
	apps, l := applications(t, d, `{"concurrency": 4}`), &load{database: d}
	start := func(a *application) *programs.Process {
		parent := a.start()
		d.awaitOwner(a, parent)
		return parent
	}
	workers := map[*application][]*programs.Process{}
	for _, a := range apps {
		workers[a] = []*programs.Process{start(a), start(a)}
	}
	kills := testsize.Pick(2, 20)
	for kill := range kills {
		if kill == kills/2 {
			l.burst(apps[0])
			crashDatabase()
			d.await(1, "SELECT 1") // replaces the test's own broken connection
		}
		for _, a := range apps {
			l.burst(a)
			victim := &workers[a][random.IntN(2)]
			if kill%2 == 0 {
				a.killChild(*victim)
				continue
			}
			(*victim).End(syscall.SIGKILL)
			*victim = start(a)
		}
	}
	total := len(apps) * keys * l.perKey
	d.await(total, "SELECT count(*) FROM @inbox")
	d.await(0, "SELECT count(*) FROM @parked")
	for _, a := range apps {
		for _, parent := range workers[a] {
			parent.Stop()
		}
		a.awaitNoChildren()
	}
	d.awaitEffectsInOrder(total)
}

func (d *database) awaitEffectsInOrder(total int) {
	d.await(total, "SELECT count(*) FROM effects")
	d.await(0, `SELECT count(*) FROM (SELECT n, row_number() OVER (PARTITION BY worker, k ORDER BY position) AS nth FROM effects) AS e WHERE n + 1 <> nth`)
}

// The first two crashes spend no attempt, and the third spends the only one.
func TestPoisonMessageThatKillsTheParentFails(t *testing.T) {
	slow(t)
	d := postgres(t)
	d.enqueue(order("poison", "0"))
	apps := applications(t, d, `{"retry": {"max_attempts": 1, "initial": "10ms"}}`)
	for _, a := range apps {
		for range 3 {
			if code, _, stderr := programs.Run(t, a.env, a.command[0], a.command[1:]...); code != -1 {
				t.Fatalf("%s: exit code %d, want a kill\n%s", a.name, code, stderr)
			}
			a.awaitNoChildren()
		}
		survivor := a.start()
		defer survivor.Stop()
		d.await("poison", "SELECT key FROM @parked WHERE state = 'failed' AND error LIKE '%crashed%' AND route = '"+a.name+"'")
	}
	d.enqueue(order("a", "0"), order("a", "1"))
	d.awaitEffectsInOrder(2 * len(apps))
}
