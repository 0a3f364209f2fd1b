package delivery

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/testkit/pgtemplate"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/deployment"
)

func TestAddingATopic(t *testing.T) {
	deployment.Each(t, func(d *deployment.Deployment) {
		old := d.Start("--retention-sent 0s " + d.Config("notify: mail"))
		next := d.Start("--retention-sent 0s " + d.Config("notify: mail, sms"))
		d.Enqueue(n, plain, "sms", "mail")
		d.AwaitInOrder("notify", "mail", "sms") // also while the old relay runs
		d.Run(0, "status --check", "its relays have subscribed to different topics")
		old.Stop()
		d.Await("all is deleted", func() bool { return d.Stored() == 0 })
		d.Run(0, "status --check", "No problems")
		next.Stop()
	})
}

// The single run gets no shard, and is gone before the messages come. Only the database can tell the holder.
func TestTheHolderLearnsOfATopicBeforeItsMessages(t *testing.T) {
	test := func(d *deployment.Deployment, flags string, ready func()) {
		old := d.Start(flags + " --lease 10m " + d.Config("notify: mail"))
		ready()
		d.Run(0, once+d.Config("notify: mail, sms"))
		d.Enqueue(n, plain, "sms", "mail")
		d.Await("they wait", func() bool { return d.Count("--topic mail --state blocked,sent") == n })
		old.Stop()
		next := d.Start(d.Config("notify: mail, sms"))
		d.AwaitInOrder("notify", "mail", "sms")
		next.Stop()
	}
	deployment.Each(t, func(d *deployment.Deployment) { test(d, "", func() {}) })
	t.Run("stream", func(t *testing.T) {
		testsize.Slow(t)
		d := deployment.New(t, pgtest.Server(t, "wal_level=logical").URL("postgres"))
		d.Run(0, "migrate up --shards 2")
		test(d, "--source wal", func() {
			d.Await("the relay streams", func() bool { s := d.Status().Slots; return len(s) > 0 && s[0].Active })
			for range 20 {
				d.Enqueue(10, plain, "other")
				time.Sleep(100 * time.Millisecond) // the test also holds for leases that have not joined the stream
			}
		})
	})
}

func TestANewTopicIsPendingBeforeAnyLeaseReadsIt(t *testing.T) {
	deployment.One(t, func(d *deployment.Deployment) {
		old := d.Start("--lease 10m " + d.Config("notify: mail"))
		old.Kill()
		d.Run(0, once+d.Config("notify: mail, sms"))
		d.Enqueue(n, plain, "sms")
		s := d.Status()
		if r := s.Route("notify"); r.Pending != int64(n) || r.OldestPending.IsZero() {
			d.T.Errorf("%d messages are pending since %v", r.Pending, r.OldestPending)
		}
	})
}

func TestSwappingATopic(t *testing.T) {
	deployment.One(t, func(d *deployment.Deployment) {
		old, next := d.Start(d.Config("notify: sms")), d.Start(d.Config("notify: push"))
		d.Enqueue(n, plain, "sms")
		d.Enqueue(n, plain, "push")
		d.AwaitInOrder("notify", "sms")
		old.Stop()
		d.AwaitInOrder("notify", "sms", "push")
		next.Stop()
	})
}

func TestRemovingATopic(t *testing.T) {
	deployment.One(t, func(d *deployment.Deployment) {
		const flags = "--lease 2s --retention-sent 0s --retention-failed 0s "
		wide := flags + d.Config("notify: mail, sms", "audit: sms")
		d.Run(0, once+wide)
		d.Enqueue(n, plain, "sms", "mail")
		narrow := d.Start(flags + d.Config("notify: mail", "audit: sms"))
		d.AwaitInOrder("notify", "mail")
		d.Await("they are reported", func() bool { return d.Count("--route notify --state failed,unrouted") == n })
		narrow.Stop()
		d.Run(0, once+flags+d.Config("notify: mail", "audit: sms"))
		expect(d, "kept", d.Count("--route notify --state failed,unrouted"), n)

		next := d.Start(wide)
		if d.Count("--state failed") > 0 {
			d.Run(0, advice(d, "discard --route", "")+" --dry-run", "would change")
			follow(d, "retry --route notify --state failed --dropped sent")
			d.Await("they are sent", func() bool { return d.Count("--state retrying") == 0 })
		}
		if d.Count("--state unrouted") > 0 { // a slow relay had not read them within the grace period
			follow(d, "replay --route notify --state unrouted --topic sms")
		}
		d.AwaitInOrder("notify", "sms")
		next.Stop()
	})
}

func TestStatesSurviveANewTopic(t *testing.T) {
	deployment.One(t, func(d *deployment.Deployment) {
		d.Enqueue(n, plain, "mail", "sms")
		d.Run(0, once+d.Config("notify: mail", "audit: sms"))
		wide := once + d.Config("notify: mail, sms", "audit: sms")
		d.Run(0, wide)
		for _, state := range []string{"sent", "skipped"} {
			expect(d, state, d.Count("--route notify --state "+state), n)
			if inView := 0; d.Tables == "postrider." {
				err := d.SQL.QueryRow("SELECT count(*) FROM postrider.messages WHERE route = 'notify' AND state = $1", state).Scan(&inView)
				expect(d, fmt.Sprint(state, " in the view; ", err), inView, n)
			}
		}
		d.Run(0, "status --check")
		d.Run(0, "replay --route notify --since 1h --yes")
		d.Run(0, "replay --route notify --state skipped --topic sms --yes")
		d.Run(0, wide)
		expect(d, "requests", d.Arrived("notify"), 3*n)
		expect(d, "sms sent", d.Count("--route notify --topic sms --state sent"), n)
	})
}

