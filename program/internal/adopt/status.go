package adopt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/postrider/postrider/internal/text/cmdline"
)

// planStatus plans how to tell whether a row was sent, and how to note that it was.
func (p *Plan) planStatus(ctx context.Context, tx pgx.Tx, m mapping) error {
	if err := p.checkWritable(m); err != nil {
		return err
	}
	status, sentAt := m["status"].column, m["sent_at"].column
	sent, failed := map[*column]string{}, map[*column]string{}
	p.marks = map[string]map[*column]string{"sent": sent, "failed": failed}
	p.sql.State = "'pending'"
	abandoned := m["abandoned_at"].column
	switch {
	case abandoned != nil && (abandoned == status || abandoned == sentAt || status == nil && sentAt == nil):
		return refuse("add --map abandoned_at=", "abandoned_at needs another column that is mapped as status or sent_at")
	case status != nil:
		v := p.values
		p.sql.Status = status.sql() + "::text"
		p.sql.State = "CASE coalesce(" + p.sql.Status + ", '" + p.nullStatus() + "')"
		var described []string
		for _, state := range states {
			if v[state] != "" {
				p.sql.State += fmt.Sprintf(" WHEN %s THEN %s", literal(v[state]), p.stateSQL(state))
				described = append(described, state+"="+literal(v[state]))
			}
		}
		p.sql.State += " ELSE 'other' END"
		p.part("status", m["status"].String()+", with "+strings.Join(described, ", "))
		for _, name := range append([]string{"status"}, states...) {
			if !m.gives(name) && (name == "status" || v[name] != "") {
				p.Guessed = append(p.Guessed, name)
			}
		}
		sent[status] = literal(v["sent"])
		if v["failed"] != "" {
			failed[status] = literal(v["failed"])
		}
		if err := p.noteEarlyTime(ctx, tx, m["sent_at"]); err != nil {
			return err
		}
	case sentAt != nil:
		err := p.planSentAt(ctx, tx, m)
		if doubt, ok := errors.AsType[*Refusal](err); ok && p.keeps("sent_at") {
			p.note("Check the mapping: %s. To change it, %s", doubt.Why, doubt.Next)
		} else if err != nil {
			return err
		}
		for _, c := range p.table.columns {
			if !m.gives("status") && c.named(mayBeStatus) && !c.named(riskyParts["status"].names) && c.is(statusTypes...) {
				p.note("Postrider neither reads nor changes column %s. If it shows which rows are sent, name it with --map status=COLUMN.", c.Name)
			}
		}
	case !p.deletes:
		p.note("No column shows which rows are sent, so Postrider changes no row. To mark sent rows, add --map status=COLUMN, or --map sent_at=COLUMN for a timestamp. To delete them, add --delete-sent.")
		return nil
	}
	if sentAt != nil {
		p.part("sent_at", m["sent_at"])
		sent[sentAt] = now(sentAt, p.zone)
	}
	if abandoned != nil {
		p.part("abandoned_at", m["abandoned_at"])
		sent[abandoned] = "NULL"
		if abandoned.is("bool") {
			sent[abandoned] = "false"
		}
	}
	p.HasStatus = true
	p.setRenewed(cmp.Or(status, sentAt), m["payload"].column)
	update := func(values map[*column]string) string {
		var set []string
		for _, c := range []*column{status, sentAt, abandoned} {
			if values[c] != "" {
				set = append(set, c.quoted()+" = "+values[c])
			}
		}
		return "UPDATE " + p.Source + " AS r SET " + strings.Join(set, ", ")
	}
	changes := [][2]string{{"m.sent", update(sent)}}
	if p.deletes {
		p.part("sent rows", "are deleted")
		changes[0][1] = "DELETE FROM " + p.Source + " AS r"
		clear(sent)
	}
	if len(failed) > 0 {
		changes = append(changes, [2]string{"NOT m.sent", update(failed)})
	}
	return p.planMark(ctx, tx, changes)
}

// nullStatus returns the value that NULL in the status column stands for.
func (p *Plan) nullStatus() string {
	if status := p.mapping["status"].column; status.is("bool") && status.Default == "" && p.values["pending"] == "false" {
		return "false"
	}
	return nullValue
}

// stateSQL returns a state as an expression. A pending row that is abandoned counts as failed.
func (p *Plan) stateSQL(state string) string {
	if abandoned := p.mapping["abandoned_at"].column; abandoned != nil && state == "pending" {
		return "CASE WHEN " + abandoned.isSet() + " THEN 'failed' ELSE 'pending' END"
	}
	return literal(state)
}

