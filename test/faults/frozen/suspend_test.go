package frozen

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/programs"
)

// suspendAt starts a program, and stops it with SIGSTOP before the server has answered a statement.
// It returns once the program's transaction has locked a row.
func (r *rig) suspendAt(db, text string, start func(db string) *programs.Process) *programs.Process {
	pid := make(chan int, 1)
	stopped := false
	proxy := newProxy(r.T, with(r, db, "application_name", "frozen"), func(st statement) verdict {
		if !stopped && strings.Contains(st.text, text) {
			stopped = true
			id := <-pid
			_ = syscall.Kill(id, syscall.SIGSTOP)
			_, _ = syscall.Wait4(id, nil, syscall.WUNTRACED, nil)
		}
		return pass
	})
	p := start(proxy.url)
	pid <- p.ID()
	r.await(`EXISTS (` + frozenLocks + ` AND locktype = 'transactionid')`)
	return p
}

func TestCtrlZOnReplay(t *testing.T) {
	t.Parallel()
	r := newRig(t, newServer(t))
	r.busy()
	replay := r.suspendAt(r.as("operator"), "FOR NO KEY UPDATE", func(db string) *programs.Process { return r.command(db, "replay --route main --yes") })
	r.withinTwoLeases(noLease, r.flows)

	replay.Signal(syscall.SIGCONT)
	code, said := replay.Code(), replay.Output.String()
	if code != 1 || !strings.Contains(said, "the database rolled the open transaction back") || !strings.Contains(said, "Run the command again") {
		t.Errorf("after it was resumed: exit code %d\n%s", code, said)
	}
	if r.holds(`EXISTS (SELECT FROM postrider.audit)`) {
		t.Error("the audit has an entry")
	}
	r.run("replay --route main --yes")
}

func TestRelayIsSuspendedWhileItTakesALease(t *testing.T) {
	t.Parallel()
	r := newRig(t, newServer(t))
	r.busy().Stop()
	first := r.suspendAt(r.as("operator"), "ON CONFLICT (route, shard) DO UPDATE", func(db string) *programs.Process { return r.relay(db, "--source", "poll") })
	second := r.relay(r.url, "--source", "poll")
	r.withinTwoLeases(noLease, r.flows)

	first.Signal(syscall.SIGCONT)
	second.Stop()
	r.flows()
}

// No relay ends the session of a person. A viewer learns who it is, and how to end it.
func TestStatusNamesTheSessionThatBlocks(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ lock, what string }{
		"cursor": {`SELECT FROM postrider.cursor FOR UPDATE`, "shard 0"},
		"table":  {`LOCK TABLE postrider.cursor IN SHARE MODE`, "the table cursor"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, newServer(t))
			r.run("migrate up --shards 1")
			r.exec(must(pgstore.RolesScript(pgstore.Options{Shards: 1}, pgstore.Roles{Viewer: "viewer"}))(t))
			r.busy()
			person := must(pgx.Connect(t.Context(), with(t, r.url, "application_name", "psql")))(t)
			defer person.Close(t.Context())
			who := fmt.Sprintf(`The lock is held by pid %d, application "psql" of postgres`, person.PgConn().PID())
			blocks := "a database session blocks " + c.what
			lock := func() (mend string) {
				must(person.Exec(t.Context(), "BEGIN; "+c.lock))(t)
				_, stdout, stderr := programs.Run(t, r.env, programs.Postrider, "status", "--db", r.as("viewer"))
				if mend = regexp.MustCompile(`SELECT pg_terminate_backend.*`).FindString(stdout); mend == "" || !strings.Contains(stdout, blocks) || !strings.Contains(stdout, who+", since 20") {
					t.Fatalf("status says:\n%s%s", stdout, stderr)
				}
				return mend
			}
			outdated := lock()
			must(person.Exec(t.Context(), "COMMIT"))(t)
			mend := lock()
			r.exec(outdated)

			programs.Eventually(t, "status blames only the session", nil, func() error {
				_, stdout, _ := programs.Run(t, r.env, programs.Postrider, "status", "--json", "--db", r.url)
				var s struct{ Problems []admin.Finding }
				must(0, json.Unmarshal([]byte(stdout), &s))(t)
				return programs.Unless(strings.Contains(stdout, `"troubles"`) && len(s.Problems) > 0 && s.Problems[0].Bad && strings.HasPrefix(s.Problems[0].Text, blocks+". "+who+", idle in transaction") && !strings.Contains(stdout, `"kind": "stopped"`), "%s", stdout)
			})
			if code, stdout, _ := programs.Run(t, r.env, programs.Postrider, "doctor", "--db", r.as("viewer")); code != 1 || !strings.Contains(stdout, who) || !strings.Contains(stdout, mend) {
				t.Errorf("doctor: exit code %d\n%s", code, stdout)
			}
			must(person.Exec(t.Context(), "SELECT"))(t)
			r.exec(mend)
			r.flows()
		})
	}
}

// A page that nobody reads keeps its table locked, and no migration could begin.
func TestRelayFreezesWhileItReadsAPage(t *testing.T) {
	t.Parallel()
	r := newRig(t, newServer(t))
	if !r.holds(`version() ~ 'linux'`) {
		t.Skip("only Linux has tcp_user_timeout")
	}
	r.run("migrate up --shards 1")
	r.exec(`SELECT postrider.enqueue('t', convert_to(repeat('x', 15 << 20), 'UTF8'))`)
	proxy := newProxy(t, with(t, r.url, "application_name", "frozen"), func(st statement) verdict {
		if strings.Contains(st.text, "payload") && strings.Contains(st.text, "pg_current_snapshot") {
			return freezeAfter
		}
		return pass
	})
	r.relay(proxy.url, "--source", "poll")
	r.await(`EXISTS (` + frozenLocks + ` AND wait_event = 'ClientWrite')`)
	r.await(`NOT EXISTS (` + frozenLocks + ` AND relation = 'postrider.log_0'::regclass)`)
}

// The slot would keep other relays from streaming, and the server's log from being deleted.
func TestRelayFreezesBeforeItStreams(t *testing.T) {
	t.Parallel()
	r := newRig(t, newServer(t))
	r.run("migrate up --shards 1")
	proxy := newProxy(t, r.url, func(st statement) verdict {
		if strings.HasPrefix(st.text, "CREATE_REPLICATION_SLOT") {
			return freezeAfter
		}
		return pass
	})
	r.relay(proxy.url, "--source", "wal").End(0)
	r.await(`EXISTS (SELECT FROM pg_replication_slots)`)
	r.await(`NOT EXISTS (SELECT FROM pg_replication_slots) AND NOT EXISTS (SELECT FROM pg_locks WHERE locktype = 'advisory')`)
}
