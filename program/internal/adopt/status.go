package adopt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// planStatus plans how to tell whether a row was sent, and how to note that it was.
func (p *Plan) planStatus(ctx context.Context, tx pgx.Tx, m mapping, deleteSent bool) error {
	status, sentAt := m["status"].column, m["sent_at"].column
	var sent, failed []string // the assignments for each outcome
	p.sql.State = "'pending'"
	switch {
	case status != nil:
		v, err := p.statusValues(ctx, tx, m)
		if err != nil {
			return err
		}
		p.sql.Status = status.sql() + "::text"
		null := nullValue
		if status.is("bool") && status.Default == "" && v["pending"] == "false" {
			null = "false"
		}
		p.sql.State = "CASE coalesce(" + p.sql.Status + ", '" + null + "')"
		var described []string
		for _, state := range states {
			if v[state] != "" {
				p.sql.State += fmt.Sprintf(" WHEN %s THEN '%s'", literal(v[state]), state)
				described = append(described, state+"="+literal(v[state]))
			}
		}
		p.sql.State += " ELSE 'other' END"
		p.part("status", m["status"].String()+", with "+strings.Join(described, ", "))
		if sent = []string{status.quoted() + " = " + literal(v["sent"])}; v["failed"] != "" {
			failed = []string{status.quoted() + " = " + literal(v["failed"])}
		}
	case sentAt != nil && sentAt.Default != "":
		return refuse("name the right column with --map sent_at=COLUMN, or none with --map sent_at=", "column %s has a default, so it cannot show whether a row was sent", sentAt.Name)
	case sentAt != nil:
		p.sql.State = "CASE WHEN " + sentAt.sql() + " IS NULL THEN 'pending' ELSE 'sent' END"
	case !deleteSent:
		p.note("No column shows which rows are sent, so Postrider changes no row. Name one with --map status=COLUMN, or use --delete-sent.")
		return nil
	}
	if sentAt != nil {
		p.part("sent_at", m["sent_at"])
		sent = append(sent, sentAt.quoted()+" = now()")
	}
	p.HasStatus = true
	p.setRenewed(cmp.Or(status, sentAt), m["payload"].column)
	update := func(set []string) string { return "UPDATE " + p.Source + " AS r SET " + strings.Join(set, ", ") }
	changes := [][2]string{{"m.sent", update(sent)}}
	if deleteSent {
		p.part("sent rows", "are deleted")
		changes[0][1] = "DELETE FROM " + p.Source + " AS r"
	}
	if failed != nil {
		changes = append(changes, [2]string{"NOT m.sent", update(failed)})
	}
	return p.planMark(ctx, tx, changes, deleteSent)
}

// setRenewed plans the trigger for UPDATEs. status is the column that the state depends on, or nil.
func (p *Plan) setRenewed(status, payload *column) {
	state := func(row string) string {
		if status == nil {
			return p.sql.State
		}
		return strings.Replace(p.sql.State, status.sql(), row+"."+status.quoted(), 1)
	}
	changed := state("OLD") + " IN ('sent', 'failed')"
	if !p.AtCommit {
		changed += fmt.Sprintf(" OR OLD.%[1]s::text IS DISTINCT FROM NEW.%[1]s::text", payload.quoted())
	}
	p.sql.Renewed = state("NEW") + " = 'pending'\n\t\tAND (" + changed + ")"
}

