package mysqlfailover

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/connect/mysqlurl"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/test/internal/dbgate"
)

// hanging makes each call wait until release is closed.
type hanging struct {
	to      *destination
	calls   atomic.Int64
	release chan struct{}
}

// CallLimits lets a call outlast a lease, as that of a webhook can.
func (*hanging) CallLimits(concurrency int) (calls int, timeout time.Duration) {
	return concurrency, time.Hour
}

func (h *hanging) Publish(ctx context.Context, msgs []outbox.Message) []outbox.Result {
	h.calls.Add(1)
	select {
	case <-h.release:
		return h.to.Publish(ctx, msgs)
	case <-ctx.Done():
		return slices.Repeat([]outbox.Result{{Err: outbox.Unavailable(ctx.Err())}}, len(msgs))
	}
}

// A stopping relay has left calls behind. If the replica lacks their messages, new ones get their numbers, and
// must not get their results.
func TestFailoverDuringLeftCalls(t *testing.T) {
	t.Parallel()
	mysqltest.One(t, func(t *testing.T, f mysqltest.Flavor) {
		primary, replica := newServer(t, f), newServer(t, f)
		t.Run("the replica has the handover", func(t *testing.T) { failOverLeftCalls(t, replicate(t, f, primary, replica), primary, false) })
		t.Run("the replica lacks the messages", func(t *testing.T) { failOverLeftCalls(t, replicate(t, f, primary, replica), primary, true) })
	})
}

func failOverLeftCalls(t *testing.T, r replication, primary *mysqltest.OwnServer, lags bool) {
	const lease = 4 * time.Second
	old := migrated(t, primary.Database(t), 1)
	gate := dbgate.New(t, mysqltest.URL(old.login))
	throughGate, err := mysqlurl.Parse(gate.URL)
	must(t, err)
	var at destination
	slow := &hanging{to: &at, release: make(chan struct{})}
	release := sync.OnceFunc(func() { close(slow.release) })
	defer release()
	startRelay := func(owner string) *running {
		route := relay.Route{Name: "slow", Topics: []string{"**"}, Publisher: slow}
		return start(t, relay.Config{Store: open(t, throughGate), Owner: owner, Lease: lease, Drain: time.Hour, Routes: []relay.Route{route}})
	}
	if lags {
		r.catchUp()
		r.lag()
	}
	old.write(burst)
	stopping := startRelay("stopping")
	await(t, "a call is running", func() bool { return slow.calls.Load() > 0 })
	startRelay("successor")
	stopping.stop()
	await(t, "the successor has the shard", func() bool {
		return old.number(`SELECT count(*) FROM postrider_cursor WHERE owner = 'successor'`) == 1
	})
	if old.number(`SELECT count(*) FROM postrider_parked`) == 0 {
		t.Fatal("no call was left behind")
	}

	if !lags {
		r.catchUp()
		r.lag()
	}
	r.promote()
	login := r.replica.login.Clone()
	login.DBName = old.login.DBName
	next := connect(t, login)
	next.write(burst)
	gate.LeadTo(t, mysqltest.URL(login))
	gate.Cut()
	release()
	next.arrived(&at)
	await(t, "the stopping relay ends", stopping.ended.Load)
}
