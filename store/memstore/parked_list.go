package memstore

import (
	"cmp"
	"context"
	"slices"

	"github.com/postrider/postrider/internal/contract"
)

// HadParked implements contract.ParkedLister. The lease does not know.
func (l *lease) HadParked() bool { return true }

// ListParked implements contract.ParkedLister.
func (l *lease) ListParked(_ context.Context, state string, after int64, limit int) ([]contract.ParkedRow, error) {
	l.store.mu.Lock()
	defer l.store.mu.Unlock()
	var list []contract.ParkedRow
	for seq, p := range l.cursor.parked {
		if string(p.state) == state && seq > after {
			list = append(list, contract.ParkedRow{Seq: seq, Arrival: p.arrival, Key: p.message.Key, Closes: p.closesKey, Error: p.err})
		}
	}
	slices.SortFunc(list, func(a, b contract.ParkedRow) int { return cmp.Compare(a.Seq, b.Seq) })
	return list[:min(len(list), limit)], nil
}
