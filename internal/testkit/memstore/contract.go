package memstore

import (
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
)

var (
	_ storage.Store = (*Store)(nil)

	_ outbox.Scheduler[*Tx] = (*Store)(nil)
)
