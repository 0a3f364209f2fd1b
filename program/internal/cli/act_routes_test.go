package cli

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/sqlitestore"
)

var (
	routeBilling = storage.Claim{Route: "billing", Topics: []string{"t.*"}}
	routeMail    = storage.Claim{Route: "mail", Topics: []string{"t.*"}}
)

// withLaggingRoute settles the messages on route billing, and leaves them pending on route mail.
func withLaggingRoute(o idleOutbox, msgs ...outbox.Message) idleOutbox {
	o.fill(nil, routeMail)
	o.fill(msgs, routeBilling)
	return o
}

// wantStates checks the messages that list finds, each as "ROUTE STATE".
func (o idleOutbox) wantStates(filter string, want ...string) {
	o.Helper()
	var got []string
	for _, m := range o.json("list " + filter).Messages {
		got = append(got, m.Route+" "+string(m.State))
	}
	if !slices.Equal(got, want) {
		o.Errorf("list %s: %q, want %q", filter, got, want)
	}
}

// suggestion runs a command, and returns the printed command that has this comment, without --db.
func (o idleOutbox) suggestion(line, comment string) string {
	o.Helper()
	_, stdout, stderr := postrider("", append(strings.Fields(line), "--db", o.db)...)
	for printed := range strings.Lines(stdout + stderr) {
		command, isCommand := strings.CutPrefix(strings.TrimSpace(printed), "postrider ")
		if isCommand && strings.HasSuffix(command, "# "+comment) {
			command, _, _ = strings.Cut(command, " --db ")
			return strings.ReplaceAll(command, "'", "")
		}
	}
	o.Fatalf("%s: no command with the comment %q in\n%s%s", line, comment, stdout, stderr)
	return ""
}

// atTerminal runs a command, and answers its question after calling meanwhile.
func (o idleOutbox) atTerminal(line, answer string, meanwhile func()) string {
	var out bytes.Buffer
	p := &process{Stdin: answering{meanwhile, strings.NewReader(answer + "\n")}, Stdout: &out, Stderr: &out, Terminal: true}
	run(p, append(strings.Fields(line), "--db", o.db))
	return out.String()
}

func TestDiscardSparesARouteOnWhichTheMessageHasNotFailed(t *testing.T) {
	o := withLaggingRoute(sqliteOutbox(t), outbox.Message{Topic: "t.a", Type: "failed"}, outbox.Message{Topic: "t.a", Type: "failed"})
	id := o.json("list 0/1").Messages[0].ID.String()
	const warning = "Route mail would still send 1 message that has failed on another route."
	for _, line := range []string{"discard 0/1", "discard " + id, "discard 0/1 --json"} {
		o.run(2, line, warning)
	}
	o.run(0, "discard 0/1 --dry-run", warning, "by route: 1 on billing, 1 on mail")
	if out := o.atTerminal("discard 0/1", "n", nil); !strings.Contains(out, warning) || !strings.Contains(out, "[y/N]") {
		t.Errorf("no question in\n%s", out)
	}
	o.wantStates("0/1", "billing failed", "mail pending")

	o.run(0, o.suggestion("discard "+id+" --note closed", "only where it has failed"), "by route: 1 on billing")
	o.wantStates("0/1", "billing discarded", "mail pending")
	o.run(0, "audit", "closed")
	o.run(0, o.suggestion("discard 0/2", "on all routes"), "by route: 1 on billing, 1 on mail")
	o.wantStates("0/2", "billing discarded", "mail discarded")
}

func TestDiscardDoesNotAskIfItLosesOnlyWhatItNames(t *testing.T) {
	o := sqliteOutbox(t)
	o.fill(nil, routeBilling, routeMail)
	o.fill([]outbox.Message{{Topic: "t.a", Type: "failed"}, {Topic: "t.a", Type: "scheduled", NotBefore: future}}, routeBilling, routeMail)
	o.fill([]outbox.Message{{Topic: "t.a", Type: "failed"}, {Topic: "t.a", Type: "failed"}}, routeBilling)
	o.fill([]outbox.Message{{Topic: "t.a"}})
	for _, line := range []string{"discard 0/1", "discard 0/2", "discard 0/3 --state failed,pending", "discard 0/5"} {
		o.run(0, line, "changed 2 messages")
	}
	o.run(0, "discard 0/4 --route mail", "changed 1 message")
}

func TestDiscardSkipsAMessageThatWasRetriedAfterTheQuestion(t *testing.T) {
	o := sqliteOutbox(t)
	o.fill([]outbox.Message{{Topic: "t.a", Key: "k", Type: "failed"}}, routeBilling, routeMail)
	out := o.atTerminal("discard --key k", "y", func() { o.run(0, "retry --route mail --key k") })
	o.wantStates("0/1", "billing discarded", "mail retrying")
	if !strings.Contains(out, "it was retried after the messages were counted") {
		t.Errorf("no reason in\n%s", out)
	}
}

func TestResultAndAuditNameTheRoutes(t *testing.T) {
	onAllDatabases(t, func(t *testing.T, db string) {
		o := newIdleOutbox(t, db, 1)
		o.fill([]outbox.Message{{Topic: "t.a", Type: "failed"}, {Topic: "t.a", Type: "sent"}}, routeBilling, routeMail)
		o.fill([]outbox.Message{{Topic: "t.a", Type: "failed"}, {Topic: "lost"}}, routeBilling)
		o.run(0, "retry 0/1 0/3 --json", `"routes":{"billing":2,"mail":1}`)
		o.run(0, "audit", "2 on billing, 1 on mail")
		o.run(0, "audit --json", `"billing": 2`, `"mail": 1`)
		o.run(0, "replay 0/2", "by route: 1 on billing, 1 on mail", "Without --route, replay applies to every route")
		o.run(0, "discard 0/4", "by route: 1 unrouted")
		o.run(0, "audit --limit 1", "1 unrouted")
	})
}

