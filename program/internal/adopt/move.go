package adopt

import (
	"cmp"
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/postgres/adopted"
	"github.com/postrider/postrider/internal/text/phrase"
)

// MoveOptions say which rows Move sends, and in which order. Both are SQL on the table's columns.
type MoveOptions struct {
	Unsent string // for rows whose status does not tell
	Order  string // by default a number that counts the rows, or the time of their creation
}

// movePage is how many rows one transaction enqueues.
const movePage = 2000

const (
	// collectSQL puts the earlier rows before those that the trigger has added, which count from 1.
	// The rows of one transaction often have the same time. cmin counts its statements.
	collectSQL = "INSERT INTO %s (n, r) SELECT row_number() OVER (ORDER BY %s\n, r.cmin::text::bigint, r.ctid) - (1::bigint << 62), (r.*)::%s %s"

	// pageSQL enqueues in the order of n. PostgreSQL calls a volatile function after it has sorted.
	pageSQL = `WITH page AS (DELETE FROM %[1]s WHERE n = ANY (ARRAY(SELECT n FROM %[1]s ORDER BY n LIMIT %[3]d)) RETURNING n, r)
		SELECT %[2]s(r, n < 0) FROM page ORDER BY n`
)

// Order returns the order in which Move sends the earlier rows.
func (t *Table) Order(o MoveOptions) (string, error) {
	if o.Order != "" {
		return t.quoteColumns(o.Order), nil
	}
	if c := t.serial(); c != nil {
		return c.quoted(), nil
	}
	for _, name := range []string{"id", "offset", "seq", "sequence", "position", "created_at", "inserted_at", "occurred_at", "created", "timestamp"} {
		if c := t.like(name); c.is(integerTypes...) || c.is(timeTypes...) {
			return c.quoted(), nil
		}
	}
	if c := t.like("sequence_number"); c.is(integerTypes...) {
		return c.quoted(), nil
	}
	if c := t.created(); c != nil {
		return c.quoted(), nil
	}
	return "", refuse("add --order COLUMN; "+t.columnNames(), "cannot tell in which order the rows of %s were written", t.Name)
}

// serial returns a serial or identity column, preferably the primary key, or nil.
func (t *Table) serial() (found *column) {
	for _, c := range t.columns {
		if c.Serial && c.is(integerTypes...) && (found == nil || c.Primary) {
			found = c
		}
	}
	return found
}

// Move enqueues the rows from before the trigger, then the later ones, and starts the route. It
// returns how many rows it took. The table must have been installed at the stage Moving.
//
// Meanwhile the trigger puts new rows into a table, where they wait. So they cannot overtake earlier
// rows, and the application waits only while the last page is enqueued.
func (a *Adopter) Move(ctx context.Context, t *Table, o MoveOptions) (moved int64, err error) {
	if err := a.step(ctx, t, func(tx pgx.Tx) error { return a.collect(ctx, tx, t, o) }); err != nil {
		return 0, err
	}
	page := fmt.Sprintf(pageSQL, t.Adopted.Object("waiting"), t.Adopted.Object("take"), movePage)
	for n := int64(movePage); ; {
		last := n < movePage
		err := a.step(ctx, t, func(tx pgx.Tx) error {
			if last {
				if _, err := tx.Exec(ctx, "LOCK TABLE "+t.Name+" IN SHARE MODE"); err != nil {
					return err
				}
			}
			tag, err := tx.Exec(ctx, page)
			if n = tag.RowsAffected(); err != nil || !last || n == movePage {
				return err
			}
			return a.run(ctx, tx, "end move", t.at(adopted.Switched))
		})
		if moved += n; err != nil || last && n < movePage {
			return moved, err
		}
	}
}

// collect adds the earlier rows to the waiting ones, unless an interrupted Move has done so.
func (a *Adopter) collect(ctx context.Context, tx pgx.Tx, t *Table, o MoveOptions) error {
	first, err := tx.Exec(ctx, `UPDATE `+a.Schema.Table("meta")+` SET value = value::jsonb || '{"collected": true}' WHERE name = $1 AND NOT value::jsonb ? 'collected'`, t.Adopted.Name)
	if err != nil || first.RowsAffected() == 0 {
		return err
	}
	c, err := a.newCollection(ctx, tx, t, t.Adopted, o)
	if err != nil {
		return err
	}
	if _, err := tx.Exec(ctx, c.statement); err != nil {
		return err
	}
	return a.run(ctx, tx, "release marks", t.at(adopted.Moving))
}

// collection is the earlier rows of a table at the stage Moving.
type collection struct {
	earlierRows
	size      int64
	statement string // adds them to the waiting rows
}

// newCollection checks the options, and counts the rows.
func (a *Adopter) newCollection(ctx context.Context, tx pgx.Tx, t *Table, record *adopted.Table, o MoveOptions) (c collection, err error) {
	waiting := record.Object("waiting")
	if c.earlierRows, err = t.earlierRows(ctx, tx, record, o.Unsent, fmt.Sprintf("SELECT (%s(w.r)).id FROM %s AS w", record.Object("read"), waiting)); err != nil {
		return c, err
	}
	order, err := t.Order(o)
	if record.Repaired {
		order = cmp.Or(order, "age(r.xmin) DESC")
		c.earlierRows, err = a.missedRows(ctx, tx, c.earlierRows)
	}
	if err != nil {
		return c, err
	}
	if c.size, err = c.count(ctx, tx); err != nil {
		return c, err
	}
	if serial := t.serial(); serial != nil {
		order += "\n, " + serial.sql()
	}
	c.statement = fmt.Sprintf(collectSQL, waiting, order, t.Name, c.from())
	_, err = texts(ctx, tx, "EXPLAIN "+c.statement)
	return c, blame("--order", err)
}

// previewMove returns how many rows Move would enqueue, and notes those that may surprise the operator.
func (a *Adopter) previewMove(ctx context.Context, tx pgx.Tx, p *Plan, o MoveOptions) (int64, error) {
	c, err := a.newCollection(ctx, tx, p.table, &p.Table, o)
	if err != nil {
		return 0, err
	}
	var despite string
	left, err := c.leftBehind(ctx, tx)
	if err == nil && o.Unsent != "" {
		despite, err = c.despiteCondition(ctx, tx)
	}
	for _, note := range []string{left, despite} {
		if note != "" && err == nil {
			p.note("%s", note)
		}
	}
	return c.size, err
}

// PlanMove changes a plan so that Move can follow its Install. It tries the options in a
// transaction that it rolls back, so that a mistake in them leaves nothing half done.
func (a *Adopter) PlanMove(ctx context.Context, p *Plan, o MoveOptions) error {
	p.Stage = adopted.Moving
	return a.inTx(ctx, func(tx pgx.Tx) error {
		if err := a.run(ctx, tx, "functions", p); err != nil {
			return err
		}
		n, err := a.previewMove(ctx, tx, p, o)
		if err != nil {
			return err
		}
		order, _ := p.table.Order(o) // previewMove has checked it
		p.part("to move", fmt.Sprintf("%s, ordered by %s", phrase.Count(n, "unsent row"), order))
		return errDry
	})
}

// Refused returns how many rows of an adopted table could not become a message.
func (a *Adopter) Refused(ctx context.Context, t *Table) (n int64, err error) {
	err = a.inTx(ctx, func(tx pgx.Tx) error {
		return tx.QueryRow(ctx, "SELECT count(*) FROM "+t.Adopted.Object("refused")).Scan(&n)
	})
	return n, err
}
