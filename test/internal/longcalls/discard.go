package longcalls

import (
	"strings"
	"testing"

	"github.com/postrider/postrider/test/internal/programs"
)

// Discard discards the pending message with this name. It runs meanwhile once that is committed, and returns when
// the command has ended.
//
// If the message is not parked, the command revokes the lease, and waits until the relay has noticed. With nothing to
// read or to settle, that takes up to a third of a lease. So meanwhile should end a call, or enqueue a message.
func Discard(t *testing.T, binary, db, name string, meanwhile func()) {
	t.Helper()
	env := programs.Environment(t)
	run := func(command string) (code int, stdout, stderr string) {
		return programs.Run(t, env, binary, append(strings.Fields(command), "--topic", name, "--db", db)...)
	}
	ended := make(chan struct{})
	var code int
	var stdout, stderr string
	go func() {
		defer close(ended)
		code, stdout, stderr = run("discard --state pending --yes")
	}()
	defer func() { <-ended }() // also if the test fails
	programs.Eventually(t, name+" is discarded", nil, func() error {
		select {
		case <-ended:
			return nil
		default:
		}
		_, list, log := run("list --json --state discarded")
		return programs.Unless(strings.Contains(list, name), "list says %s%s", list, log)
	})
	meanwhile()
	<-ended
	if code != 0 || !strings.Contains(stdout, " 1 message") {
		t.Fatalf("discard %s: exit code %d\n%s%s", name, code, stdout, stderr)
	}
}
