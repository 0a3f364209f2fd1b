package adopt

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/adopted"
	"github.com/postrider/postrider/internal/text/cmdline"
)

const (
	// unsentSQL counts the messages up to a number that the route has still to send.
	unsentSQL = `SELECT (SELECT count(*) FROM (
				SELECT int8range(least(pos, $2), $2, '(]') FROM {s}.cursor WHERE route = $1 AND shard = {shard} UNION ALL
				SELECT unnest(unsettled) FROM {s}.cursor WHERE route = $1 AND shard = {shard} UNION ALL
				SELECT unnest(numbers) FROM {s}.gap WHERE route = $1 AND shard = {shard}) AS open (numbers)
			JOIN {log} ON seq >= lower(numbers) AND seq < upper(numbers) AND seq <= $2)
		+ (SELECT count(*) FROM {s}.parked WHERE route = $1 AND shard = {shard} AND seq <= $2 AND state IN ('pending', 'retrying', 'blocked'))`

	// failedSQL reports whether the route has a failed message up to a number.
	failedSQL = `SELECT EXISTS (SELECT FROM {s}.parked WHERE route = $1 AND shard = {shard} AND seq <= $2 AND state = 'failed')`

	// markStoredSQL follows the name of the function mark.
	markStoredSQL = `(array_agg(id), array_agg(CASE WHEN strpos(headers::text, '\u0000') = 0 THEN headers ->> '` + adopted.IDHeader + `' END), array_agg(state = 'sent'))
		FROM {s}.messages WHERE route = $1 AND shard = {shard} AND state IN ('sent', 'failed', 'discarded')`
)

// Undo gives the table back to the old relay. It drops the trigger, waits until a relay has sent
// the last messages, and removes the functions. It returns what the operator should know.
//
// The route stays. If it were removed, a running relay would start it again at the oldest message.
func (a *Adopter) Undo(ctx context.Context, t *Table) (notes []string, err error) {
	if err := a.stopMarking(ctx, t); err != nil {
		return nil, err
	}
	p := t.at("undone")
	p.Source = t.Name
	if t.Adopted.Stage == adopted.Switched {
		if err := a.createSlot(ctx, p); err != nil {
			return nil, err
		}
		if err := a.step(ctx, t, func(tx pgx.Tx) error { return a.run(ctx, tx, "drop trigger", t.at(adopted.Undoing)) }); err != nil {
			return p.Notes, err
		}
		t.Adopted.Stage = adopted.Undoing
	}
	if t.Adopted.Stage == adopted.Undoing {
		if err := a.drain(ctx, t); err != nil {
			return p.Notes, err
		}
		switch {
		case p.RelayMarks || p.Slot != "":
		case p.CanMark:
			p.note("Sent rows whose messages Postrider has already deleted are still pending in the table. The old relay will send them again.")
		default:
			p.note("The table does not show what Postrider has sent. The old relay will send those rows again, unless you delete them or advance its position.")
		}
	}
	var keep bool
	refused := p.Object("refused")
	err = a.step(ctx, t, func(tx pgx.Tx) error {
		if err := a.run(ctx, tx, "remove", p); err != nil {
			return err
		}
		if err := tx.QueryRow(ctx, "SELECT EXISTS (SELECT FROM "+refused+")").Scan(&keep); err != nil || keep {
			return err
		}
		_, err := tx.Exec(ctx, "DROP TABLE "+refused)
		return err
	})
	if keep {
		p.note("Table %s was kept, because it has rejected rows that were never sent.", refused)
	}
	return p.Notes, err
}

// createSlot makes sure that Debezium gets every row that the trigger no longer sees.
func (a *Adopter) createSlot(ctx context.Context, p *Plan) error {
	if p.Slot == "" {
		return nil
	}
	var exists, published bool
	err := a.inTx(ctx, func(tx pgx.Tx) error {
		err := tx.QueryRow(ctx, `SELECT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = $1::text AND database = current_database()),
			EXISTS (SELECT FROM pg_publication WHERE pubname = $2::text)`, p.Slot, p.Publication).Scan(&exists, &published)
		switch {
		case err != nil || exists:
			return err
		case !published: // pgoutput fails at changes that are older than the publication
			return refuse(fmt.Sprintf("create it first, in SQL: CREATE PUBLICATION %s FOR TABLE %s;", cmdline.SQL(postgres.Identifier(p.Publication)), cmdline.SQL(p.Source)), "Debezium's publication %s is missing", p.Publication)
		}
		create := "SELECT pg_create_logical_replication_slot(" + literal(p.Slot) + ", 'pgoutput')"
		if _, err := tx.Exec(ctx, create); err != nil {
			return fmt.Errorf("create Debezium's slot (%s): %w", create, err)
		}
		return nil
	})
	if exists {
		p.note("Slot %s still exists. Debezium will resume from its position, and resend the rows that Postrider has sent since then.", p.Slot)
	} else {
		p.note("Slot %s keeps the new rows for Debezium. Start the connector without its old offsets, and with snapshot.mode=no_data.", p.Slot)
	}
	return err
}

// drain waits until the route has an outcome for each row. It writes the statuses if no relay did.
func (a *Adopter) drain(ctx context.Context, t *Table) error {
	tails, err := a.finalTails(ctx)
	if err != nil {
		return err
	}
	record := t.Adopted
	return a.step(ctx, t, func(tx pgx.Tx) error {
		for shard, tail := range tails {
			var n int64
			if err := tx.QueryRow(ctx, a.Schema.LogSQL(unsentSQL, shard), record.Route, tail).Scan(&n); err != nil {
				return err
			}
			if n > 0 {
				return notYet{fmt.Errorf("the trigger is removed, but route %s still has unsent messages, so its relay must be running, and no failed message may block them (see postrider status)", record.Route)}
			}
		}
		switch {
		case !record.CanMark:
			return a.refuseFailed(ctx, tx, record, tails)
		case record.RelayMarks:
			return nil
		}
		return a.markStored(ctx, tx, record)
	})
}

// refuseFailed is for a table that does not show which rows have failed. It may not even keep its rows,
// and then the route has the only copy.
func (a *Adopter) refuseFailed(ctx context.Context, tx pgx.Tx, record *adopted.Table, tails []int64) error {
	for shard, tail := range tails {
		var failed bool
		if err := tx.QueryRow(ctx, a.Schema.LogSQL(failedSQL, shard), record.Route, tail).Scan(&failed); err != nil {
			return err
		}
		if failed {
			return refuse("retry or discard them, and repeat --undo. To see them: "+a.Command("list --state failed"),
				"the trigger is removed, but route %s has failed messages, which the old relay may never send", record.Route)
		}
	}
	return nil
}

func (a *Adopter) markStored(ctx context.Context, tx pgx.Tx, record *adopted.Table) error {
	for shard := range a.Shards {
		if _, err := tx.Exec(ctx, "SELECT "+record.Object("mark")+a.Schema.LogSQL(markStoredSQL, shard), record.Route); err != nil {
			return err
		}
	}
	return nil
}

// stopMarking lets relays go on without the function mark, if somebody has dropped it.
func (a *Adopter) stopMarking(ctx context.Context, t *Table) error {
	record := t.Adopted
	return a.step(ctx, t, func(tx pgx.Tx) error {
		lost, err := tx.Exec(ctx, `UPDATE `+a.Schema.Table("meta")+` SET value = value::jsonb - 'can_mark' - 'relay_marks' WHERE name = $1 AND to_regproc($2) IS NULL`, record.Name, record.Object("mark"))
		if lost.RowsAffected() > 0 {
			record.CanMark, record.RelayMarks = false, false
		}
		return err
	})
}