// planMark plans the function that relays call. Each change has a condition and a statement.
func (p *Plan) planMark(ctx context.Context, tx pgx.Tx, changes [][2]string, deletes bool) error {
	var noIdentity bool
	if err := tx.QueryRow(ctx, noIdentitySQL, p.table.oid, deletes).Scan(&noIdentity); err != nil {
		return err
	}
	if noIdentity {
		p.note("Sent rows stay pending, because the table is in a publication and has no replica identity. To change that, give it a primary key first.")
		return nil
	}
	// The route may also send other messages. Only those of this table have the matching id.
	id, ours := "m.id", ""
	if !p.id.is("uuid") {
		id, ours = "m.row_id::"+p.id.Type, " AND m.id IN (SELECT "+p.messageID("salt", "m.row_id")+" FROM "+p.Object("ids")+")"
	}
	// Any other status is one that the application has written, and it stays.
	open := fmt.Sprintf("(%[1]s IN ('pending', 'failed') OR %[1]s = 'other' AND EXISTS (SELECT FROM %[2]s AS o\n\t\t\t\tWHERE o.id = %[4]s::text AND o.status = coalesce(%[3]s, '')))",
		p.sql.State, p.Object("moved"), cmp.Or(p.sql.Status, "NULL"), p.id.sql())
	for _, change := range changes {
		_, err := tx.Exec(ctx, "EXPLAIN "+change[1])
		if e, ok := errors.AsType[*pgconn.PgError](err); ok && strings.HasPrefix(e.Code, "22") { // data exception
			return refuse("name other values with --map sent=VALUE,failed=VALUE", "cannot write the status: %s", e.Message)
		} else if err != nil {
			return err
		}
		p.sql.Mark = append(p.sql.Mark, fmt.Sprintf("%s\n\t\tWHERE %s IN (SELECT %s FROM unnest($1, $2, $3) AS m (id, row_id, sent) WHERE %s%s OFFSET 0)\n\t\t\tAND %s",
			change[1], p.id.sql(), id, change[0], ours, open))
	}
	if p.CanMark, p.RelayMarks = true, p.id.Unique; !p.RelayMarks {
		p.note("Sent rows stay pending, because column %s is not unique. To change that, create a unique index on it first.", p.id.Name)
	}
	return nil
}

// nullValue stands for NULL in --map pending=NULL.
const nullValue = "NULL"

var states = []string{"pending", "sent", "failed"}

// usualValues are the words that status columns have for each state.
var usualValues = map[string][]string{
	"pending": {"pending", "new", "created", "unsent", "unpublished", "unprocessed", "ready", "queued"},
	"sent":    {"sent", "published", "processed", "dispatched", "delivered", "done", "completed"},
	"failed":  {"failed", "error", "dead"},
}

// constantDefault matches a default such as 'pending'::text, 0 or false.
var constantDefault = regexp.MustCompile(`^(?:'([^']+)'::[^(]+|([0-9]+|true|false))$`)

// statusValues returns the value of the status column for each state. That for failed may be empty.
func (p *Plan) statusValues(ctx context.Context, tx pgx.Tx, m mapping) (map[string]string, error) {
	c := m["status"].column
	allowed := c.Allowed
	if c.is("bool") {
		allowed = []string{"false", "true"}
	}
	seen, err := texts(ctx, tx, fmt.Sprintf("SELECT DISTINCT v FROM (SELECT %s::text FROM %s AS r LIMIT 10000) AS s (v) WHERE v IS NOT NULL ORDER BY 1 LIMIT 20", c.sql(), p.Source))
	if err != nil {
		return nil, err
	}
	if len(allowed) > 0 {
		seen = allowed
	}
	next := "name the values with --map pending=VALUE,sent=VALUE,failed=VALUE"
	if len(seen) > 0 {
		next += "; the column has " + strings.Join(seen, ", ")
	}
	values, taken := guessValues(c, seen), map[string]bool{}
	for _, state := range states {
		if given, ok := m[state]; ok {
			values[state] = given.constant
		}
		switch v := values[state]; {
		case v == "" && state == "failed":
		case strings.EqualFold(v, nullValue) && state == "pending":
			values[state] = nullValue
		case v == "" || taken[v] || strings.EqualFold(v, nullValue):
			return nil, refuse(next, "cannot tell which value of column %s means %s", c.Name, state)
		case len(allowed) > 0 && !slices.Contains(allowed, v):
			return nil, refuse(next, "column %s does not allow the value %s", c.Name, v)
		}
		taken[values[state]] = true
	}
	return values, nil
}

// guessValues finds the values by the column's default, and among those that it has.
func guessValues(c *column, seen []string) map[string]string {
	values := map[string]string{}
	for state, words := range usualValues {
		if i := slices.IndexFunc(seen, func(v string) bool { return slices.Contains(words, strings.ToLower(v)) }); i >= 0 {
			values[state] = seen[i]
		}
	}
	if c.is("bool") {
		values["pending"], values["sent"] = "false", "true"
	}
	if found := constantDefault.FindStringSubmatch(c.Default); found != nil {
		values["pending"] = found[1] + found[2]
	}
	for _, state := range states {
		switch {
		case values[state] != "" || len(c.Allowed) > 0:
		case values["pending"] == "pending":
			values[state] = state
		case values["pending"] == "PENDING":
			values[state] = strings.ToUpper(state)
		}
	}
	return values
}
