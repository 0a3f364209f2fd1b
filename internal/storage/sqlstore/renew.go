package sqlstore

import (
	"context"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/storage/coverage"
)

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
