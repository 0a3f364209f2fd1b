package compat

import (
	"fmt"
	"net/http"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/deployment"
	"github.com/postrider/postrider/test/internal/programs"
)

// The last release parks a tenant's backlog for its turn. Overlapping relays then upgrade, roll back and
// upgrade again. They delete at once whatever they regard as sent.
func TestRollingUpgradeAndRollbackWithAParkedBacklog(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	release := programs.Released(t, latest)
	f := newBacklogFixture(t, release)
	relay := f.Start(f.flags)
	f.followers = f.parkBacklog()
	f.sendQuiet()
	succeed(t, f.URL, "migrate", "up")

	// The killed relay cannot recall what it has parked. Both the release and the last relay inherit those rows.
	for _, handover := range []struct {
		name, binary string
		end          func(*programs.Process)
	}{
		{"upgrade", programs.Postrider, f.stop},
		{"rollback", release, f.kill},
		{"second upgrade", programs.Postrider, f.stop},
	} {
		t.Log(handover.name)
		f.keepParked()
		f.Binary = handover.binary
		successor := f.Start(f.flags)
		f.trickleUntil("each relay has a shard", func() bool { return f.owners() == backlogShards })
		f.sendQuiet()

		f.keepParked()
		handover.end(relay)
		relay = successor
		f.Await("one relay has both shards", func() bool { return f.owners() == 1 && f.leases() == backlogShards })
		f.sendQuiet()
	}

	t.Logf("%d requests for %d messages so far", f.Arrived("hook"), f.enqueued)
	f.drain()
	f.AwaitInOrder("hook", deployment.Noisy, deployment.Quiet)
	relay.Stop()
	f.Run(0, "relay --once "+f.flags)
	if n := f.Stored(); n != 0 {
		t.Errorf("%d messages are still stored", n)
	}
}

const (
	backlogShards  = 2 // one for each of two overlapping relays
	messagesPerKey = 3
	quietTenants   = 5
	// minParked is how many messages of each shard are parked for their turn when a handover begins.
	minParked = 50
	// answersPerStep lets a relay's 16 running calls end within a few steps.
	answersPerStep = 4
)

// backlogFixture is a deployment whose receiver answers a noisy message only when the test lets it. So the
// backlog lasts through all handovers, however slow the machine is.
type backlogFixture struct {
	*deployment.Deployment
	flags     string
	followers []outbox.Message // one for each key of the first backlog
	replaced  int              // how many followers were committed
	enqueued  int              // messages of all tenants
	answers   chan int         // the status for one waiting request; closed to accept all

	mu    sync.Mutex
	quiet map[string]bool // the payloads that have arrived
}

func newBacklogFixture(t *testing.T, binary string) *backlogFixture {
	f := &backlogFixture{
		Deployment: deployment.New(t, pgtest.Database(t)),
		answers:    make(chan int),
		quiet:      map[string]bool{},
	}
	f.Binary, f.RouteSettings = binary, ", tenant_header: tenant"
	f.flags = fmt.Sprintf("--retention-sent 0s --lease 3s --limits-in-flight-messages %d %s", testsize.Pick(100, 1000), f.Config("hook: noisy, quiet"))
	f.Run(0, fmt.Sprint("migrate up --shards ", backlogShards))
	f.Answer(f.answer)
	return f
}

func (f *backlogFixture) answer(m outbox.Message) (status int) {
	if m.Topic == deployment.Quiet {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.quiet[string(m.Payload)] = true
		return http.StatusOK
	}
	select {
	case status, open := <-f.answers:
		if open {
			return status
		}
	case <-f.T.Context().Done():
	}
	return http.StatusOK
}

func (f *backlogFixture) quietArrived() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.quiet)
}

// answerOne answers the noisy request that has waited longest. It reports whether there was one.
func (f *backlogFixture) answerOne(status int) bool {
	select {
	case f.answers <- status:
		return true
	default:
		return false
	}
}

// trickleUntil accepts a few noisy messages at a time until the condition holds. Each is replaced by a new
// one, which must not overtake the backlog of its key.
func (f *backlogFixture) trickleUntil(what string, holds func() bool) {
	f.T.Helper()
	f.Await(what, func() bool {
		for range answersPerStep {
			answered := f.answerOne(http.StatusOK)
			if answered && len(f.followers) > 0 {
				f.commit(f.followers[f.replaced%len(f.followers)])
				f.replaced++
			}
		}
		return holds()
	})
}

