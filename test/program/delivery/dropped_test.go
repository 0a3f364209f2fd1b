package delivery

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/deployment"
)

// With this lease, the grace period outlasts the test.
const longLease = "--lease 10m "

func TestARemovedTopicBlocksNoKey(t *testing.T) {
	deployment.One(t, func(d *deployment.Deployment) {
		d.RouteSettings = ", retry: {initial: 1h}, on_failure: release"
		wide := longLease + d.Config("notify: mail, sms")
		d.Answer(func(m outbox.Message) int {
			if m.Topic == "sms" {
				return http.StatusInternalServerError
			}
			return http.StatusOK
		})
		old := d.Start(wide)
		d.Enqueue(n, plain, "mail", "sms")
		d.Await("each key waits for a retry", func() bool { return d.Count("--state retrying") == 10 })
		old.Stop()
		d.Answer(nil)

		narrow := d.Start(longLease + d.Config("notify: mail"))
		d.Enqueue(n, plain, "sms", "mail")
		d.AwaitInOrder("notify", "mail")
		d.Run(0, "status", "they do not block their keys")
		narrow.Stop()
		expect(d, "waiting for a rollback", d.Count("--topic sms --state pending"), 2*n)

		d.Enqueue(n, plain, "sms")
		back := d.Start(wide)
		d.AwaitInOrder("notify", "sms")
		back.Stop()
		expect(d, "requests", d.Arrived("notify"), 5*n)
	})
}

// onSQLite is for variants that wait for a grace period. Only the whole matrix runs them on all databases.
func onSQLite(t *testing.T, test func(*deployment.Deployment)) {
	deployment.OneOf(t, []deployment.Store{deployment.SQLite}, test)
}

// advice returns the only command of this kind that status prints for these messages, without its database.
func advice(d *deployment.Deployment, verb, comment string) string {
	d.T.Helper()
	commands := regexp.MustCompile(`postrider (`+verb+` .*?) --db \S+ +# (.*)`).FindAllStringSubmatch(d.Run(1, "status --check"), -1)
	commands = slices.DeleteFunc(commands, func(found []string) bool { return !strings.Contains(found[2], comment) })
	if len(commands) != 1 {
		d.T.Fatalf("status advises %q, want one %s for %q\n%s", commands, verb, comment, d.Run(0, "status"))
	}
	return commands[0][1]
}

// dropOnNotify leaves sms messages failed on the route notify, as the end of a grace period does. The route
// texts has sent the newer 2n of them, and has read past the older n.
func dropOnNotify(d *deployment.Deployment, startsNow bool) (after string) {
	d.RouteSettings = ", start: now, retry: {max_attempts: 1}, on_failure: release"
	before := []string{"notify: mail, sms", "texts: push"}
	if startsNow {
		before = before[:1]
	}
	// Only a parked message is certain to fail, and not to be passed over.
	d.Answer(func(outbox.Message) int { return http.StatusBadRequest })
	old := d.Start("--lease 2s " + d.Config(before...))
	d.Enqueue(n, plain, "sms")
	d.Await("the older ones are parked", func() bool { return d.Count("--route notify --state failed") == n })
	old.Stop()
	d.Run(0, once+"--lease 2s "+d.Config(before...))
	d.Run(0, once+"--lease 2s "+d.Config("texts: push, sms"))
	d.Enqueue(2*n, plain, "sms")
	old = d.Start("--lease 2s " + d.Config("notify: mail, sms"))
	d.Await("the newer ones are parked", func() bool { return d.Count("--route notify --state failed") == 3*n })
	old.Stop()
	d.Run(0, "retry --route notify --yes")
	d.Answer(nil)

	after = "--lease 2s " + d.Config("notify: mail", "texts: push, sms")
	next := d.Start(after)
	d.Await("the grace period ends", func() bool { return d.Count("--route notify --state failed") == 3*n })
	d.Await("the new route has sent its part", func() bool { return d.Count("--route texts --state sent") == 2*n })
	next.Stop()
	return after
}

