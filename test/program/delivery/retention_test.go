package delivery

import (
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/deployment"
)

const debug = once + "--route debug --to stdout:"

func TestUnroutedMessagesWaitForAnOperator(t *testing.T) {
	deployment.Each(t, func(d *deployment.Deployment) {
		d.Enqueue(n, plain, "mail", "sms", "typo")
		d.Run(0, once+d.Config("notify: mail"))
		d.Age("created_at")
		wide := once + d.Config("notify: mail, sms")
		d.Run(0, wide)
		expect(d, "stored after the topic was added", d.Stored(), 2*n)
		d.Run(0, debug)
		d.Run(0, "route remove debug --yes")
		d.Run(0, wide)
		expect(d, "stored after they were printed", d.Stored(), 2*n)
		d.Run(1, "status --check", "topic typo. "+phrase.Count(n, "message"), "were skipped. "+phrase.Count(n, "message"))

		follow(d, "replay --route notify --state unrouted --topic sms")
		d.Run(1, "discard --topic typo --yes", "postrider discard --state unrouted --topic typo")
		d.Run(0, "discard --state unrouted --topic typo --key 3 --yes")
		expect(d, "discarded", d.Count("--state discarded"), n/10)
		d.Run(1, "retry --state discarded --topic typo --yes", "add its topic to a route")
		expect(d, "unrouted", d.Count("--state unrouted"), n-n/10)
		follow(d, "discard --state unrouted --topic typo")
		d.Run(0, wide)
		d.AwaitInOrder("notify", "sms")
		d.Run(0, "status --check")
		expect(d, "stored for the retention", d.Stored(), 2*n)
		d.Run(0, wide+" --retention-sent 0s")
		expect(d, "stored at the end", d.Stored(), 0)
		expect(d, "requests", d.Arrived("notify"), 2*n)
	})
}

func TestUnroutedMessagesKeepTheirTimes(t *testing.T) {
	deployment.Each(t, func(d *deployment.Deployment) {
		d.Enqueue(10, outbox.Message{NotBefore: time.Now().Add(time.Hour)}, "sms")
		d.Enqueue(10, outbox.Message{Expires: time.Now().Add(time.Hour)}, "sms")
		d.Age("expires")
		d.Run(0, once+"--retention-sent 0s "+d.Config("notify: mail"))
		expect(d, "stored", d.Stored(), 10)
		d.Run(0, once+d.Config("notify: mail, sms"))
		follow(d, "replay --route notify --state unrouted --topic sms")
		d.Run(0, once+d.Config("notify: mail, sms"))
		expect(d, "scheduled", d.Count("--state scheduled"), 10)
	})
}

func TestRemovingARouteStrandsOnlyWhatItHasNotSent(t *testing.T) {
	deployment.Each(t, func(d *deployment.Deployment) {
		d.Enqueue(3, outbox.Message{NotBefore: time.Now().Add(time.Hour)}, "sms")
		d.Run(0, once+"--retention-sent 0s "+d.Config("notify: mail", "texts: sms"))
		d.Enqueue(n, plain, "sms")
		d.Run(0, once+d.Config("notify: mail", "texts: sms"))
		d.Enqueue(4, plain, "sms")
		d.Run(0, "route remove texts --yes")
		d.Run(0, once+"--retention-sent 0s "+d.Config("notify: mail"))
		expect(d, "stored", d.Stored(), 7)
		d.Run(1, "status --check", "topic sms\n  7 messages")
	})
}

// The removal deletes the parked rows first. Without them, the messages must not look sent to a cleaner.
func TestAnInterruptedRemovalLosesNothing(t *testing.T) {
	deployment.Each(t, func(d *deployment.Deployment) {
		d.Enqueue(n, outbox.Message{NotBefore: time.Now().Add(time.Hour)}, "sms")
		d.Run(0, once+d.Config("notify: mail", "texts: sms"))
		switch {
		case d.Tables == "postrider.":
			d.Exec("CREATE TABLE obstacle (route text, shard integer, FOREIGN KEY (route, shard) REFERENCES @cursor); INSERT INTO obstacle VALUES ('texts', 0)")
		case strings.HasPrefix(d.URL, "sqlite:"):
			d.Exec("CREATE TRIGGER obstacle BEFORE DELETE ON @cursor BEGIN SELECT RAISE(ABORT, 'obstacle'); END")
		default:
			d.Exec("CREATE TRIGGER obstacle BEFORE DELETE ON @cursor FOR EACH ROW SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'obstacle'")
		}
		for range 2 {
			d.Run(1, "route remove texts --yes", "obstacle")
			d.Run(0, once+"--retention-sent 0s "+d.Config("notify: mail"))
			expect(d, "stored", d.Stored(), n)
		}
	})
}

func TestADefaultDoesNotShortenTheRetention(t *testing.T) {
	deployment.Each(t, func(d *deployment.Deployment) {
		production := once + d.Config("notify: mail")
		for _, end := range []string{production, debug + " --retention-sent 24h"} {
			d.Enqueue(n, plain, "mail")
			d.Run(0, production+" --retention-sent keep")
			d.Age("created_at")
			d.Run(0, debug)
			expect(d, "stored", d.Stored(), n)
			d.Run(0, "status", "retention.sent is keep on notify")
			d.Run(0, end)
			expect(d, "stored after "+end, d.Stored(), 0)
		}
	})
}

func TestRetentionOfLateMessagesBeginsWhenTheyAreSent(t *testing.T) {
	deployment.Each(t, func(d *deployment.Deployment) {
		run := once + d.Config("notify: reminder, backlog, prompt")
		d.Enqueue(n, plain, "prompt")
		d.Enqueue(n, outbox.Message{NotBefore: time.Now().Add(48*time.Hour - time.Minute)}, "reminder")
		d.Run(0, run)
		d.Enqueue(n, plain, "backlog")
		d.Age("created_at")
		d.Run(0, run)
		expect(d, "backlog", d.Count("--topic backlog --state sent"), n)

		d.Age("not_before")
		d.Exec("UPDATE @parked SET not_before = created_at, " + map[bool]string{true: "due_at", false: "due"}[d.Tables == "postrider."] + " = created_at")
		d.Run(0, run)
		expect(d, "reminders", d.Count("--topic reminder --state sent"), n)
		expect(d, "stored", d.Stored(), 2*n)
		d.Await("they are deleted in the end", func() bool {
			d.Run(0, run+" --retention-sent 1s")
			return d.Stored() == 0
		})
	})
}
