package memstore

import (
	"context"
	"time"

	"github.com/postrider/postrider/internal/contract"
)

// Finish implements contract.Finisher.
func (l *lease) Finish(context.Context) (next contract.NextDue, err error) {
	l.store.mu.Lock()
	defer l.store.mu.Unlock()
	for _, p := range l.cursor.parked {
		if in := time.Until(p.due); !p.due.IsZero() && (!next.Any || in < next.In) {
			next = contract.NextDue{Any: true, In: in}
		}
	}
	return next, l.usable()
}