func (f *backlogFixture) commit(msgs ...outbox.Message) {
	f.Commit(msgs)
	f.enqueued += len(msgs)
}

// parkBacklog adds a backlog with new keys, and returns one message for each. A backlog is parked, and not
// deferred, if the relay reads it before it is due. So it is scheduled far ahead, and its time is moved afterwards.
func (f *backlogFixture) parkBacklog() (perKey []outbox.Message) {
	f.T.Helper()
	keys := testsize.Pick(300, 30_000)
	perKey = deployment.Messages(deployment.Noisy, keys, keys)
	for i := range perKey {
		perKey[i].Key = fmt.Sprint(perKey[i].Key, "/", f.enqueued)
	}
	backlog := slices.Repeat(perKey, messagesPerKey)
	due := time.Now().Add(time.Hour)
	for i := range backlog {
		backlog[i].NotBefore = due
	}
	f.commit(backlog...)
	f.trickleUntil("the backlog is scheduled", func() bool {
		return f.count(`SELECT count(*) FROM postrider.parked WHERE state = 'scheduled' AND due_at > now()`) == len(backlog)
	})
	f.Exec(`UPDATE @parked SET not_before = now(), due_at = now() WHERE state = 'scheduled' AND due_at > now()`)
	f.trickleUntil("the backlog is parked for its turn", f.hasParkedForTurn)
	return perKey
}

// keepParked returns when each shard has messages that are parked for their turn. The first message of each
// key may have been sent by now, which leaves only blocked ones. Then it adds another backlog.
func (f *backlogFixture) keepParked() {
	f.T.Helper()
	if !f.hasParkedForTurn() {
		f.T.Log("another backlog is needed")
		f.parkBacklog()
	}
}

func (f *backlogFixture) hasParkedForTurn() bool {
	const shardsSQL = `SELECT count(*) FROM (SELECT FROM postrider.parked WHERE state = 'pending' AND error LIKE 'waits for its turn%'
		GROUP BY shard HAVING count(*) >= $1) AS shards`
	return f.count(shardsSQL, minParked) == backlogShards
}

// sendQuiet commits messages of quiet tenants, and waits for them.
func (f *backlogFixture) sendQuiet() {
	f.T.Helper()
	quiet := deployment.Messages(deployment.Quiet, quietTenants*messagesPerKey, quietTenants)
	for i := range quiet {
		quiet[i].Headers["tenant"] = quiet[i].Key
	}
	goal := f.quietArrived() + len(quiet)
	f.commit(quiet...)
	f.trickleUntil("the quiet messages arrive", func() bool { return f.quietArrived() == goal })
}

// stop ends a relay gracefully, for which its running calls need an answer.
func (f *backlogFixture) stop(relay *programs.Process) {
	f.T.Helper()
	relay.End(syscall.SIGTERM)
	f.trickleUntil("the relay has ended", relay.Ended)
	if code := relay.Code(); code != 0 {
		f.T.Errorf("the relay exited with code %d", code)
	}
}

// kill refuses the waiting requests, so that those of the killed relay do not count as arrived.
func (f *backlogFixture) kill(relay *programs.Process) {
	relay.Kill()
	for waiting := true; waiting; {
		waiting = f.answerOne(http.StatusServiceUnavailable)
	}
}

// drain accepts everything, and waits in steps, because a large backlog can take longer than one wait allows.
func (f *backlogFixture) drain() {
	const step = 1000
	close(f.answers)
	for goal := step; goal < f.enqueued; goal += step {
		f.Await("the backlog shrinks", func() bool { return f.Arrived("hook") >= goal })
	}
}

func (f *backlogFixture) owners() int {
	return f.count(`SELECT count(DISTINCT owner) FROM postrider.cursor WHERE lease_until > now()`)
}

func (f *backlogFixture) leases() int {
	return f.count(`SELECT count(*) FROM postrider.cursor WHERE lease_until > now()`)
}

func (f *backlogFixture) count(query string, args ...any) (n int) {
	f.T.Helper()
	if err := f.SQL.QueryRowContext(f.T.Context(), query, args...).Scan(&n); err != nil {
		f.T.Fatal(err)
	}
	return n
}
