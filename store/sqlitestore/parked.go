package sqlitestore

import (
	"context"
	"database/sql"
	"fmt"

	"github.com/postrider/postrider/relay"
)

// A key is closed while a parked message stands in its way. That is one that is retrying or
// pending, or one that failed under hold. The blocked messages of the key, its followers, have no
// due time then. When the key opens, the earliest followers get one, a page at a time. This is
// called promotion.

// promotePage is how many followers of one key become due at a time.
const promotePage = 500

const (
	// keyClosedSQL tells whether a key is closed. A message that an operator has settled (failed or
	// discarded, and due) does not close it.
	keyClosedSQL = `SELECT EXISTS (SELECT 1 FROM postrider_parked
	WHERE route = ?1 AND shard = ?2 AND key = ?3 AND closes AND state <> 'blocked'
	AND (state IN ('retrying', 'pending') OR state = 'failed' AND due IS NULL))`
	// demoteSQL takes the due time from followers that were promoted. These are the first ones of
	// the key, or almost. ?4 is how many followers it looks at.
	demoteSQL = `UPDATE postrider_parked SET due = NULL, changed_at = ` + nowSQL + ` WHERE due IS NOT NULL AND arrival IN (
	SELECT arrival FROM postrider_parked
	WHERE route = ?1 AND shard = ?2 AND key = ?3 AND state = 'blocked' ORDER BY arrival LIMIT ?4)`
	// promoteSQL makes the earliest ?4 followers due at once. Those that are due already count, so
	// the next ones get their turn when these are settled.
	promoteSQL = `UPDATE postrider_parked SET due = 0, changed_at = ` + nowSQL + ` WHERE due IS NULL AND arrival IN (
	SELECT arrival FROM postrider_parked
	WHERE route = ?1 AND shard = ?2 AND key = ?3 AND state = 'blocked' ORDER BY arrival LIMIT ?4)`
	// blockedKeysSQL lists the keys that have followers.
	blockedKeysSQL = `SELECT DISTINCT key FROM postrider_parked WHERE route = ?1 AND shard = ?2 AND state = 'blocked'`
	// closedKeysSQL counts the messages that stand in the way of each key.
	closedKeysSQL = `SELECT key, count(*) FROM (
	SELECT key FROM postrider_parked WHERE route = ?1 AND shard = ?2 AND state = 'blocked' AND key <> ''
	UNION ALL SELECT key FROM postrider_parked WHERE route = ?1 AND shard = ?2 AND closes AND state <> 'blocked') GROUP BY key`
	// openFailedKeysSQL opens the keys that failed messages keep closed. It is for a claim without
	// Hold. The + keeps SQLite from looking at all failed messages.
	openFailedKeysSQL = `UPDATE postrider_parked SET closes = 0, due = NULL
	WHERE route = ?1 AND shard = ?2 AND closes AND state <> 'blocked' AND +state = 'failed'`
)

// orderKey makes the key's followers due if the key is open. If it is closed, their due times are
// removed. The empty key is always open, because it orders nothing.
func orderKey(ctx context.Context, tx *preparingTx, route string, shard int, key string) error {
	closed := false
	if key != "" {
		if err := tx.scan(ctx, &closed, keyClosedSQL, route, shard, key); err != nil {
			return fmt.Errorf("check whether key %q is closed: %w", key, err)
		}
	}
	if closed {
		if _, err := tx.exec(ctx, demoteSQL, route, shard, key, 2*promotePage); err != nil {
			return fmt.Errorf("close key %q: %w", key, err)
		}
		return nil
	}
	if _, err := tx.exec(ctx, promoteSQL, route, shard, key, promotePage); err != nil {
		return fmt.Errorf("open key %q: %w", key, err)
	}
	return nil
}

// loadClosedKeys orders all keys again, because the route's rule for failed messages may have
// changed. It returns how many messages stand in the way of each key.
func loadClosedKeys(ctx context.Context, tx *sql.Tx, claim *relay.Claim) (closed map[string]int, err error) {
	if !claim.Hold {
		if _, err := tx.ExecContext(ctx, openFailedKeysSQL, claim.Route, claim.Shard); err != nil {
			return nil, fmt.Errorf("open the keys of failed messages: %w", err)
		}
	}
	var keys []string
	var key string
	err = eachRow(ctx, tx, blockedKeysSQL, []any{claim.Route, claim.Shard}, func(scan func(...any) error) error {
		if err := scan(&key); err != nil {
			return err
		}
		keys = append(keys, key)
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read the keys with blocked messages: %w", err)
	}
	each := preparing(tx)
	for _, key := range keys {
		if err := orderKey(ctx, each, claim.Route, claim.Shard, key); err != nil {
			return nil, err
		}
	}
	closed = map[string]int{}
	err = eachRow(ctx, tx, closedKeysSQL, []any{claim.Route, claim.Shard}, func(scan func(...any) error) error {
		var n int
		if err := scan(&key, &n); err != nil {
			return err
		}
		closed[key] = n
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("count the closed keys: %w", err)
	}
	return closed, nil
}