// A relay of v0.3.0 takes a shard over, and writes only the columns that it knows.
func TestAnOlderRelaySkipsAnOwedTopic(t *testing.T) {
	deployment.One(t, func(d *deployment.Deployment) {
		run := once + "--retention-sent 0s " + d.Config("notify: mail, sms", "audit: sms")
		d.Enqueue(n, plain, "sms")
		d.Run(0, once+d.Config("notify: mail, sms", "audit: sms"))
		d.Enqueue(n, plain, "sms")
		d.Status()
		narrow := map[bool]string{true: `{mail}`, false: `["mail"]`}[d.Tables == "postrider."]
		for shard := range 2 {
			d.Exec(fmt.Sprintf("UPDATE @cursor SET topics = '%s', pos = (SELECT max(seq) FROM @log_%d) WHERE route = 'notify' AND shard = %[2]d", narrow, shard))
		}
		if d.Tables == "postrider." {
			d.Exec("UPDATE @cursor SET seen = pg_current_xact_id()")
		}
		d.Run(0, run)
		expect(d, "stored", d.Stored(), n)
		follow(d, "replay --route notify --state unrouted --topic sms")
		d.Run(0, run)
		d.AwaitInOrder("notify", "sms")
		d.Run(0, "status --check")
	})
}

func TestUnknownMessagesOfAnOlderRelay(t *testing.T) {
	deployment.One(t, func(d *deployment.Deployment) {
		run := once + d.Config("notify: mail")
		d.Enqueue(n, plain, "mail")
		d.Run(0, run)
		d.Exec("UPDATE @cursor SET coverage = NULL, topics_from = pos")
		d.Run(0, run)
		d.Run(0, "status --check", "list --route notify --state unknown")
		expect(d, "unknown", d.Count("--state unknown"), n)
		d.Age("created_at")
		d.Run(0, run)
		if expect(d, "stored", d.Stored(), 0); strings.Contains(d.Run(0, "status"), "--state unknown") {
			d.T.Error("the note stays")
		}
	})
}

func TestMovingATopicOffAPausedRoute(t *testing.T) {
	deployment.One(t, func(d *deployment.Deployment) {
		before := once + "--lease 2s " + d.Config("notify: mail, sms")
		d.Enqueue(n, plain, "sms")
		d.Enqueue(3, outbox.Message{NotBefore: time.Now().Add(time.Hour)}, "sms")
		d.Run(0, before)
		d.Run(0, "pause notify")
		d.Enqueue(4, plain, "sms")
		next := d.Start("--lease 2s " + d.Config("notify: mail", "texts: sms"))
		d.Await("the grace period ends", func() bool { return d.Count("--route notify --state unrouted") == 4 })
		d.Run(0, "resume notify")
		d.Await("the new route has sent all", func() bool { return d.Count("--route texts --state sent") == n+4 })
		d.Await("the old route reads on", func() bool {
			s := d.Status()
			return !slices.ContainsFunc(s.Route("notify").Shards, func(s admin.ShardStatus) bool { return s.Position < s.Tail })
		})
		expect(d, "sent", d.Count("--route notify --state sent"), n)
		d.Run(1, "replay --route notify --key 3 --yes", "no longer takes its topic")
		d.Run(1, "status --check", "topic sms was removed before all its messages were sent\n  4 messages")
		follow(d, "discard --state unrouted --topic sms --dropped sent")
		follow(d, "discard --route notify --state scheduled --topic sms --dropped waiting")
		d.Await("no problem is left", func() bool { return strings.Contains(d.Run(0, "status"), "No problems") })
		next.Stop()
		d.Run(0, before, `were skipped and are not sent" route=notify messages=4 `)
	})
}

// Until a relay serves it, the route of an adopted table has all topics.
func TestAnAdoptedRouteClaimsNoOtherTopics(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	d := deployment.New(t, pgtemplate.Migrated(t, pgstore.Options{Shards: 2}))
	d.Enqueue(n, plain, "typo")
	d.Exec("CREATE TABLE events (id bigserial PRIMARY KEY, topic text NOT NULL, payload jsonb NOT NULL, published_at timestamptz)")
	d.Run(0, "adopt --table events --route legacy --yes")
	d.Run(0, once+"--retention-sent 0s "+d.Config("notify: mail"))
	d.Run(0, "resume legacy")
	d.Enqueue(n, plain, "mail", "orders")
	d.Run(0, once+"--retention-sent 0s "+d.Config("notify: mail", "legacy: orders"))
	expect(d, "sent without a grace period", d.Arrived("legacy"), n)
	expect(d, "unrouted", d.Count("--state unrouted"), n)
}
