package failover

import (
	"fmt"
	"testing"

	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/ledger"
)

// The old primary is killed while transactions cross. The new one has crossed transactions that were not sent yet,
// and reissues the numbers of those that it lacks.
func TestMessagesFollowTheirCommitsThroughAFailover(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	rounds := []round{
		{Lagging: true, Way: twoHosts, Streaming: true},
		{Lagging: true, Way: twoHosts},
		{Lagging: true, Way: proxy},
		{Lagging: true, Way: bouncer, Streaming: true},
		{Way: twoHosts},
	}
	for _, r := range rounds[:testsize.PickWide(2, len(rounds))] {
		t.Run(fmt.Sprintf("%s, lagging %t, streaming %t", r.Way, r.Lagging, r.Streaming), func(t *testing.T) {
			t.Parallel()
			p := newPair(t, r, nil)
			l := ledger.New(t, p.old.url, p.old.url)
			settle := func() {
				if l.AwaitArrival(); r.Streaming {
					l.AwaitStream()
				}
			}
			keys := l.Keys("account")
			l.Cross(keys...)
			running := relay(t, &receiver{to: l.To}, append(p.flags, "--lease", "6s")...)
			settle()

			l.Refuse(true)
			l.Cross(keys...)
			load := l.Load(keys[:2]...)
			load.AwaitCrossings()
			if r.Lagging {
				p.lag()
			}
			load.AwaitCrossings()
			load.MayFail()
			must(t, p.old.Kill())
			load.Stop()

			must(t, p.next.Promote(t.Context()))
			l.Connect(p.next.url, p.next.url)
			l.Cross(keys...)
			p.lead()
			l.Refuse(false)
			settle()
			load = l.Load(keys[:2]...)
			load.AwaitCrossings()
			load.Stop()
			l.FinishAfterFailover(running)
		})
	}
}
