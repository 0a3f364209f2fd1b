package postgres

import (
	"github.com/postrider/postrider/internal/admin/erasure"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/postgres/reshard"
)

// Callers find optional interfaces at run time, so only these assertions catch a changed signature.
var (
	_ contract.Erasable[erasure.Store]    = (*Admin)(nil)
	_ contract.Reshardable[reshard.Store] = (*Admin)(nil)
)
