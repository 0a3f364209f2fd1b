package sqlstore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/internal/storage/inflight"
	"github.com/postrider/postrider/internal/storage/numset"
	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/outbox"
)

const (
	// settleCursorSQL comes first in every transaction that settles. It finds the row only if that
	// has the lease's token. A dump that was restored on a running server has the token, too, but an
	// earlier position.
	settleCursorSQL = `UPDATE postrider_cursor SET pos = ?, covered_to = ?, unsettled = ?, expires = {now} + ?, deaths = CASE WHEN ? THEN 0 ELSE deaths END
	WHERE route = ? AND shard = ? AND token = ?{sqlite}{mysql} AND pos >= ?{end}`
	// parkBlockedSQL parks a message from the message table as blocked. The row has only the number
	// of the message.
	parkBlockedSQL = `INSERT INTO postrider_parked (route, shard, seq, key, state, closes, due, attempts, error, changed_at)
	VALUES (?1, ?2, ?3, ?4, 'blocked', ?7, CASE WHEN NOT ?7 THEN 0 END, ?5, ?6, {now})`
	// parkPendingSQL does the same for a pending message. It has the first eight parameters of parkAgainSQL.
	parkPendingSQL = `INSERT INTO postrider_parked (route, shard, seq, key, state, closes, due, attempts, error, changed_at)
	VALUES (?1, ?2, ?3, ?9, ?4, ?8, {now} + ?5, ?6, ?7, {now})`
	// parkDeletedSQL is for a message that somebody has deleted from the message table while it was
	// in flight. The message fails, and its row has what the relay knows of it.
	parkDeletedSQL = `INSERT INTO postrider_parked (route, shard, seq, key, state, closes, due, attempts, error, changed_at, id, topic, type, created_at)
	VALUES (?1, ?2, ?3, ?4, 'failed', ?7, CASE WHEN ?7 THEN 0 END, ?5, ?6, {now}, ?8, ?9, ?10, {now})`
	unparkSQL = `DELETE FROM postrider_parked WHERE route = ? AND shard = ? AND seq = ?`
	// attemptSQL is an attempt in a message's history. It has the parameters of parkAgainSQL.
	attemptSQL = `json_object('number', ?6, 'at', {sqlite}strftime('%Y-%m-%dT%H:%M:%fZ'){mysql}date_format(utc_timestamp(6), '%Y-%m-%dT%H:%i:%s.%fZ'){end},
		'class', {utf8 ?9}, 'error', substr({utf8 ?7}, 1, 400))`
	// arriveAgainSQL is for a scheduled message that is due, and is blocked or pending. It takes its place only now.
	arriveAgainSQL = `{sqlite}UPDATE postrider_parked SET arrival = (SELECT max(arrival) + 1 FROM postrider_parked)
	{mysql}REPLACE INTO postrider_parked (` + parkedColumns + `) SELECT ` + parkedColumns + ` FROM postrider_parked{end}` + oneParkedSQL + ` AND state = 'scheduled'`
	parkedColumns = `route, shard, seq, key, state, closes, due, replay, attempts, error, error_class, history, changed_at,
		id, topic, type, payload, content_type, headers, not_before, expires, created_at`
	// parkAgainSQL changes a parked row. If an operator discarded a message while it was in flight, it
	// stays discarded. It becomes due once more if the lease counts it. ?1 route, ?2 shard, ?3 number, ?4
	// state, ?5 retry after, ?6 attempts, ?7 error, ?8 closes, ?9 class. The history keeps 20 attempts.
	// A running call also gets its lease on a discarded message, whose key may have been erased; see keepsLeaseSQL.
	parkAgainSQL = `UPDATE postrider_parked SET
		state = CASE state WHEN 'discarded' THEN state ELSE ?4 END,
		closes = (?8 AND key <> ''),
		due = CASE {sqlite}WHEN state = 'discarded' AND NOT (?8 AND key <> '') THEN NULL{mysql}{end}
			WHEN state = 'discarded' AND NOT (?4 = 'pending' AND ?7` + isLeftCallSQL + `) THEN CASE WHEN ?8 THEN 0 END
			WHEN ?4 IN ('retrying', 'pending') THEN {now} + ?5
			WHEN ?4 = 'scheduled' THEN coalesce(not_before, 0)
			WHEN ?4 = 'blocked' AND NOT ?8 THEN 0 END,
		attempts = ?6, error = CASE WHEN ?4 = 'blocked' AND ?7 = '' THEN error ELSE ?7 END, changed_at = {now},
		error_class = CASE ?4 WHEN 'blocked' THEN error_class ELSE ?9 END,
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
	outcome := []any{o.State, o.RetryAfter.Microseconds(), o.Attempts, strings.ToValidUTF8(o.Error, "\uFFFD"), closes, o.Class}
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
	case o.State == outbox.StateBlocked:
		exec(parkBlockedSQL, m.Key, o.Attempts, o.Error, closes)
	case where == inLog && noCopy:
		exec(parkPendingSQL, append(outcome[:5], m.Key)...)
	case where == inLog:
		exec(l.queries.park, outcome...)
		if m.ContentType == stored.ErasedContentType {
			exec(actions[admin.Discard].change)
		}
	default:
		exec(parkDeletedSQL, m.Key, o.Attempts, errGoneFromLog.Error(), closes, m.ID[:], m.Topic, m.Type)
	}
}

// A relay renews all its leases at the same moment. Those with nothing else to save share one transaction.
// It skips each row that is locked or not as expected. That lease then settles alone, and gets its own error.

// gatherRenewals is how long the first renewal waits for others.
const gatherRenewals = 5 * time.Millisecond

const (
	// These make a table of ?1, which is a JSON array of renewals.
	sqliteRenewals = `(SELECT value ->> 'r' AS route, value ->> 's' AS shard, value ->> 't' AS token,
	value ->> 'p' AS pos, value ->> 'c' AS covered_to FROM json_each(?1)) AS j`
	mysqlRenewals = `JSON_TABLE({utf8 ?1}, '$[*]' COLUMNS (route VARBINARY(255) PATH '$.r', shard INT PATH '$.s',
	token BIGINT PATH '$.t', pos BIGINT PATH '$.p', covered_to BIGINT PATH '$.c')) AS j`

	renewalColumns = `route, shard, token, pos, covered_to`
	lockRenewedSQL = `SELECT ` + renewalColumns + ` FROM {sqlite}` + sqliteRenewals + `{mysql}` + mysqlRenewals + `{end}
	{then} postrider_cursor AS c {index PRIMARY} USING (` + renewalColumns + `)
	WHERE deaths = 0{sqlite}{mysql} FOR UPDATE /*!80028 OF c */ SKIP LOCKED{end}`
	renewSQL = `UPDATE {sqlite}postrider_cursor SET expires = {now} + ?2 WHERE (route, shard) IN (SELECT route, shard FROM ` + sqliteRenewals + `)
	{mysql}` + mysqlRenewals + ` STRAIGHT_JOIN postrider_cursor AS c {index PRIMARY} USING (route, shard) SET c.expires = {now} + ?2{end}`
)

// renewal is what a lease expects in its cursor's row. The names are short, because MariaDB's binlog has each statement.
type renewal struct {
	Route     string `json:"r"`
	Shard     int    `json:"s"`
	Token     int64  `json:"t"`
	Pos       int64  `json:"p"`
	CoveredTo int64  `json:"c"`
}

// renewalKind is what the leases of a renewalGroup have in common.
type renewalKind struct {
	origin int64
	ttl    time.Duration
}

// renewalGroup is the renewals of one transaction.
type renewalGroup struct {
	wanted  []renewal
	granted []renewal // set when done is closed
	done    chan struct{}
}

// renewTogether extends the lease together with others, if its position is saved already. It reports whether it did.
func (l *lease) renewTogether(ctx context.Context) bool {
	pos, unsettled := l.positionAfter(nil)
	if pos != l.lastState.pos || encodeNumbers(unsettled) != l.lastState.unsettled {
		return false
	}
	own := renewal{l.claim.Route, l.claim.Shard, l.token, pos, coverage.SettledTo(pos, unsettled)}
	s, kind := l.store, renewalKind{l.origin, l.claim.TTL}
	s.mu.Lock()
	group, joined := s.renewals[kind]
	if !joined {
		group = &renewalGroup{done: make(chan struct{})}
		s.renewals[kind] = group
	}
	group.wanted = append(group.wanted, own)
	s.mu.Unlock()

	if !joined {
		backoff.Pause(ctx, gatherRenewals)
		s.mu.Lock()
		delete(s.renewals, kind)
		s.mu.Unlock()
		group.granted = s.renew(ctx, kind, group.wanted)
		close(group.done)
	}
	select {
	case <-group.done:
		return slices.Contains(group.granted, own)
	case <-ctx.Done():
		return false
	}
}

// renew returns the renewals that it has committed. If it hangs, it leaves the leases time to settle alone.
func (s *Store) renew(ctx context.Context, kind renewalKind, wanted []renewal) (granted []renewal) {
	ctx, cancel := context.WithTimeout(ctx, kind.ttl/4)
	defer cancel()
	err := s.write(ctx, kind.origin, false, func(ctx context.Context, tx *transaction) (err error) {
		granted, err = collect(ctx, tx, func(scan func(...any) error, r *renewal) error {
			return scan(&r.Route, &r.Shard, &r.Token, &r.Pos, &r.CoveredTo)
		}, lockRenewedSQL, jsonList(wanted))
		if err == nil && len(granted) > 0 {
			_, err = tx.ExecContext(ctx, renewSQL, jsonList(granted), leaseMicros(kind.ttl))
		}
		return err
	})
	if err != nil {
		return nil
	}
	return granted
}
