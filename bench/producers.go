package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/postrider/postrider/bench/contender"
)

// producersSection: what the message costs whoever writes it.
func (b *bench) producersSection(ctx context.Context) error {
	entries := contender.Producers
	t := &table{title: "Producers",
		note: fmt.Sprintf("Transactions per second of begin, insert an order, perhaps a message, commit, over %v in turns of about %v. Before that, each connection commits about %d that are not measured. Ratios are to the order alone and to the bare table with the same driver, at as many connections in the same round.", b.span, producerTurn, contender.WarmUp),
		header: []string{"transaction", "connections", "transactions/s", "× order alone", "× bare table", "PostgreSQL µs/transaction", "client µs/transaction",
			"WAL bytes/transaction", "disk bytes/transaction"}}
	for _, conns := range b.connections {
		got := make([]figures, len(entries))
		bare, wal, disk := make([]spread, len(entries)), make([]spread, len(entries)), make([]spread, len(entries))
		for round := range b.rounds {
			rates := make([]float64, len(entries))
			all, err := b.produce(ctx, entries, conns)
			if err != nil {
				return err
			}
			for at, p := range all {
				r, grown := p.sum, p.grown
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
const mostProduced = 1 << 20

// sizes are bytes of the write-ahead log, and of a database's tables with their indexes.
type sizes struct{ wal, disk float64 }

func sizesOf(ctx context.Context, d *database) (s sizes, err error) {
	err = d.pool.QueryRow(ctx, `SELECT pg_current_wal_insert_lsn() - '0/0', pg_database_size(current_database())`).Scan(&s.wal, &s.disk)
	return s, err
}

// producerTurn is how long a producer runs before the next one does. A machine's speed changes within
// seconds by more than the producers differ.
const producerTurn = 300 * time.Millisecond

// producer is one entry's process, with the sums of its turns.
type producer struct {
	crew  crew
	sum   ran
	grown sizes
}

// produce is one round: the entries take turns until each has run for the span.
func (b *bench) produce(ctx context.Context, entries []contender.Entry, conns int) ([]producer, error) {
	all := make([]producer, len(entries))
	for i, e := range entries {
		defer all[i].crew.close()
		all[i].sum.outs = make([]outcome, 1)
		d, err := b.database(ctx, e)
		if err != nil {
			return nil, err
		}
		if err := errors.Join(e.Contender.Reset(ctx, d.pool), b.settle(ctx, d)); err != nil {
			return nil, fmt.Errorf("%s: %w", e.Name, err)
		}
	}
	turns := max(1, b.span/producerTurn)
	for n := range int(turns) {
		for _, at := range turn(len(entries), n) {
			if err := b.takeTurn(ctx, &all[at], entries[at], conns, b.span/turns); err != nil {
				return nil, fmt.Errorf("%s: %w", entries[at].Name, err)
			}
		}
	}
	return all, nil
}

func (b *bench) takeTurn(ctx context.Context, p *producer, e contender.Entry, conns int, span time.Duration) error {
	d := b.databases[e.ID]
	if err := b.prepare(ctx, &p.crew, []job{{Contender: e.ID, Messages: mostProduced, Options: contender.Options{URL: d.url, Connections: conns}}}); err != nil {
		return err
	}
	before, err := sizesOf(ctx, d)
	if err != nil {
		return err
	}
	if err := p.crew.begin(); err != nil {
		return err
	}
	p.crew.await(ctx, mostProduced, span)
	outs, server, err := p.crew.finish(ctx)
	if err != nil {
		return err
	}
	after, err := sizesOf(ctx, d)
	p.sum.count += outs[0].Count
	p.sum.server += server
	p.sum.outs[0].Elapsed += outs[0].Elapsed
	p.sum.outs[0].CPU += outs[0].CPU
	p.grown.wal += after.wal - before.wal
	p.grown.disk += after.disk - before.disk
	return err
}