// setRenewed plans the trigger for UPDATEs. status is the column that the state depends on, or nil.
func (p *Plan) setRenewed(status, payload *column) {
	state := func(row string) string {
		if status == nil {
			return p.sql.State
		}
		state := strings.Replace(p.sql.State, status.sql(), row+"."+status.quoted(), 1)
		if c := p.mapping["abandoned_at"].column; c != nil {
			state = strings.Replace(state, "("+c.sql()+" ", "("+row+"."+c.quoted()+" ", 1)
		}
		return state
	}
	changed := state("OLD") + " IN ('sent', 'failed')"
	if !p.AtCommit {
		changed += fmt.Sprintf(" OR OLD.%[1]s::text IS DISTINCT FROM NEW.%[1]s::text", payload.quoted())
	}
	p.sql.Renewed = state("NEW") + " = 'pending'\n\t\tAND (" + changed + ")"
}

// disabledBeforeSQL finds the trigger if it was disabled before the row r was written.
const disabledBeforeSQL = `SELECT FROM pg_trigger AS t WHERE t.tgrelid = r.tableoid AND t.tgname = %s AND t.tgenabled = 'D' AND age(t.xmin) >= age(r.xmin)`

// planMark plans the function that relays call. Each change has a condition and a statement.
func (p *Plan) planMark(ctx context.Context, tx pgx.Tx, changes [][2]string) error {
	var noIdentity bool
	if err := tx.QueryRow(ctx, noIdentitySQL, p.table.oid, p.deletes).Scan(&noIdentity); err != nil {
		return err
	}
	if noIdentity {
		return p.cannotMark("the table is in a publication and has no replica identity", "add a primary key first")
	}
	// The route may also send other messages. Only those of this table have the matching tag.
	id, ours := "m.id", ""
	if !p.id.is("uuid") {
		id = "m.row_id::" + p.id.Type
		ours = fmt.Sprintf(" AND %s IN (SELECT %s FROM unnest(ARRAY(%s)) AS salt)", tagSQL("m.id"), tagSQL(p.messageID("salt", "m.row_id")), saltsSQL(&p.Table))
	}
	// Any other status is one that the application has written, and it stays.
	open := fmt.Sprintf("(%[1]s IN ('pending', 'failed') OR %[1]s = 'other' AND EXISTS (SELECT FROM %[2]s AS o\n\t\t\t\tWHERE o.id = %[4]s::text AND o.status = coalesce(%[3]s, '')))",
		p.sql.State, p.Object("moved"), cmp.Or(p.sql.Status, "NULL"), p.id.sql())
	if !p.id.is("uuid") { // a row that a disabled trigger has missed may have taken the id of the message's row
		open += "\n\t\t\tAND NOT EXISTS (" + fmt.Sprintf(disabledBeforeSQL, literal(p.Trigger())) + ")"
	}
	for _, change := range changes {
		_, err := tx.Exec(ctx, "EXPLAIN "+change[1])
		if e, ok := errors.AsType[*pgconn.PgError](err); ok && strings.HasPrefix(e.Code, "22") { // data exception
			return refuse("set other values with --map sent=VALUE,failed=VALUE", "cannot write the status: %s", e.Message)
		} else if err != nil {
			return err
		}
		p.sql.Mark = append(p.sql.Mark, fmt.Sprintf("%s\n\t\tWHERE %s IN (SELECT %s FROM unnest($1, $2, $3) AS m (id, row_id, sent) WHERE %s%s OFFSET 0)\n\t\t\tAND %s",
			change[1], p.id.sql(), id, change[0], ours, open))
	}
	by := p.dividedBy()
	// The ids of a table that is partitioned by its state cannot have a unique index of their own.
	if p.CanMark, p.RelayMarks = true, p.id.Unique || by != nil; !p.RelayMarks {
		return p.cannotMark("column "+p.id.Name+" is not unique", "create a unique index first, in SQL: "+p.uniqueIndexSQL())
	}
	for i := 0; by != nil && i < len(p.sql.Mark); i++ {
		p.sql.Mark[i] += " AND " + p.unsentPartitions(by)
	}
	return nil
}

// cannotMark reports that relays will not change sent rows. That is an error if the operator asks to delete them.
func (p *Plan) cannotMark(why, fix string) error {
	if p.deletes && p.previous == nil {
		return refuse("omit the flag, or "+fix, "--delete-sent cannot delete rows, because %s", why)
	}
	p.note("Postrider cannot mark rows as sent, so they stay pending in the table, because %s. To fix that, %s", why, fix)
	return nil
}

// dividedBy returns the column with the state if the table is partitioned by it, or nil.
func (p *Plan) dividedBy() *column {
	if c := cmp.Or(p.mapping["status"].column, p.mapping["sent_at"].column); c != nil && c.Divides {
		return c
	}
	return nil
}

// unsentPartitions returns a condition by which PostgreSQL skips the partitions with sent rows.
func (p *Plan) unsentPartitions(by *column) string {
	if p.values != nil {
		return fmt.Sprintf("(%[1]s IS NULL OR %[1]s <> %s)", by.sql(), literal(p.values["sent"]))
	}
	if p.zeroTime {
		return fmt.Sprintf("(%[1]s IS NULL OR %[1]s < %s)", by.sql(), zeroTime)
	}
	return by.sql() + " IS NULL"
}

