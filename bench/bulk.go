package main

import (
	"context"
	"fmt"
	"os"
)

func (b *bench) bulkSize() int { return max(b.n/20, 2) }

// bulkSection measures many typed messages in one transaction.
func (b *bench) bulkSection(ctx context.Context) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	const insert, loop = "one INSERT", "enqueue in a loop"
	t := &table{title: fmt.Sprintf("Typed messages in bulk: %s messages", short(float64(b.bulkSize()))),
		note:   "The median time from the objects in memory to the return of the call, without the commit. The kinds take turns on one connection.",
		header: []string{"kind", "client", "ms", "× one INSERT"}}
	return b.writeRatios(ctx, t, []timedProgram{
		{"Go", []string{self, workerCommand, bulkContender}, []string{insert, "EnqueueMany", loop, "EnqueueManySQL"}},
		{"Node.js, pg", []string{"node", "bulk.js"}, []string{insert, "enqueueMany", loop, "pg-boss's insert"}},
		{"Python, psycopg", []string{"venv/bin/python", "bulk.py"}, []string{insert, "enqueue_many", loop}},
	})
}

// encodeSection measures what a large typed payload costs Python's producer.
func (b *bench) encodeSection(ctx context.Context) error {
	t := &table{title: "Encoding 100 KB in Python",
		note:   "The median CPU time to check and encode one payload. The kinds take turns.",
		header: []string{"kind", "client", "ms", "× json.dumps"}}
	return b.writeRatios(ctx, t, []timedProgram{
		{"Python", []string{"venv/bin/python", "encode.py"}, []string{"json.dumps", "a dataclass", "a TypedDict", "dict", "a pydantic model"}},
	})
}

// writeRatios compares the kinds of each program with its first.
func (b *bench) writeRatios(ctx context.Context, t *table, programs []timedProgram) error {
	err := b.timeKinds(ctx, programs, func(p timedProgram, got []spread) {
		for i, kind := range p.kinds {
			var millis spread
			for _, micros := range got[i] {
				millis = append(millis, micros/1000)
			}
			t.add(kind, p.language, millis.span(1), got[i].over(got[0]).span(2))
		}
	})
	if err != nil {
		return err
	}
	return b.write(t)
}
