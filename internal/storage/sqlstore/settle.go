package sqlstore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/internal/storage/inflight"
	"github.com/postrider/postrider/internal/storage/numset"
	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/outbox"
)

const (
	// settleCursorSQL comes first in every transaction that settles. It finds the row only if that
	// has the lease's token. A dump that was restored on a running server has the token, too, but an
	// earlier position.
	settleCursorSQL = `UPDATE postrider_cursor SET pos = ?, covered_to = ?, unsettled = ?, expires = {now} + ?, deaths = CASE WHEN ? THEN 0 ELSE deaths END
	WHERE route = ? AND shard = ? AND token = ?{sqlite}{mysql} AND pos >= ?{end}`
	// factColumns follow error in each statement that writes it. factValues are their parameters; see outcomeArguments.
	factColumns = `reason, waits_for, call_token, call_crashes, give_up_error, begun`
	factValues  = `?10, ?11, ?12, ?13, ?14, ?15`
	// parkNumberSQL parks a message from the message table as blocked or pending. The row has only the number of the
	// message. The parameters are those of parkAgainSQL, and the key.
	parkNumberSQL = `INSERT INTO postrider_parked (route, shard, seq, key, state, closes, due, attempts, changed_at, error, ` + factColumns + `)
	VALUES (?1, ?2, ?3, ?16, ?4, ?8, CASE WHEN ?4 = 'pending' THEN {now} + ?5 WHEN NOT ?8 THEN 0 END, ?6, {now}, ?7, ` + factValues + `)`
	// parkDeletedSQL is for a message that somebody has deleted from the message table while it was
	// in flight. The message fails, and its row has what the relay knows of it.
	parkDeletedSQL = `INSERT INTO postrider_parked (route, shard, seq, key, state, closes, due, attempts, error, changed_at, id, topic, type, created_at, reason)
	VALUES (?1, ?2, ?3, ?4, 'failed', ?7, CASE WHEN ?7 THEN 0 END, ?5, ?6, {now}, ?8, ?9, ?10, {now}, '')`
	unparkSQL = `DELETE FROM postrider_parked WHERE route = ? AND shard = ? AND seq = ?`
	// attemptSQL is an attempt in a message's history. It has the parameters of parkAgainSQL.
	attemptSQL = `json_object('number', ?6, 'at', {sqlite}strftime('%Y-%m-%dT%H:%M:%fZ'){mysql}date_format(utc_timestamp(6), '%Y-%m-%dT%H:%i:%s.%fZ'){end},
		'class', {utf8 ?9}, 'error', substr({utf8 ?7}, 1, 400))`
	// arriveAgainSQL is for a scheduled message that is due, and is blocked or pending. It takes its place only now.
	arriveAgainSQL = `{sqlite}UPDATE postrider_parked SET arrival = (SELECT max(arrival) + 1 FROM postrider_parked)
	{mysql}REPLACE INTO postrider_parked (` + parkedColumns + `) SELECT ` + parkedColumns + ` FROM postrider_parked{end}` + oneParkedSQL + ` AND state = 'scheduled'`
	parkedColumns = `route, shard, seq, key, state, closes, due, replay, attempts, error, error_class, history, changed_at,
		id, topic, type, payload, content_type, headers, not_before, expires, created_at, ` + factColumns
	// keepsErrorSQL is true if the row keeps its error and its facts in spite of an outcome; see storage.Outcome.
	keepsErrorSQL = `(?4 = 'blocked' AND ?7 = '' OR state = 'discarded' AND ?9 = '' AND ?10 NOT IN ` + waits.LeftCallSQL + `)`
	// parkAgainSQL changes a parked row. If an operator discarded a message while it was in flight, it
	// stays discarded. It becomes due once more if the lease counts it. ?1 route, ?2 shard, ?3 number, ?4
	// state, ?5 retry after, ?6 attempts, ?7 error, ?8 closes, ?9 class, and then factValues. The history keeps 20 attempts.
	// A running call also gets its lease on a discarded message, whose key may have been erased; see keepsLeaseSQL.
	parkAgainSQL = `UPDATE postrider_parked SET
		state = CASE state WHEN 'discarded' THEN state ELSE ?4 END,
		closes = (?8 AND key <> ''),
		due = CASE {sqlite}WHEN state = 'discarded' AND NOT (?8 AND key <> '') THEN NULL{mysql}{end}
			WHEN state = 'discarded' AND NOT (?4 = 'pending' AND ?10 IN ` + waits.LeftCallSQL + `) THEN CASE WHEN ?8 THEN 0 END
			WHEN ?4 IN ('retrying', 'pending') THEN {now} + ?5
			WHEN ?4 = 'scheduled' THEN coalesce(not_before, 0)
			WHEN ?4 = 'blocked' AND NOT ?8 THEN 0 END,
		attempts = ?6, changed_at = {now}, begun = (begun OR ?15),
		error = CASE WHEN ` + keepsErrorSQL + ` THEN error ELSE ?7 END,
		reason = CASE WHEN ` + keepsErrorSQL + ` THEN reason ELSE ?10 END,
		waits_for = CASE WHEN ` + keepsErrorSQL + ` THEN waits_for ELSE ?11 END,
		call_token = CASE WHEN ` + keepsErrorSQL + ` THEN call_token ELSE ?12 END,
		call_crashes = CASE WHEN ` + keepsErrorSQL + ` THEN call_crashes ELSE ?13 END,
		give_up_error = CASE WHEN ` + keepsErrorSQL + ` THEN give_up_error ELSE ?14 END,
		error_class = CASE WHEN ` + keepsErrorSQL + ` OR ?4 = 'blocked' THEN error_class ELSE ?9 END,
		history = CASE ?9 WHEN '' THEN history ELSE {sqlite}json_insert(json_remove(history, '$[#-20]'), '$[#]',
			{mysql}json_array_append(json_remove({utf8 history}, if(json_length({utf8 history}) < 20, '$[20]', '$[0]')), '$',{end} ` + attemptSQL + `) END
	WHERE route = ?1 AND shard = ?2 AND seq = ?3`
	// operatorSettledSQL is for a message that an operator has settled, once the lease knows of
	// that. The other columns stay as the operator left them.
	operatorSettledSQL = `UPDATE postrider_parked SET closes = 0, due = CASE WHEN state NOT IN ('failed', 'discarded') THEN due END
	WHERE route = ? AND shard = ? AND seq = ?`
)

