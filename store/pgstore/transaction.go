package pgstore

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/db/pgtx"
)

// write runs work in a transaction, for a caller that does not know how long the relays' leases
// last. If the caller freezes, the server ends the transaction within a lease.
func (s Schema) write(ctx context.Context, db DB, mode pgtx.Mode, work func(pgx.Tx) error) error {
	return pgtx.Run(ctx, db, mode, pgtx.Patience, func(tx pgx.Tx) error {
		if err := pgtx.FitLeases(ctx, tx, s.Table("cursor")); err != nil {
			return err
		}
		return work(tx)
	})
}
