package compat

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/deployment"
	"github.com/postrider/postrider/test/internal/programs"
)

func TestSlowWebhookDelaysOnlyItsKeyInADeploy(t *testing.T) {
	sampleDeployments(t, "mysql", func(d *deployment.Deployment) { deployDuringSlowWebhooks(d, programs.Postrider) })
}

func TestSlowWebhookDelaysOnlyItsKeyInARollback(t *testing.T) {
	testsize.Matrix(t) // TestSlowWebhookDelaysOnlyItsKeyInADeploy has a successor of this version
	withPrevious(t, "postgres", deployDuringSlowWebhooks)
}

// slowKeys has a key for each of two shards.
var slowKeys = []string{"ben", "anna"}

// deployDuringSlowWebhooks lets a relay join and the first one stop, while each shard has an unanswered request.
// None is repeated.
func deployDuringSlowWebhooks(d *deployment.Deployment, successor string) {
	unanswered, answer := context.WithCancel(d.T.Context())
	defer answer()
	var slowRequests atomic.Int64
	d.Answer(func(m outbox.Message) int {
		if m.Topic == "slow" {
			slowRequests.Add(1)
			<-unanswered.Done()
		}
		return http.StatusOK
	})
	d.Run(0, "migrate up --shards 2")
	flags := d.Config("notify: slow, follower, quick") // the drain covers the timeout of two minutes
	old := d.Start(flags)
	oldOwner := d.Status().Relays[0].Owner
	for _, key := range slowKeys {
		d.Enqueue(1, outbox.Message{Key: key}, "slow", "follower")
	}
	d.Await("the slow requests have begun", func() bool { return int(slowRequests.Load()) == len(slowKeys) })
	serveAfterHandover := func(shards int) {
		d.T.Helper()
		query := fmt.Sprintf("SELECT count(*) FROM %scursor WHERE owner NOT IN ('', '%s')", d.Tables, oldOwner)
		d.Await("the successor has its shards", func() bool { return column(d.T, d.SQL, query)[0] == strconv.Itoa(shards) })
		d.Enqueue(10, outbox.Message{}, "quick")
		d.AwaitInOrder("notify", "quick")
		if got := int(slowRequests.Load()); got != len(slowKeys) {
			d.T.Fatalf("%d slow requests before the first answer, want %d", got, len(slowKeys))
		}
	}

	d.Binary = successor
	next := d.Start(flags)
	serveAfterHandover(1)
	old.End(syscall.SIGTERM)
	serveAfterHandover(2)

	answer()
	if code := old.Code(); code != 0 {
		d.T.Errorf("exit code %d", code)
	}
	d.AwaitInOrder("notify", "slow", "follower")
	next.Stop()
	if repeats := int(slowRequests.Load()) - len(slowKeys); repeats > 0 {
		d.T.Errorf("%d slow requests were repeated", repeats)
	}
}
