package doctor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/outbox"
)

// destinationFunc is a publisher that only answers the doctor.
type destinationFunc func(ctx context.Context) (outbox.Checked, error)

func (f destinationFunc) Check(ctx context.Context) (outbox.Checked, error) { return f(ctx) }

func (destinationFunc) Publish(context.Context, []outbox.Message) []outbox.Result {
	panic("the doctor publishes")
}

// patient has n routes whose destinations answer with check.
func patient(n int, check destinationFunc) Patient {
	c := &config.Config{Database: config.Database{Kind: config.Postgres}, Schema: "postrider", Lease: 15 * time.Second}
	for i := range n {
		c.Routes = append(c.Routes, config.Route{Name: fmt.Sprint("r", i), PublishTimeout: 5 * time.Second})
	}
	return Patient{
		Config: c,
		Open:   func(context.Context, *config.Route) (outbox.Publisher, error) { return check, nil },
		Close:  func() error { return nil },
	}
}

// Destinations that do not answer delay the report by some seconds, however many there are.
func TestDestinationsAreAskedAtTheSameTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := patient(100, func(ctx context.Context) (outbox.Checked, error) {
			<-ctx.Done()
			return outbox.Checked{}, ctx.Err()
		})
		p.Close = func() error { time.Sleep(time.Minute); return nil }
		begun := time.Now()
		answers := askDestinations(t.Context(), p)
		if took := time.Since(begun); took > askTimeout+hangUpTimeout {
			t.Errorf("it took %v", took)
		}
		for i, d := range answers {
			if !errors.Is(d.answer.err, context.DeadlineExceeded) {
				t.Errorf("route %d: %+v", i, d)
			}
		}
		time.Sleep(time.Minute) // Close ends
	})
}

// While the database cannot be reached, the report has the reason, the settings and the
// destinations.
func TestExamineWithoutADatabase(t *testing.T) {
	p := patient(2, func(context.Context) (outbox.Checked, error) { return outbox.Checked{}, nil })
	p.Unreachable = errors.New("connection refused")
	r := Examine(t.Context(), p)
	var names []string
	for _, f := range r.Results {
		names = append(names, f.Name+" "+f.Level)
	}
	if want := []string{"database error", "lease ok", "destination ok", "destination ok"}; !slices.Equal(names, want) || r.Errors != 1 || r.Warnings != 0 {
		t.Errorf("%+v", r)
	}
	if text, err := json.Marshal(r); err != nil || strings.Contains(string(text), "null") {
		t.Errorf("%s, %v", text, err)
	}
}

// SQL can be pasted, and an empty line is no advice.
func TestAdviceOfTheReport(t *testing.T) {
	var r Report
	r.add("x", warning("", phrase.Say(""), phrase.SQL("VACUUM a"), phrase.SQL("DROP TABLE a", "if no program needs it"), phrase.Say("use another server"))[0])
	if want := []string{"VACUUM a;", "DROP TABLE a;    -- if no program needs it", "use another server"}; !slices.Equal(r.Results[0].Mend, want) {
		t.Errorf("%q", r.Results[0].Mend)
	}
}

