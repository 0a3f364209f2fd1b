package cli

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
)

var routeThatReleases = storage.Claim{Route: "release", Topics: []string{"h"}}

const overtakenWarning = "1 message has been overtaken: later messages of the same key were already sent. " +
	"A retry delivers it after those, and can overwrite newer data.\nTo keep the newer data, discard"

// withOvertaken has two failed messages. 0/1 has been overtaken, and 0/3 is the last of its key.
func withOvertaken(t *testing.T) idleOutbox {
	o := sqliteOutbox(t)
	o.fill(append(blockedKey("a", outbox.StateFailed, 1), blockedKey("b", outbox.StateFailed, 0)...), routeThatReleases)
	return o
}

func TestRetryAsksAboutAnOvertakenMessage(t *testing.T) {
	o := withOvertaken(t)
	for _, line := range []string{"retry 0/1", "retry --key a", "retry --route release"} {
		o.contains(o.atTerminal(line, "n", nil), overtakenWarning, "? [y/N]", "nothing was changed")
	}
	o.run(2, "retry --route release", overtakenWarning, "no terminal")
	o.run(0, "retry --route release --dry-run", "  overtaken\n", overtakenWarning)
	if got := o.json("retry --route release --dry-run"); got.Counts.Overtaken != 1 || got.Messages[0].Order != admin.Overtaken || got.Messages[1].Order != "" {
		t.Errorf("%+v", got)
	}
	o.wantStates("--state failed", "release failed", "release failed")
	if out := o.atTerminal("retry 0/3", "n", nil); !strings.HasPrefix(out, "retry: changed 1 message") || strings.Contains(out, "order") {
		t.Errorf("the last message of its key: %s", out)
	}
	o.contains(o.atTerminal("retry 0/1", "y", nil), "retry: changed 1 message")
}

func TestRetryWarnsAScriptAndContinues(t *testing.T) {
	for line, want := range map[string]string{
		"retry --route release --yes":        "changed 2 messages",
		"retry 0/1":                          "changed 1 message",
		"retry --route release --yes --json": `"overtaken":1`,
	} {
		o := withOvertaken(t)
		code, stdout, stderr := postrider("", append(strings.Fields(line), "--db", o.db)...)
		if code != 0 || !strings.HasPrefix(stderr, overtakenWarning) || !strings.Contains(stdout, want) {
			t.Errorf("%s: exit %d\n%s%s", line, code, stdout, stderr)
		}
	}
	if out := withOvertaken(t).atTerminal("retry 0/1 --yes", "n", nil); !strings.HasPrefix(out, overtakenWarning) || !strings.Contains(out, "changed 1 message") {
		t.Errorf("the warning must precede the change: %s", out)
	}
}

// The later messages are several windows away, and the failed ones need two transactions.
func TestRetryFindsDistantLaterMessages(t *testing.T) {
	o := sqliteOutbox(t)
	var failed, later []outbox.Message
	for i := range admin.MaxOperation + 100 {
		key := blockedKey(fmt.Sprint("k", i), outbox.StateFailed, i%2)
		failed, later = append(failed, key[0]), append(later, key[1:]...)
	}
	slices.Reverse(later)
	o.fill(append(failed, later...), routeThatReleases)
	if got := o.json("retry --route release --dry-run").Counts; got.Overtaken != 550 || got.OutOfOrder != 550 {
		t.Errorf("%+v", got)
	}
}
