package compat

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/deployment"
)

func TestDiscardPendingWithReleasedGrants(t *testing.T) {
	t.Parallel()
	as := releasedRoles(t, third, released(t, third, "postgres"))
	succeed(t, as("owner"), "migrate", "up")
	column(t, connect(t, as("owner")), `SELECT postrider.enqueue(topic => 'orders', key => 'unread', payload => 'x')::text`)
	succeed(t, as("operator"), "discard", "--key", "unread", "--state", "pending", "--yes")
}

// An operator discards pending messages, first without a relay and then under a released one.
func TestDiscardPendingMessages(t *testing.T) {
	withPrevious(t, "mysql", func(d *deployment.Deployment, previous string) {
		d.Binary = previous
		d.Run(0, "migrate up --shards 2")
		succeed(d.T, d.URL, "migrate", "up")
		operate := func(command string, want int) {
			d.T.Helper()
			began := time.Now()
			if out := succeed(d.T, d.URL, strings.Fields(command+" --yes")...); !strings.Contains(out, " "+phrase.Count(want, "message")) {
				d.T.Fatalf("%s: want %d messages: %s", command, want, out)
			}
			d.T.Logf("%s: %d messages in %v", command, want, time.Since(began))
		}
		operator := openAdmin(d.T, d.URL)
		wantRequests := func(n int) {
			d.T.Helper()
			awaitStates(d.T, operator, inStates("pending", "retrying", "blocked", "scheduled"), nil)
			if got := d.Arrived("notify"); got != n {
				d.T.Fatalf("%d requests, want %d", got, n)
			}
		}
		config, n := d.Config("notify: mail, spam, ads", "other: sms"), testsize.Pick(1100, 20_000)
		d.Start(config).Stop()
		d.Enqueue(20, outbox.Message{}, "mail", "spam", "sms")
		d.Enqueue(n, outbox.Message{Key: "0"}, "ads")
		d.Enqueue(2, outbox.Message{NotBefore: time.Now().Add(time.Hour)}, "spam")
		d.Enqueue(10, outbox.Message{}, "mail")
		operate("discard --state pending --topic spam", 22)
		operate("discard --state pending --topic ads", n)
		operate("retry --state discarded --topic spam --key 5", 2)

		relay := d.Start("--retention-sent 0s " + config)
		d.AwaitInOrder("notify", "mail")
		d.AwaitInOrder("other", "sms")
		wantRequests(32)

		release := d.Hold()
		d.Enqueue(50, outbox.Message{Key: "hot"}, "ads")
		d.Await("the first one is being sent", func() bool { return d.Arrived("notify") == 33 })
		operate("discard --state pending --key hot", 50)
		release()
		d.Enqueue(2, outbox.Message{Key: "hot"}, "mail")
		d.AwaitInOrder("notify", "mail")
		wantRequests(35)
		relay.Stop()
	})
}

func TestEraseAndDiscardLeaveOtherCallsRunning(t *testing.T) {
	sampleDeployments(t, "sqlite", func(d *deployment.Deployment) {
		d.Run(0, "migrate up --shards 1")
		relay, release := d.Start(d.Config("notify: mail, spam")), d.Hold()
		d.Enqueue(2, outbox.Message{Key: "slow"}, "mail", "spam")
		d.Enqueue(1, outbox.Message{Key: "anna", NotBefore: time.Now().Add(time.Hour)}, "spam")
		d.Await("a call is running", func() bool { return d.Arrived("notify") == 1 })
		for i, command := range []string{"erase --key anna", "discard --state pending --topic spam"} {
			d.Run(0, command+" --yes")
			d.Enqueue(1, outbox.Message{Key: fmt.Sprint(i)}, "mail")
			d.Await("another key is sent", func() bool { return d.Arrived("notify") >= 2+i })
		}
		release()
		d.AwaitInOrder("notify", "mail")
		relay.Stop()
		if requests, discarded := d.Arrived("notify"), d.Count("--state discarded"); requests != 4 || discarded != 3 {
			d.T.Errorf("%d requests for 4 messages, and %d of 3 are discarded", requests, discarded)
		}
	})
}
