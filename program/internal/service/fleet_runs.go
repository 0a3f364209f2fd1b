package service

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/storage/schedules"
	"github.com/postrider/postrider/internal/transport/wrap"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// In a fleet, each database gets the runs of the same schedules, and sends them to the same destinations.

// databaseHeader has the fleet's name for the database of a run.
const databaseHeader = "postrider-database"

// namingRuns adds databaseHeader to the runs that p publishes.
func namingRuns(p outbox.Publisher, database string) outbox.Publisher {
	return wrap.Publisher(p, func(ctx context.Context, msgs []outbox.Message, next outbox.Publisher) []outbox.Result {
		isCopy := false
		for i := range msgs {
			if !schedules.IsRun(&msgs[i]) {
				continue
			}
			if !isCopy {
				msgs, isCopy = slices.Clone(msgs), true
			}
			msgs[i].Headers = maps.Clone(msgs[i].Headers)
			msgs[i].Headers[databaseHeader] = database
		}
		return next.Publish(ctx, msgs)
	})
}

// fleetStore puts the fleet's name for a database into the IDs of its runs. Copies on two servers may have the same name there.
type fleetStore struct {
	relay.Store
	database string
}

func (s fleetStore) Schedules() schedules.Table {
	return fleetSchedules{s.Store.Schedules(), s.database}
}

type fleetSchedules struct {
	schedules.Table
	database string
}

func (t fleetSchedules) Read(ctx context.Context) ([]schedules.Row, time.Time, error) {
	rows, now, err := t.Table.Read(ctx)
	for i := range rows {
		rows[i].Database += " " + t.database
	}
	return rows, now, err
}
