// Package adopt makes an application's own outbox table a way into Postrider's message tables.
//
// Plan looks at the table. Install creates a trigger, which enqueues each new row, and a paused
// route. The old relay still sends everything: this is the overlap. Switch starts the route when the
// old relay has stopped. Move replaces the overlap if the old relay is dead. Undo takes it all back.
//
// Each step may be interrupted and run again. docs/guide/adopt.md is the manual.
package adopt

import (
	"context"
	_ "embed" // for script.sql
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"text/template"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/adopted"
	"github.com/postrider/postrider/internal/postgres/pgtx"
	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
)

// Adopter works on one database. All fields are required.
type Adopter struct {
	DB     pgstore.DB
	Schema pgstore.Schema
	Shards int
	// Timeout is how long a step waits for locks, or for the relay.
	Timeout time.Duration
	// Waiting is called with the reason whenever a step has to wait.
	Waiting func(why string)
	// Command returns a whole command of postrider for its words. Errors contain such commands.
	Command func(words string) string
	// By is the operator's name, for the audit.
	By string
}

// Refusal is an error that says why a step cannot be done as it was asked for.
type Refusal struct {
	Why, Next string
	// Choices are values of --map that would settle the matter. If there are any, the operator can be asked.
	Choices []string
	// Advice explains the choices. It may be empty.
	Advice string
}

func (r *Refusal) Error() string { return r.Why }

func refuse(next, format string, args ...any) error {
	return &Refusal{Why: fmt.Sprintf(format, args...), Next: next}
}

// ask returns a Refusal with choices. advice may be empty.
func ask(choices []string, advice, format string, args ...any) error {
	var flags []string
	for _, choice := range choices {
		flags = append(flags, "--map "+cmdline.Quote(choice))
	}
	return &Refusal{Why: fmt.Sprintf(format, args...), Next: strings.TrimSuffix("add "+strings.Join(flags, " or ")+". "+advice, ". "), Choices: choices, Advice: advice}
}

// settingsSQL begins every transaction. While we wait for a lock, the application waits behind us.
// With row_security off, a policy that would hide rows causes an error.
const settingsSQL = `SET LOCAL lock_timeout = '250ms';
SET LOCAL search_path = pg_catalog, pg_temp;
SET LOCAL standard_conforming_strings = on;
SET LOCAL row_security = off;
`

// ErrTimeout means that a step has waited for Adopter.Timeout.
var ErrTimeout = errors.New("timed out")

// errDry makes inTx roll back work that was only tried.
var errDry = errors.New("nothing is to be changed")

// notYet is the error of an attempt that is worth repeating.
type notYet struct{ error }

// inTx runs work in a transaction. It tries again while locks are held or work returns notYet.
func (a *Adopter) inTx(ctx context.Context, work func(pgx.Tx) error) error {
	deadline := time.Now().Add(a.Timeout)
	for pause := 250 * time.Millisecond; ; pause = min(2*pause, 2*time.Second) {
		err := pgtx.Run(ctx, a.DB, pgtx.Write, pgtx.Patience, func(tx pgx.Tx) error {
			if _, err := tx.Exec(ctx, settingsSQL+"SET LOCAL statement_timeout = 0; SET LOCAL synchronous_commit = on"); err != nil {
				return err
			}
			if err := pgtx.FitLeases(ctx, tx, a.Schema.Table("cursor")); err != nil {
				return err
			}
			return work(tx)
		})
		if errors.Is(err, errDry) {
			return nil
		}
		if e, ok := errors.AsType[*pgconn.PgError](err); ok && (e.Code == "55P03" || e.Code == "40P01") { // lock_not_available, deadlock_detected
			err = notYet{errors.New("other transactions hold locks on the tables")}
		}
		if _, again := errors.AsType[notYet](err); !again {
			return err
		}
		if time.Until(deadline) < pause {
			return fmt.Errorf("%w after %s: %w", ErrTimeout, admin.Short(a.Timeout), err)
		}
		a.Waiting(err.Error())
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(pause):
		}
	}
}

