package erasure

import (
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/outbox"
)

func TestResultLeavesOutACancelledTimerWithTheSameID(t *testing.T) {
	withFixture(t, func(f *fixture) {
		ctx, writer := f.t.Context(), outbox.NewWriter(f.memory)
		timer := outbox.Timer{Message: outbox.Message{ID: uuid.New(), Key: "anna", NotBefore: time.Now().Add(time.Hour)}}
		tx := f.memory.Begin()
		for _, timer.Topic = range []string{"cancelled", "waiting"} {
			f.check(writer.Schedule(ctx, tx, timer))
		}
		f.check(tx.Commit())
		plan := f.plan(admin.Filter{Key: new("anna")})

		tx = f.memory.Begin()
		_, err := writer.Cancel(ctx, tx, "cancelled", "anna", "")
		f.check(err)
		f.check(tx.Commit())
		_, err = f.run(plan)
		f.check(err)
		if got := plan.Topics(); !slices.Equal(got, []TopicCount{{Topic: "waiting", Timers: 1}}) {
			f.t.Errorf("the result is %+v", got)
		}
	})
}
