package main

import (
	"context"
)

// depthSection: whether the rate depends on how much there is to do.
func (b *bench) depthSection(ctx context.Context) error {
	entries, err := b.named("select", "postrider", "pgq_10000")
	if err != nil {
		return err
	}
	for _, n := range b.depths {
		if err := b.drainTable(ctx, "Depth of the backlog: "+short(float64(n)), "", entries, n, 0); err != nil {
			return err
		}
	}
	return nil
}
