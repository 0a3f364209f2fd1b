package main

import (
	"context"
	"fmt"
	"os"
	"strconv"

	"github.com/postrider/postrider/bench/contender"
)

// batchContenders are the rows of section batches. self is the path of this program. The slower a
// contender is, the fewer of the n messages it gets, so that each run takes a few seconds.
func batchContenders(self string, n int) []workerContender {
	part := func(divisor int) int { return max(n/divisor, 2) }
	node := func(name string) []string { return []string{"node", "worker.js", name} }
	python := func(name string) []string { return []string{"venv/bin/python", "worker.py", name} }
	const single, batches = "order per key; one transaction per message", "order per key"
	return []workerContender{
		{name: "pg-boss 12.45, batches", remark: "no order; transactional, burst mode; needs no inbox", peer: 0, messages: part(8), command: node("pgboss-batches")},
		{name: "postrider, Node.js, batches", remark: batches, peer: 0, messages: part(8), command: node("batches")},
		{name: "postrider, Go", remark: single, peer: 2, messages: part(20), command: []string{self, workerCommand, "single"}},
		{name: "postrider, Go, batches", remark: batches, peer: 2, messages: part(4), command: []string{self, workerCommand, "batches"}},
		{name: "postrider, Python threads", remark: single, peer: 4, messages: part(40), command: python("threads")},
		{name: "postrider, Python threads, batches", remark: batches, peer: 4, messages: part(8), command: python("threads-batches")},
		{name: "postrider, Python asyncio", remark: single, peer: 6, messages: part(40), command: python("asyncio")},
		{name: "postrider, Python asyncio, batches", remark: batches, peer: 6, messages: part(8), command: python("asyncio-batches")},
	}
}

// batchesSection measures batch handlers that write their invoices with one statement.
func (b *bench) batchesSection(ctx context.Context) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	return withWorkers(ctx, func(dir, binary string) error {
		contenders := batchContenders(self, b.n)
		got, err := b.measureWorkers(ctx, dir, binary, contenders)
		if err != nil {
			return err
		}
		t := &table{
			title: fmt.Sprintf("Batch handlers: at most %d messages per transaction", b.batch),
			note: fmt.Sprintf("A batch inserts its invoices with one statement. %d transactions run at the same time. "+
				"The clock runs from the first invoice to the last. The client's CPU time includes the child relay. "+
				"Node.js is compared with pg-boss, and the others with their own rate without batches.", contender.HandlerTransactions),
			header: []string{"contender", "handled/s", "ratio", "PostgreSQL µs/message", "client µs/message", "messages", "remark"},
		}
		for i, c := range contenders {
			f := got[i]
			t.add(c.name, f.rate.rate(), f.rate.over(got[c.peer].rate).span(2), f.server.plain(0), f.client.plain(0), strconv.Itoa(c.messages), c.remark)
		}
		return b.write(t)
	})
}