func TestChecks(t *testing.T) {
	broken := errors.New("it is broken")
	server := func(change func(*postgres.ServerFacts)) *facts {
		f := &facts{Patient: patient(0, nil)}
		f.server.is = postgres.ServerFacts{Version: "15.1", Number: 150001, Database: "shop", MaxSlots: 10, MaxSenders: 10, SynchronousCommit: "on"}
		f.publication.is.Exists = true // so relays should stream
		change(&f.server.is)
		return f
	}
	pooled := func(p Postgres, direct answer[bool], source string) *facts {
		f := &facts{Patient: patient(0, nil), direct: direct}
		p.Isolation = "read committed"
		f.Postgres, f.Config.Source = &p, source
		return f
	}
	for name, c := range map[string]struct {
		check func(*facts) []Result
		facts *facts
		level string
		text  string
	}{
		"a server that is too old":         {checkServer, server(func(s *postgres.ServerFacts) { s.Number = 130014 }), levelError, "too old"},
		"the oldest server":                {checkServer, server(func(s *postgres.ServerFacts) { s.Number = 140000 }), levelOK, "a writable primary"},
		"a server that does not answer":    {checkServer, &facts{server: answer[postgres.ServerFacts]{err: broken}}, levelWarning, "could not run: it is broken"},
		"commits that are safe":            {checkCommits, server(func(*postgres.ServerFacts) {}), levelOK, "on disk"},
		"a clock within its uncertainty":   {checkClock, &facts{clock: answer[clock]{is: clock{-3 * time.Second, 2500 * time.Millisecond}}}, levelOK, "is 3s behind this"},
		"a clock beyond its uncertainty":   {checkClock, &facts{clock: answer[clock]{is: clock{4 * time.Second, time.Second}}}, levelWarning, "is 4s ahead of this"},
		"no pooler":                        {checkPooler, pooled(Postgres{}, answer[bool]{}, "auto"), levelOK, "not behind a pooler"},
		"a pooler":                         {checkPooler, pooled(Postgres{Pooled: true}, answer[bool]{}, "auto"), levelOK, "fine for polling"},
		"a pooler, and only streaming":     {checkPooler, pooled(Postgres{Pooled: true}, answer[bool]{}, "wal"), levelError, "needs a direct connection"},
		"a pooler, and only polling":       {checkPooler, pooled(Postgres{Pooled: true}, answer[bool]{}, "poll"), levelOK, "fine for polling"},
		"a pooler, and a way past it":      {checkPooler, pooled(Postgres{Pooled: true}, answer[bool]{is: true}, "wal"), levelOK, "bypasses it"},
		"a slot for every connection":      {checkCapacity, server(func(s *postgres.ServerFacts) { s.Senders = 9 }), levelOK, "9 of 10 replication connections"},
		"no connection left for a stream":  {checkCapacity, server(func(s *postgres.ServerFacts) { s.Senders = 10 }), levelWarning, "no connection is free"},
		"a file that is too large to read": {checkIntegrity, &facts{Patient: patient(0, nil), damage: answer[[]string]{err: errCheckTookLong}}, levelOK, "no corruption found in the part"},
	} {
		found := c.check(c.facts)
		if len(found) != 1 || found[0].Level != c.level || !strings.Contains(found[0].Text, c.text) {
			t.Errorf("%s: %+v", name, found)
		}
	}
}

// If a statement had to wait for a lock, the report says how to find out who has it.
func TestQuestionThatWaitsForALock(t *testing.T) {
	found := cannotTell(fmt.Errorf("look: %w", &pgconn.PgError{Code: "57014"}), phrase.Say("another advice"))
	if len(found[0].Mend) != 2 || !strings.Contains(found[0].Mend[1], "pg_blocking_pids") {
		t.Errorf("%+v", found)
	}
}

// If no question has an answer, no check says that all is well.
func TestNoAnswerIsNoGoodNews(t *testing.T) {
	f := &facts{Patient: patient(0, nil), has: pgServer | database | tables | sqliteFile | relays}
	for _, err := range []*error{
		&f.server.err, &f.role.err, &f.clock.err, &f.rights.err, &f.namesake.err, &f.tables.err, &f.transactions.err, &f.sizes.err,
		&f.file.err, &f.damage.err, &f.status.err, &f.topics.err, &f.wake.err,
	} {
		*err = &pgconn.PgError{Code: "XX000", Message: "it is broken"}
	}
	for _, c := range checks {
		asksNothing := slices.Contains([]string{"pooler", "programs", "lease"}, c.name)
		if f.has&c.needs != c.needs || asksNothing {
			continue
		}
		for _, finding := range c.run(f) {
			if finding.Level != levelWarning || !strings.Contains(finding.Text, "it is broken") {
				t.Errorf("%s: %+v", c.name, finding)
			}
		}
	}
}

func TestSummaryNamesEachProblem(t *testing.T) {
	r := Report{Errors: 1, Warnings: 2, Results: []Result{
		{Level: levelWarning, Name: "commits"}, {Level: "ok", Name: "tables"},
		{Level: levelError, Name: "grants", Text: "one is missing"}, {Level: levelWarning, Name: "destination"},
	}}
	if got := r.Summary(); got != "1 error, 2 warnings; grants: one is missing; also: durability, destination" {
		t.Error(got)
	}
}
