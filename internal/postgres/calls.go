package postgres

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/outbox"
)

// This file keeps the calls that outlive a lease. Its statements need no proof of the history, because no other message
// has the token.

const (
	// inCallSQL is true while a call holds a lease on the row p.
	inCallSQL = `(coalesce(p.due_at > clock_timestamp(), false) AND ` + errortext.IsLeftCallSQL + `)`
	// followsCallSQL is true while the row p, once blocked, is in the batch of a call that holds a lease on an earlier row.
	followsCallSQL = `(` + errortext.IsLeftCallSQL + ` AND EXISTS (SELECT FROM {s}.parked AS h WHERE h.route = p.route AND h.shard = p.shard
		AND h.key = p.key AND h.closes AND h.state <> 'blocked' AND ` + errortext.SameCallSQL + ` AND h.due_at > clock_timestamp() OFFSET 0))`
)

// In these statements, $1 is the route, $2 the shard, $3 the numbers and $4 the token.
const (
	hasTokenSQL  = errortext.TokenSQL + ` = $4::text`
	withTokenSQL = ` WHERE ` + numberedSQL + ` AND ` + hasTokenSQL

	renewCallsSQL = `UPDATE {s}.parked SET due_at = clock_timestamp() + $5::bigint * interval '1 microsecond'` + withTokenSQL + ` AND due_at > clock_timestamp()`
	// heldCallsSQL lets the renewal wait for neither the disk nor a standby, like that of a shard's lease.
	heldCallsSQL = `SELECT ARRAY(SELECT seq FROM {s}.parked` + withTokenSQL + `
			AND CASE state WHEN 'blocked' THEN true WHEN 'pending' THEN due_at > clock_timestamp() END),
		set_config('synchronous_commit', 'off', true)`

	// callSucceededSQL keeps the state, so no relay sends a discarded message.
	callSucceededSQL = `UPDATE {s}.parked SET ` + errortext.SetSucceededSQL + `, changed_at = clock_timestamp(),
		due_at = CASE WHEN state = 'blocked' THEN due_at ELSE '-infinity' END` + withTokenSQL

	// discardedCallEndedSQL stores no error, because that might quote an erased message.
	discardedCallEndedSQL = `UPDATE {s}.parked SET ` + errortext.SetNoneSQL + `, due_at = '-infinity'` + withTokenSQL + `
		AND CASE state WHEN 'discarded' THEN due_at > clock_timestamp() END`

	// withResultsSQL makes the table o of the outcomes whose rows have the token. From $5 on, it takes parkedRows.columns.
	withResultsSQL = `WITH o AS MATERIALIZED (SELECT u.*,
				(SELECT ctid FROM {s}.parked WHERE ctid = ` + rowOfSQL + ` AND ` + hasTokenSQL + `) AS row_id
			FROM unnest($3::bigint[], $5::text[], $6::boolean[], $7::bigint[], $8::integer[], $9::text[], $10::boolean[],
					$11::text[], $12::text[], $13::text[], $14::text[], $15::integer[], $16::text[], $17::boolean[])
				AS u (` + outcomeColumnsSQL + `)) `
	setErrorSQL = `error = o.error, reason = o.reason, waits_for = nullif(o.waits_for, ''), call_token = NULL, call_crashes = NULL, give_up_error = o.give_up_error`

	// followersEndedSQL replaces the token of the blocked messages in a batch.
	followersEndedSQL = withResultsSQL + `UPDATE {s}.parked AS p SET ` + setErrorSQL + ` FROM o WHERE p.ctid = o.row_id AND p.state || '' = 'blocked'`

	// callRefusedSQL records any other outcome, as parkAgainSQL does. The holder counts a failed message as closing
	// its key, and learns of the failure as it does of an operator's release. o.closes assumes that the route holds keys.
	callRefusedSQL = withResultsSQL + `UPDATE {s}.parked AS p SET
			state = CASE WHEN NOT ` + copiesSQL + ` OR coalesce(p.payload, l.payload) IS NOT NULL OR ` + seesAllRowsSQL + ` THEN o.state END,
			due_at = CASE WHEN o.state <> 'failed' THEN clock_timestamp() + o.delay * interval '1 microsecond'
				WHEN p.closes AND NOT (o.closes AND EXISTS (SELECT FROM {s}.cursor WHERE route = $1 AND shard = $2 AND on_failure = 'hold')) THEN '-infinity' END,
			attempts = o.attempts, ` + setErrorSQL + `, error_class = o.class, changed_at = clock_timestamp(),
			history = CASE WHEN o.class = '' THEN p.history ELSE (p.history - (-20)) || ` + attemptSQL + ` END,
			headers = CASE WHEN p.payload IS NULL THEN l.headers ELSE p.headers END,
			payload = coalesce(p.payload, l.payload)
		FROM o LEFT JOIN LATERAL (SELECT headers, payload FROM {log} WHERE seq = o.seq AND ` + copiesSQL + ` OFFSET 0) AS l ON true
		WHERE p.ctid = o.row_id AND CASE p.state WHEN 'pending' THEN p.due_at > clock_timestamp() END`
)

// RenewCalls extends the leases that running calls hold on their parked messages, and returns the sequence
// numbers of those whose calls may continue. It also works after Close.
func (c *Cursor) RenewCalls(ctx context.Context, token string, seqs []int64) (held []int64, err error) {
	err = c.changeCalls(ctx, token, func(queue queueForCalls) {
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
func (c *Cursor) EndCalls(ctx context.Context, token string, outcomes []storage.Outcome) error {
	var sent, ended []int64
	var refused parkedRows
	for i := range outcomes {
		o := &outcomes[i]
		if o.State == outbox.StateSent {
			sent = append(sent, o.Delivery.Seq)
			continue
		}
		refused.add(o, true) // the cursor says whether the route holds keys now
		if o.Wait.Reason != waits.CutOff {
			ended = append(ended, o.Delivery.Seq)
		}
	}
	err := c.changeCalls(ctx, token, func(queue queueForCalls) {
		queue(callSucceededSQL, sent)
		queue(discardedCallEndedSQL, ended)
		queue(followersEndedSQL, refused.seqs, refused.columns()...)
		queue(callRefusedSQL, refused.seqs, refused.columns()...)
	})
	if err != nil {
		return fmt.Errorf("record the results of calls in shard %d of route %s: %w", c.claim.Shard, c.claim.Route, err)
	}
	return nil
}

// queueForCalls adds a statement to a batch. more are its parameters from $5 on.
type queueForCalls func(statement string, seqs []int64, more ...any) *pgx.QueuedQuery

// changeCalls sends the lock and the statements in one batch, so a frozen relay cannot block the shard's holder.
func (c *Cursor) changeCalls(ctx context.Context, token string, change func(queueForCalls)) error {
	at := RouteShard{Route: c.claim.Route, Shard: c.claim.Shard}
	var batch pgx.Batch
	batch.Queue(c.schema.SQL(lockCursorSQL), at.Route, at.Shard)
	batch.Queue(parkedPlansSQL)
	change(func(statement string, seqs []int64, more ...any) *pgx.QueuedQuery {
		return batch.Queue(c.schema.LogSQL(statement, at.Shard), append([]any{at.Route, at.Shard, seqs, token}, more...)...)
	})
	return c.schema.lockingCursor(ctx, c.pool, at, func() error { return c.pool.SendBatch(ctx, &batch).Close() })
}
