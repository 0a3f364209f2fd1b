package failover

import (
	"testing"

	"github.com/postrider/postrider/test/internal/longcalls"
	"github.com/postrider/postrider/test/internal/programs"
)

// The operator reaches the new primary before the relay does.
func TestDiscardOnTheNewPrimaryDuringLongCalls(t *testing.T) {
	t.Parallel()
	s := newCallScene(t, false)
	s.startCalls(s.old, "runs", "ends")
	s.old.write("runs.3")

	must(t, s.old.Kill())
	s.hook.Accept("ends.1")
	must(t, s.next.Promote(t.Context()))
	longcalls.Discard(t, programs.Postrider, s.next.url, "runs.3", s.lead)
	s.hook.AwaitStart("ends.2")

	s.hook.Accept("runs.1")
	s.next.expectUnsent("runs.3 discarded")
	s.relay.Stop()
	s.hook.Expect("runs.1 runs.2", "ends.1 ends.2")
}

// The standby lacks a discard, the rows of the calls that it has left behind, and the lease that followed. So
// messages may run again, but not during their first call.
func TestFailoverLosesADiscardDuringLongCalls(t *testing.T) {
	t.Parallel()
	s := newCallScene(t, true)
	s.startCalls(s.old, "left")
	s.old.write("left.3")
	s.lag()
	s.old.discard("left.3")
	s.old.awaitLeft("1")
	s.hook.AwaitStart("after-left.3")

	must(t, s.old.Kill())
	must(t, s.next.Promote(t.Context()))
	s.lead()
	s.next.write("other.1")
	s.hook.AwaitStart("other.1")
	s.next.write("other.2") // a second call of left.1 has had time to start when this arrives
	s.hook.AwaitStart("other.2")
	s.hook.Accept("left.1")
	s.next.expectUnsent("")
	s.hook.ExpectArrivals("left.1 left.2 left.3", "other.1 other.2")
}
