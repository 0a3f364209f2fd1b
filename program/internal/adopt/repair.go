package adopt

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/db/adopted"
)

// PlanRepair plans to make the table of the adopted name enqueue again. It creates the functions
// again only if it must, so the messages of a table that an older version has adopted stay as they
// are. missed is the number of rows that Move then has to enqueue.
func (a *Adopter) PlanRepair(ctx context.Context, t *Table, o Options, m MoveOptions) (p *Plan, missed int64, err error) {
	old := t.Adopted
	var fault adopted.Fault
	if err := a.inTx(ctx, func(tx pgx.Tx) (err error) {
		if fault, err = old.Check(ctx, tx); err != nil {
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
	old := p.table.Adopted
	return a.step(ctx, p.table, func(tx pgx.Tx) error {
		if err := a.run(ctx, tx, "repair", p); err != nil {
			return err
		}
		if p.sql.Salted && old.OID != p.table.oid { // a new table may use the ids of the old one's rows again
			if _, err := tx.Exec(ctx, "SELECT "+p.Object("claim")+"(true)"); err != nil {
				return err
			}
		}
		return a.notifyRelays(ctx, tx, p)
	})
}

// missedRows leaves out of e the rows that have a message or were refused.
func (a *Adopter) missedRows(ctx context.Context, tx pgx.Tx, e earlierRows) (earlierRows, error) {
	var salted bool
	if err := tx.QueryRow(ctx, `SELECT to_regproc($1) IS NOT NULL`, e.Object("salt")).Scan(&salted); err != nil {
		return e, err
	}
	same := "%[1]s.id"
	if salted { // the salt may be new. The headers have the row's id
		same = "sha256(convert_to(%[1]s.headers::text, 'UTF8') || %[1]s.payload)"
	}
	stored := []string{"SELECT " + fmt.Sprintf(same, "s") + " FROM " + a.Schema.Table("parked") + " AS s"}
	for shard := range a.Shards {
		stored = append(stored, "SELECT "+fmt.Sprintf(same, "s")+a.Schema.LogSQL(" FROM {log} AS s", shard))
	}
	e.later += fmt.Sprintf(` UNION ALL SELECT id FROM %s UNION ALL
		SELECT m.id FROM (SELECT %s(r.*) FROM %s AS r WHERE %s <> 'sent' OFFSET 0) AS x (m), LATERAL (SELECT (x.m).*) AS m WHERE %s IN (%s)`,
		e.Object("refused"), e.Object("read"), e.Source, e.state(), fmt.Sprintf(same, "m"), strings.Join(stored, " UNION ALL "))
	record := *e.Table
	if record.HasStatus = record.RelayMarks; record.HasStatus { // otherwise sent rows stay pending
		e.unsent = cmp.Or(e.unsent, "false")
	}
	e.Table = &record
	return e, nil
}

// MarkStored writes the outcomes of the stored messages into the table, where no relay could.
func (a *Adopter) MarkStored(ctx context.Context, record *adopted.Table) error {
	return a.inTx(ctx, func(tx pgx.Tx) error { return a.markStored(ctx, tx, record) })
}
