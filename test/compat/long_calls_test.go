package compat

import (
	"fmt"
	"slices"
	"syscall"
	"testing"

	"github.com/postrider/postrider/test/internal/deployment"
	"github.com/postrider/postrider/test/internal/longcalls"
	"github.com/postrider/postrider/test/internal/programs"
)

// Relays roll from the latest release to this version and back. Each starts calls that outlast it, and has its lease
// revoked by the commands of both versions. Only the discarded calls are cancelled, and no message runs twice.
func TestDiscardsDuringLongCallsInAnUpgradeAndARollback(t *testing.T) {
	withPrevious(t, "postgres", func(d *deployment.Deployment, released string) {
		r := &roll{Deployment: d, hook: longcalls.New(d.T), commands: []string{released, programs.Postrider}}
		d.Binary = released
		d.Run(0, "migrate up --shards 1")
		succeed(d.T, d.URL, "migrate", "up")

		var relays []*programs.Process
		for i, binary := range []string{released, programs.Postrider, released} {
			d.Binary = binary
			relays = append(relays, d.Start("--lease 1m --to "+r.hook.URL))
			if i > 0 {
				relays[i-1].End(syscall.SIGTERM)
				r.awaitNewHolder()
			}
			r.discardDuringCalls(fmt.Sprint("relay", i))
		}

		// Each command discards a call that each relay has begun. The stopping relays have left theirs behind.
		for i, key := range r.doomed {
			r.discard(r.commands[i%len(r.commands)], key+".1", func() {})
			r.hook.AwaitCancel(key + ".1")
			r.want = append(r.want, fmt.Sprintf("%s.1(cancelled) %[1]s.2", key))
		}
		r.hook.Accept(r.running...)
		operator := openAdmin(d.T, d.URL)
		awaitStates(d.T, operator, inStates("pending", "retrying", "blocked", "scheduled", "failed"), nil)
		relays[2].End(syscall.SIGTERM)
		for i, relay := range relays {
			if code := relay.Code(); code != 0 {
				d.T.Errorf("relay %d: exit code %d", i, code)
			}
		}
		r.hook.Expect(r.want...)
		if got := len(list(d.T, operator, inStates("discarded"))); got != r.discarded {
			d.T.Errorf("%d messages are discarded, want %d", got, r.discarded)
		}
	})
}

// roll is a deployment with one shard, and a webhook that holds its calls.
type roll struct {
	*deployment.Deployment
	hook     *longcalls.Webhook
	commands []string // the binaries that discard

	owners    []string // who has held the shard
	running   []string // messages whose calls go on until the end
	doomed    []string // keys whose calls may be discarded at the end
	want      []string // the calls of each key
	discarded int
}

func (r *roll) holder() string {
	return column(r.T, r.SQL, "SELECT coalesce(owner, '') FROM "+r.Tables+"cursor")[0]
}

// awaitNewHolder waits until a new relay has the shard.
func (r *roll) awaitNewHolder() {
	r.Await("the new relay has the shard", func() bool {
		owner := r.holder()
		return owner != "" && !slices.Contains(r.owners, owner)
	})
}

func (r *roll) discard(binary, name string, meanwhile func()) {
	r.T.Helper()
	longcalls.Discard(r.T, binary, r.URL, name, meanwhile)
	r.discarded++
}

// discardDuringCalls starts long calls in the shard's holder, and lets each command discard a message behind one.
func (r *roll) discardDuringCalls(prefix string) {
	for i, binary := range r.commands {
		key := func(kind string) string { return fmt.Sprint(prefix, "-", kind, i) }
		long, ending, doomed, other := key("long"), key("ending"), key("doomed"), key("other")
		calls := []string{long + ".1", ending + ".1", doomed + ".1"}
		r.hook.Hold(calls...)
		r.Write(longcalls.Messages(append(calls, long+".2", long+".3", ending+".2", doomed+".2")...))
		r.hook.AwaitStart(calls...)
		r.owners = append(r.owners, r.holder())

		r.discard(binary, long+".2", func() { r.hook.Accept(ending + ".1") }) // its settle finds the lease revoked
		r.Write(longcalls.Messages(other + ".1"))
		r.hook.AwaitStart(ending+".2", other+".1")
		r.running, r.doomed = append(r.running, long+".1"), append(r.doomed, doomed)
		r.want = append(r.want, fmt.Sprintf("%s.1 %[1]s.3", long), fmt.Sprintf("%s.1 %[1]s.2", ending), other+".1")
	}
}
