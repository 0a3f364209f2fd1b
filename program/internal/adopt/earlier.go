package adopt

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/postrider/postrider/internal/postgres/adopted"
	"github.com/postrider/postrider/internal/text/phrase"
)

// earlierRows are the rows from before the trigger. Only the old relay or Move can send them.
type earlierRows struct {
	*adopted.Table
	home   string // the table's schema
	unsent string // the operator's condition for rows that are not sent; may be empty
	later  string // a query for the ids, as the function read returns them, of rows that the trigger has seen
	stored string // a query that finds a stored message of the row r; may be empty
	failed bool   // unsent also selects failed rows
}

// earlierRows needs the functions of the record.
func (t *Table) earlierRows(ctx context.Context, tx pgx.Tx, record *adopted.Table, unsent, later string) (earlierRows, error) {
	e := earlierRows{Table: record, home: t.schema, unsent: t.quoteColumns(unsent), later: later}
	if unsent == "" {
		return e, nil
	}
	in, err := readInstalled(ctx, tx, record)
	if err == nil {
		e.failed = t.namesFailed(e.unsent, in.mapping())
	}
	return e, err
}

// namesFailed reports whether a condition mentions abandoned_at, or has the status column and its
// value for failed in one comparison.
func (t *Table) namesFailed(condition string, m map[string]reference) bool {
	isFailed := func(text string) bool {
		return text != "" && strings.EqualFold(strings.Trim(text, ` "-`), strings.Trim(m["failed"].Constant, ` "-`)) // sqlWord omits a sign
	}
	var column, value bool
	for _, word := range sqlWord.FindAllString(condition, -1) {
		text := unquote(word)
		if text == word {
			text = strings.ToLower(word)
		}
		switch {
		case strings.EqualFold(word, "and") || strings.EqualFold(word, "or"):
			column, value = false, false
		case word[0] == '\'' || t.column(text) == nil:
			value = value || isFailed(text) || slices.ContainsFunc(strings.Split(strings.Trim(text, "{}"), ","), isFailed)
		case text == m["abandoned_at"].Column:
			return true
		case text == m["status"].Column:
			column = true
		}
		if column && value {
			return true
		}
	}
	return false
}

// from returns FROM and WHERE for the earlier rows r that may be unsent.
func (e earlierRows) from() string { return e.where(e.condition()) }

// condition holds for the rows r that may be unsent.
func (e earlierRows) condition() string {
	unsent := e.state() + " IN ('pending', 'other')"
	if e.unsent != "" { // it decides only where the table does not tell
		unsent += fmt.Sprintf(" AND (%t AND %s = 'pending' OR (%s\n) IS NOT FALSE)", e.HasStatus, e.state(), e.unsent)
	}
	if e.failed { // failed can mean "try again later"
		unsent = fmt.Sprintf("(%s OR %s = 'failed' AND (%s\n) IS TRUE)", unsent, e.state(), e.unsent)
	}
	return unsent
}

// where returns FROM and WHERE for the earlier rows r that meet a condition.
func (e earlierRows) where(condition string) string {
	if e.stored != "" {
		condition += " AND NOT EXISTS (" + e.stored + ")"
	}
	return fmt.Sprintf("FROM %s AS r WHERE %s AND NOT EXISTS (SELECT FROM (%s) AS later (id) WHERE later.id = (%s(r.*)).id)", e.Source, condition, e.later, e.Object("read"))
}

func (e earlierRows) state() string { return "(" + e.Object("read") + "(r.*)).state" }

// prepareScan sets tx up for queries with where. The operator's condition may name other tables.
// Without nested loops, wrong statistics cannot make the time quadratic.
func (e earlierRows) prepareScan(ctx context.Context, tx pgx.Tx) error {
	_, err := tx.Exec(ctx, "SET LOCAL enable_nestloop = off; SET LOCAL jit = off; SET LOCAL search_path = pg_catalog, "+e.home+", pg_temp")
	return err
}

// count returns how many earlier rows are unsent. It refuses to guess if the table does not tell.
func (e earlierRows) count(ctx context.Context, tx pgx.Tx) (n int64, err error) {
	if err := e.prepareScan(ctx, tx); err != nil {
		return 0, err
	}
	var other int64
	var example string
	err = tx.QueryRow(ctx, fmt.Sprintf("SELECT count(*), count(*) FILTER (WHERE %[1]s = 'other'), quote_nullable(min((%[2]s(r.*)).status) FILTER (WHERE %[1]s = 'other')) %[3]s",
		e.state(), e.Object("read"), e.from())).Scan(&n, &other, &example)
	const next = "choose which of them to send: --unsent true for all, --unsent false for none, or --unsent with a SQL condition"
	switch {
	case e.unsent != "":
		return n, blame("--unsent", err)
	case other > 0:
		return 0, refuse(next, "the table has %s with a status other than pending, sent or failed, such as %.100s", phrase.Count(other, "existing row"), example)
	case n > 0 && !e.HasStatus:
		return 0, refuse(next, "no column of %s shows whether its %s should still be sent", e.Source, phrase.Count(n, "existing row"))
	}
	return n, err
}

// leftBehind says how many earlier rows will not be sent although they are not marked as sent. It is
// empty if there are none.
func (e earlierRows) leftBehind(ctx context.Context, tx pgx.Tx) (string, error) {
	if !e.HasStatus {
		return "", nil
	}
	var unsent, failed int64
	err := tx.QueryRow(ctx, fmt.Sprintf("SELECT count(*), count(*) FILTER (WHERE %s = 'failed') %s", e.state(), e.where(e.state()+" IN ('other', 'failed') AND ("+e.condition()+") IS NOT TRUE"))).Scan(&unsent, &failed)
	if err != nil || unsent == 0 {
		return "", err
	}
	return fmt.Sprintf("Postrider will not send %s (%s failed, %s with an unknown status). Later rows with the same key do not wait for such rows. To send them, select their status with --unsent.",
		phrase.Count(unsent, "existing row"), phrase.Number(failed), phrase.Number(unsent-failed)), nil
}

// despiteCondition says how many earlier rows count as unsent although the operator's condition does
// not select them. It is empty if there are none.
func (e earlierRows) despiteCondition(ctx context.Context, tx pgx.Tx) (string, error) {
	if e.unsent == "" {
		return "", nil
	}
	var pending, null int64
	err := tx.QueryRow(ctx, fmt.Sprintf("SELECT count(*) FILTER (WHERE %[1]s), count(*) FILTER (WHERE NOT (%[1]s)) %[2]s AND (%[3]s\n) IS NOT TRUE",
		fmt.Sprintf("%t AND %s = 'pending'", e.HasStatus, e.state()), e.from(), e.unsent)).Scan(&pending, &null)
	var notes []string
	if pending > 0 {
		notes = append(notes, fmt.Sprintf("--unsent does not select %s, but pending rows always count as unsent. To exclude them, first mark them as sent or failed in your table.", phrase.Count(pending, "pending row")))
	}
	if null > 0 {
		notes = append(notes, fmt.Sprintf("--unsent is NULL for %s, and such rows count as unsent. To exclude them, write (CONDITION) IS TRUE.", phrase.Count(null, "row")))
	}
	return strings.Join(notes, " "), blame("--unsent", err)
}

// blame turns an error in the SQL of a flag into a Refusal.
func blame(flag string, err error) error {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok && (e.Code[:2] == "42" || e.Code[:2] == "22") { // syntax, names, data
		return refuse("write SQL that uses the table's columns", "%s: %s", flag, e.Message)
	}
	return err
}
