package postgres

import (
	"github.com/postrider/postrider/internal/admin/erasure"
	"github.com/postrider/postrider/internal/contract"
)

// Callers find this interface at run time, so only the assertion catches a changed signature.
var _ contract.Erasable[erasure.Store] = (*Admin)(nil)
