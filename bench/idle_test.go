package main

import (
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testkit/testsize"
)

// The section fails unless each contender has handled its message.
func TestIdle(t *testing.T) {
	args, want := []string{"idle", "--idle", "60ms"}, len(idleContenders(""))
	if !testsize.Full() {
		args, want = append(args, "--contenders", "postrider_go,river"), 2
	}
	rows := document(t, args...)["Idle installations"]
	if len(rows) != want+1 {
		t.Fatalf("rows %v, want a header and %d contenders", rows, want)
	}
	for _, row := range rows[1:] {
		if row[4] == "0" || strings.HasPrefix(row[2], "-") {
			t.Errorf("row %v, want connections and CPU time", row)
		}
	}
}

func TestWake(t *testing.T) {
	rows := document(t, "wake", "--idle", "60ms", "--silences", "1", "--installations", "1", "--contenders", "postrider_wal")["The first message after a silence"]
	if len(rows) != 2 || rows[1][0] != "postrider relay, streaming" || rows[1][5] != "1" {
		t.Errorf("rows %v, want a header, and one streamed message", rows)
	}
}
