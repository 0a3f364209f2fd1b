package sqlstore

import (
	"github.com/postrider/postrider/internal/contract/full"
	"github.com/postrider/postrider/relay"
)

// Callers find optional interfaces at run time, so only these assertions catch a changed signature.
var (
	_ full.CommonStore    = (*Store)(nil)
	_ relay.Cleaner       = (*Store)(nil)
	_ relay.ReceiptKeeper = (*Store)(nil)
	_ full.CommonLease    = (*lease)(nil)
)
