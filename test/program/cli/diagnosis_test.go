package cli_test

import (
	"context"
	"encoding/json"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/testkit/pgtest"
)

// diagnosis is what doctor --json prints.
type diagnosis struct {
	Database         string
	Errors, Warnings int
	Lines            []remark
}

type remark struct {
	Name, Level, Text string
	Mend              []string
}

// sql returns the steps that are SQL statements.
func (r remark) sql() []string {
	return slices.DeleteFunc(slices.Clone(r.Mend), func(step string) bool { return !adminview.IsSQL(step) })
}

// diagnose runs doctor, which must tell by its exit code whether there are errors.
func diagnose(t *testing.T, db string, args ...string) diagnosis {
	t.Helper()
	return world{}.diagnose(t, db, args...)
}

func (w world) diagnose(t *testing.T, db string, args ...string) (d diagnosis) {
	t.Helper()
	p := w.run(t, append([]string{"doctor", "--json", "--db", db}, args...)...)
	if err := json.Unmarshal([]byte(p.stdout.String()), &d); err != nil {
		t.Fatalf("exit %d: %v: %s%s", p.wait(), err, p.stdout.String(), p.stderr.String())
	}
	code, errors, warnings := 0, 0, 0
	for _, l := range d.Lines {
		switch l.Level {
		case "error":
			code, errors = 1, errors+1
		case "warning":
			warnings++
		case "ok":
			if slices.ContainsFunc(l.Mend, func(step string) bool { return !strings.Contains(step, " optional") }) {
				t.Errorf("nothing is to be mended: %+v", l)
			}
		default:
			t.Errorf("level %q", l.Level)
		}
	}
	if got := p.wait(); got != code || errors != d.Errors || warnings != d.Warnings {
		t.Errorf("exit %d, %d errors, %d warnings: %+v", got, d.Errors, d.Warnings, d.Lines)
	}
	if u, err := url.Parse(db); err == nil && u.User != nil {
		if password, ok := u.User.Password(); ok && strings.Contains(p.stdout.String()+p.stderr.String(), password) {
			t.Error("it shows the password")
		}
	}
	return d
}

// find returns the line of that name, level and text, "" for whatever.
func (d diagnosis) find(name, level, text string) *remark {
	i := slices.IndexFunc(d.Lines, func(r remark) bool {
		return r.Name == name && (level == "" || r.Level == level) && strings.Contains(r.Text, text)
	})
	if i < 0 {
		return nil
	}
	return &d.Lines[i]
}

// want is find of a line that must be there.
func (d diagnosis) want(t *testing.T, name, level, text string) remark {
	t.Helper()
	r := d.find(name, level, text)
	if r == nil {
		for _, l := range d.Lines {
			t.Logf("%+v", l)
		}
		t.Fatalf("no line %s of %s with %q", level, name, text)
	}
	return *r
}

// sound checks that every line is ok, but for those that are named.
func (d diagnosis) sound(t *testing.T, but ...string) {
	t.Helper()
	for _, l := range d.Lines {
		if l.Level != "ok" && !slices.Contains(but, l.Name) {
			t.Errorf("%+v", l)
		}
	}
}

// ward is a server of the test's own with the tables, and a role that has all that
// a relay needs.
type ward struct {
	t         *testing.T
	owner, db string // the URL of a superuser, and of the role
	conn      *pgx.Conn
}

func newWard(t *testing.T, settings ...string) *ward {
	t.Helper()
	w := &ward{t: t, owner: pgtest.Server(t, settings...).URL("postgres")}
	world{}.run(t, "migrate", "up", "--db", w.owner, "--shards", "2").wantExit(0)
	var err error
	if w.conn, err = pgx.Connect(t.Context(), w.owner); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = w.conn.Close(context.WithoutCancel(t.Context())) })
	roles := world{}.run(t, "migrate", "print", "--roles", "--shards", "2")
	roles.wantExit(0)
	w.exec(`CREATE PUBLICATION postrider FOR TABLE postrider.log_0, postrider.log_1 WITH (publish = 'insert')`, roles.stdout.String(), `CREATE ROLE relay LOGIN REPLICATION PASSWORD '`+canary+`'; GRANT postrider_relay, pg_read_all_stats TO relay`)
	u, err := url.Parse(w.owner)
	if err != nil {
		t.Fatal(err)
	}
	u.User = url.UserPassword("relay", canary)
	w.db = u.String()
	return w
}

func (w *ward) exec(statements ...string) {
	w.t.Helper()
	for _, s := range statements {
		if _, err := w.conn.Exec(w.t.Context(), s, pgx.QueryExecModeSimpleProtocol); err != nil {
			w.t.Fatalf("%s: %v", s, err)
		}
	}
}

// mend runs the statements that a line tells.
func (w *ward) mend(r remark) {
	w.t.Helper()
	if len(r.sql()) == 0 {
		w.t.Errorf("nothing mends %+v", r)
	}
	for _, m := range r.sql() {
		for statement := range strings.SplitSeq(m, "; ") { // which must not share a transaction
			w.exec(statement)
		}
	}
}

// falls checks that a fault makes the line, that what the line tells mends it, and
// that no line minds but that one and those that are named in others.
func (w *ward) falls(fault, others, name, level, text string, args ...string) {
	w.t.Helper()
	w.exec(fault)
	got := diagnose(w.t, w.db, args...)
	w.mend(got.want(w.t, name, level, text))
	got.sound(w.t, append(strings.Fields(others), name, "relays")...)
	after := diagnose(w.t, w.db, args...)
	if r := after.find(name, level, text); r != nil {
		w.t.Errorf("%s: it is still so: %+v", fault, r)
	}
}

// until waits until it is so.
func until(t *testing.T, what string, so func() bool) {
	t.Helper()
	for end := time.Now().Add(patience); !so(); time.Sleep(100 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("in vain: %s", what)
		}
	}
}

// open begins a transaction in a session of its own.
func (w *ward) open(database, application string, statements ...string) pgx.Tx {
	w.t.Helper()
	config, err := pgx.ParseConfig(w.owner)
	if err != nil {
		w.t.Fatal(err)
	}
	config.Database, config.RuntimeParams["application_name"] = database, application
	conn, err := pgx.ConnectConfig(w.t.Context(), config)
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { _ = conn.PgConn().Conn().Close() }) // somebody may have ended it
	tx, err := conn.Begin(w.t.Context())
	if err != nil {
		w.t.Fatal(err)
	}
	for _, s := range statements {
		if _, err := tx.Exec(w.t.Context(), s); err != nil {
			w.t.Fatal(err)
		}
	}
	return tx
}
