package sqlstore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/postrider/postrider/internal/db/sqltx"
	"github.com/postrider/postrider/relay"
)

const (
	begunSQL       = `SELECT EXISTS (SELECT 1 FROM postrider_cursor WHERE route = ?)`
	readRangesSQL  = `SELECT route, shard, started, pos, topics FROM postrider_cursor WHERE pos > started`
	countTopicsSQL = `SELECT topic, count(*) FROM (SELECT topic FROM {log} WHERE seq > ? AND seq <= ? ORDER BY seq DESC LIMIT ?) AS l GROUP BY topic`
	isPausedSQL    = `SELECT EXISTS (SELECT 1 FROM postrider_route WHERE name = ? AND paused_at IS NOT NULL)`
	// moveCursorSQL changes the token, too. This fences relays that still use the old name.
	moveCursorSQL = `UPDATE postrider_cursor SET route = ?1, token = token + 1 WHERE route = ?2`
	moveParkedSQL = `UPDATE postrider_parked SET route = ?1 WHERE route = ?2`
)

// Before returns the routes that have read messages with these topics. A new route would read those
// messages again. It returns nothing if the route has begun. It implements relay.Store.
func (s *Store) Before(ctx context.Context, route string, topics []string) (all []relay.Predecessor, err error) {
	match, err := relay.Matcher(topics)
	if err != nil {
		return nil, err
	}
	type readRange struct {
		route          string
		shard          int
		started, until int64
		takes          func(string) bool
	}
	var ranges []readRange
	var begun bool
	if err = s.reads.QueryRowContext(ctx, begunSQL, route).Scan(&begun); err == nil && !begun {
		err = sqltx.EachRow(ctx, s.reads, readRangesSQL, nil, func(scan func(...any) error) error {
			var p readRange
			var patterns string
			if err := scan(&p.route, &p.shard, &p.started, &p.until, &patterns); err != nil {
				return err
			}
			theirs, err := decodeTopics(patterns)
			if err != nil {
				return err
			}
			p.takes, err = relay.Matcher(theirs)
			ranges = append(ranges, p)
			return err
		})
	}
	counted := map[[3]int64]map[string]int64{} // routes that have read the same numbers share one scan
	for i := 0; i < len(ranges) && err == nil; i++ {
		p, read := ranges[i], relay.Predecessor{Route: ranges[i].route}
		numbers := [3]int64{int64(p.shard), p.started, p.until}
		if counted[numbers] == nil {
			counted[numbers] = map[string]int64{}
			err = sqltx.EachRow(ctx, s.reads, logSQL(countTopicsSQL, p.shard), []any{p.started, p.until, relay.MostBefore}, func(scan func(...any) error) error {
				var topic string
				var n int64
				err := scan(&topic, &n)
				if err == nil && match(topic) {
					counted[numbers][topic] = n
				}
				return err
			})
		}
		for topic, n := range counted[numbers] {
			if p.takes(topic) {
				read.Messages += n
			}
		}
		all = read.AddTo(all)
	}
	if err != nil {
		return nil, s.dialect.errorf("read the other routes' positions: %w", err)
	}
	return all, nil
}

// Continue gives route everything that the store has about an older route, named from. moved is
// false if the new route has begun already, or if the older one does not exist. The error wraps
// relay.ErrHeld while a relay serves the older one, or while that is paused. It implements
// relay.Store.
func (s *Store) Continue(ctx context.Context, route, from string) (moved bool, err error) {
	err = s.writes.inTx(ctx, func(tx *transaction) error {
		if err := tx.lock(ctx, lockRouteSQL, from); err != nil {
			return err
		}
		var begun, there, paused bool
		for _, q := range []struct {
			sql, route string
			into       *bool
		}{{begunSQL, route, &begun}, {begunSQL, from, &there}, {isPausedSQL, from, &paused}} {
			if err := tx.QueryRowContext(ctx, q.sql, q.route).Scan(q.into); err != nil {
				return err
			}
		}
		if begun || !there {
			return nil
		}
		var owner string
		switch err := tx.QueryRowContext(ctx, servedBySQL, from).Scan(&owner); {
		case err == nil:
			return fmt.Errorf("relay %s still serves it: %w", owner, relay.ErrHeld)
		case !errors.Is(err, sql.ErrNoRows):
			return err
		case paused:
			return fmt.Errorf("it is paused: %w", relay.ErrHeld)
		}
		for _, statement := range []string{moveParkedSQL, moveCursorSQL} {
			if _, err := tx.ExecContext(ctx, statement, route, from); err != nil {
				return err
			}
		}
		moved = true
		return unmarkStart(ctx, tx, from)
	})
	if err != nil {
		return false, s.dialect.errorf("route %s continues %s: %w", route, from, err)
	}
	return moved, nil
}
