package compat

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/deployment"
	"github.com/postrider/postrider/test/internal/programs"
)

// previousBinary builds the last release from the repository's history. That takes minutes, so below the
// full size this version stands in for it. POSTRIDER_TEST_PREVIOUS can give the absolute path of a built one.
func previousBinary(t *testing.T) string {
	if path := os.Getenv("POSTRIDER_TEST_PREVIOUS"); path != "" {
		return path
	}
	if !testsize.Full() {
		return programs.Postrider
	}
	dir := t.TempDir()
	const script = `set -o pipefail; git -C ../.. archive "$1" | tar -x -C "$2" && go build -C "$2" -o previous ./cmd/postrider`
	if out, err := exec.CommandContext(t.Context(), "bash", "-c", script, "build", third, dir).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return filepath.Join(dir, "previous")
}

// Two relays with the released grants are upgraded, get a new topic, and go back to the old binary.
func TestRollingUpgradeAndNewTopic(t *testing.T) {
	previous := previousBinary(t)
	deployment.Each(t, func(d *deployment.Deployment) {
		d.Binary = previous
		d.Run(0, "migrate up --shards 2")
		db := d.URL
		as := func(string) string { return db }
		if !strings.HasPrefix(db, "sqlite:") {
			as = releasedRoles(d.T, third, db)
		}
		var relays [2]*programs.Process
		var withSMS atomic.Bool
		roll := func(binary, topics string) {
			d.Binary, d.URL = binary, as("relay")
			for i, old := range relays {
				relays[i] = d.Start("--retention-sent 0s " + d.Config("notify: "+topics))
				if withSMS.Store(topics != "mail"); old != nil {
					goal := d.Arrived("notify") + testsize.Pick(40, 2000)
					d.Await("messages flow", func() bool { return d.Arrived("notify") >= goal })
					old.Stop()
				}
			}
		}
		roll(previous, "mail")
		ctx, stop := context.WithCancel(d.T.Context())
		var load sync.WaitGroup
		defer func() { stop(); load.Wait() }()
		load.Go(func() {
			for backoff.Pause(ctx, time.Duration(testsize.Pick(200, 30))*time.Millisecond) {
				if d.Enqueue(10, outbox.Message{}, "mail"); withSMS.Load() {
					d.Enqueue(10, outbox.Message{}, "sms")
				}
			}
		})
		succeed(d.T, as("owner"), "migrate", "up")
		roll(programs.Postrider, "mail")
		roll(programs.Postrider, "mail, sms")
		roll(previous, "mail, sms")
		stop()
		load.Wait()
		d.AwaitInOrder("notify", "mail", "sms")
		d.Await("all is deleted", func() bool { return d.Stored() == 0 })
		succeed(d.T, as("viewer"), "status", "--check")
		d.T.Logf("%d requests", d.Arrived("notify"))
		for _, p := range relays {
			p.Stop()
		}
	})
}
