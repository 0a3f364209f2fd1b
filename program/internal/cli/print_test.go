package cli

import (
	"strconv"
	"strings"
	"testing"
)

// countedWrites keeps each write apart, as a file takes a system call for each.
type countedWrites []string

func (c *countedWrites) Write(p []byte) (int, error) {
	*c = append(*c, string(p))
	return len(p), nil
}

func TestATableIsWrittenInLargePieces(t *testing.T) {
	const rows = 1000
	var writes countedWrites
	table := newTable(&writes)
	for i := range rows {
		table.row(strconv.Itoa(i), "orders", "failed")
	}
	if err := table.flush(); err != nil {
		t.Fatal(err)
	}
	if lines := strings.Count(strings.Join(writes, ""), "\n"); lines != rows || len(writes) > rows/100 {
		t.Errorf("%d lines in %d writes", lines, len(writes))
	}
}
