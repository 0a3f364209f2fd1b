package memstore

import (
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

var (
	_ relay.Store = (*Store)(nil)

	_ outbox.Scheduler[*Tx] = (*Store)(nil)
)
