package main

import (
	"context"
	"fmt"

	"github.com/postrider/postrider/bench/contender"
)

// wakeCostSection measures what producers at full load pay for the constraint that wakes a sleeping relay.
func (b *bench) wakeCostSection(ctx context.Context) error {
	entries := contender.WakeCost
	t := &table{title: "What waking costs producers",
		note: fmt.Sprintf("Begin, insert an order, enqueue, commit, at full load over %v in turns of about %v. No relay runs. "+
			"Without waking, the schema is the same, except for the constraint wake_relays.", b.span, producerTurn),
		header: []string{"transaction", "connections", "transactions/s", "PostgreSQL µs/transaction", "CPU × without waking"}}
	for _, conns := range b.connections {
		got := make([]figures, len(entries))
		for round := range b.rounds {
			all, err := b.produce(ctx, entries, conns)
			if err != nil {
				return err
			}
			for i := range all {
				got[i].add(all[i].sum)
			}
			b.log.Info("produced", "round", round+1, "connections", conns)
		}
		for i, e := range entries {
			f, without := got[i], got[i-i%2]
			t.add(e.Name, fmt.Sprint(conns), f.rate.rate(), f.server.span(0), f.server.over(without.server).span(3))
		}
	}
	return b.write(t)
}
