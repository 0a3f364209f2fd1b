package mysqlfailover

import (
	"context"
	"testing"
	"time"

	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

var yearly = relay.Schedule{Topic: "cleanup", Cron: "0 0 1 1 *"}

// dueScheduleSQL saves yearly as it is after a long absence.
const dueScheduleSQL = `INSERT INTO postrider_cron (topic, id, expression, time_zone, route, reached)
	VALUES ('cleanup', 'sixteen bytes id', '0 0 1 1 *', 'UTC', 'runs', 0)`

// runs is a destination for the runs of a schedule.
type runs chan outbox.Message

func (r runs) Publish(_ context.Context, msgs []outbox.Message) []outbox.Result {
	for _, m := range msgs {
		r <- m
	}
	return make([]outbox.Result, len(msgs))
}

// sendARun starts a relay with a due schedule, and waits until it has sent the run.
func (s *scene) sendARun() runs {
	arrived := make(runs, 100)
	start(s.T, relay.Config{
		Store: open(s.T, s.login), Owner: "scheduler", Lease: 4 * time.Second, Schedules: []relay.Schedule{yearly},
		Routes: []relay.Route{{Name: "runs", Topics: []string{yearly.Topic}, Publisher: arrived}},
	})
	await(s.T, "the run arrives", func() bool { return len(arrived) > 0 })
	return arrived
}

// expectRepeat waits until the run, which the next server lacks, has come again with the same ID.
func (r runs) expectRepeat(t *testing.T) {
	t.Helper()
	await(t, "the run comes again", func() bool { return len(r) > 1 })
	if lost, again := <-r, <-r; lost.ID != again.ID {
		t.Errorf("the lost run had the ID %v, and its repeat has %v", lost.ID, again.ID)
	}
}
