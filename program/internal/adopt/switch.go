package adopt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/adopted"
	"github.com/postrider/postrider/internal/text/phrase"
)

const (
	slotSQL = `SELECT active, coalesce(confirmed_flush_lsn >= nullif($2::text, '')::pg_lsn, false) FROM pg_replication_slots WHERE slot_name = $1::text AND database = current_database()`

	// readySQL locks the cursors, so that no relay takes a shard meanwhile.
	readySQL = `SELECT count(*), coalesce(bool_and(lease_until < clock_timestamp()), false) AND EXISTS (SELECT FROM {s}.route WHERE name = $1 AND paused_at IS NOT NULL),
			coalesce((SELECT bool_and(tgenabled IN ('A', 'O')) FROM pg_trigger WHERE tgname = $2::text), false)
		FROM (SELECT lease_until FROM {s}.cursor WHERE route = $1 ORDER BY shard FOR UPDATE) AS c`

	// firstUnsentSQL is continued in Switch. It returns the position below the first message whose row
	// does not say that it was sent, and how many messages follow. A deleted row says nothing.
	firstUnsentSQL = `SELECT pos, (SELECT count(*) FROM {log} WHERE seq > pos) FROM (
		SELECT coalesce(min(m.seq) - 1, $2) AS pos FROM {log} AS m
		WHERE m.seq > (SELECT pos FROM {s}.cursor WHERE route = $1 AND shard = {shard}) AND m.seq <= $2 AND NOT EXISTS (`

	startSQL = `UPDATE {s}.cursor SET pos = greatest(pos, $2), seen = pg_snapshot_xmax(pg_current_snapshot()), token = gen_random_uuid() WHERE route = $1 AND shard = {shard}`
)

// Switch ends the overlap. The route starts at the first message of each shard that the old relay
// has not sent. Switch returns how many messages wait for the route, and a note about rows that
// stay behind. It refuses while a row from before the trigger is unsent. unsent is a condition in SQL
// for rows whose status does not tell. It also replaces the look at Debezium's slot. With dry, Switch changes nothing.
func (a *Adopter) Switch(ctx context.Context, t *Table, unsent string, dry bool) (waiting int64, left string, err error) {
	tails, err := a.finalTails(ctx)
	if err != nil {
		return 0, "", err
	}
	err = a.step(ctx, t, func(tx pgx.Tx) error {
		if err := a.checkReady(ctx, tx, t.Adopted); err != nil {
			return err
		}
		sameRow, err := sameRowSQL(ctx, tx, t.Adopted)
		if err != nil {
			return err
		}
		if left, err = a.checkEarlier(ctx, tx, t, sameRow, unsent, dry); err != nil {
			return err
		}
		sentRow := fmt.Sprintf("SELECT FROM %s AS r WHERE %s AND (%s(r.*)).state = 'sent')) AS first", t.Name, sameRow, t.Adopted.Object("read"))
		waiting = 0
		for shard, tail := range tails {
			var pos, n int64
			if err := tx.QueryRow(ctx, a.Schema.LogSQL(firstUnsentSQL, shard)+sentRow, t.Adopted.Route, tail).Scan(&pos, &n); err != nil {
				return err
			}
			if _, err := tx.Exec(ctx, a.Schema.LogSQL(startSQL, shard), t.Adopted.Route, pos); err != nil {
				return err
			}
			waiting += n
		}
		if dry {
			return errDry
		}
		return a.run(ctx, tx, "switch", t.at(adopted.Switched))
	})
	return waiting, left, err
}

// finalTails returns the highest number of each shard. No row with a number up to it can still
// appear, because the lock waits for all transactions that have enqueued.
func (a *Adopter) finalTails(ctx context.Context) ([]int64, error) {
	tails := make([]int64, a.Shards)
	for shard := range tails {
		err := a.inTx(ctx, func(tx pgx.Tx) error {
			if _, err := tx.Exec(ctx, a.Schema.LogSQL("LOCK TABLE {log} IN SHARE MODE", shard)); err != nil {
				return err
			}
			one, err := postgres.Tails(ctx, tx, a.Schema, []int{shard})
			tails[shard] = one[shard]
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return tails, nil
}

// checkReady checks that the route and the trigger are as Install has left them.
func (a *Adopter) checkReady(ctx context.Context, tx pgx.Tx, t *adopted.Table) error {
	var cursors int
	var paused, enabled bool
	switch err := tx.QueryRow(ctx, a.Schema.LogSQL(readySQL, 0), t.Route, t.Trigger()).Scan(&cursors, &paused, &enabled); {
	case err != nil:
		return err
	case cursors != a.Shards:
		return refuse(a.Command(t.Command("--undo --yes    # then adopt the table again")), "route %s was removed", t.Route)
	case !paused:
		return refuse(a.Command("pause "+t.Route+"    # then switch again"), "route %s was resumed before the switch", t.Route)
	case !enabled:
		return refuse(a.Command("status"), "the trigger on %s is disabled or missing", t.Source)
	}
	fault, err := t.Check(ctx, tx)
	if fault.Virtual {
		return refuse(a.Command(t.RepairCommand(fault).Arguments()), "%s, so messages would be sent with empty values", fault)
	}
	return err
}

// checkEarlier checks that the old relay has sent all rows from before the trigger.
func (a *Adopter) checkEarlier(ctx context.Context, tx pgx.Tx, t *Table, sameRow, unsent string, dry bool) (left string, err error) {
	if t.Adopted.Slot != "" && unsent == "" {
		return "", checkSlot(ctx, tx, t.Adopted, dry)
	}
	rows, err := t.earlierRows(ctx, tx, t.Adopted, unsent, "SELECT id FROM "+t.Adopted.Object("refused"))
	if err != nil {
		return "", err
	}
	var logs []string
	for shard := range a.Shards {
		logs = append(logs, a.Schema.LogSQL("SELECT id, headers FROM {log} WHERE seq > (SELECT started FROM {s}.cursor WHERE shard = {shard} AND route = "+literal(t.Adopted.Route)+")", shard))
	}
	rows.stored = "SELECT FROM (" + strings.Join(logs, " UNION ALL ") + ") AS m WHERE " + sameRow
	n, err := rows.count(ctx, tx)
	if err != nil {
		return "", err
	}
	if n > 0 {
		const next = "let the old relay finish, then run --switch again. If it cannot send, run --undo, remove the route, and adopt the table again with --move. "
		despite, err := rows.despiteCondition(ctx, tx)
		return "", cmp.Or(err, refuse(strings.TrimSuffix(next+despite, ". "), "the old relay has not yet sent %s from before the trigger was installed", phrase.Count(n, "row")))
	}
	return rows.leftBehind(ctx, tx)
}

func checkSlot(ctx context.Context, tx pgx.Tx, t *adopted.Table, dry bool) error {
	const or = "If you know that the connector has sent all earlier rows, add --unsent false"
	var active, past bool
	switch err := tx.QueryRow(ctx, slotSQL, t.Slot, t.LSN).Scan(&active, &past); {
	case errors.Is(err, pgx.ErrNoRows):
		return refuse(or, "cannot tell how far Debezium has read: there is no replication slot %s", t.Slot)
	case err != nil:
		return err
	case t.LSN == "":
		return refuse(or, "cannot tell how far Debezium has read: the server did not report its WAL position when the trigger was created")
	case !past:
		return refuse("Let the connector send a new row and commit its offset. "+or, "Debezium has not confirmed all rows from before the trigger was installed (slot %s)", t.Slot)
	case active && !dry:
		return refuse("stop the connector, then run --switch again", "Debezium is still reading from slot %s", t.Slot)
	}
	return nil
}