// errParkedTwice makes the relay load the state again.
var errParkedTwice = errors.New("a message was already parked, so the route's position was moved back: the relay recounts the blocked keys")

// Settle records the outcomes in one transaction and extends the lease. The error wraps
// storage.ErrFenced if another relay has taken over.
func (l *lease) Settle(ctx context.Context, outcomes []storage.Outcome) error {
	if err := checkOutcomes(outcomes); err != nil {
		return l.store.dialect.errorf("settle: %w", err)
	}
	l.announceSettle(outcomes)
	before := time.Now()
	var twice bool
	var err error
	recorded := l.lastState
	if len(outcomes) > 0 || !l.renewTogether(ctx) {
		err = l.write(ctx, func(ctx context.Context, tx *transaction) (err error) {
			twice, err = l.recordOutcomes(ctx, tx, outcomes, &recorded)
			return err
		})
	}
	if err == nil && twice {
		err = errParkedTwice
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.changingParked = false
	if slices.ContainsFunc(outcomes, involvesParked) {
		l.mayBeDue.Store(true)
	}
	if err != nil {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		return l.store.dialect.errorf("record the results of %d messages in shard %d of route %q: %w", len(outcomes), l.claim.Shard, l.claim.Route, err)
	}
	l.lastState = recorded
	l.deadline = before.Add(l.claim.TTL)
	l.settleCount++
	if len(outcomes) > 0 {
		l.wake()
	}
	l.unsettled.Remove(inflight.Settled(outcomes))
	l.parked.Settle(outcomes)
	return nil
}

// involvesParked reports whether an outcome can change which parked messages the lease may hand out.
func involvesParked(o storage.Outcome) bool { return o.Delivery.Parked || o.State != outbox.StateSent }

// announceSettle tells Receive what a settle is about to change. A message that stays in flight
// becomes due in the database, but Receive must not hand it out again. If messages are given back,
// Receive must not hand out those behind them.
func (l *lease) announceSettle(outcomes []storage.Outcome) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, o := range outcomes {
		if o.Kept {
			l.parked.AddUncounted(o.Delivery.Seq)
		}
		l.changingParked = l.changingParked || o.Kept || o.Delivery.Parked && o.State == outbox.StateBlocked
	}
}

