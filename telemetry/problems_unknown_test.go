package telemetry_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/telemetry"
)

func TestAProblemStaysWhileItsFigureIsUnknown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var status admin.Status
		var err error
		c := telemetry.NewStoreCollector(telemetry.StoreConfig{Status: func(context.Context, admin.StatusOptions) (admin.Status, error) { return status, err }})
		healthy := []admin.RouteStatus{{Name: "orders"}}
		failing := []admin.RouteStatus{{Name: "orders", Parked: []admin.StateCount{{State: outbox.StateFailed, Count: 4}}}}
		slow := admin.Status{Routes: healthy, Unknown: []admin.Figure{admin.FigureParked}}
		for _, step := range []struct {
			name   string
			after  time.Duration
			status admin.Status
			err    error
			want   float64
		}{
			{"messages fail", time.Minute, admin.Status{Routes: failing}, nil, 1},
			{"their count times out", time.Minute, slow, nil, 1},
			{"the database does not answer", time.Minute, admin.Status{}, errors.New("away"), 1},
			{"they are gone", time.Minute, admin.Status{Routes: healthy, Unknown: []admin.Figure{admin.FigureStored}}, nil, 0},
			{"they do not come back", time.Minute, slow, nil, 0},
			{"messages fail again", time.Minute, admin.Status{Routes: failing}, nil, 1},
			{"nothing is known for long", time.Hour, slow, nil, 0},
		} {
			time.Sleep(step.after)
			status, err = step.status, step.err
			if got := problemsOf(t, c); got["failed error orders"] != step.want {
				t.Errorf("%s: %v", step.name, got)
			}
		}
	})
}
