package memstore

import (
	"context"
	"time"

	"github.com/postrider/postrider/relay"
)

// Reload implements contract.Reloader.
func (l *lease) Reload(_ context.Context, seqs []int64) ([]relay.Delivery, error) {
	l.store.mu.Lock()
	defer l.store.mu.Unlock()
	if err := l.usable(); err != nil {
		return nil, err
	}
	out, now := make([]relay.Delivery, len(seqs)), time.Now()
	for i, seq := range seqs {
		out[i] = fromLog(&l.store.shards[l.claim.Shard][seq-1], seq, now)
		out[i].Again = seq <= l.readBefore
	}
	return out, nil
}
