package main

import (
	"testing"

	"github.com/postrider/postrider/internal/testkit/testsize"
)

// The sections fail if an invoice is missing or written twice.
func TestWorkers(t *testing.T) {
	testsize.Soak(t)
	tables := document(t, "workers", "batches", "calls", "enqueue", "bulk", "encode", "--span", "100ms", "--batch", "10", "--n", "400")
	if rows := tables["Enqueue in Node.js and Python"]; len(rows) != 8 || rows[7][3] == "–" {
		t.Errorf("rows %v, want a header and 7 kinds of transaction with a ratio", rows)
	}
	for title, want := range map[string]int{
		"Handlers without a transaction: 20 messages": len(callContenders("", 20)),
		"Typed messages in bulk: 20 messages":         11,
		"Encoding 100 KB in Python":                   5,
	} {
		if rows := tables[title]; len(rows) != want+1 {
			t.Errorf("%s: rows %v, want a header and %d more", title, rows, want)
		}
	}
	rows := tables["Workers in Node.js and Python: 20 messages"]
	if want := len(workerContenders(20)); len(rows) != want+1 {
		t.Errorf("rows %v, want a header and %d contenders", rows, want)
	}
	rows = tables["Batch handlers: at most 10 messages per transaction"]
	if want := len(batchContenders("", 400)); len(rows) != want+1 {
		t.Errorf("rows %v, want a header and %d contenders", rows, want)
	}
}
