package adopt_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/test/internal/programs"
)

// block returns the first example in this language after a heading of docs/guide/adopt.md.
func block(t testing.TB, heading, language string) string {
	t.Helper()
	found := regexp.MustCompile("(?s)# " + heading + "\n.*?```" + language + "\n(.*?)```").FindSubmatch(must(os.ReadFile("../../../docs/guide/adopt.md"))(t))
	if found == nil {
		t.Fatalf("there is no example under %q", heading)
	}
	return string(found[1])
}

// manual runs the commands of an example, one by one. The test fails if any are left.
type manual struct {
	*rig
	commands []string
}

// manual replaces texts in the commands, as strings.NewReplacer does.
func (r *rig) manual(heading string, replace ...string) *manual {
	script := strings.NewReplacer(replace...).Replace(block(r, heading, "sh"))
	m := &manual{r, regexp.MustCompile(`(?m)^postrider .*(\n .*)*`).FindAllString(script, -1)}
	r.Cleanup(func() {
		if len(m.commands) > 0 && !r.Failed() {
			r.Errorf("these commands were not run: %q", m.commands)
		}
	})
	return m
}

func (m *manual) shell() []string {
	return []string{"-c", `exec "$0"/` + m.commands[0], filepath.Dir(programs.Path(programs.Postrider))}
}

// try runs the next command, which stays the next one if it fails.
func (m *manual) try() (out string, err error) {
	code, stdout, stderr := programs.Run(m, m.env, "/bin/sh", m.shell()...)
	if err = programs.Unless(code == 0, "%s: %s", m.commands[0], stderr); err == nil {
		m.commands = m.commands[1:]
	}
	return stdout, err
}

func (m *manual) next() string {
	m.Helper()
	return must(m.try())(m)
}

func (m *manual) notYet(why string) {
	m.Helper()
	if _, err := m.try(); err == nil || !strings.Contains(err.Error(), why) {
		m.Fatalf("want an error with %q: %v", why, err)
	}
}

// start leaves the next command running.
func (m *manual) start() *programs.Process {
	p := programs.Start(m, m.env, "/bin/sh", m.shell()...)
	m.commands = m.commands[1:]
	return p
}

func TestFromNothing(t *testing.T) {
	t.Parallel()
	m := rigOn(t, pgtest.Database(t), "").manual("From nothing")
	m.next()
	m.exec(`SELECT postrider.enqueue_text('orders', 'first')`)
	m.start().Said(`"payload_text":"first"`)
}

// The rows of one transaction have the same time, and keep their order.
func TestFromADeadRelay(t *testing.T) {
	t.Parallel()
	m := rigOn(t, pgtest.Database(t), tutorialTables(t)).manual("If the old relay is dead")
	m.exec(`INSERT INTO outbox (payload) SELECT jsonb_build_object('customer_id', 'c', 'n', n) FROM generate_series(1, 50) AS n`)
	m.next()
	m.next()
	m.relay().gets(m.query(`SELECT payload FROM outbox ORDER BY payload -> 'n'`))
}

// The script also works on another database, with another number of shards.
func TestWithAMigrationTool(t *testing.T) {
	t.Parallel()
	m := newRig(t, tutorialTables(t)).manual("With a migration tool")
	script := m.next()
	m.await(leftovers, "")
	r := rigOn(t, pgtest.Database(t), tutorialTables(t))
	r.run(0, "", "migrate", "up")
	r.exec("BEGIN;" + script + "ROLLBACK; BEGIN;" + script + "COMMIT")
	r.exec(`INSERT INTO outbox (payload) VALUES ('1')`)
	r.adopt("--switch")
	got := r.relay().all()
	if len(got) != 1 || got[0].ID.String() != r.query(`SELECT id FROM outbox`) {
		t.Errorf("want one message with the id of the row: %+v", got)
	}
}