func TestAnEmptyMatchSaysWhatDoesMatch(t *testing.T) {
	acme := map[string]string{"tenant": "acme"}
	o := withLaggingRoute(sqliteOutbox(t),
		outbox.Message{Topic: "t.a", Type: "sent", Headers: acme}, outbox.Message{Topic: "t.a", Type: "sent", Headers: acme}, outbox.Message{Topic: "t.a", Type: "sent"})
	o.run(0, o.suggestion("list --state failed --header tenant=acme", "2 pending on route mail"), "0/1", "0/2")
	o.run(0, o.suggestion("list --route billing --state pending 0/3", "1 pending on route mail"), "0/3")
	if got := o.suggestion("retry --header tenant=acme", "2 pending on route mail"); !strings.HasPrefix(got, "list ") {
		t.Errorf("a retry does nothing for pending messages, but it suggests %s", got)
	}
	if got := o.suggestion("discard --header tenant=acme --yes", "2 sent on route billing"); !strings.HasPrefix(got, "list ") {
		t.Errorf("sent messages cannot be discarded, but it suggests %s", got)
	}
	o.run(1, "discard --header tenant=acme", "no messages match", "Without --state, discard selects only retrying, blocked, scheduled and failed messages.")

	discard := o.suggestion("discard --header tenant=acme --yes", "2 pending on route mail")
	o.run(2, discard, "--yes") // the operator has not confirmed these messages
	o.run(0, discard+" --yes", "changed 2 messages")
	o.wantStates("--route mail", "mail discarded", "mail discarded", "mail pending")

	if _, stdout, stderr := postrider("", "discard", "--header", "tenant=nobody", "--db", o.db); stdout+stderr != "discard: no messages match\n" {
		t.Errorf("nothing matches in any state, but it prints\n%s%s", stdout, stderr)
	}
}

func TestADiscardIsUndoneAsItsPromptSays(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, db string) {
		o := newIdleOutbox(t, db, 1)
		o.fill([]outbox.Message{{Topic: "lost", Key: "first"}, {Topic: "lost", Key: "second"}, {Topic: "t.a", Key: "third", Type: "failed"}}, routeR)
		relayOnce := func() string {
			return must(t, "", "relay", "--once", "--db", db, "--route", "r", "--to", "stdout:", "--change-route", "--http", "off")
		}
		const undo = "replay those that it lists as skipped"
		if out := o.atTerminal("discard --state unrouted --topic lost", "y", nil); !strings.Contains(out, undo) || strings.Contains(out, "retry the discarded") {
			t.Errorf("the prompt is\n%s", out)
		}
		o.run(1, "retry 0/1", "add its topic to a route and replay it")
		o.run(0, "discard 0/3")
		if out := relayOnce(); out != "" { // the route subscribes to all topics now
			t.Errorf("the relay sent discarded messages:\n%s", out)
		}

		o.run(2, "replay --route r --state skipped", "for the first time")
		o.run(0, "replay --route r --state skipped --yes", "changed 2 messages")
		o.run(0, "retry --route r --state discarded", "changed 1 message")
		if out := relayOnce(); strings.Count(out, "\n") != 3 {
			t.Errorf("the relay sent\n%s", out)
		}
	})
}

func TestRetryRemovesAnExpiryOnlyAsItsHelpSays(t *testing.T) {
	o := sqliteOutbox(t)
	var msgs []outbox.Message
	for _, key := range []string{"id", "flag", "filter"} {
		msgs = append(msgs, outbox.Message{Topic: "t.a", Key: key, Type: "failed", Expires: future})
	}
	o.fill(msgs, routeR)
	for _, line := range []string{"retry 0/1", "retry --key flag --include-expired", "retry --key filter"} {
		o.run(0, line, "changed 1 message")
	}
	store, err := sqlitestore.Open(t.Context(), strings.TrimPrefix(o.db, "sqlite:"), sqlitestore.Options{Shards: 1})
	o.check(err)
	defer store.Close()
	lease, err := store.Acquire(t.Context(), storage.Claim{Route: "r", Topics: routeR.Topics, Owner: "test", TTL: time.Hour})
	o.check(err)
	for received := 0; received < len(msgs); {
		got, err := lease.Receive(t.Context(), len(msgs))
		o.check(err)
		received += len(got)
		for _, d := range got {
			if m := d.Message; m.Expires.IsZero() == (m.Key == "filter") {
				t.Errorf("after a retry by %s, the relay gets the expiry %v", m.Key, m.Expires)
			}
		}
	}
	o.check(lease.Close(t.Context()))
}

func TestAStateAloneIsAFilter(t *testing.T) {
	o := sqliteOutbox(t)
	o.fill([]outbox.Message{{Topic: "t.a", Key: "a", Type: "failed"}, {Topic: "t.b", Key: "b", Type: "failed"}, {Topic: "t.c", Type: "sent"}, {Topic: "lost"}}, routeR)
	o.run(2, "retry --state failed", "this would retry 2 messages")
	o.run(0, "retry --state failed --yes", "changed 2 messages")
	o.run(0, "replay --state sent --dry-run", "would change 1 message")
	o.run(0, "discard --state unrouted --yes", "changed 1 message")
}
