package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"

	"github.com/postrider/postrider/bench/contender"
)

// timedProgram lets several kinds of work take turns. It prints the median microseconds of each, as a JSON array.
type timedProgram struct {
	language       string
	command, kinds []string
}

// The first kind of transaction has no message, and the second a hand-written one.
var enqueuers = []timedProgram{
	{"Node.js, pg", []string{"node", "enqueue.js"}, []string{"order alone", "order + hand-written outbox", "order + postrider's enqueue", "order + pg-boss's send"}},
	{"Python, psycopg", []string{"venv/bin/python", "enqueue.py"}, []string{"order alone", "order + hand-written outbox", "order + postrider's enqueue"}},
}

const enqueueTablesSQL = `CREATE TABLE orders (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, customer_id text NOT NULL);
	CREATE TABLE plain_outbox (
		id         bigint      GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
		created_at timestamptz NOT NULL DEFAULT now(),
		topic      text        NOT NULL,
		key        text        NOT NULL,
		payload    jsonb       NOT NULL)`

// enqueueSection measures what a message adds to a transaction in Node.js and Python.
func (b *bench) enqueueSection(ctx context.Context) error {
	t := &table{title: "Enqueue in Node.js and Python",
		note:   fmt.Sprintf("The median time of begin, insert an order, perhaps a message, commit. The kinds take turns on one connection for %v. No worker runs.", b.span),
		header: []string{"transaction", "client", "µs/transaction", "× order alone", "µs added", "added × hand-written"}}
	err := b.timeKinds(ctx, enqueuers, func(p timedProgram, got []spread) {
		added := make([]spread, len(got))
		for i := range got {
			for round, median := range got[i] {
				added[i] = append(added[i], median-got[0][round])
			}
		}
		for i, kind := range p.kinds {
			t.add(kind, p.language, got[i].span(0), got[i].over(got[0]).span(2), added[i].span(0), added[i].over(added[1]).span(2))
		}
	})
	if err != nil {
		return err
	}
	return b.write(t)
}

// timeKinds runs each program once per round, and reports the microseconds of its kinds.
func (b *bench) timeKinds(ctx context.Context, programs []timedProgram, report func(timedProgram, []spread)) error {
	entry := contender.Entry{ID: "enqueue", Name: "enqueue", Contender: contender.Postrider{}}
	defer b.forget(ctx, entry)
	d, err := b.database(ctx, entry)
	if err != nil {
		return err
	}
	if _, err := d.pool.Exec(ctx, enqueueTablesSQL); err != nil {
		return err
	}
	env := append(os.Environ(), "DATABASE_URL="+d.url, fmt.Sprint("SECONDS_TO_RUN=", b.span.Seconds()),
		"PAYLOAD="+string(contender.NewMessage(0).Payload), fmt.Sprint("MESSAGES=", b.bulkSize()), fmt.Sprint("BATCH_SIZE=", b.batch))
	return withWorkers(ctx, func(dir, _ string) error {
		for _, p := range programs {
			got := make([]spread, len(p.kinds))
			for range b.rounds {
				cmd := exec.CommandContext(ctx, p.command[0], p.command[1:]...)
				cmd.Dir, cmd.Env, cmd.Stderr = dir, env, os.Stderr
				out, err := cmd.Output()
				if err != nil {
					return fmt.Errorf("%s: %w", p.language, err)
				}
				var medians []float64
				if err := json.Unmarshal(out, &medians); err != nil {
					return fmt.Errorf("%s: %w", p.language, err)
				}
				for i, median := range medians {
					got[i] = append(got[i], median)
				}
			}
			report(p, got)
		}
		return nil
	})
}
