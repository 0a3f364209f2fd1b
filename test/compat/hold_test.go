package compat

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/deployment"
	"github.com/postrider/postrider/test/internal/programs"
)

const overtaken = "been overtaken"

// failures is a deployment whose receiver rejects the messages of type "bad" until the cause is fixed.
type failures struct {
	*deployment.Deployment
	previous string
	fixed    atomic.Bool
}

func withFailures(t *testing.T, sample string, test func(*failures)) {
	withPrevious(t, sample, func(d *deployment.Deployment, previous string) {
		f := &failures{Deployment: d, previous: previous}
		d.Answer(func(m outbox.Message) int {
			if m.Type == "bad" && !f.fixed.Load() {
				return http.StatusUnprocessableEntity
			}
			return http.StatusOK
		})
		d.Binary = f.previous
		d.Run(0, "migrate up --shards 2")
		test(f)
	})
}

// start starts a relay. Later commands use its binary.
func (f *failures) start(binary, settings string) *programs.Process {
	f.Binary, f.RouteSettings = binary, ", retry: {max_attempts: 1}"+settings
	return f.Start(f.Config("notify: mail"))
}

func (f *failures) upgrade() { succeed(f.T, f.URL, "migrate", "up") }

// enqueue commits a message of the type for each key. The keys "0" to "3" use both shards.
func (f *failures) enqueue(messageType, keys string) {
	var msgs []outbox.Message
	for key := range strings.FieldsSeq(keys) {
		msgs = append(msgs, outbox.Message{Topic: "mail", Key: key, Type: messageType})
	}
	f.Commit(msgs)
}

// countParked also works on tables that lack a migration.
func countParked(d *deployment.Deployment, state string) int {
	return len(column(d.T, d.SQL, "SELECT 1 FROM "+d.Tables+"parked WHERE state = '"+state+"'"))
}

func (f *failures) awaitStates(failed, blocked int) {
	f.T.Helper()
	programs.Eventually(f.T, "the messages are settled", nil, func() error {
		if gotFailed, gotBlocked := countParked(f.Deployment, "failed"), countParked(f.Deployment, "blocked"); gotFailed != failed || gotBlocked != blocked {
			return fmt.Errorf("%d failed and %d blocked", gotFailed, gotBlocked)
		}
		r := f.Status().Routes[0] // only now, because it starts a program
		gotFailed, _ := r.Count(outbox.StateFailed)
		gotBlocked, _ := r.Count(outbox.StateBlocked)
		return programs.Unless(gotFailed == int64(failed) && gotBlocked == int64(blocked) && r.Backlog == gotBlocked,
			"%d failed and %d blocked, with a backlog of %d", gotFailed, gotBlocked, r.Backlog)
	})
}

// awaitShards waits until running relays have the shards, with these values of on_failure in any order.
func (f *failures) awaitShards(want ...string) {
	f.T.Helper()
	programs.Eventually(f.T, "the relays have divided the shards", nil, func() error {
		var got []string
		for _, s := range f.Status().Routes[0].Shards {
			if s.Owner != "" {
				got = append(got, s.OnFailure)
			}
		}
		slices.Sort(got)
		return programs.Unless(slices.Equal(got, want), "they have %q", got)
	})
}

func (f *failures) neverSays(command, text string) {
	f.T.Helper()
	if out := f.Run(0, command); strings.Contains(out, text) {
		f.T.Errorf("%s says %q:\n%s", command, text, out)
	}
}

func TestKeysStayBlockedInAnUpgradeAndARollback(t *testing.T) {
	withFailures(t, "sqlite", func(f *failures) {
		old := f.start(f.previous, "")
		f.enqueue("bad", "0 1 2 3")
		f.enqueue("good", "0 1 2 3")
		f.awaitStates(4, 4)

		f.upgrade()
		current := f.start(programs.Postrider, "")
		f.neverSays("status", "different on_failure")
		old.Stop()
		f.enqueue("bad", "4 5")
		f.enqueue("good", "0 1 2 3 4 5")
		f.awaitStates(6, 10)
		f.neverSays("retry --route notify --dry-run", "overtaken")

		old = f.start(f.previous, "")
		current.Stop()
		f.enqueue("good", "0 1 2 3 4 5")
		f.awaitStates(6, 16)
		f.Run(1, "status --check", "6 messages failed", "16 messages of those keys")
		f.fixed.Store(true)
		f.Run(0, "retry --route notify --yes")
		f.AwaitInOrder("notify", "mail")
		old.Stop()
	})
}

