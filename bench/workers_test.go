package main

import "testing"

// The section fails if an invoice is missing or written twice.
func TestWorkers(t *testing.T) {
	soakOnly(t)
	tables := document(t, "workers", "--n", "400")
	if rows := tables["Idle workers in Node.js"]; len(rows) != len(idleWorkers)+1 {
		t.Errorf("rows %v, want a header and %d workers", rows, len(idleWorkers))
	}
	rows := tables["Workers in Node.js and Python: 20 messages"]
	if len(rows) != len(workerContenders)+1 {
		t.Errorf("rows %v, want a header and %d contenders", rows, len(workerContenders))
	}
}
