package pgstore

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/relay"
)

const (
	// revokeSQL fences a lease. lease_until stays, so no other relay takes the shard while the old one may
	// still publish. The mark keeps the old token, unlike after a takeover.
	revokeSQL = `token = gen_random_uuid()`

	unexpiredLeaseSQL = ` FROM {s}.cursor AS c LEFT JOIN {s}.mark AS m USING (route, shard) WHERE route = $1 AND shard = $2 AND lease_until > clock_timestamp()`
	isRevokedSQL      = `EXISTS (SELECT` + unexpiredLeaseSQL + ` AND m.token = $3 AND c.token <> $3)`
	revokedUntilSQL   = `SELECT max(lease_until)` + unexpiredLeaseSQL + ` AND m.token IS DISTINCT FROM c.token`
)

var errRevoked = fmt.Errorf("%w: %w", relay.ErrFenced, contract.ErrRevoked)

var _ contract.RevocationReader = (*Admin)(nil)

// RevokedUntil returns when a lease that was revoked, for example by a discard, expires. Package
// admin uses it to wait for the relays. Applications do not need it.
func (a *Admin) RevokedUntil(ctx context.Context, route string, shard int) (time.Time, error) {
	var end pgtype.Timestamptz
	err := a.db.QueryRow(ctx, a.schema.sql(revokedUntilSQL), route, shard).Scan(&end)
	return end.Time, err
}
