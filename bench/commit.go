package main

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/bench/contender"
)

// commitSection measures what producers pay for the trigger at commit.
func (b *bench) commitSection(ctx context.Context) error {
	if err := b.smallCommits(ctx); err != nil {
		return err
	}
	return b.largeCommits(ctx)
}

func (b *bench) smallCommits(ctx context.Context) error {
	entries := contender.CommitCost
	t := &table{title: "The trigger at commit",
		note: fmt.Sprintf("Begin, insert an order, enqueue, commit, at full load over %v in turns of about %v. No relay runs. "+
			"For 0.7.0 the schema is the same, but has that release's check instead of the trigger.", b.span, producerTurn),
		header: []string{"transaction", "connections", "transactions/s", "PostgreSQL µs/transaction", "CPU × 0.7.0"}}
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
			f, released := got[i], got[i-i%2]
			t.add(e.Name, fmt.Sprint(conns), f.rate.rate(), f.server.span(0), f.server.over(released.server).span(3))
		}
	}
	return b.write(t)
}

func (b *bench) largeCommits(ctx context.Context) error {
	entries := contender.CommitCost[2:]
	t := &table{title: "Many messages in one transaction",
		note:   "One statement calls postrider.enqueue() for each message. The time includes the commit.",
		header: []string{"messages", "moved", "µs/message, 0.7.0", "µs/message", "× 0.7.0"}}
	for _, messages := range []int{b.n / 10, b.n} {
		for _, rivals := range []struct{ moved, prefix string }{{"none", "other-"}, {"all", ""}} {
			micros := make([]spread, len(entries))
			for round := range b.rounds {
				for _, at := range turn(len(entries), round) {
					took, err := b.largeCommit(ctx, entries[at], messages, rivals.prefix)
					if err != nil {
						return err
					}
					micros[at] = append(micros[at], float64(took.Microseconds())/float64(messages))
				}
			}
			t.add(fmt.Sprint(messages), rivals.moved, micros[0].span(1), micros[1].span(1), micros[1].over(micros[0]).span(2))
		}
	}
	return b.write(t)
}

// largeCommit times a transaction. Before it commits, another one commits messages whose keys have this prefix.
func (b *bench) largeCommit(ctx context.Context, e contender.Entry, messages int, prefix string) (time.Duration, error) {
	const keys = 1000
	const enqueueSQL = `SELECT count(postrider.enqueue('orders', $1::bytea, $2::text || i % $3::int)) FROM generate_series(1, $4::int) AS i`
	d, err := b.database(ctx, e)
	if err != nil {
		return 0, err
	}
	if err := e.Contender.Reset(ctx, d.pool); err != nil {
		return 0, err
	}
	payload := contender.NewMessage(0).Payload
	var rival time.Duration
	began := time.Now()
	err = pgx.BeginFunc(ctx, d.pool, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, enqueueSQL, payload, "", keys, messages); err != nil {
			return err
		}
		paused := time.Now()
		_, err := d.pool.Exec(ctx, enqueueSQL, payload, prefix, keys, keys)
		rival = time.Since(paused)
		return err
	})
	return time.Since(began) - rival, err
}
