package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/outbox"
)

func TestCommandsExplainACallThatHasOutlivedItsShard(t *testing.T) {
	for wait, shown := range map[waits.Wait]string{
		{Reason: waits.Running, For: "old", Call: waits.Call{Token: "A-1"}}: `continued in relay "old"`,
		{Reason: waits.CutOff}: "cut off by a stop",
	} {
		o := newServedOutbox(t, "handler:shop", threeOfAKey...)
		o.park(storage.Outcome{State: outbox.StatePending, RetryAfter: time.Hour, Facts: waits.Facts{Wait: wait}})
		o.prints("keys", "(?s)"+shown+".*waits for that call", "for their turn")
		o.prints("status", "waits for that call", "for their turn")
		o.prints("show 0/1", shown, `\(handover`)
		_, out, _ := postrider("", "retry", "0/1", "--db", o.db)
		if !strings.Contains(out, "skipped: its call may still be running") {
			t.Errorf("retry printed:\n%s", out)
		}
		must(t, "", "discard", "0/1", "--yes", "--db", o.db)
		o.prints("keys", "(?s)0/1 +discarded.*waits for that call", "for their turn")
	}
}
