package sqlitestore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"github.com/postrider/postrider/internal/sqltx"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

const (
	// settleCursorSQL comes first in every transaction that settles. It finds the row only if that
	// has the lease's token.
	settleCursorSQL = `UPDATE postrider_cursor SET pos = ?, unsettled = ?, expires = ` + nowSQL + ` + ?, deaths = CASE WHEN ? THEN 0 ELSE deaths END
	WHERE route = ? AND shard = ? AND token = ?`
	// parkBlockedSQL parks a message from the message table as blocked. The row has only the number
	// of the message.
	parkBlockedSQL = `INSERT INTO postrider_parked (route, shard, seq, key, state, closes, due, attempts, error, changed_at)
	VALUES (?1, ?2, ?3, ?4, 'blocked', ?7, CASE WHEN NOT ?7 THEN 0 END, ?5, ?6, ` + nowSQL + `)`
	// parkDeletedSQL is for a message that somebody has deleted from the message table while it was
	// in flight. The message fails, and its row has what the relay knows of it.
	parkDeletedSQL = `INSERT INTO postrider_parked (route, shard, seq, key, state, closes, due, attempts, error, changed_at, id, topic, type, created_at)
	VALUES (?1, ?2, ?3, ?4, 'failed', ?7, CASE WHEN ?7 THEN 0 END, ?5, ?6, ` + nowSQL + `, ?8, ?9, ?10, ` + nowSQL + `)`
	unparkSQL = `DELETE FROM postrider_parked WHERE route = ? AND shard = ? AND seq = ?`
	// attemptSQL is an attempt in a message's history. It has the parameters of parkAgainSQL.
	attemptSQL = `json_object('number', ?6, 'at', strftime('%Y-%m-%dT%H:%M:%fZ'), 'class', ?9, 'error', substr(?7, 1, 400))`
	// parkAgainSQL changes a parked row. A scheduled message that finds its key closed takes its
	// place only now. If an operator discarded a message while it was in flight, it stays
	// discarded. It becomes due once more if the lease counts it. ?1 route, ?2 shard, ?3 number, ?4
	// state, ?5 retry after, ?6 attempts, ?7 error, ?8 closes, ?9 class. The history keeps 20 attempts.
	parkAgainSQL = `UPDATE postrider_parked SET
		arrival = CASE WHEN state = 'scheduled' AND ?4 = 'blocked' THEN (SELECT max(arrival) + 1 FROM postrider_parked) ELSE arrival END,
		state = CASE state WHEN 'discarded' THEN state ELSE ?4 END,
		closes = ?8,
		due = CASE WHEN state = 'discarded' THEN CASE WHEN ?8 THEN 0 END
			WHEN ?4 IN ('retrying', 'pending') THEN ` + nowSQL + ` + ?5
			WHEN ?4 = 'scheduled' THEN coalesce(not_before, 0)
			WHEN ?4 = 'blocked' AND NOT ?8 THEN 0 END,
		attempts = ?6, error = CASE ?4 WHEN 'blocked' THEN error ELSE ?7 END, changed_at = ` + nowSQL + `,
		error_class = CASE ?4 WHEN 'blocked' THEN error_class ELSE ?9 END,
		history = CASE ?9 WHEN '' THEN history ELSE json_insert(json_remove(history, '$[#-20]'), '$[#]', ` + attemptSQL + `) END
	WHERE route = ?1 AND shard = ?2 AND seq = ?3`
	// operatorSettledSQL is for a message that an operator has settled, once the lease knows of
	// that. The other columns stay as the operator left them.
	operatorSettledSQL = `UPDATE postrider_parked SET closes = 0, due = CASE WHEN state NOT IN ('failed', 'discarded') THEN due END
	WHERE route = ? AND shard = ? AND seq = ?`
	isParkedSQL = `SELECT EXISTS (SELECT 1 FROM postrider_parked WHERE route = ? AND shard = ? AND seq = ?)`
)

// errParkedTwice makes the relay load the state again.
var errParkedTwice = errors.New("a message was already parked, so someone has set the cursor back: the relay counts again which messages block each key")

// Settle records the outcomes in one transaction and extends the lease. The error wraps
// relay.ErrFenced if another relay has taken over.
func (l *lease) Settle(ctx context.Context, outcomes []relay.Outcome) error {
	if err := checkOutcomes(outcomes); err != nil {
		return fmt.Errorf("sqlitestore: settle: %w", err)
	}
	l.announceSettle(outcomes)
	before := time.Now()
	var twice bool
	recorded := l.lastState
	err := l.inTx(ctx, l.store.settleDB, func(ctx context.Context, tx *sql.Tx) (err error) {
		twice, err = l.recordOutcomes(ctx, tx, outcomes, &recorded)
		return err
	})
	if err == nil && twice {
		err = errParkedTwice
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.changingParked = false
	if err != nil {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		return fmt.Errorf("sqlitestore: settle %d messages of shard %d of route %q: %w", len(outcomes), l.claim.Shard, l.claim.Route, err)
	}
	l.lastState = recorded
	l.deadline = before.Add(l.claim.TTL)
	l.settleCount++
	for _, o := range outcomes {
		switch {
		case o.Returned(), o.Delivery.Parked && o.Kept:
		case o.Delivery.Parked:
			delete(l.inFlight, o.Delivery.Seq)
		default:
			l.unsettled.Remove(o.Delivery.Seq, o.Delivery.Seq)
		}
	}
	return nil
}

// announceSettle tells Receive what a settle is about to change. A message that stays in flight
// becomes due in the database, but Receive must not hand it out again. If messages are given back,
// Receive must not hand out those behind them.
func (l *lease) announceSettle(outcomes []relay.Outcome) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, o := range outcomes {
		if o.Kept {
			l.inFlight[o.Delivery.Seq] = true
		}
		l.changingParked = l.changingParked || o.Kept || o.Delivery.Parked && o.State == outbox.StateBlocked
	}
}

