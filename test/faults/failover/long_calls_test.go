package failover

import (
	"testing"

	"github.com/postrider/postrider/test/internal/longcalls"
	"github.com/postrider/postrider/test/internal/programs"
)

// callScene is a relay behind a proxy, with one shard and a webhook that holds its calls.
type callScene struct {
	*pair
	hook  *longcalls.Webhook
	relay *programs.Process
}

// newCallScene has a lease that outlasts the failover on a busy machine, too.
func newCallScene(t *testing.T, lagging bool) *callScene {
	s := &callScene{pair: newPair(t, round{Lagging: lagging, Way: proxy, OneShard: true}, nil), hook: longcalls.New(t)}
	args := append([]string{"relay", "--http", "off", "--lease", "1m", s.hook.Route("default")}, s.flags...)
	s.relay = programs.Start(t, programs.Environment(t), programs.Postrider, args...)
	s.old.write("first.1")
	s.old.await(noneUnsent)
	return s
}

const noneUnsent = `(SELECT count(*) > 0 AND bool_and(state IN ('sent', 'failed', 'discarded')) FROM postrider.messages)`

// write commits the messages of package longcalls that have these names.
func (s *server) write(names ...string) {
	s.t.Helper()
	for _, m := range longcalls.Messages(names...) {
		_, err := s.pool.Exec(s.t.Context(), `SELECT postrider.enqueue($1, $2::bytea, $3)`, m.Topic, m.Payload, m.Key)
		must(s.t, err)
	}
}

// discard revokes the lease. A new message makes the relay notice that.
func (s *server) discard(name string) {
	s.t.Helper()
	longcalls.Discard(s.t, programs.Postrider, s.url, name, func() { s.write("after-" + name) })
}

// expectUnsent waits until nothing is left to send, and checks which messages are not sent.
func (s *server) expectUnsent(want string) {
	s.t.Helper()
	s.await(noneUnsent)
	if got := s.query(`SELECT coalesce(string_agg(topic || ' ' || state, ', ' ORDER BY topic), '') FROM postrider.messages WHERE state <> 'sent'`); got != want {
		s.t.Errorf("not sent: %q, want %q", got, want)
	}
}

// startCalls starts a long call for each key, with a message behind it.
func (s *callScene) startCalls(on *server, keys ...string) {
	for _, key := range keys {
		s.hook.Hold(key + ".1")
		on.write(key+".1", key+".2")
	}
	for _, key := range keys {
		s.hook.AwaitStart(key + ".1")
	}
}

// awaitLeft waits until that many calls have a lease on their own rows.
func (s *server) awaitLeft(calls string) {
	s.t.Helper()
	s.await(`(SELECT count(*) FROM postrider.parked WHERE error LIKE '%continued in relay%') = ` + calls)
}

// The standby has everything, so nothing is cancelled or repeated. Some calls have leases on their rows since a
// discard, and the others run under the shard's lease. Some of each kind end while there is no primary.
func TestFailoverDuringLongCalls(t *testing.T) {
	t.Parallel()
	s := newCallScene(t, false)
	s.startCalls(s.old, "left", "left-ends")
	s.old.write("left.3")
	s.old.discard("left.3")
	s.old.awaitLeft("2")
	s.startCalls(s.old, "held", "held-ends", "held-fails", "unsettled", "unsettled-failure")

	lock, err := s.old.pool.Begin(t.Context()) // it keeps the next results from being settled
	must(t, err)
	defer lock.Rollback(t.Context())
	_, err = lock.Exec(t.Context(), `SELECT FROM postrider.cursor FOR UPDATE`)
	must(t, err)
	s.hook.Refuse("unsettled-failure.1")
	s.hook.Accept("unsettled.1")
	s.hook.AwaitStart("unsettled.2")

	must(t, s.old.Kill())
	s.hook.Accept("left-ends.1", "held-ends.1")
	s.hook.Refuse("held-fails.1")
	must(t, s.next.Promote(t.Context()))
	s.lead()
	s.hook.AwaitStart("left-ends.2", "held-ends.2", "held-fails.2", "unsettled-failure.2")

	s.startCalls(s.next, "later")
	s.next.discard("later.2")
	s.hook.Accept("left.1", "held.1", "later.1")
	s.next.expectUnsent("held-fails.1 failed, later.2 discarded, left.3 discarded, unsettled-failure.1 failed")
	s.relay.Stop()
	s.hook.Expect("left.1 left.2", "left-ends.1 left-ends.2", "held.1 held.2", "held-ends.1 held-ends.2", "held-fails.1 held-fails.2",
		"unsettled.1 unsettled.2", "unsettled-failure.1 unsettled-failure.2", "later.1")
}

// The standby lacks the messages of the calls, and gives their numbers to new ones. Those get no result of the old calls.
func TestFailoverLosesTheMessagesOfLongCalls(t *testing.T) {
	t.Parallel()
	s := newCallScene(t, true)
	s.startCalls(s.old, "kept")
	s.lag()
	s.startCalls(s.old, "lost", "lost-ends", "lost-fails")

	must(t, s.old.Kill())
	s.hook.Accept("lost-ends.1")
	s.hook.Refuse("lost-fails.1")
	must(t, s.next.Promote(t.Context()))
	// A promoted standby continues after the numbers that the primary had reserved. With a longer lag, it has none in reserve.
	s.next.exec(`SELECT setval('postrider.log_0_seq', max(seq)) FROM postrider.log_0`)
	s.next.write("new.1", "new.2", "new.3", "new.4", "new.5", "new.6")
	s.lead()
	s.hook.AwaitStart("new.6")

	s.startCalls(s.next, "later")
	s.next.discard("later.2")
	s.hook.Accept("kept.1", "lost.1", "later.1")
	s.next.expectUnsent("later.2 discarded")
	s.hook.Expect("new.1 new.2 new.3 new.4 new.5 new.6", "kept.1 kept.2", "later.1")
	s.hook.ExpectNone("lost.2")
}
