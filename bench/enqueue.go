package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"

	"github.com/postrider/postrider/bench/contender"
)

// enqueuers print the median microseconds of each kind of transaction, as a JSON array. The first kind has no message,
// and the second a hand-written one.
var enqueuers = []struct {
	language       string
	command, kinds []string
}{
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
	entry := contender.Entry{ID: "enqueue", Name: "enqueue", Contender: contender.Postrider{}}
	defer b.forget(ctx, entry)
	d, err := b.database(ctx, entry)
	if err != nil {
		return err
	}
	if _, err := d.pool.Exec(ctx, enqueueTablesSQL); err != nil {
		return err
	}
	t := &table{title: "Enqueue in Node.js and Python",
		note:   fmt.Sprintf("The median time of begin, insert an order, perhaps a message, commit. The kinds take turns on one connection for %v. No worker runs.", b.span),
		header: []string{"transaction", "client", "µs/transaction", "× order alone", "µs added", "added × hand-written"}}
	return withWorkers(ctx, func(dir, _ string) error {
		for _, e := range enqueuers {
			got, added := make([]spread, len(e.kinds)), make([]spread, len(e.kinds))
			for range b.rounds {
				cmd := exec.CommandContext(ctx, e.command[0], e.command[1:]...)
				cmd.Dir, cmd.Stderr = dir, os.Stderr
				cmd.Env = append(os.Environ(), "DATABASE_URL="+d.url, fmt.Sprint("SECONDS_TO_RUN=", b.span.Seconds()), "PAYLOAD="+string(contender.NewMessage(0).Payload))
				out, err := cmd.Output()
				if err != nil {
					return fmt.Errorf("%s: %w", e.language, err)
				}
				var medians []float64
				if err := json.Unmarshal(out, &medians); err != nil {
					return fmt.Errorf("%s: %w", e.language, err)
				}
				for i, median := range medians {
					got[i] = append(got[i], median)
					added[i] = append(added[i], median-medians[0])
				}
			}
			for i, kind := range e.kinds {
				t.add(kind, e.language, got[i].span(0), got[i].over(got[0]).span(2), added[i].span(0), added[i].over(added[1]).span(2))
			}
		}
		return b.write(t)
	})
}
