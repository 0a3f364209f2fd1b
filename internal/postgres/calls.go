package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/outbox"
)

// This file keeps the calls that outlive a lease. Its statements need no proof of the history, because no other message
// has the marker.

const (
	// inCallSQL is true while a call holds a lease on the row p.
	inCallSQL = `(starts_with(p.error, '` + stored.LeftCall + `') AND coalesce(p.due_at > clock_timestamp(), false))`
	// followsCallSQL is true while the row p, once blocked, is in the batch of a call that holds a lease on an earlier row.
	followsCallSQL = `(starts_with(p.error, '` + stored.LeftCall + `') AND EXISTS (SELECT FROM {s}.parked AS h WHERE h.route = p.route AND h.shard = p.shard
		AND h.key = p.key AND h.closes AND h.state <> 'blocked' AND h.error = p.error AND h.due_at > clock_timestamp() OFFSET 0))`
	// callTextSQL is the Error of a parked delivery.
	callTextSQL = `CASE WHEN starts_with(error, '` + stored.LeftCall + `') OR starts_with(error, '` + stored.UnleasedCall + `')
		OR starts_with(error, '` + stored.GivingUp + `') THEN error ELSE '' END`
)

// In these statements, $1 is the route, $2 the shard, $3 the numbers and $4 the marker.
const (
	// callRouteSQL finds the route, which an older relay may have moved to a new name.
	callRouteSQL = `SELECT route FROM (SELECT route FROM {s}.cursor WHERE shard = $2 ORDER BY route <> $1 OFFSET 0) AS c
		WHERE EXISTS (SELECT FROM unnest($3::bigint[]) AS u (seq)
			WHERE $4::text = (SELECT error FROM {s}.parked WHERE route = c.route AND shard = $2 AND seq BETWEEN u.seq AND u.seq ORDER BY seq) OFFSET 0)
		LIMIT 1`

	withMarkerSQL = ` WHERE ` + numberedSQL + ` AND error = $4::text`

	renewCallsSQL = `UPDATE {s}.parked SET due_at = clock_timestamp() + $5::bigint * interval '1 microsecond'` + withMarkerSQL + ` AND due_at > clock_timestamp()`
	// heldCallsSQL lets the renewal wait for neither the disk nor a standby, like that of a shard's lease.
	heldCallsSQL = `SELECT ARRAY(SELECT seq FROM {s}.parked` + withMarkerSQL + `
			AND CASE state WHEN 'blocked' THEN true WHEN 'pending' THEN due_at > clock_timestamp() END),
		set_config('synchronous_commit', 'off', true)`

	// callSucceededSQL keeps the state, so no relay sends a discarded message.
	callSucceededSQL = `UPDATE {s}.parked SET error = '` + stored.CallSucceeded + `', changed_at = clock_timestamp(),
		due_at = CASE WHEN state = 'blocked' THEN due_at ELSE '-infinity' END` + withMarkerSQL

	// discardedCallEndedSQL stores no error, because that might quote an erased message.
	discardedCallEndedSQL = `UPDATE {s}.parked SET error = '', due_at = '-infinity'` + withMarkerSQL + `
		AND CASE state WHEN 'discarded' THEN due_at > clock_timestamp() END`

	// followersEndedSQL replaces the marker of the blocked messages in a batch. $5 has their errors.
	followersEndedSQL = `UPDATE {s}.parked SET error = ($5::text[])[array_position($3::bigint[], seq)]` + withMarkerSQL + ` AND state || '' = 'blocked'`

	// callRefusedSQL records any other outcome, as parkAgainSQL does. The holder counts a failed message as closing
	// its key, and learns of the failure as it does of an operator's release.
	callRefusedSQL = `WITH o AS MATERIALIZED (SELECT u.*, ` + rowOfSQL + ` AS row_id
			FROM unnest($3::bigint[], $5::text[], $6::bigint[], $7::integer[], $8::text[], $9::text[], $10::boolean[])
				AS u (seq, state, delay, attempts, error, class, would_hold))
		UPDATE {s}.parked AS p SET
			state = CASE WHEN NOT ` + copiesSQL + ` OR coalesce(p.payload, l.payload) IS NOT NULL OR ` + seesAllRowsSQL + ` THEN o.state END,
			due_at = CASE WHEN o.state <> 'failed' THEN clock_timestamp() + o.delay * interval '1 microsecond'
				WHEN p.closes AND NOT (o.would_hold AND EXISTS (SELECT FROM {s}.cursor WHERE route = $1 AND shard = $2 AND on_failure = 'hold')) THEN '-infinity' END,
			attempts = o.attempts, error = o.error, error_class = o.class, changed_at = clock_timestamp(),
			history = CASE WHEN o.class = '' THEN p.history ELSE (p.history - (-20)) || ` + attemptSQL + ` END,
			headers = CASE WHEN p.payload IS NULL THEN l.headers ELSE p.headers END,
			payload = coalesce(p.payload, l.payload)
		FROM o LEFT JOIN LATERAL (SELECT headers, payload FROM {log} WHERE seq = o.seq AND ` + copiesSQL + ` OFFSET 0) AS l ON true
		WHERE p.ctid = o.row_id AND p.error = $4::text AND CASE p.state WHEN 'pending' THEN p.due_at > clock_timestamp() END`
)

