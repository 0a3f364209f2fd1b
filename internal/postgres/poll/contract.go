package poll

import (
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/storage"
)

// Callers find optional interfaces at run time, so only these assertions catch a changed signature.
var (
	_ storage.Store           = (*Store)(nil)
	_ contract.OriginFollower = (*subscription)(nil)
	_ postgres.LeasePool      = sharingPool{}
	_ postgres.ConfiguredPool = (*pgxpool.Pool)(nil)
	_ postgres.ResettablePool = (*pgxpool.Pool)(nil)
)
