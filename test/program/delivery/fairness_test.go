package delivery

import (
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/deployment"
	"github.com/postrider/postrider/test/internal/programs"
)

const (
	noisy, quiet = deployment.Noisy, deployment.Quiet
	backlog      = 600
)

// startSmall starts a relay whose memory holds a sixth of the backlog.
func startSmall(d *deployment.Deployment, flags string) *programs.Process {
	return d.Start("--limits-in-flight-messages 100 " + d.Config("hook: noisy, quiet") + " " + flags)
}

func awaitReport(d *deployment.Deployment, has func(storage.Backlog) bool) {
	d.T.Helper()
	d.Await("the relay reports the backlog", func() bool { return slices.ContainsFunc(d.Status().Backlogs, has) })
}

func TestFairnessBesideAHotKey(t *testing.T) {
	deployment.One(t, func(d *deployment.Deployment) {
		neighbour := d.SlowNeighbour()
		d.Commit(deployment.Messages(noisy, backlog, 1))
		d.Commit(deployment.Messages(quiet, 20, 20))
		relay := startSmall(d, "")
		d.AwaitQuiet("hook", neighbour, backlog)
		awaitReport(d, func(b storage.Backlog) bool { return len(b.Keys) > 0 })
		d.Run(0, "status --check --max-age 1h", "key noisy-0")
		d.Run(0, "keys", "key noisy-0")
		neighbour.Release()
		d.AwaitInOrder("hook", noisy)
		relay.Stop()
	})
}

func TestFairnessBesideATenant(t *testing.T) {
	deployment.One(t, func(d *deployment.Deployment) {
		neighbour := d.SlowNeighbour()
		others := deployment.Messages(quiet, 20, 20)
		for _, m := range others {
			m.Headers["tenant"] = m.Key
		}
		d.Commit(append(deployment.Messages(noisy, backlog, backlog/2), others...))
		d.RouteSettings = ", tenant_header: Tenant"
		relay := startSmall(d, "")
		d.AwaitQuiet("hook", neighbour, backlog)
		awaitReport(d, func(b storage.Backlog) bool { return len(b.Tenants) > 0 && b.Tenants[0].Name == noisy })
		neighbour.Release()
		d.AwaitInOrder("hook", noisy)
		relay.Stop()
	})
}

func TestFairnessBesideRefusedMessages(t *testing.T) {
	deployment.One(t, func(d *deployment.Deployment) {
		d.Answer(func(m outbox.Message) int {
			switch {
			case m.Topic == quiet:
				return http.StatusOK
			case strings.HasSuffix(m.Key, "0"):
				return http.StatusBadGateway
			}
			return http.StatusForbidden
		})
		d.Commit(deployment.Messages(noisy, backlog, backlog))
		d.Commit(deployment.Messages(quiet, 20, 20))
		relay := startSmall(d, "")
		d.AwaitInOrder("hook", quiet)
		relay.Stop()
		expect(d, "failed messages", d.Count("--state failed"), 0)
	})
}

// Live messages pass a replay, also one that needs a second attempt.
func TestFairnessBesideAReplay(t *testing.T) {
	deployment.One(t, func(d *deployment.Deployment) {
		d.Commit(deployment.Messages(noisy, backlog, backlog))
		d.Run(0, once+d.Config("hook: noisy, quiet"))
		d.Run(0, "replay --route hook --topic noisy --yes")
		neighbour := d.SlowNeighbour()
		var refused atomic.Bool
		d.Answer(func(m outbox.Message) int {
			if m.Topic == quiet && !refused.Swap(true) {
				return http.StatusInternalServerError
			}
			return neighbour.Answer(m)
		})
		relay := startSmall(d, "")
		d.Await("the replay runs", func() bool { return neighbour.Served.Load() > 0 })
		d.Commit(deployment.Messages(quiet, 20, 10))
		d.AwaitQuiet("hook", neighbour, backlog)
		neighbour.Release()
		d.Await("the replay ends", func() bool { return neighbour.Served.Load() >= backlog })
		relay.Stop()
	})
}

func TestFairnessAtAnExplicitLimit(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	d := deployment.New(t, "sqlite:"+filepath.Join(t.TempDir(), "outbox.db"))
	d.Run(0, "migrate up --shards 2")
	neighbour := d.SlowNeighbour()
	d.Commit(deployment.Messages(noisy, backlog, 1))
	relay := startSmall(d, "--limits-parked-pending 150")
	awaitReport(d, func(b storage.Backlog) bool { return b.LimitReached })
	neighbour.Release()
	d.AwaitInOrder("hook", noisy)
	d.Await("the report ends", func() bool { return d.Status().Backlogs == nil })
	relay.Stop()
}
