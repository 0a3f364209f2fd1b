package sqlstore

import (
	"context"
	"database/sql"
	"fmt"
	"slices"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/db/erased"
)

const (
	// In the statements for one message, ?1 is the route, ?2 the shard and ?3 the number.
	oneParkedSQL = ` WHERE route = ?1 AND shard = ?2 AND seq = ?3`
	parkedKeySQL = `SELECT key FROM postrider_parked` + oneParkedSQL
	notErasedSQL = ` AND coalesce(content_type, '') <> '` + erased.ContentType + `'`
	// sameMessageSQL is false if the number belongs to a message with another id than ?4. The operator
	// may have found the message before a failover.
	sameMessageSQL = ` AND (?4 IS NULL OR ?4 = coalesce(id, (SELECT id FROM {log} WHERE seq = ?3), ?4))`
	// rescheduleSQL is true for a message that a retry schedules again. ?4 is KeepNotBefore, and ?5 KeepExpires.
	rescheduleSQL = `?4 AND state = 'discarded' AND replay = 0 AND NOT closes AND not_before > {now}`
)

// actions has two statements for each action. find returns the key that the action affects, if it
// accepts the message. change does the action.
var actions = map[admin.Action]struct{ find, change string }{
	// If the message stands in its key's way, it keeps its place there. If its key has gone on
	// without it, the message goes out late. The state is set last, because MySQL assigns from left to right.
	admin.Retry: {parkedKeySQL + ` AND state <> 'blocked'` + notErasedSQL,
		`UPDATE postrider_parked SET due = CASE WHEN ` + rescheduleSQL + ` THEN not_before ELSE ` + retriedDueSQL + ` END,
		expires = CASE WHEN ?5 OR ` + rescheduleSQL + ` THEN expires END, attempts = 0, changed_at = {now},
		state = CASE WHEN ` + rescheduleSQL + ` THEN 'scheduled' WHEN state IN ('scheduled', 'pending') THEN state ELSE 'retrying' END` + oneParkedSQL},
	admin.Release: {parkedKeySQL + ` AND state = 'failed' AND closes AND due IS NULL`,
		`UPDATE postrider_parked SET due = 0, changed_at = {now}` + oneParkedSQL},
	admin.Discard: {parkedKeySQL + ` AND state <> 'discarded'`,
		`UPDATE postrider_parked SET state = 'discarded', due = CASE WHEN closes THEN 0 END, changed_at = {now}` + oneParkedSQL},
}

// Operate does what an operator asks for. See admin.Operate.
func Operate(ctx context.Context, d *Dialect, tx *sql.Tx, op admin.Operation) (changed []int64, err error) {
	return operate(ctx, d.transaction(tx), op)
}

func operate(ctx context.Context, tx *transaction, op admin.Operation) (changed []int64, err error) {
	if op.Action == admin.Replay || op.Action == admin.Discard && op.Route == "" {
		return operateUnparked(ctx, tx, op)
	}
	action, ok := actions[op.Action]
	if !ok {
		return nil, fmt.Errorf("unknown action %q", op.Action)
	}
	if err := tx.lock(ctx, lockCursorSQL, op.Route, op.Shard); err != nil {
		return nil, err
	}
	each := tx.batch()
	find, keys := logSQL(`SELECT (`+action.find+sameMessageSQL+`)`, op.Shard), make([]sql.NullString, len(op.Seqs))
	for i, seq := range op.Seqs {
		var id any
		if i < len(op.IDs) {
			id = op.IDs[i][:]
		}
		each.scan(ctx, &keys[i], find, op.Route, op.Shard, seq, id)
	}
	if err := each.flush(ctx); err != nil {
		return nil, err
	}
	change, fillCopy := logSQL(action.change, op.Shard), logSQL(fillCopySQL, op.Shard)
	var touched []string
	for i, seq := range op.Seqs {
		if !keys[i].Valid {
			continue
		}
		each.exec(ctx, change, op.Route, op.Shard, seq, op.KeepNotBefore, op.KeepExpires)
		if op.Action == admin.Discard {
			each.exec(ctx, fillCopy, op.Route, op.Shard, seq)
		}
		changed, touched = append(changed, seq), append(touched, keys[i].String)
	}
	if err := orderKeys(ctx, each, op.Route, op.Shard, touched, nil); err != nil {
		return nil, err
	}
	if op.Action != admin.Discard || len(changed) == len(op.Seqs) {
		return changed, nil
	}
	pending, err := discardPending(ctx, tx, op)
	return slices.Sorted(slices.Values(append(changed, pending...))), err
}
