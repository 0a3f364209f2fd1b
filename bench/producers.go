package main

import (
	"context"
	"fmt"

	"github.com/postrider/postrider/bench/contender"
)

// producersSection: what the message costs whoever writes it.
func (b *bench) producersSection(ctx context.Context) error {
	entries := contender.Producers
	t := &table{title: "Producers",
		note: fmt.Sprintf("Transactions per second of begin, insert an order, perhaps a message, commit, over %v. Before that, each connection commits about %d that are not measured. Ratios are to the order alone and to the bare table with the same driver, at as many connections in the same round.", b.span, contender.WarmUp),
		header: []string{"transaction", "connections", "transactions/s", "× order alone", "× bare table", "PostgreSQL µs/transaction", "client µs/transaction",
			"WAL bytes/transaction", "disk bytes/transaction"}}
	for _, conns := range b.connections {
		got := make([]figures, len(entries))
		bare, wal, disk := make([]spread, len(entries)), make([]spread, len(entries)), make([]spread, len(entries))
		for round := range b.rounds {
			rates := make([]float64, len(entries))
			for _, at := range turn(len(entries), round) {
				r, grown, err := b.produce(ctx, entries[at], conns)
				if err != nil {
					return fmt.Errorf("%s: %w", entries[at].Name, err)
				}
				rates[at] = r.rate()
				got[at].add(r)
				wal[at], disk[at] = append(wal[at], grown.wal/float64(r.count)), append(disk[at], grown.disk/float64(r.count))
				b.log.Info("produced", "round", round+1, "producer", entries[at].ID, "connections", conns, "per_second", int(r.rate()))
			}
			base := rates[1]
			for i, e := range entries {
				if e.Contender.(contender.Producer).Enqueue == contender.EnqueueBare {
					base = rates[i]
				}
				got[i].ratio = append(got[i].ratio, rates[i]/rates[0])
				bare[i] = append(bare[i], rates[i]/base)
			}
		}
		for i, e := range entries {
			t.add(e.Name, fmt.Sprint(conns), got[i].rate.rate(), got[i].ratio.plain(2), bare[i].span(2), got[i].server.plain(0), got[i].client.plain(0),
				wal[i].plain(0), disk[i].plain(0))
		}
	}
	return b.write(t)
}

// mostProduced bounds the numbers of the messages that producers make.
const mostProduced = 8 << 20

// sizes are bytes of the write-ahead log, and of a database's tables with their indexes.
type sizes struct{ wal, disk float64 }

func sizesOf(ctx context.Context, d *database) (s sizes, err error) {
	err = d.pool.QueryRow(ctx, `SELECT pg_current_wal_insert_lsn() - '0/0', pg_database_size(current_database())`).Scan(&s.wal, &s.disk)
	return s, err
}

func (b *bench) produce(ctx context.Context, e contender.Entry, conns int) (r ran, grown sizes, err error) {
	d, err := b.database(ctx, e)
	if err != nil {
		return r, grown, err
	}
	if err := e.Contender.Reset(ctx, d.pool); err != nil {
		return r, grown, err
	}
	if err := b.settle(ctx, d); err != nil {
		return r, grown, err
	}
	c, err := b.crew(ctx, job{Contender: e.ID, Messages: mostProduced, Options: contender.Options{URL: d.url, Connections: conns}})
	if err != nil {
		return r, grown, err
	}
	defer c.close()
	before, err := sizesOf(ctx, d)
	if err != nil {
		return r, grown, err
	}
	if err := c.begin(); err != nil {
		return r, grown, err
	}
	c.await(ctx, mostProduced, b.span)
	if r.outs, r.server, err = c.finish(ctx); err != nil {
		return r, grown, err
	}
	r.count = r.outs[0].Count
	after, err := sizesOf(ctx, d)
	return r, sizes{after.wal - before.wal, after.disk - before.disk}, err
}