func checkOutcomes(outcomes []storage.Outcome) error {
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

// positionAfter returns the position that a settle of these outcomes saves.
func (l *lease) positionAfter(outcomes []storage.Outcome) (pos int64, unsettled numset.Set) {
	l.mu.Lock()
	defer l.mu.Unlock()
	unsettled = l.unsettled.Without(inflight.Settled(outcomes))
	l.fragments.Store(int64(len(unsettled.Ranges())))
	for _, r := range l.backlog.Ranges() {
		unsettled.Add(r.First, r.Last)
	}
	return l.pos, unsettled
}

// recordOutcomes does the work of Settle in its transaction. It sets at to the state that it
// records. twice is true if a message from the message table was parked already.
func (l *lease) recordOutcomes(ctx context.Context, tx *transaction, outcomes []storage.Outcome, at *cursorState) (twice bool, err error) {
	pos, unsettled := l.positionAfter(outcomes)
	l.mu.Lock()
	pages := l.parked.Promote(outcomes, l.claim.Hold)
	l.mu.Unlock()
	at.pos, at.unsettled = pos, encodeNumbers(unsettled)
	moved, err := sqltx.Affected(tx.ExecContext(ctx, settleCursorSQL, pos, coverage.SettledTo(pos, unsettled), at.unsettled, leaseMicros(l.claim.TTL), l.survived, l.claim.Route, l.claim.Shard, l.token, l.lastState.pos))
	if err != nil {
		return false, fmt.Errorf("save the route's position: %w", err)
	}
	if moved == 0 {
		return false, l.fencedError(ctx, tx)
	}
	each, where := tx.batch(), map[int]*int{}
	var changes []int // the outcomes that change parked rows
	for i := range outcomes {
		o := &outcomes[i]
		if o.Returned() || o.State == outbox.StateSent && !o.Delivery.Parked {
			continue
		}
		changes, where[i] = append(changes, i), new(inParked)
		if !o.Delivery.Parked {
			each.scan(ctx, where[i], l.queries.whereIs, l.claim.Route, l.claim.Shard, o.Delivery.Seq)
		}
	}
	if err := each.flush(ctx); err != nil {
		return false, err
	}
	var keys []string
	for _, i := range changes {
		o := &outcomes[i]
		l.recordOutcome(ctx, each, o, *where[i])
		twice = twice || *where[i] == inParked && !o.Delivery.Parked
		keys = append(keys, o.Delivery.Message.Key)
	}
	return twice, orderKeys(ctx, each, l.claim.Route, l.claim.Shard, keys, pages)
}

// recordOutcome records an outcome that changes a parked row. where is the result of whereIsSQL.
func (l *lease) recordOutcome(ctx context.Context, each *batch, o *storage.Outcome, where int) {
	d, m := &o.Delivery, &o.Delivery.Message
	exec := func(query string, args ...any) {
		each.exec(ctx, query, append([]any{l.claim.Route, l.claim.Shard, d.Seq}, args...)...)
	}
	closes := o.Closes(l.claim.Hold)
	outcome := outcomeArguments(o, closes)
	// A message that only waits for its turn needs no copy, because retention keeps it in the message table.
	// But an operator's retry can clear an expiry only in a copy.
	noCopy := o.State == outbox.StatePending && o.Class == "" && m.Expires.IsZero()
	switch {
	case o.State == outbox.StateSent:
		exec(unparkSQL)
	case d.Changed():
		exec(operatorSettledSQL)
	case where == inParked && o.State == outbox.StateBlocked:
		exec(arriveAgainSQL)
		exec(parkAgainSQL, outcome...)
	case where == inParked:
		if o.State == outbox.StatePending && d.Place == storage.PlaceNext {
			exec(arriveAgainSQL)
		}
		exec(parkAgainSQL, outcome...)
		if !noCopy {
			exec(l.queries.fillCopy)
		}
	case o.State == outbox.StateBlocked, where == inLog && noCopy:
		exec(parkNumberSQL, append(outcome, m.Key)...)
	case where == inLog:
		exec(l.queries.park, outcome...)
		if m.ContentType == stored.ErasedContentType {
			exec(actions[admin.Discard].change)
		}
	default:
		exec(parkDeletedSQL, m.Key, o.Attempts, errGoneFromLog.Error(), closes, m.ID[:], m.Topic, m.Type)
	}
}

// outcomeArguments returns those of parkAgainSQL, from ?4 on.
func outcomeArguments(o *storage.Outcome, closes bool) []any {
	row := o.Row()
	valid := func(text string) string { return strings.ToValidUTF8(text, "\uFFFD") }
	var giveUp any
	if row.GiveUp != nil {
		giveUp = valid(*row.GiveUp)
	}
	return []any{
		o.State, o.RetryAfter.Microseconds(), o.Attempts, valid(row.Error), closes, o.Class,
		string(row.Reason), nullIfZero(valid(row.For)), nullIfZero(row.Token), nullIfZero(row.Crashes), giveUp, row.Begun,
	}
}

func nullIfZero[T comparable](value T) any {
	if value == *new(T) {
		return nil
	}
	return value
}
