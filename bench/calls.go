package main

import (
	"context"
	"fmt"
	"os"

	"github.com/postrider/postrider/bench/contender"
)

// callContenders are the rows of section calls. self is the path of this program.
func callContenders(self string, n int) []workerContender {
	node := func(name string) []string { return []string{"node", "worker.js", name} }
	python := func(name string) []string { return []string{"venv/bin/python", "worker.py", name} }
	const ordered = "order per key; an inbox record"
	return []workerContender{
		{name: "Graphile Worker 0.18", remark: "no order; default settings", messages: n, command: node("graphile")},
		{name: "Graphile Worker 0.18, batching", remark: "no order; a local queue of 500; completes jobs in batches", messages: n, command: node("graphile-batching")},
		{name: "postrider, Node.js", remark: ordered, messages: n, command: node("calls")},
		{name: "postrider, Go", remark: ordered, messages: n, command: []string{self, workerCommand, "calls"}},
		{name: "postrider, Python asyncio", remark: ordered, messages: n, command: python("asyncio-calls")},
		{name: "postrider, Python threads", remark: ordered, messages: n, command: python("threads-calls")},
	}
}

// callsSection measures handlers without a transaction.
func (b *bench) callsSection(ctx context.Context) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	return withWorkers(ctx, func(dir, binary string) error {
		n := max(b.n/20, 2)
		contenders := callContenders(self, n)
		got, err := b.measureWorkers(ctx, dir, binary, contenders)
		if err != nil {
			return err
		}
		t := &table{
			title: fmt.Sprintf("Handlers without a transaction: %s messages", short(float64(n))),
			note: fmt.Sprintf("A call only notes its message in memory, and %d run at the same time. The clock runs from the first call to the last. "+
				"The client's CPU time includes the child relay.", contender.HandlerTransactions),
			header: []string{"contender", "handled/s", "× Graphile Worker", "PostgreSQL µs/message", "× Graphile Worker", "client µs/message", "remark"},
		}
		for i, c := range contenders {
			f := got[i]
			t.add(c.name, f.rate.rate(), f.rate.over(got[0].rate).span(2), f.server.plain(0), f.server.over(got[0].server).span(2), f.client.plain(0), c.remark)
		}
		return b.write(t)
	})
}
