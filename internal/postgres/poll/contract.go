package poll

import (
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage"
)

// Callers find optional interfaces at run time, so only these assertions catch a changed signature.
var (
	_ storage.Store                            = (*Store)(nil)
	_ contract.OriginFollower                  = (*subscription)(nil)
	_ contract.LeasePool                       = sharingPool{}
	_ contract.ConfiguredPool[*pgxpool.Config] = (*pgxpool.Pool)(nil)
	_ contract.ResettablePool                  = (*pgxpool.Pool)(nil)
)
