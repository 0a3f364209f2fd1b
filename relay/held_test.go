package relay_test

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

const heldReminder = "failed messages block their keys"

// keepLog makes the relays that start from now on write to the result.
func (n *neighbourhood) keepLog() *lines {
	log := &lines{}
	n.config.Logger = slog.New(slog.NewTextHandler(log, nil))
	return log
}

// wantReminders checks how many messages each reminder has counted.
func (n *neighbourhood) wantReminders(log *lines, waiting ...int) {
	n.Helper()
	got := log.with(heldReminder)
	if len(got) != len(waiting) {
		n.Fatalf("want reminders of %v messages, got %q", waiting, got)
	}
	for i, line := range got {
		if !strings.Contains(line, fmt.Sprintf(" keys=1 waiting=%d ", waiting[i])) || strings.Contains(line, "anna") {
			n.Errorf("want %d messages of one unnamed key: %s", waiting[i], line)
		}
	}
}

func TestTheLogRemindsOfABlockedKey(t *testing.T) {
	withNeighbour(t, "as messages pile up, and after a restart", func(n *neighbourhood) {
		log := n.keepLog()
		n.noisy = refuseWith(outbox.Permanent(errTest))
		n.burst(1, ofKey("anna"))
		n.start()
		time.Sleep(2 * time.Minute)
		n.wantReminders(log)
		failed := n.store.Parked(n.route.Name)[0]

		for _, count := range []int{3, 2, 1, 1} {
			n.burst(count, ofKey("anna"), isQuiet)
			time.Sleep(2 * time.Minute)
		}
		n.wantReminders(log, 3, 6)
		time.Sleep(time.Hour)
		n.wantReminders(log, 3, 6, 7)

		_ = n.stop()
		log = n.keepLog()
		n.start()
		time.Sleep(20 * time.Second)
		n.wantReminders(log, 7)
		if retry := fmt.Sprintf("postrider retry %d/%d --route orders", failed.Shard, failed.Seq); len(log.with(retry)) != 1 {
			n.Errorf("want %q: %q", retry, log.with(heldReminder))
		}

		n.noisy = refuseWith(outbox.Snooze(time.Hour, nil)) // the key waits again, but not for an operator
		n.act(admin.Retry, outbox.StateFailed)
		n.burst(20, ofKey("anna"), isQuiet)
		time.Sleep(2 * time.Minute)
		n.wantReminders(log, 7)
	})
	withNeighbour(t, "after each single run", func(n *neighbourhood) {
		log := n.keepLog()
		n.noisy = refuseWith(outbox.Permanent(errTest))
		for range 2 {
			n.burst(3, ofKey("anna"))
			r, err := relay.New(n.config)
			if err == nil {
				_, err = r.RunOnce(n.Context())
			}
			if err != nil {
				n.Fatal(err)
			}
		}
		n.wantReminders(log, 2, 5)
	})
}

func TestTheLogRemindsOfAKeyThatSeveralMessagesBlock(t *testing.T) {
	withBatchHandler(t, 3, func(f *batchFixture) {
		log := &lines{}
		f.config.Logger = slog.New(slog.NewTextHandler(log, nil))
		f.route.Concurrency = 1
		var last uuid.UUID
		f.handle = func(_ context.Context, msgs []outbox.Message) error {
			last = msgs[2].ID
			return &contract.IncompleteBatch{Err: outbox.Permanent(contract.ErrIncomplete), Given: []uuid.UUID{msgs[0].ID, msgs[1].ID, last}}
		}
		f.enqueue(5, 1)
		f.runFor(time.Minute)
		synctest.Wait()
		discard := admin.Request{Action: admin.Discard, Filter: admin.Filter{Route: "orders", IDs: []uuid.UUID{last}}}
		if _, err := admin.New(memstore.NewAdmin(f.store)).Act(f.Context(), discard); err != nil {
			f.Fatal(err)
		}
		time.Sleep(time.Hour)
		if got := log.with(" keys=1 waiting=2 "); len(got) < 2 {
			f.Errorf("the reminders are %q", log.with(heldReminder))
		}
	})
}

func TestMessagesWithoutAKeyPassAFailedOne(t *testing.T) {
	withNeighbour(t, "by default", func(n *neighbourhood) {
		log := n.keepLog()
		n.noisy = refuseWith(outbox.Permanent(errTest))
		n.burst(2, ofKey(""))
		n.start()
		time.Sleep(time.Second)
		n.wantQuietWithin(3*receiverTime, ofKey(""))
		if len(log.with("messages failed")) == 0 || len(log.with("block")) > 0 {
			n.Errorf("the log has %q", log.with("fix="))
		}
	})
}

func TestABlockedKeyIsNotReportedAsHot(t *testing.T) {
	withNeighbour(t, "before and after a restart", func(n *neighbourhood) {
		n.noisy = refuseWith(outbox.Permanent(errTest))
		n.burst(300, ofKey("anna"))
		for range 2 {
			n.start()
			time.Sleep(20 * time.Second)
			if got := n.report().Backlogs; len(got) > 0 {
				n.Errorf("the relay reports %+v", got)
			}
			_ = n.stop()
		}
	})
}

// The keys' messages are parked for an outage, until the first of each key fails. A second outage needs the room.
func TestABlockedKeyDoesNotCountAgainstTheLimitOfParkedMessages(t *testing.T) {
	withNeighbour(t, "its destination was unavailable", func(n *neighbourhood) {
		n.config.Limits.ParkedPending = 1500
		n.toQueues()
		var isPermanent atomic.Bool
		n.noisy = func(context.Context, outbox.Message) error {
			if isPermanent.Load() {
				return outbox.Permanent(errTest)
			}
			return errUnavailable
		}
		n.burst(1000, ofTopic("q1"), func(m *outbox.Message) { m.Key = fmt.Sprint(n.enqueued % 10) })
		n.start()
		time.Sleep(5 * time.Second)
		isPermanent.Store(true)
		time.Sleep(time.Minute)
		n.burst(2000, ofTopic("q1"), func(m *outbox.Message) { m.Key = fmt.Sprint(n.enqueued % 10) })
		time.Sleep(5 * time.Second)

		isPermanent.Store(false)
		n.burst(1000, ofTopic("q1"))
		time.Sleep(5 * time.Second)
		n.wantQuietWithin(3*receiverTime, ofTopic("q2"))
	})
}
