package memstore

import (
	"github.com/postrider/postrider/internal/contract/full"
)

// Callers find optional interfaces at run time, so only these assertions catch a changed signature.
var (
	_ full.CommonStore = (*Store)(nil)
	_ full.CommonLease = (*lease)(nil)
)
