package compat

import (
	"fmt"
	"slices"
	"testing"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/deployment"
	"github.com/postrider/postrider/test/internal/programs"
)

// interleaved returns pairs of a noisy and a quiet message for each of two shards. The noisy tenant has
// only four keys, which leaves calls for the quiet one.
func interleaved(pairs int) (msgs []outbox.Message) {
	for shard := range 2 {
		noisy, quiet := deployment.Messages(deployment.Noisy, pairs, 2), deployment.Messages(deployment.Quiet, pairs, pairs)
		for i := range pairs {
			for _, m := range []outbox.Message{noisy[i], quiet[i]} {
				for stored.Shard(m.Key, 2) != shard {
					m.Key = fmt.Sprint(m.Key, ".", shard)
				}
				msgs = append(msgs, m)
			}
		}
	}
	return msgs
}

// This version sets a backlog aside and sends what follows it. Then the last release takes over, and
// deletes at once whatever it regards as sent.
func TestTakeoverInTheMiddleOfABacklog(t *testing.T) {
	t.Parallel()
	const noisy, quiet = deployment.Noisy, deployment.Quiet
	for name, c := range map[string]struct {
		sample  string
		msgs    []outbox.Message
		backlog int
		end     func(*programs.Process)
	}{
		"contiguous": {"sqlite", slices.Concat(deployment.Messages(noisy, 300, 1), deployment.Messages(noisy, 400, 100), deployment.Messages(quiet, 20, 10)), 700, (*programs.Process).Kill},
		// The backlog has too many ranges for the cursor, so a part of it is parked.
		"interleaved": {"postgres", interleaved(650), 1300, (*programs.Process).Stop},
	} {
		t.Run(name, func(t *testing.T) {
			withPrevious(t, c.sample, func(d *deployment.Deployment, previous string) {
				d.Run(0, "migrate up --shards 2")
				neighbour := d.SlowNeighbour()
				d.Commit(c.msgs)
				d.RouteSettings = ", tenant_header: tenant"
				relay := d.Start("--retention-sent 0s --lease 5s --limits-in-flight-messages 100 " + d.Config("hook: noisy, quiet"))
				d.AwaitQuiet("hook", neighbour, c.backlog)
				awaitStates(d.T, openAdmin(d.T, d.URL), admin.Filter{Topic: quiet, States: []outbox.State{"pending"}}, nil)
				c.end(relay)

				d.Commit(c.msgs[:20]) // these must not overtake the backlog of their keys
				d.Binary, d.RouteSettings = previous, ""
				flags := "--retention-sent 0s " + d.Config("hook: noisy, quiet")
				relay = d.Start(flags)
				neighbour.Release()
				d.AwaitInOrder("hook", noisy, quiet)
				relay.Stop()
				d.Run(0, "relay --once "+flags)
				if n := d.Stored(); n != 0 {
					d.T.Errorf("%d messages are still stored", n)
				}
			})
		})
	}
}