// The upgrade also changes on_failure from release to hold, so each lease of an old relay frees the keys. Nothing is
// lost, status reports what is blocked, and retry what was overtaken.
func TestRollWithAChangeOfOnFailure(t *testing.T) {
	// With one version: relay.TestOnFailure, and TestRetryAsksAboutAnOvertakenMessage in program/internal/cli.
	testsize.Matrix(t)
	const release = ", on_failure: release"
	withFailures(t, "postgres", func(f *failures) {
		old := f.start(f.previous, release)
		f.enqueue("bad", "before")
		f.awaitStates(1, 0)

		f.upgrade()
		current := f.start(programs.Postrider, "")
		f.awaitShards("hold", "release")
		f.enqueue("bad", "0 1 2 3")
		f.enqueue("good", "0 1 2 3")
		f.awaitStates(5, 2)
		status := f.Run(1, "status --check", "a different on_failure", " has hold", " has release", "5 messages failed", "blocked", "retry --route notify")
		if strings.Contains(status, "--yes") {
			f.T.Errorf("status advises to skip the question:\n%s", status)
		}
		f.Run(0, "retry --route notify --dry-run", "2 messages have "+overtaken)

		old.Stop()
		f.awaitShards("hold", "hold")
		f.enqueue("good", "before 0 1 2 3")
		f.awaitStates(5, 4) // what failed under an old relay does not begin to block
		f.neverSays("status", "different on_failure")
		f.Run(0, "retry --route notify --dry-run", "3 messages have "+overtaken)

		old = f.start(f.previous, release)
		current.Stop()
		f.awaitStates(5, 0)
		f.Run(1, "status --check", "5 messages failed")
		f.fixed.Store(true)
		f.Binary = programs.Postrider
		f.Run(0, "retry --route notify --yes", "5 messages have "+overtaken, "changed 5 messages")
		f.awaitStates(0, 0)
		if sent := f.Count("--state sent"); sent != 14 || f.Arrived("notify") < sent {
			f.T.Errorf("%d of 14 messages are sent, and %d arrived", sent, f.Arrived("notify"))
		}
		old.Stop()
	})
}

// removeTopic upgrades a relay and removes the topic sms, whose message precedes a mail of its key. The grace
// period is a multiple of the lease.
func removeTopic(d *deployment.Deployment, previous, lease string) *programs.Process {
	d.Binary = previous
	d.Run(0, "migrate up --shards 2")
	d.Start("--lease " + lease + " " + d.Config("notify: mail, sms")).Stop()
	d.Binary = programs.Postrider
	d.Run(0, "migrate up")
	d.Enqueue(1, outbox.Message{}, "sms", "mail")
	return d.Start("--lease " + lease + " " + d.Config("notify: mail"))
}

func TestRemovedTopicBlocksItsKeysUntilARollback(t *testing.T) {
	withPrevious(t, "sqlite", func(d *deployment.Deployment, previous string) {
		current := removeTopic(d, previous, "5m")
		d.Await("the mail is blocked", func() bool { return countParked(d, "blocked") == 1 })
		d.Run(0, "status", "no longer subscribe to sms", "they block their keys")
		current.Stop()

		d.Binary = previous
		old := d.Start(d.Config("notify: mail, sms"))
		d.AwaitInOrder("notify", "mail", "sms")
		old.Stop()
	})
}

func TestRemovedTopicFreesItsKeysAfterTheGracePeriod(t *testing.T) {
	withPrevious(t, "sqlite", func(d *deployment.Deployment, previous string) {
		current := removeTopic(d, previous, "1s")
		d.AwaitInOrder("notify", "mail")
		operator, kept := openAdmin(d.T, d.URL), admin.Filter{Topic: "sms", States: []outbox.State{"failed", "unrouted"}}
		d.Await("the sms is kept", func() bool { return len(list(d.T, operator, kept)) == 1 })
		d.Run(1, "status --check")
		current.Stop()
	})
}

// Each version accepts the route that the other has recorded.
func TestRelayWithToInAnUpgradeAndARollback(t *testing.T) {
	withPrevious(t, "sqlite", func(d *deployment.Deployment, previous string) {
		const relay = "relay --once --to stdout:"
		d.Binary = previous
		d.Run(0, "migrate up --shards 2")
		d.Run(0, relay)
		d.Binary = programs.Postrider
		d.Run(0, "migrate up")
		d.Run(0, relay)

		d.Enqueue(1, outbox.Message{Key: "anna"}, "mail")
		d.Binary = previous
		d.Run(0, relay, "anna")
	})
}
