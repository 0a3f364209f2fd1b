package sqlstore

import (
	"context"
	"fmt"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/relay"
)

const (
	// revokeSQL fences a lease. It leaves expires, so no other relay takes the shard while the old one may
	// still publish. A takeover would clear outdated, or change the owner.
	revokeSQL = `UPDATE postrider_cursor SET token = token + 1, outdated = 1 WHERE route = ? AND shard = ?`

	revokedUntilSQL = `SELECT expires FROM postrider_cursor WHERE route = ?1 AND shard = ?2 AND outdated AND expires > {now}`
	isRevokedSQL    = `SELECT EXISTS (` + revokedUntilSQL + ` AND owner = ?3 AND token > ?4)`
)

// whyFenced returns relay.ErrFenced, together with contract.ErrRevoked if that is the reason.
func (l *lease) whyFenced(ctx context.Context, q querier) error {
	var revoked bool
	if err := q.QueryRowContext(ctx, isRevokedSQL, l.claim.Route, l.claim.Shard, l.claim.Owner, l.token).Scan(&revoked); err != nil || !revoked {
		return relay.ErrFenced
	}
	return fmt.Errorf("%w: %w", relay.ErrFenced, contract.ErrRevoked)
}

var _ contract.RevocationReader = (*Admin)(nil)

// RevokedUntil lets package admin wait for the relays after a discard. It is not for other programs.
func (a *Admin) RevokedUntil(ctx context.Context, route string, shard int) (time.Time, error) {
	ends, err := collect(ctx, a.db, scanValue[int64], revokedUntilSQL, route, shard)
	if err != nil || len(ends) == 0 {
		return time.Time{}, err
	}
	return time.UnixMicro(ends[0]), nil
}
