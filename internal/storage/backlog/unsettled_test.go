package backlog

import (
	"testing"
	"time"

	"github.com/postrider/postrider/internal/admin"
)

func TestAHugeTransactionIsSampledAndHidesNoSmallOne(t *testing.T) {
	const huge = 10_000_000
	for committedFrom, estimated := range map[int64]int64{1: huge, huge + 1: 1} {
		routes, enqueued, looked := make([]admin.RouteStatus, 1), time.Now(), int64(0)
		routes[0].Add(admin.ShardStatus{Topics: []string{"own"}, Position: 2 * huge, Tail: 2 * huge, Unsettled: huge + 3})
		unsettled := map[int][]Window{0: {{First: 1, Last: huge}, {First: huge + 5, Last: huge + 7}}}
		err := CountUnsettled(routes, unsettled, func(windows []Window, found func(int, int, string, int64, time.Time)) error {
			for _, w := range windows {
				if looked += w.size(); w.First >= committedFrom {
					found(w.Shard, w.Route, "own", w.size(), enqueued)
				}
			}
			return nil
		})
		if r := routes[0]; err != nil || r.Pending != estimated+3 || r.PendingEstimated != estimated || !r.OldestPending.Equal(enqueued) || looked > 2*maxUnsettled {
			t.Errorf("committed from %d: %+v after %d numbers, %v", committedFrom, r, looked, err)
		}
	}
}
