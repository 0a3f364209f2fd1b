package mysqlfailover

import (
	"database/sql"
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/mysqlstore"
	"github.com/postrider/postrider/test/internal/dbgate"
	"github.com/postrider/postrider/test/internal/longcalls"
	"github.com/postrider/postrider/test/internal/programs"
)

// enqueue commits the messages of package longcalls that have these names.
func (d database) enqueue(names ...string) {
	d.t.Helper()
	must(d.t, sqltx.InTx(d.t.Context(), d.db, func(tx *sql.Tx) error {
		return outbox.NewWriter(mysqlstore.SQL{}).Enqueue(d.t.Context(), tx, longcalls.Messages(names...)...)
	}))
}

// operate runs a command, whose output it returns.
func (d database) operate(command string) string {
	d.t.Helper()
	code, out, log := programs.Run(d.t, programs.Environment(d.t), programs.Postrider, append(strings.Fields(command), "--db", mysqltest.URL(d.login))...)
	if code != 0 {
		d.t.Fatalf("%s: exit code %d\n%s%s", command, code, out, log)
	}
	return out
}

// discard revokes the lease. A new message makes the relay notice that.
func (d database) discard(name string) {
	d.t.Helper()
	longcalls.Discard(d.t, programs.Postrider, mysqltest.URL(d.login), name, func() { d.enqueue("after-" + name) })
}

// callScene is a relay process behind a proxy, with one shard and a webhook that holds its calls.
type callScene struct {
	*testing.T
	replication
	old, next database
	gate      *dbgate.Gate
	hook      *longcalls.Webhook
	relay     *programs.Process
}

func (s *callScene) startCalls(on database, keys ...string) {
	for _, key := range keys {
		s.hook.Hold(key + ".1")
		on.enqueue(key+".1", key+".2")
		s.hook.AwaitStart(key + ".1")
	}
}

// loseThePrimary leaves the relay without a database.
func (s *callScene) loseThePrimary() {
	nobody, err := net.Listen("tcp", "127.0.0.1:0")
	must(s, err)
	s.Cleanup(func() { _ = nobody.Close() })
	go func() {
		for conn, err := nobody.Accept(); err == nil; conn, err = nobody.Accept() {
			_ = conn.Close()
		}
	}()
	s.gate.LeadTo(s, "mysql://"+nobody.Addr().String())
	s.gate.Cut()
}

// finish waits until nothing is left to send, and stops the relay.
func (s *callScene) finish(failed, discarded int) {
	count := func(states string) int {
		return strings.Count(s.next.operate("list --json --state "+states), `"topic"`)
	}
	await(s.T, "all is sent", func() bool { return count("pending,retrying,blocked") == 0 })
	s.relay.Stop()
	if got, want := fmt.Sprint(count("failed"), count("discarded")), fmt.Sprint(failed, discarded); got != want {
		s.Errorf("failed and discarded messages: %s, want %s", got, want)
	}
}

// The relay still holds the shard when the server changes. Its lease outlasts that on a busy machine, too.
func TestFailoverDuringLongCalls(t *testing.T) {
	t.Parallel()
	mysqltest.One(t, func(t *testing.T, f mysqltest.Flavor) {
		primary, replica := newServer(t, f), newServer(t, f)
		run := func(name string, test func(*callScene)) {
			t.Run(name, func(t *testing.T) {
				s := &callScene{T: t, replication: replicate(t, f, primary, replica), hook: longcalls.New(t)}
				s.old = migrated(t, primary.Database(t), 1)
				s.catchUp()
				login := s.replica.login.Clone()
				login.DBName = s.old.login.DBName
				s.next, s.gate = connect(t, login), dbgate.New(t, mysqltest.URL(s.old.login))
				s.relay = programs.Start(t, programs.Environment(t), programs.Postrider, "relay", "--http", "off", "--lease", "1m", s.hook.Route("default"), "--db", s.gate.URL)
				test(s)
			})
		}
		run("the replica has everything", failOverWithEverything)
		run("the replica lacks the messages", failOverWithoutMessages)
	})
}

// The call of left has a lease on its row since a discard. The others run under the shard's lease.
func failOverWithEverything(s *callScene) {
	s.startCalls(s.old, "left")
	s.old.enqueue("left.3")
	s.old.discard("left.3")
	await(s.T, "the call is left behind", func() bool {
		return s.old.number(`SELECT count(*) FROM postrider_parked WHERE error LIKE '%continued in relay%'`) == 1
	})
	s.startCalls(s.old, "held", "ends", "fails")

	s.loseThePrimary()
	s.hook.Accept("ends.1")
	s.hook.Refuse("fails.1")
	s.catchUp()
	s.promote()
	s.gate.LeadTo(s, mysqltest.URL(s.next.login))
	s.hook.AwaitStart("ends.2", "fails.2")

	s.startCalls(s.next, "later")
	s.next.discard("later.2")
	s.hook.Accept("left.1", "held.1", "later.1")
	s.finish(1, 2)
	s.hook.Expect("left.1 left.2", "held.1 held.2", "ends.1 ends.2", "fails.1 fails.2", "later.1")
}

// New messages get the numbers of the lost ones, and must not get their results.
func failOverWithoutMessages(s *callScene) {
	s.startCalls(s.old, "kept")
	s.catchUp()
	s.lag()
	s.startCalls(s.old, "lost", "lost-ends", "lost-fails")

	s.loseThePrimary()
	s.hook.Accept("lost-ends.1")
	s.hook.Refuse("lost-fails.1")
	s.promote()
	s.next.enqueue("new.1", "new.2", "new.3", "new.4", "new.5", "new.6")
	s.next.operate("status") // it numbers the messages
	s.gate.LeadTo(s, mysqltest.URL(s.next.login))
	s.hook.AwaitStart("new.6")

	s.startCalls(s.next, "later")
	s.next.discard("later.2")
	s.hook.Accept("kept.1", "lost.1", "later.1")
	s.finish(0, 1)
	s.hook.Expect("new.1 new.2 new.3 new.4 new.5 new.6", "kept.1 kept.2", "later.1")
	s.hook.ExpectNone("lost.2")
}
