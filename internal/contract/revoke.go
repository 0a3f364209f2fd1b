package contract

import (
	"context"
	"errors"
	"time"
)

// ErrRevoked accompanies relay.ErrFenced if an operator has revoked the lease, to discard or erase
// messages that it may have in memory. No other relay can take the shard before the lease's deadline.
var ErrRevoked = errors.New("an operator revoked it")

// RevocationReader is an optional interface of an admin.Store. With it, a discard waits for the relays
// whose leases it has revoked.
type RevocationReader interface {
	// RevokedUntil returns the end of the shard's lease if that may be revoked and has not expired, or else
	// the zero time. A revoked lease cannot be renewed, so a changed result means that it was replaced.
	RevokedUntil(ctx context.Context, route string, shard int) (time.Time, error)
}
