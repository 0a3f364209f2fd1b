package pooler

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/test/internal/pgbouncer"
	"github.com/postrider/postrider/test/internal/tools"
)

// doctor asks for the line of a name and a level; nil: there is none.
func (p *post) doctor(name, level string, args ...string) (texts, mend []string) {
	p.t.Helper()
	_, stdout, stderr := p.try(append([]string{"doctor", "--json"}, args...)...)
	var d struct {
		Lines []struct {
			Name, Level, Text string
			Mend              []string
		}
	}
	if err := json.Unmarshal([]byte(stdout), &d); err != nil {
		p.t.Fatalf("%v: %s%s", err, stdout, stderr)
	}
	for _, l := range d.Lines {
		if strings.HasPrefix(l.Text, "this check could not run") {
			p.t.Errorf("%s: %s", l.Name, l.Text)
		}
		if l.Name == name && l.Level == level {
			texts, mend = append(texts, l.Text), append(mend, l.Mend...)
		}
	}
	return texts, mend
}

// A pooler is told, and whether there is a way past it; every question has an
// answer through it, also in a session of others with a search_path of its own.
func TestDoctorThroughAPooler(t *testing.T) {
	t.Parallel()
	direct, owner := database(t)
	b := pgbouncer.New(t, direct)
	p := newPost(t, b.URL(), owner, "postrider")
	if texts, mend := p.doctor("pooler", "error", "--source", "wal"); len(texts) != 1 || !strings.Contains(texts[0], "needs a direct connection") || !strings.HasPrefix(mend[1], "direct_database: postgres://") {
		t.Errorf("%q %q", texts, mend)
	}
	before := p.env
	if texts, _ := p.doctor("pooler", "ok", "--direct-database", direct); len(texts) != 1 || !strings.Contains(texts[0], "direct_database bypasses it") {
		t.Errorf("%q", texts)
	}
	p.env = append(slices.Clone(before), "POSTRIDER_DIRECT_DATABASE="+pgtest.Database(t))
	if texts, mend := p.doctor("direct_database", "error"); len(texts) != 1 || !strings.Contains(texts[0], "is another database than --db") || len(mend) != 1 {
		t.Errorf("%q %q", texts, mend)
	}
	p.env, p.db = before, b.URL("default_query_exec_mode=cache_statement")
	if !b.KeepsStatements() {
		if _, mend := p.doctor("pooler", "warning"); !slices.ContainsFunc(mend, func(m string) bool { return strings.Contains(m, "Remove default_query_exec_mode") }) {
			t.Errorf("%q", mend)
		}
	}
	p.db = direct
	if texts, _ := p.doctor("pooler", "ok"); len(texts) != 1 || !strings.Contains(texts[0], "not behind a pooler") {
		t.Errorf("%q", texts)
	}
}

// A clock that is wrong is told.
func TestDoctorWithClocksThatDiffer(t *testing.T) {
	t.Parallel()
	preload, err := tools.Faketime(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for off, want := range map[string]string{"+3600": "ahead of", "-3600": "behind"} {
		server := pgtest.Server(t)
		elsewhen(t, server, preload, off)
		url := server.URL("postgres")
		p := newPost(t, url, connect(t, url), "postrider")
		texts, _ := p.doctor("clock", "warning")
		if len(texts) != 1 || !(strings.Contains(texts[0], "server's clock is 59m5") || strings.Contains(texts[0], "server's clock is 1h")) || !strings.Contains(texts[0], want) {
			t.Errorf("%s: %q", off, texts)
		}
	}
}
