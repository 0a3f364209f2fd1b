package adopt

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/postgres/adopted"
	"github.com/postrider/postrider/internal/text/phrase"
)

// enabledSQL tells whether the trigger $1 fires for each row of the table $2 and of its partitions.
const enabledSQL = `SELECT coalesce(bool_or(tgrelid = $2) AND bool_and(tgenabled = 'A'), false) FROM pg_trigger WHERE tgname = $1::text`

// PlanRepair plans to make the table of the adopted name enqueue again. It creates the functions
// again only if it must, so the messages of a table that an older version has adopted stay as they
// are. missed is the number of rows that Move then has to enqueue.
func (a *Adopter) PlanRepair(ctx context.Context, t *Table, o Options, m MoveOptions) (p *Plan, missed int64, err error) {
	old := t.Adopted
	var fault adopted.Fault
	var enabled bool
	if err := a.inTx(ctx, func(tx pgx.Tx) (err error) {
		if fault, err = old.Check(ctx, tx); err != nil {
			return err
		}
		if err := tx.QueryRow(ctx, enabledSQL, old.Trigger(), t.oid).Scan(&enabled); err != nil {
			return err
		}
		return a.checkTable(ctx, tx, t)
	}); err != nil {
		return nil, 0, err
	}
	if fault.Name != t.Name {
		return nil, 0, refuse(a.Command("status"), "%s is no longer the table of route %s", t.Name, old.Route)
	}
	if p = t.at(old.Stage); fault.Rebuild {
		if p, err = a.replan(ctx, t, o, fault.Swapped); err != nil {
			return nil, 0, err
		}
	}
	p.Rebuilt, p.TriggerStayed = fault.Rebuild, fault.Rebuild && enabled
	// In the overlap the old relay sends the missed rows, and the switch waits for that.
	if p.Stage, p.Repaired = old.Stage, old.Stage == adopted.Switched; p.Repaired {
		p.Stage = adopted.Moving
	}
	// This takes no lock on the table, so the application goes on while the rows are counted.
	err = a.inTx(ctx, func(tx pgx.Tx) (err error) {
		if err := a.run(ctx, tx, "repair functions", p); err != nil {
			return err
		}
		if err := p.checkUnchanged(ctx, tx, "--repair"); err != nil || !p.Repaired {
			return cmp.Or(err, errDry)
		}
		missed, err = a.previewMove(ctx, tx, p, m)
		return cmp.Or(err, errDry)
	})
	return p, missed, err
}

// Repair creates the trigger again. If the plan's stage is Moving, Move has to follow.
func (a *Adopter) Repair(ctx context.Context, p *Plan) error {
	return a.step(ctx, p.table, func(tx pgx.Tx) error {
		if err := a.run(ctx, tx, "repair", p); err != nil {
			return err
		}
		// A new table may use the ids of the old one's rows again. Their messages must not mark a missed row
		// before Move has collected it. Without the function, no relay can settle them.
		if replaced := p.table.Adopted.OID != p.table.oid && !p.TriggerStayed; replaced && p.Repaired && p.Salted && p.CanMark {
			if err := a.run(ctx, tx, "hold marks", p); err != nil {
				return err
			}
		}
		return a.notifyRelays(ctx, tx, p)
	})
}

// These conditions explain why the row r differs from its message m.
const (
	// updatedSQL holds if the trigger has rejected an UPDATE of the transaction that wrote the row.
	updatedSQL = `r.xmin IN (SELECT xmin FROM %s WHERE id IS NULL)`

	// olderSQL holds if both are older than the function read, so an earlier one made the message.
	// A GRANT would change the function's row in pg_proc.
	olderSQL = `least(age(r.xmin), age(m.xmin)) > (SELECT max(age(xmin)) FROM pg_depend WHERE classid = 'pg_proc'::regclass AND objid = %s::regproc)`
)

// missedRows leaves out of e the rows that have a message or were refused.
func (a *Adopter) missedRows(ctx context.Context, tx pgx.Tx, e earlierRows) (earlierRows, error) {
	same, err := sameRowSQL(ctx, tx, e.Table)
	if err != nil {
		return e, err
	}
	const columns = "SELECT id, topic, key, type, payload, headers, xmin FROM "
	stored := []string{columns + a.Schema.Table("parked")}
	for shard := range a.Shards {
		stored = append(stored, a.Schema.LogSQL(columns+"{log}", shard))
	}
	e.stored = "SELECT FROM (" + strings.Join(stored, " UNION ALL ") + ") AS m WHERE " + same
	e.later += " UNION ALL SELECT id FROM " + e.Object("refused")
	if e.Salted && !e.TriggerStayed {
		if e.stored, err = e.excludeReusedIDs(ctx, tx); err != nil {
			return e, err
		}
	}
	record := *e.Table
	if record.HasStatus = record.RelayMarks; record.HasStatus { // otherwise sent rows stay pending
		e.unsent = cmp.Or(e.unsent, "false")
	}
	e.Table = &record
	return e, nil
}

// excludeReusedIDs narrows the query e.stored, because another row may have taken the id while the trigger
// was broken. If a row has the payload of a message but differs otherwise, only the operator knows which it is.
func (e earlierRows) excludeReusedIDs(ctx context.Context, tx pgx.Tx) (string, error) {
	const content = "(%[1]s.topic, %[1]s.key, %[1]s.type, %[1]s.payload, %[2]s)"
	read := "(" + e.Object("read") + "(r.*))"
	keptID := fmt.Sprintf(content, "m", headersSQL("m")) + " IS NOT DISTINCT FROM " + fmt.Sprintf(content, read, headersSQL(read))
	keptID += " OR " + fmt.Sprintf(updatedSQL, e.Object("refused"))
	if !e.Rebuilt {
		keptID += " OR " + fmt.Sprintf(olderSQL, literal(e.Object("read")))
	}
	samePayload := "m.payload = " + read + ".payload"
	if e.unsent != "" { // in the subquery, the row's columns hide those of the message
		return fmt.Sprintf("%s AND (%s OR %s AND (SELECT (%s\n) IS FALSE FROM (SELECT r.*) AS r))", e.stored, keptID, samePayload, e.unsent), nil
	}
	unclear := e.state() + " = 'pending' AND EXISTS (" + e.stored + " AND " + samePayload + ")"
	e.stored += " AND (" + keptID + ")"
	if err := e.prepareScan(ctx, tx); err != nil {
		return "", err
	}
	var n int64
	if err := tx.QueryRow(ctx, "SELECT count(*) "+e.where(unclear)).Scan(&n); err != nil || n == 0 {
		return e.stored, err
	}
	return "", refuse("add --unsent false if they were only updated. If new rows have reused ids, add --unsent with a SQL condition that selects them",
		"the table has %s with the id and the payload of a stored message, but another topic, key, type or header", phrase.Count(n, "pending row"))
}

// MarkStored writes the outcomes of the stored messages into the table, where no relay could.
func (a *Adopter) MarkStored(ctx context.Context, record *adopted.Table) error {
	return a.inTx(ctx, func(tx pgx.Tx) error { return a.markStored(ctx, tx, record) })
}
