package poll

import (
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/contract/full"
)

// Callers find optional interfaces at run time, so only these assertions catch a changed signature.
var (
	_ full.Store                               = (*Store)(nil)
	_ full.Lease                               = (*lease)(nil)
	_ contract.OriginFollower                  = (*subscription)(nil)
	_ contract.LeasePool                       = sharingPool{}
	_ contract.ConfiguredPool[*pgxpool.Config] = (*pgxpool.Pool)(nil)
	_ contract.ResettablePool                  = (*pgxpool.Pool)(nil)
)
