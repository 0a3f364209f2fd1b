package outboxtest

import (
	"context"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/cron"
	"github.com/postrider/postrider/internal/handler/typed"
	"github.com/postrider/postrider/internal/postgres/pgtx"
	"github.com/postrider/postrider/internal/storage/schedules"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
)

// scheduleClock enqueues the runs of a Worker's schedules. It stands still between calls of Advance, so that a slow test
// gets no run. The zero value has no schedules.
type scheduleClock struct {
	start  time.Time
	db     pgstore.DB
	schema pgstore.Schema
	all    []topicSchedule // one for each topic
}

type topicSchedule struct {
	topic, eventType string
	times            cron.Schedule
}

// newScheduleClock refuses the schedules that a relay would refuse.
func newScheduleClock(db any, plan typed.Plan) (scheduleClock, error) {
	c := scheduleClock{start: time.Now(), schema: plan.Schema}
	c.db, _ = db.(pgstore.DB) // planOf has checked it for each handler that can have a schedule
	for i := range plan.Schedules {
		plan.Schedules[i].Route = "" // without a broker, a Publish may have no route
	}
	if _, err := relay.New(relay.Config{Store: unusedStore{}, Routes: plan.Routes, Schedules: plan.Schedules, Lease: longLease}); err != nil {
		return c, err
	}
	for _, s := range plan.Schedules {
		times, err := cron.Parse(s.Cron, s.TimeZone)
		if err != nil {
			return c, err
		}
		if !slices.ContainsFunc(c.all, func(other topicSchedule) bool { return other.topic == s.Topic }) {
			c.all = append(c.all, topicSchedule{s.Topic, s.Type, times})
		}
	}
	return c, nil
}

// fire enqueues each schedule's newest run between two values of Worker.elapsed.
func (c *scheduleClock) fire(ctx context.Context, from, to time.Duration) error {
	var runs []outbox.Message
	for _, s := range c.all {
		if at, ok := s.times.Newest(c.start.Add(from), c.start.Add(to)); ok {
			runs = append(runs, schedules.Run{ID: uuid.New(), Topic: s.topic, Type: s.eventType, At: at}.Message())
		}
	}
	if len(runs) == 0 {
		return nil
	}
	writer := outbox.NewWriter(pgstore.Pgx{Schema: c.schema})
	return pgtx.Run(ctx, c.db, pgtx.Write, pgtx.Patience, func(tx pgx.Tx) error { return writer.Enqueue(ctx, tx, runs...) })
}

// isSuperseded reports whether a message is a run that has not begun, and has a newer one among the later messages.
func isSuperseded(p *pendingMessage, later []*pendingMessage) bool {
	isNewer := func(other *pendingMessage) bool { return other.Topic == p.Topic && schedules.IsRun(&other.Message) }
	return p.state == fresh && schedules.IsRun(&p.Message) && slices.ContainsFunc(later, isNewer)
}
