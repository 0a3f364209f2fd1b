package adopt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// Rehearsal is what a plan makes of a sample of the table's rows.
type Rehearsal struct {
	Rows int
	// These count the rows by their state. Other is for a status that is none of the three.
	Pending, Sent, Failed, Other int
	// Refused counts the rows that could not become a message, whatever their state.
	Refused []Reason
	// Delayed counts the unsent rows whose message would wait. Longest is the longest wait.
	Delayed int
	Longest time.Duration
	// Messages are the first three, of unsent rows if there are any.
	Messages []Example
	// Mark says what came of marking a row.
	Mark string
}

// Reason counts the rows that are refused for one reason.
type Reason struct {
	Why  string
	Rows int
}

// Example is the message of a row. Payload and Headers are cut off.
type Example struct {
	Row, Topic, Key, Type, Headers string
	Payload                        []byte
}

const (
	sampleRows = 1000
	// sortableBytes is the size up to which a table is sorted without an index.
	sortableBytes = 64 << 20

	// rehearsalSQL calls the function read once for each row, and adds the checks of the function take.
	rehearsalSQL = `SELECT coalesce(r.%[1]s::text, ''), coalesce(m.topic, ''), m.key, m.type, coalesce(left(m.headers::text, 500), ''), substr(m.payload, 1, 500),
			m.state, coalesce(%[2]s, ''), coalesce(m.not_before - now(), '0'), EXISTS (SELECT %[3]s)
		FROM %[4]s AS r, %[5]s(r.*) AS m, (SELECT true) AS o (unsent)`
)

// rehearsed is a row of rehearsalSQL.
type rehearsed struct {
	Example
	State, Problem string
	Delay          time.Duration
	LargeObject    bool // the payload is the number of one
}

// sample returns a query for the newest rows. If these are expensive to find, it takes any rows.
func (t *Table) sample(ctx context.Context, tx pgx.Tx) (string, error) {
	var size int64
	err := tx.QueryRow(ctx, "SELECT coalesce(sum(pg_relation_size(oid)), 0)::int8 FROM "+treeSQL+" AS t (oid)", t.oid).Scan(&size)
	order := ""
	for _, c := range []*column{t.created(), t.like("id", "offset", "seq", "sequence_number"), t.serial()} {
		if (c.is(timeTypes...) || c.is(integerTypes...)) && (c.Indexed || size <= sortableBytes) {
			order = " ORDER BY " + c.quoted() + " DESC"
		}
	}
	return fmt.Sprintf("(SELECT s.* FROM %s AS s%s LIMIT %d)", t.Name, order, sampleRows), err
}

// Rehearse creates the functions of a plan in a transaction that it rolls back. It reads a sample of
// the rows with them, and marks one row. It creates no trigger, so the application does not wait.
// The plan has the result even if the error is a Refusal.
func (a *Adopter) Rehearse(ctx context.Context, p *Plan) error {
	notes, warnings := len(p.Notes), len(p.Warnings)
	return a.inTx(ctx, func(tx pgx.Tx) error {
		p.Notes, p.Warnings, p.Rehearsal = p.Notes[:notes], p.Warnings[:warnings], nil
		triggers, err := p.noticeable(ctx, tx)
		if err != nil {
			return err
		}
		if some, err := tx.Exec(ctx, "SELECT FROM "+p.Source+" LIMIT 1"); err != nil {
			return err
		} else if some.RowsAffected() == 0 {
			p.Rehearsal = &Rehearsal{}
			return p.imagineMark(ctx, tx)
		}
		// The role for --print may be one that cannot create functions.
		err = try(ctx, tx, func() error { return a.run(ctx, tx, "functions", p) })
		if e, ok := errors.AsType[failure](err); ok && slices.Contains([]string{"42501", "25006", "P0001"}, e.Code) { // privilege, read-only, RAISE
			p.note("The mapping could not be tested on the table's rows: %s.", e.Message)
			return errDry
		} else if err != nil {
			return err
		}
		rows, err := a.readSample(ctx, tx, p)
		if err != nil {
			return err
		}
		p.Rehearsal = summarize(rows)
		if err := p.doubt(rows); err != nil {
			return err
		}
		return cmp.Or(p.rehearseMark(ctx, tx, rows, triggers), errDry)
	})
}

func (a *Adopter) readSample(ctx context.Context, tx pgx.Tx, p *Plan) ([]rehearsed, error) {
	problem, err := a.render("problem", p)
	if err != nil {
		return nil, err
	}
	if _, err := tx.Exec(ctx, "SET LOCAL jit = off"); err != nil {
		return nil, err
	}
	rows, _ := tx.Query(ctx, fmt.Sprintf(rehearsalSQL, p.id.quoted(), problem, largeObject("encode(substr(m.payload, 1, 11), 'escape')"), p.sample, p.Object("read")))
	return pgx.CollectRows(rows, pgx.RowToStructByPos[rehearsed])
}

func summarize(rows []rehearsed) *Rehearsal {
	r := &Rehearsal{Rows: len(rows)}
	counts := map[string]*int{"pending": &r.Pending, "sent": &r.Sent, "failed": &r.Failed, "other": &r.Other}
	var pending, rest []Example
	for _, row := range rows {
		if n := counts[row.State]; n != nil {
			*n++
		}
		if row.Headers == "{}" {
			row.Headers = ""
		}
		switch i := slices.IndexFunc(r.Refused, func(one Reason) bool { return one.Why == row.Problem }); {
		case i >= 0:
			r.Refused[i].Rows++
		case row.Problem != "":
			r.Refused = append(r.Refused, Reason{row.Problem, 1})
		case row.State != "pending":
			rest = append(rest, row.Example)
		default:
			if pending = append(pending, row.Example); row.Delay > 0 {
				r.Delayed, r.Longest = r.Delayed+1, max(r.Longest, row.Delay)
			}
		}
	}
	r.Messages = append(pending, rest...)
	r.Messages = r.Messages[:min(len(r.Messages), 3)]
	return r
}

