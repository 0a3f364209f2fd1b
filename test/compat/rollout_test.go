package compat

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/connect/mysqlurl"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/deployment"
	"github.com/postrider/postrider/test/internal/programs"
)

// Two relays with the released grants are upgraded, get a new topic, and go back to the old binary.
func TestRollingUpgradeAndNewTopic(t *testing.T) {
	withPrevious(t, "postgres", func(d *deployment.Deployment, previous string) {
		d.Binary = previous
		d.Run(0, "migrate up --shards 2")
		db := d.URL
		as := func(string) string { return db }
		if !strings.HasPrefix(db, "sqlite:") {
			as = releasedRoles(d.T, latest, db)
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
		migrator := as("owner")
		if mysqlurl.Is(db) {
			migrator = db // the released owner may not create a new table
		}
		succeed(d.T, migrator, "migrate", "up")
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