// uniqueIndexSQL makes the ids unique. PostgreSQL demands the columns by which the table is partitioned.
func (p *Plan) uniqueIndexSQL() string {
	how, names := "CONCURRENTLY ", p.id.quoted()
	for _, c := range p.table.columns {
		if c.Divides {
			how = ""
		}
		if c.Divides && c != p.id {
			names += ", " + c.quoted()
		}
	}
	return cmdline.SQL(fmt.Sprintf("CREATE UNIQUE INDEX %sON %s (%s);", how, p.Source, names))
}

// zeroTime is above the times that stand for "never": the year 1 of Go and .NET, -infinity and 1970.
const zeroTime = "'1971-01-01'"

// planSentAt plans the state of a table whose only sign of sending is a time.
func (p *Plan) planSentAt(ctx context.Context, tx pgx.Tx, m mapping) error {
	c := m["sent_at"].column
	const others = "If another column shows which rows are sent, name it with --map sent_at=COLUMN or --map status=COLUMN."
	p.sql.State = "CASE WHEN coalesce(" + c.sql() + ", '-infinity') < " + zeroTime + " THEN " + p.stateSQL("pending") + " ELSE 'sent' END"
	var rivals []string
	for _, name := range usualSentAt {
		if other := p.table.like(name); other != c && other.laterTime() {
			rivals = append(rivals, "sent_at="+other.Name)
		}
	}
	sameTime := "false"
	if created := p.table.created(); created != nil && created != c && c.Precision != 0 {
		sameTime = near(c.sql(), created.sql(), "1 ms")
	}
	var atInsert, allSent bool
	err := tx.QueryRow(ctx, fmt.Sprintf("SELECT coalesce(bool_or(%[1]s < %[2]s), false), count(DISTINCT %[1]s) >= 10 AND bool_and((%[3]s) IS TRUE), count(*) > 0 AND count(*) = count(%[1]s) FROM %[4]s AS r",
		c.sql(), zeroTime, sameTime, p.sample)).Scan(&p.zeroTime, &atInsert, &allSent)
	zeroDefault := zeroConstant.MatchString(c.Default)
	p.zeroTime = p.zeroTime || zeroDefault || strings.EqualFold(m["pending"].constant, "zero")
	switch {
	case err != nil:
		return err
	case rivals != nil && allSent && !p.zeroTime && !m.gives("sent_at"):
		return ask(append(rivals, "sent_at="+c.Name), "Choose the column that is empty until a row is sent.",
			"several columns may hold the time of sending, and with column %s all rows would be treated as sent", c.Name)
	case c.Default != "" && !zeroDefault && !strings.HasPrefix(c.Default, "NULL"):
		return ask([]string{"sent_at="}, others, "column %s has a default, so it cannot show whether a row was sent", c.Name)
	case c.NotNull && !p.zeroTime:
		return ask([]string{"sent_at=", "pending=zero"}, "Use the second choice if unsent rows have a zero time there, such as 0001-01-01. "+others,
			"column %s is NOT NULL and the rows have no zero time in it, so each new row would be treated as sent", c.Name)
	case atInsert && !m.gives("sent_at"):
		return ask([]string{"sent_at=", "sent_at=" + c.Name}, others, "column %s has the time of the INSERT in all rows, so each new row would be treated as sent", c.Name)
	}
	return nil
}

// noteEarlyTime notes if a guessed sent_at beside a status seems to hold another time than that of sending.
func (p *Plan) noteEarlyTime(ctx context.Context, tx pgx.Tx, s source) error {
	if s.column == nil || !s.guessed {
		return nil
	}
	var early bool
	err := tx.QueryRow(ctx, fmt.Sprintf("SELECT bool_and((%s >= %s) IS TRUE) IS TRUE FROM %s AS r WHERE %s = 'pending'", s.column.sql(), zeroTime, p.sample, p.sql.State)).Scan(&early)
	if early {
		p.note("The pending rows already have a time in column %s, and Postrider overwrites it. To keep it, add --map sent_at=", s.column.Name)
	}
	return err
}

// zeroConstant matches a default that is below zeroTime.
var zeroConstant = regexp.MustCompile(`^'(-infinity|0|1[0-8]|19[0-6]|1970)[^']*'::[^(]+(\([0-6]\)[^(]+)?$`)

// checkWritable returns a Refusal if marking a row would have to write a generated column.
func (p *Plan) checkWritable(m mapping) error {
	for _, name := range []string{"status", "sent_at", "abandoned_at"} {
		c := m[name].column
		if c == nil || !c.Generated {
			continue
		}
		if p.deletes && name == "status" && p.values["failed"] != "" {
			name = "failed"
		} else if p.deletes {
			continue
		}
		why := fmt.Sprintf("column %s is generated, so Postrider cannot update it to mark a row", c.Name)
		const advice = "To mark rows, map the column from which it is computed as status or sent_at."
		if m.gives(name) {
			return refuse("use --map "+name+"= instead. "+advice, "%s", why)
		}
		return ask([]string{name + "="}, advice, "%s", why)
	}
	return nil
}