// RenewCalls extends the leases that running calls hold on their parked messages, and returns the sequence
// numbers of those whose calls may continue. It also works after Close.
func (c *Cursor) RenewCalls(ctx context.Context, marker string, seqs []int64) (held []int64, err error) {
	err = c.changeCalls(ctx, marker, seqs, func(queue queueForCalls) {
		queue(renewCallsSQL, seqs, c.claim.TTL.Microseconds())
		queue(heldCallsSQL, seqs).QueryRow(func(row pgx.Row) error { return row.Scan(&held, nil) })
	})
	if err != nil {
		return nil, fmt.Errorf("renew the leases of running calls in shard %d of route %s: %w", c.claim.Shard, c.claim.Route, err)
	}
	return held, nil
}

// ServerChanged reports whether the pool leads to another server than the one that granted the lease. It also works
// after Close.
func (c *Cursor) ServerChanged(ctx context.Context) (changed bool, err error) {
	err = c.pool.QueryRow(ctx, c.schema.LogSQL(`SELECT {origin} <> $1`, c.claim.Shard), c.Origin).Scan(&changed)
	return changed, err
}

// EndCalls records the outcomes of such calls. It also works after Close.
func (c *Cursor) EndCalls(ctx context.Context, marker string, outcomes []storage.Outcome) error {
	var all, sent, ended []int64
	var refused parkedRows
	for i := range outcomes {
		o := &outcomes[i]
		all = append(all, o.Delivery.Seq)
		if o.State == outbox.StateSent {
			sent = append(sent, o.Delivery.Seq)
			continue
		}
		refused.add(o, true) // the cursor says whether the route holds keys now
		if o.Error != stored.CallCutOff {
			ended = append(ended, o.Delivery.Seq)
		}
	}
	err := c.changeCalls(ctx, marker, all, func(queue queueForCalls) {
		queue(callSucceededSQL, sent)
		queue(discardedCallEndedSQL, ended)
		queue(followersEndedSQL, refused.seqs, refused.errors)
		queue(callRefusedSQL, refused.seqs, refused.states, refused.delays, refused.attempts, refused.errors, refused.classes, refused.closesKey)
	})
	if err != nil {
		return fmt.Errorf("record the results of calls in shard %d of route %s: %w", c.claim.Shard, c.claim.Route, err)
	}
	return nil
}

// queueForCalls adds a statement to a batch. more are its parameters from $5 on.
type queueForCalls func(statement string, seqs []int64, more ...any) *pgx.QueuedQuery

// changeCalls sends the lock and the statements in one batch, so a frozen relay cannot block the shard's holder.
// It does nothing if no row has the marker.
func (c *Cursor) changeCalls(ctx context.Context, marker string, seqs []int64, change func(queueForCalls)) error {
	at := RouteShard{Shard: c.claim.Shard}
	var find pgx.Batch
	find.Queue(parkedPlansSQL)
	find.Queue(c.schema.SQL(callRouteSQL), c.claim.Route, at.Shard, seqs, marker).QueryRow(func(row pgx.Row) error { return row.Scan(&at.Route) })
	err := c.pool.SendBatch(ctx, &find).Close()
	if errors.Is(err, pgx.ErrNoRows) {
		return nil
	}
	if err != nil {
		return err
	}
	var batch pgx.Batch
	batch.Queue(c.schema.SQL(lockCursorSQL), at.Route, at.Shard).QueryRow(func(row pgx.Row) error { return row.Scan() })
	batch.Queue(parkedPlansSQL)
	change(func(statement string, seqs []int64, more ...any) *pgx.QueuedQuery {
		return batch.Queue(c.schema.LogSQL(statement, at.Shard), append([]any{at.Route, at.Shard, seqs, marker}, more...)...)
	})
	return c.schema.lockingCursor(ctx, c.pool, at, func() error { return c.pool.SendBatch(ctx, &batch).Close() })
}