// doubt returns a question if the rows show that a guess would lose or spoil messages.
func (p *Plan) doubt(rows []rehearsed) error {
	m, ids, twice := p.mapping, map[string]bool{}, ""
	numbers, unsent, refused := 0, 0, 0
	for _, row := range rows {
		if ids[row.Row] {
			twice = row.Row
		}
		ids[row.Row] = true
		if row.LargeObject {
			numbers++
		}
		if row.Problem != "" {
			refused++
		}
		if row.State != "sent" {
			unsent++
		}
	}
	const objects = "the payloads are OIDs of large objects, as Hibernate writes them for @Lob"
	switch {
	case 2*numbers > len(rows) && m == nil:
		p.note("It appears that %s. Consumers get these OIDs, as they do from Debezium.", objects)
	case 2*numbers > len(rows) && !m.gives("decode"):
		return ask([]string{"decode=large_object", "decode="}, "The first choice sends the contents of the objects. The second sends the OIDs.", objects)
	case twice != "" && m["id"].guessed:
		return ask(p.table.choices("id"), "", "several rows have %.100q in column %s, so consumers that deduplicate by id would drop all but one of their messages", twice, p.id.Name)
	case twice != "":
		p.note("Several rows have the id %.100q. Consumers that deduplicate by id drop all but one of their messages.", twice)
	}
	if refused < len(rows) || unsent == 0 {
		return nil
	}
	why := rows[0].Problem
	for _, name := range []string{"topic", "key", "type", "content_type", "headers"} {
		s := m[name]
		if s.guessed && s.column != nil && blames(why, name, s.column.Name) {
			return ask([]string{name + "=", name + "=" + strings.Join(append([]string{s.column.Name}, s.path...), ".")},
				"The first choice ignores the column, and the second keeps it. You can also map another column.", "all rows would be rejected: %s", why)
		}
	}
	return nil
}

// failure is the error of a statement that try has taken back. The transaction goes on.
type failure struct{ *pgconn.PgError }

func (f failure) Unwrap() error { return f.PgError }

// try runs work after a savepoint, and returns to it if a statement fails or work returns errDry.
func try(ctx context.Context, tx pgx.Tx, work func() error) error {
	if _, err := tx.Exec(ctx, "SAVEPOINT try"); err != nil {
		return err
	}
	err := work()
	e, failed := errors.AsType[*pgconn.PgError](err)
	if !failed && !errors.Is(err, errDry) {
		return err
	}
	if _, lost := tx.Exec(ctx, "ROLLBACK TO try"); lost != nil && !failed {
		return lost
	} else if lost != nil {
		return err
	}
	if failed {
		return failure{e}
	}
	return nil
}

// ownTriggersSQL finds the triggers that an UPDATE or a DELETE fires, without ours and those of foreign
// keys. They can escape a rollback by a sequence, or if the database has a way to reach the outside.
const ownTriggersSQL = `SELECT coalesce(array_agg(DISTINCT tgname::text), '{}'), count(*) > 0 AND (bool_or(prosrc ~* 'nextval|setval|program|pg_advisory_lock')
		OR EXISTS (SELECT FROM pg_foreign_data_wrapper) OR EXISTS (SELECT FROM pg_language WHERE lanispl AND NOT lanpltrusted)
		OR EXISTS (SELECT FROM pg_extension WHERE extname ~ 'http|^aws_|amqp|kafka|redis|background'))
	FROM pg_trigger JOIN pg_proc AS p ON p.oid = tgfoid
	WHERE tgrelid IN ` + treeSQL + ` AND NOT tgisinternal AND tgenabled IN ('O', 'A') AND tgtype & $2::int <> 0 AND tgname !~ '^postrider_adopted_'`

// These are bits of pg_trigger.tgtype.
const (
	onInsert = 1 << (iota + 2)
	onDelete
	onUpdate
)

// ownTriggers are the application's triggers that run when a row is marked.
type ownTriggers struct {
	Names  []string
	Escape bool // a rollback may not undo what they do
}

// noticeable lists what the application can notice of the adoption.
func (p *Plan) noticeable(ctx context.Context, tx pgx.Tx) (triggers ownTriggers, err error) {
	p.Noticeable = []string{
		"Each INSERT also writes a message, so it takes longer.",
		"A row is sent even if the application cancels, changes or deletes it after the INSERT.",
		"You cannot drop a mapped column or change its type. Run --undo before such a migration.",
		"A dump of the table must also include the schema " + p.Schema + ".",
	}
	if p.AtCommit {
		p.Noticeable[1] = "A row is sent even if the application deletes it, or cancels or changes it after the commit."
	}
	if c := p.mapping["not_before"].column; c.is("timestamp") && p.zone == "" {
		p.Noticeable = append(p.Noticeable, "Column "+c.Name+" is read in the time zone of the session that inserts the row. To use a fixed zone, add --map zone=NAME.")
	}
	if !p.RelayMarks {
		return triggers, nil
	}
	events := onUpdate
	if p.deletes || p.dividedBy() != nil {
		events |= onDelete
	}
	if p.dividedBy() != nil { // the row moves to another partition
		events |= onInsert
	}
	err = tx.QueryRow(ctx, ownTriggersSQL, p.table.oid, events).Scan(&triggers.Names, &triggers.Escape)
	if len(triggers.Names) > 0 {
		p.Noticeable = append(p.Noticeable, fmt.Sprintf("The table's own triggers run when Postrider marks a row: %s.", strings.Join(triggers.Names, ", ")))
	}
	return triggers, err
}
