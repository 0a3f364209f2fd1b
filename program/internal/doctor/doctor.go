// Package doctor checks everything that a relay needs: the database, its tables, the settings,
// the routes and their destinations. It publishes nothing. It changes nothing, except for a test
// upload on request.
//
// Examine first asks all questions (facts.go). Then it runs the checks (checks.go). A check only
// looks at the answers.
package doctor

import (
	"context"
	"database/sql"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/outbox"
)

// Patient is what Examine checks.
type Patient struct {
	Config *config.Config
	// MaxTransaction is how long a transaction may stay open without a warning.
	MaxTransaction time.Duration
	// ChangeRoute means that the settings may change a stored route.
	ChangeRoute bool
	// HidePayloads means that the report must not quote the errors of deliveries, or anything else from a message.
	HidePayloads bool

	// Unreachable says why the database does not answer. If it is set, Postgres, MySQL and SQLite are
	// nil, and Examine checks only the settings and the destinations.
	Unreachable error
	// Postgres and MySQL are nil for another kind of database.
	Postgres *Postgres
	MySQL    *MySQL
	// SQLite is nil if the file does not exist.
	SQLite *sql.DB

	// Open returns a publisher for the route. Examine does not call it concurrently.
	Open func(ctx context.Context, r *config.Route) (outbox.Publisher, error)
	// QueueKeeps returns how long the queue of the route keeps messages, and how long its
	// dead-letter queue does. A time is 0 if it is not known. Examine calls it only after
	// Open, for several routes at the same time.
	QueueKeeps func(ctx context.Context, r *config.Route) (messages, deadLetters time.Duration, err error)
	// Upload writes an object to the place of the route's large payloads, and deletes it. It is nil
	// unless the operator asks for that. Examine calls it as it calls QueueKeeps.
	Upload func(ctx context.Context, r *config.Route) (outbox.Checked, error)
	// Close closes the publishers.
	Close func() error
}

// Postgres is a connection to a PostgreSQL server.
type Postgres struct {
	Pool *pgxpool.Pool
	// Pooled means that a pooler stands before the database.
	Pooled bool
	// KeepsStatements means that the URL asks for prepared statements although there is a
	// pooler.
	KeepsStatements bool
	// Isolation is the isolation level of single statements.
	Isolation string
	// Direct connects through the setting direct_database. It is nil if that is missing. Examine
	// closes the pool.
	Direct func(ctx context.Context) (*pgxpool.Pool, error)
}

// The levels of a Result.
const (
	levelOK      = "ok"
	levelWarning = "warning" // it works, but an operator should look at it
	levelError   = "error"   // it does not work, or soon will not
)

// Result is the result of a check.
type Result struct {
	// Name says what the Result is about. The default is the name of the check. Programs rely on
	// it. People see its adminview.CheckLabel.
	Name  string `json:"name"`
	Level string `json:"level"`
	// Text describes the result for people. It can contain text from the database, so
	// escape it.
	Text string `json:"text"`
	// Mend lists what fixes the problem. Each line is a sentence, SQL, a setting or a command.
	Mend []string `json:"mend"`
	// HidesRows means that the Result is about row level security. That hinders every reader, and not only relays.
	HidesRows bool `json:"-"`

	steps []phrase.Step // from which Mend was rendered
}

// Report contains the results of all checks. It is also the JSON output.
type Report struct {
	Database string    `json:"database"`
	Schema   string    `json:"schema,omitempty"`
	At       time.Time `json:"at"`
	Errors   int       `json:"errors"`
	Warnings int       `json:"warnings"`
	Results  []Result  `json:"lines"`
}

// Examine runs all checks.
func Examine(ctx context.Context, p Patient) *Report {
	at := time.Now().UTC()
	f := ask(ctx, p)
	if p.HidePayloads {
		adminview.HideInStatus(&f.status.is)
	}
	return f.report(at)
}

func (f *facts) report(at time.Time) *Report {
	r := &Report{Database: f.Config.Database.String(), At: at, Results: []Result{}}
	if f.Config.Database.Kind == config.Postgres {
		r.Schema = f.Config.Schema
	}
	for _, c := range checks {
		if f.has&c.needs == c.needs {
			for _, result := range c.run(f) {
				r.add(c.name, result)
			}
		}
	}
	return r
}

func (r *Report) add(check string, f Result) {
	if f.Name == "" {
		f.Name = check
	}
	switch f.Level {
	case levelError:
		r.Errors++
	case levelWarning:
		r.Warnings++
	}
	r.Results = append(r.Results, f)
}

// Summary returns the report in one line, with the first of its worst results and the names of the
// others. Escape it.
func (r *Report) Summary() string {
	text := phrase.Count(r.Errors, "error") + ", " + phrase.Count(r.Warnings, "warning")
	var names []string
	for _, level := range []string{levelError, levelWarning} {
		for _, f := range r.Results {
			label := adminview.CheckLabel(f.Name)
			if f.Level != level || slices.Contains(names, label) {
				continue
			}
			names = append(names, label)
			if len(names) == 1 {
				text += "; " + label + ": " + adminview.FirstSentence(f.Text)
			}
		}
	}
	if len(names) > 1 {
		text += "; also: " + strings.Join(names[1:], ", ")
	}
	return text
}
