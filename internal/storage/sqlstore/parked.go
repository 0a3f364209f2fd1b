package sqlstore

import (
	"context"
	"fmt"
	"slices"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/storage/inflight"
	"github.com/postrider/postrider/internal/storage/sqltx"
)

// A key is closed while a parked message stands in its way. That is one that is retrying or
// pending, or one that failed under hold. The blocked messages of the key, its followers, have no
// due time then. When the key opens, the earliest followers get one, a page at a time. This is
// called promotion.

const (
	// keyClosedSQL tells whether a key is closed. A message that an operator has settled (failed or
	// discarded, and due) does not close it, unless it has the lease of a call.
	keyClosedSQL = `SELECT EXISTS (SELECT 1 FROM postrider_parked {index by_key}
	WHERE route = ?1 AND shard = ?2 AND key = ?3 AND {closing}
	AND (state IN ('retrying', 'pending') OR state = 'failed' AND due IS NULL OR due > 0))`
	// followersSQL selects the earliest ?4 followers of a key.
	followersSQL = ` WHERE route = ?1 AND shard = ?2 AND key = ?3 AND {blocked} ORDER BY arrival LIMIT ?4`
	// setDueSQL gives them the due time ?5. Those that have it already count, so the next ones get
	// their turn when these are settled.
	setDueSQL = `UPDATE postrider_parked {sqlite}SET due = ?5, changed_at = {now}
	WHERE (due IS NULL) <> (?5 IS NULL) AND arrival IN (SELECT arrival FROM postrider_parked` + followersSQL + `)
	{mysql}{index by_key} SET changed_at = if(due <=> ?5, changed_at, {now}), due = ?5` + followersSQL + `{end}`
	// blockedKeysSQL lists the keys that have followers.
	blockedKeysSQL = `SELECT DISTINCT key FROM postrider_parked {index by_key} WHERE route = ?1 AND shard = ?2 AND {blocked}`
	// closedKeysSQL counts the messages that stand in the way of each key.
	closedKeysSQL = `SELECT key, count(*) FROM (
	SELECT key FROM postrider_parked {index by_key} WHERE route = ?1 AND shard = ?2 AND {blocked} AND key <> ''
	UNION ALL SELECT key FROM postrider_parked {by_closing} WHERE route = ?1 AND shard = ?2 AND {closing}) AS k GROUP BY key`
	// openFailedKeysSQL opens the keys that failed messages keep closed. It is for a claim without Hold.
	openFailedKeysSQL = `UPDATE postrider_parked {by_closing} SET closes = 0, due = NULL
	WHERE route = ?1 AND shard = ?2 AND {closing} AND state = 'failed'`
)

// orderKeys promotes the followers of the open keys, and takes the due time from those of the closed
// ones. The empty key is always open, because it orders nothing. orderKeys flushes the batch.
func orderKeys(ctx context.Context, each *batch, route string, shard int, keys []string, pages inflight.Pages) error {
	slices.Sort(keys)
	keys = slices.Compact(keys)
	closed := make([]bool, len(keys))
	for i, key := range keys {
		if key != "" {
			each.scan(ctx, &closed[i], keyClosedSQL, route, shard, key)
		}
	}
	if err := each.flush(ctx); err != nil {
		return err
	}
	for i, key := range keys {
		if closed[i] { // the promoted followers are the first ones, or almost
			each.exec(ctx, setDueSQL, route, shard, key, inflight.DemotePage, nil)
		} else {
			each.exec(ctx, setDueSQL, route, shard, key, pages.Of(key), 0)
		}
	}
	return each.flush(ctx)
}

// loadClosedKeys orders all keys again, because the route's rule for failed messages may have
// changed. It returns how many messages stand in the way of each key.
func loadClosedKeys(ctx context.Context, tx *transaction, claim *storage.Claim) (closed map[string]int, err error) {
	if !claim.Hold {
		if _, err := tx.ExecContext(ctx, openFailedKeysSQL, claim.Route, claim.Shard); err != nil {
			return nil, fmt.Errorf("unblock the keys of failed messages: %w", err)
		}
	}
	keys, err := collect(ctx, tx, scanValue[string], blockedKeysSQL, claim.Route, claim.Shard)
	if err == nil {
		err = orderKeys(ctx, tx.batch(), claim.Route, claim.Shard, keys, nil)
	}
	if err != nil {
		return nil, fmt.Errorf("order the keys with blocked messages: %w", err)
	}
	closed = map[string]int{}
	err = sqltx.EachRow(ctx, tx, closedKeysSQL, []any{claim.Route, claim.Shard}, func(scan func(...any) error) error {
		var key string
		var n int
		if err := scan(&key, &n); err != nil {
			return err
		}
		closed[key] = n
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("count the blocked keys: %w", err)
	}
	return closed, nil
}

const (
	// lockLeaseSQL finds the cursor's row only if it has the lease's token. It changes nothing.
	lockLeaseSQL = `UPDATE postrider_cursor SET token = token WHERE route = ? AND shard = ? AND token = ?`
	// recallSQL is storage.Lease.Recall. ?3 has the numbers.
	recallSQL = `UPDATE postrider_parked {index PRIMARY} SET due = CASE WHEN state = 'pending' THEN ` + recalledDueSQL + ` ELSE {now} END,
		changed_at = {now}, ` + errortext.SetRecalledSQL + `
	WHERE route = ?1 AND shard = ?2 AND seq {in ?3}
		AND (+state = 'pending' OR +state = 'retrying' AND +due > {now} AND ` + errortext.ReasonSQL + ` = 'no_function')`
)

// Recall makes the messages with these numbers due at once, if they are pending or wait for a function. The
// error wraps storage.ErrFenced if another relay has taken over. Recall implements storage.Lease.
func (l *lease) Recall(ctx context.Context, seqs []int64) error {
	err := l.write(ctx, func(ctx context.Context, tx *transaction) error {
		result, err := tx.ExecContext(ctx, lockLeaseSQL, l.claim.Route, l.claim.Shard, l.token)
		if err != nil {
			return err
		}
		if n, err := result.RowsAffected(); err != nil || n == 0 {
			if err != nil {
				return err
			}
			return l.whyFenced(ctx, tx)
		}
		_, err = tx.ExecContext(ctx, recallSQL, l.claim.Route, l.claim.Shard, numbers(seqs))
		return err
	})
	if err != nil && ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		return l.store.dialect.errorf("make pending messages of shard %d of route %q due: %w", l.claim.Shard, l.claim.Route, err)
	}
	l.mayBeDue.Store(true)
	l.wake()
	return nil
}