func TestAdviceAfterMovingATopic(t *testing.T) {
	t.Parallel()
	for startsNow, on := range map[bool]func(*testing.T, func(*deployment.Deployment)){true: deployment.One, false: onSQLite} {
		t.Run(fmt.Sprint("starts now: ", startsNow), func(t *testing.T) {
			on(t, func(d *deployment.Deployment) {
				after := dropOnNotify(d, startsNow)
				d.Run(0, advice(d, "discard", "")+" --yes")
				expect(d, "failed after the discard", d.Count("--state failed"), n)
				d.Run(0, "retry --route notify --state discarded --yes")
				d.Run(1, once+after, fmt.Sprint("failed ", 2*n))

				d.Run(1, "status --check", fmt.Sprintf("never sent: %d, sent by route texts: %d", n, 2*n), "and no route has sent it")
				d.Run(0, "status --json", fmt.Sprintf(`"unsent": %d`, n), `"dropped": "unsent"`)
				d.Run(0, advice(d, "retry", "must send them too")+" --dry-run", fmt.Sprint(2*n, " messages"))
				d.Run(0, advice(d, "discard", "")+" --yes")
				d.Run(0, advice(d, "replay", "no route has sent")+" --yes")
				expect(d, "waiting", d.Count(strings.TrimPrefix(advice(d, "list", "wait until"), "list")), n)
				d.Run(0, once+after)
				expect(d, "sent by the new route", d.Count("--route texts --state sent"), 3*n)
				expect(d, "requests", d.Arrived("texts"), 3*n)
				d.Run(0, advice(d, "discard", "")+" --yes")
				d.Run(0, "status --check")
			})
		})
	}
}

// The new route has failed them, so only the old one can send them.
func TestAdviceForMessagesThatNoRouteCanReplay(t *testing.T) {
	onSQLite(t, func(d *deployment.Deployment) {
		after := dropOnNotify(d, false)
		d.Run(0, advice(d, "replay", "no route has sent")+" --yes")
		d.Answer(func(outbox.Message) int { return http.StatusBadRequest })
		next := d.Start(after)
		d.Await("they fail", func() bool { return d.Count("--route texts --state failed") == n })
		next.Stop()
		d.Answer(nil)
		d.Run(0, advice(d, "retry", "no route has sent")+" --yes")
		d.Run(0, once+d.Config("notify: mail, sms"))
		expect(d, "requests", d.Arrived("notify"), n)
		expect(d, "left for the discard", d.Count("--route notify --state failed --dropped sent"), 2*n)
	})
}

func TestAdviceForScheduledAndUnreadMessagesOfAMovedTopic(t *testing.T) {
	onSQLite(t, func(d *deployment.Deployment) {
		later := outbox.Message{NotBefore: time.Now().Add(time.Hour)}
		before := once + "--lease 2s " + d.Config("notify: mail, sms", "texts: push")
		d.Enqueue(3, later, "sms")
		d.Run(0, before)
		d.Run(0, "pause notify")
		d.Enqueue(4, plain, "sms")
		d.Run(0, before)
		next := d.Start("--lease 2s " + d.Config("notify: mail", "texts: push, sms"))
		d.Enqueue(1, plain, "mail")
		d.Await("the grace period ends", func() bool { return strings.Contains(d.Run(0, "status"), "Each fails when it is due") })
		d.Run(0, "resume notify")
		d.AwaitInOrder("notify", "mail")
		d.Await("the old route reads on", func() bool { return d.Count("--route notify --state unrouted") == 4 })

		discardScheduled := advice(d, "discard --route", "is going to send")
		d.Run(1, discardScheduled+" --yes", "no messages match")
		d.Run(1, "discard --route notify --state failed,unrouted --dropped sent --yes", "no messages match") // as in the manual
		d.Run(0, advice(d, "replay", "sends them, but after newer")+" --yes")
		d.Run(0, advice(d, "replay", "schedules those")+" --yes")
		d.Await("the new route has sent the unread ones", func() bool { return d.Count("--route texts --state sent") == 4 })
		expect(d, "scheduled on the new route", d.Count("--route texts --state scheduled"), 3)
		d.Run(0, discardScheduled+" --yes", "changed 3 messages")
		d.Run(1, advice(d, "replay", "no route has sent")+" --yes", "no messages match")
		d.Run(0, advice(d, "discard --state", "another route has sent")+" --yes")
		d.Await("no problem is left", func() bool { return strings.Contains(d.Run(0, "status"), "No problems") })
		next.Stop()
	})
}