func checkOutcomes(outcomes []relay.Outcome) error {
	for _, o := range outcomes {
		switch o.State {
		case outbox.StateSent, outbox.StateRetrying, outbox.StateFailed, outbox.StateBlocked,
			outbox.StateScheduled, outbox.StateExpired, outbox.StatePending:
		case outbox.StateDiscarded:
			if o.Delivery.State != outbox.StateDiscarded {
				return fmt.Errorf("message %s: only an operator can discard it", o.Delivery.Message.ID)
			}
		default:
			return fmt.Errorf("message %s: %q is not an outcome", o.Delivery.Message.ID, o.State)
		}
	}
	return nil
}

// recordOutcomes does the work of Settle in its transaction. It sets at to the state that it
// records. twice is true if a message from the message table was parked already.
func (l *lease) recordOutcomes(ctx context.Context, tx *sql.Tx, outcomes []relay.Outcome, at *cursorState) (twice bool, err error) {
	l.mu.Lock()
	pos, unsettled := l.pos, l.unsettled.Clone()
	l.mu.Unlock()
	for _, o := range outcomes {
		if !o.Delivery.Parked && !o.Returned() {
			unsettled.Remove(o.Delivery.Seq, o.Delivery.Seq)
		}
	}
	at.pos, at.unsettled = pos, encodeNumbers(unsettled)
	moved, err := sqltx.Affected(tx.ExecContext(ctx, settleCursorSQL, pos, at.unsettled, leaseMicros(l.claim.TTL), l.survived, l.claim.Route, l.claim.Shard, l.token))
	if err != nil {
		return false, fmt.Errorf("move the cursor: %w", err)
	}
	if moved == 0 {
		return false, l.fencedError(ctx, tx)
	}
	each := preparing(tx)
	var touched []string // keys whose parked messages changed, each once
	seen := map[string]bool{}
	for i := range outcomes {
		o := &outcomes[i]
		if o.Returned() || o.State == outbox.StateSent && !o.Delivery.Parked {
			continue
		}
		again, err := l.recordOutcome(ctx, each, o)
		if err != nil {
			return false, fmt.Errorf("message %s: %w", o.Delivery.Message.ID, err)
		}
		twice = twice || again
		if key := o.Delivery.Message.Key; !seen[key] {
			seen[key] = true
			touched = append(touched, key)
		}
	}
	for _, key := range touched {
		if err := orderKey(ctx, each, l.claim.Route, l.claim.Shard, key); err != nil {
			return false, err
		}
	}
	return twice, nil
}

// recordOutcome records an outcome that changes a parked row. twice is true if there was a row
// although the message came from the message table.
func (l *lease) recordOutcome(ctx context.Context, tx *preparingTx, o *relay.Outcome) (twice bool, err error) {
	d, route, shard := &o.Delivery, l.claim.Route, l.claim.Shard
	exec := func(query string, args ...any) (int64, error) {
		return tx.exec(ctx, query, append([]any{route, shard, d.Seq}, args...)...)
	}
	after, closes := o.RetryAfter.Microseconds(), o.Closes(l.claim.Hold)
	parked := d.Parked
	if !parked {
		if err := tx.scan(ctx, &twice, isParkedSQL, route, shard, d.Seq); err != nil {
			return false, err
		}
		parked = twice
	}
	switch {
	case o.State == outbox.StateSent:
		_, err = exec(unparkSQL)
	case d.Changed():
		_, err = exec(operatorSettledSQL)
	case parked:
		if _, err = exec(parkAgainSQL, o.State, after, o.Attempts, o.Error, closes, o.Class); err == nil && o.State != outbox.StateBlocked {
			_, err = exec(l.queries.fillCopy)
		}
	case o.State == outbox.StateBlocked:
		_, err = exec(parkBlockedSQL, d.Message.Key, o.Attempts, o.Error, closes)
	default:
		var n int64
		if n, err = exec(l.queries.park, o.State, after, o.Attempts, o.Error, closes, o.Class); err == nil && n == 0 {
			m := &d.Message
			_, err = exec(parkDeletedSQL, m.Key, o.Attempts, errGoneFromLog.Error(), closes, m.ID[:], m.Topic, m.Type)
		}
	}
	return twice, err
}
