package cli_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/postrider/postrider/test/internal/programs"
)

// Messages that the relay may not see would wait without a word.
func TestReadyzNamesHiddenMessages(t *testing.T) {
	t.Parallel()
	w := newWard(t)
	s := newShop(t, w.owner)
	s.db = w.db
	token := filepath.Join(t.TempDir(), "token.txt")
	if err := os.WriteFile(token, []byte(programs.Token), 0o600); err != nil {
		t.Fatal(err)
	}
	p, monitor := s.relay("--dashboard-token-file", token)
	await(t, monitor+"/readyz", 200, "ready\n")
	// A relay is ready with its first shard, and a list leaves out a shard that the route has never read.
	programs.Eventually(t, "the route reads both shards", nil, func() error {
		var cursors int
		if err := w.conn.QueryRow(t.Context(), `SELECT count(*) FROM postrider.cursor`).Scan(&cursors); err != nil {
			return err
		}
		return programs.Unless(cursors == 2, "it reads %d", cursors)
	})
	w.exec(`ALTER TABLE postrider.log_1 ENABLE ROW LEVEL SECURITY`)
	await(t, monitor+"/readyz", 503, "row level security")
	await(t, monitor+"/dashboard/api/v1/messages", 503, "What to do: switch row level security off")
	w.exec(`ALTER TABLE postrider.log_1 DISABLE ROW LEVEL SECURITY`)
	await(t, monitor+"/readyz", 200, "ready\n")
	p.signal(syscall.SIGTERM)
	p.wantExit(0)
}

// Row level security applies to the role of whoever is on call, too. The commands then cannot read
// the outbox. They still name the cause, and all SQL that mends it.
func TestStatusPrintsTheSQLAgainstRowLevelSecurity(t *testing.T) {
	t.Parallel()
	w := newWard(t)
	statement := regexp.MustCompile(`ALTER TABLE \S+ DISABLE ROW LEVEL SECURITY`)
	for _, c := range []struct{ db, command string }{{w.db, "status --check"}, {w.db, "list"}, {w.owner, "status --check"}} {
		for _, table := range []string{"log_1", "meta", "parked"} {
			w.exec(`ALTER TABLE postrider.` + table + ` ENABLE ROW LEVEL SECURITY`)
		}
		args := append(strings.Fields(c.command), "--db", c.db)
		p := world{}.run(t, args...)
		p.wantExit(1)
		said := p.stdout.String() + p.stderr.String()
		mend := statement.FindAllString(said, -1)
		if len(mend) != 3 || !strings.Contains(said, "row level security hides rows") || !strings.Contains(said, `"relay" BYPASSRLS`) {
			t.Fatalf("%s says:\n%s", c.command, said)
		}
		w.exec(mend...)
		world{}.run(t, args...).wantExit(0)
	}
}

// Another role would not help, so the dashboard does not advise one.
func TestDashboardThatCannotStartNamesRowLevelSecurity(t *testing.T) {
	t.Parallel()
	w := newWard(t)
	w.exec(`ALTER TABLE postrider.meta ENABLE ROW LEVEL SECURITY`)
	withToken.run(t, "dashboard", "--db", w.db, "--http", "127.0.0.1:0").wantExit(1, "switch row level security off", "postrider status")
}

// Outside a relay, the doctor's page leaves out the rights that only a relay needs. Row level
// security hinders the dashboard too.
func TestDashboardsDoctorNamesRowLevelSecurity(t *testing.T) {
	t.Parallel()
	w := newWard(t)
	w.exec(`ALTER TABLE postrider.parked ENABLE ROW LEVEL SECURITY`)
	p := withToken.start(t, "dashboard", "--db", w.db, "--http", "127.0.0.1:0")
	p.awaitLog("the dashboard is ready")
	url := regexp.MustCompile(`url=(\S+)`).FindStringSubmatch(p.stderr.String())[1]
	await(t, url+"doctor", 200, "DISABLE ROW LEVEL SECURITY")
}

// A monitor must not be content with what it cannot read.
func TestStatusCheckFailsWithoutAFigure(t *testing.T) {
	t.Parallel()
	w := newWard(t)
	s := newShop(t, w.owner)
	s.db = w.db
	p, monitor := s.relay()
	await(t, monitor+"/readyz", 200, "ready\n")
	check := func() (int, string) {
		c := s.world().run(t, "status", "--check", "--db", w.db)
		return c.wait(), c.stdout.String() + c.stderr.String()
	}
	if code, said := check(); code != 0 {
		t.Errorf("while all is well: exit %d: %s", code, said)
	}
	for _, table := range []string{"cursor", "parked", "log_0", "member", "route", "retention", "meta"} {
		grants := "SELECT ON postrider." + table
		w.exec("REVOKE " + grants + " FROM postrider_relay, postrider_operator")
		if code, said := check(); code == 0 || strings.Contains(said, "No problems") {
			t.Errorf("without SELECT on %s: exit %d: %s", table, code, said)
		}
		w.exec("GRANT " + grants + " TO postrider_relay, postrider_operator")
	}
	p.signal(syscall.SIGTERM)
	p.wait()
}
