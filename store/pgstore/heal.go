package pgstore

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/db/pgtx"
	"github.com/postrider/postrider/relay"
)

// blockedKeysSQL lists keys that have blocked messages. It jumps from one key to the next in the
// index.
const blockedKeysSQL = `WITH RECURSIVE k (key) AS (
		(SELECT key FROM {s}.parked WHERE route = $1 AND shard = $2 AND state = 'blocked' AND key > $3 ORDER BY key LIMIT 1)
		UNION ALL
		SELECT (SELECT key FROM {s}.parked WHERE route = $1 AND shard = $2 AND state = 'blocked' AND key > k.key ORDER BY key LIMIT 1)
		FROM k WHERE k.key IS NOT NULL)
	SELECT key FROM k WHERE key IS NOT NULL LIMIT $4`

// sharedNoneBlocked lists the routes without such keys.
var sharedNoneBlocked = &shared{sql: `SELECT route FROM {s}.cursor AS c WHERE ` + namedSQL + ` AND ` + provenSQL + `
	AND (SELECT key FROM {s}.parked WHERE route = c.route AND shard = c.shard AND state = 'blocked' ORDER BY key LIMIT 1) IS NULL`}

// lockLeaseSQL locks the cursor's row if the row still has the token.
const lockLeaseSQL = `SELECT true FROM {s}.cursor WHERE route = $1 AND shard = $2 AND token = $3 FOR UPDATE`

// healPage is how many keys one call of Heal looks at.
const healPage = 1000

// Heal unblocks keys whose blocked messages have nothing left to wait for. Such keys exist only
// after parked rows were deleted or changed by hand. Heal checks up to 1000 keys that sort after
// the given one. Pass next to the following call; it is empty after the last key. The error wraps
// relay.ErrFenced if the lease is lost. Applications do not need it.
func (c *Cursor) Heal(ctx context.Context, after string) (next string, err error) {
	var keys []string
	err = c.shareOr(ctx, sharedNoneBlocked, func() (err error) {
		keys, err = c.blockedKeys(ctx, after)
		return err
	})
	if err == nil && len(keys) > 0 {
		err = c.locking(ctx, func() error { return c.orderKeys(ctx, keys) })
	}
	if err != nil {
		return "", fmt.Errorf("check the blocked keys of shard %d of route %s: %w", c.claim.Shard, c.claim.Route, err)
	}
	if len(keys) == healPage {
		next = keys[healPage-1]
	}
	return next, nil
}

// blockedKeys takes no lock. A lock would cost a transaction id even if there are no such keys.
func (c *Cursor) blockedKeys(ctx context.Context, after string) ([]string, error) {
	rows, err := c.DB().Query(ctx, c.schema.sql(blockedKeysSQL), c.claim.Route, c.claim.Shard, after, healPage)
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(rows, pgx.RowTo[string])
}

// orderKeys decides again which blocked messages of the keys are due.
func (c *Cursor) orderKeys(ctx context.Context, keys []string) error {
	err := pgtx.Run(ctx, c.DB(), pgtx.Bookkeeping, c.claim.TTL, func(tx pgx.Tx) error {
		var held bool
		err := tx.QueryRow(ctx, c.schema.sql(lockLeaseSQL), c.claim.Route, c.claim.Shard, c.token).Scan(&held)
		if errors.Is(err, pgx.ErrNoRows) {
			return relay.ErrFenced
		}
		if err != nil {
			return err
		}
		var batch pgx.Batch
		c.schema.queueKeyOrder(&batch, c.claim.Route, c.claim.Shard, keys)
		return tx.SendBatch(ctx, &batch).Close()
	})
	if errors.Is(err, relay.ErrFenced) {
		_, err = c.whyLost(ctx)
	}
	return err
}