// texts returns the only column of a query.
func texts(ctx context.Context, tx pgx.Tx, sql string, args ...any) ([]string, error) {
	rows, _ := tx.Query(ctx, sql, args...)
	return pgx.CollectRows(rows, pgx.RowTo[string])
}

func literal(text string) string { return postgres.Literal(text) }

//go:embed script.sql
var scriptText string

var scripts = template.Must(template.New("").Funcs(template.FuncMap{"literal": literal}).Parse(scriptText))

// render returns one of the scripts in script.sql.
func (a *Adopter) render(name string, p *Plan) (string, error) {
	if strings.Contains(a.Schema.Name(), "$body$") { // only this name stands within such quotes
		return "", refuse("use another name", "the name of Postrider's schema contains $body$")
	}
	record, err := json.MarshalIndent(p.Table, "", "") // without a blank, SQLAlchemy takes :true for a parameter
	if err != nil {
		return "", err
	}
	var b strings.Builder
	err = scripts.ExecuteTemplate(&b, name, struct {
		*adopted.Table
		SQL                                     layoutSQL
		S, Home, IDHeader, Record, By, PausedBy string
		Owner                                   string
		CountsSkipped                           bool // not if marking a row inserts it into another partition
		Max                                     map[string]int
	}{&p.Table, p.sql, postgres.Identifier(a.Schema.Name()), p.table.schema, adopted.IDHeader, string(record), a.By, admin.PausedByAdopt, p.table.owner, p.dividedBy() == nil, map[string]int{
		"topic": outbox.MaxTopic, "key": outbox.MaxKey, "type": outbox.MaxType, "content_type": outbox.MaxContentType, "payload": outbox.MaxPayload, "headers": outbox.MaxHeaders,
	}})
	return b.String(), err
}

// withSettings puts settingsSQL before a script, and takes it back afterwards. A migration tool
// goes on in the same transaction.
func withSettings(script string) string {
	var keep, restore []string
	for _, found := range regexp.MustCompile(`SET LOCAL (\w+)`).FindAllStringSubmatch(settingsSQL, -1) {
		const set = "\n\tPERFORM pg_catalog.set_config('%s', pg_catalog.current_setting('%s'), true);"
		name := found[1]
		keep, restore = append(keep, fmt.Sprintf(set, "postrider."+name, name)), append(restore, fmt.Sprintf(set, name, "postrider."+name))
	}
	block := func(lines []string) string { return "DO $body$\nBEGIN" + strings.Join(lines, "") + "\nEND\n$body$;\n" }
	return block(keep) + settingsSQL + script + block(restore)
}

func (a *Adopter) run(ctx context.Context, tx pgx.Tx, name string, p *Plan) error {
	script, err := a.render(name, p)
	if err == nil {
		_, err = tx.Exec(ctx, script)
	}
	return err
}

// at returns a plan for the script that brings an adopted table to a stage.
func (t *Table) at(stage adopted.Stage) *Plan {
	p := &Plan{Table: *t.Adopted, table: t}
	p.Stage = stage
	return p
}

// step runs work in a transaction, if the table is still at the stage that we know. The lock on its
// record makes two commands take turns.
func (a *Adopter) step(ctx context.Context, t *Table, work func(pgx.Tx) error) error {
	return a.inTx(ctx, func(tx pgx.Tx) error {
		same, err := tx.Exec(ctx, `SELECT FROM `+a.Schema.Table("meta")+` WHERE name = $1 AND value::json ->> 'stage' = $2 FOR UPDATE`, t.Adopted.Name, string(t.Adopted.Stage))
		if err != nil {
			return err
		}
		if same.RowsAffected() == 0 {
			return refuse(a.Command("status"), "another adopt command changed the state of %s while this one was running", t.Name)
		}
		return work(tx)
	})
}
