package handback

import (
	"testing"
	"time"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/outbox"
)

func TestAGiveUpErrorIsNotWrittenIntoAnErasedRow(t *testing.T) {
	running := storage.Outcome{Delivery: storage.Delivery{Seq: 1}, State: outbox.StatePending, RetryAfter: time.Minute, Attempts: 1}
	running.Wait.Reason, running.GiveUp = waits.Running, new("no customer anna")
	for row, keeps := range map[Row]bool{
		{State: outbox.StateRetrying, Attempts: 1}:   true,
		{State: outbox.StateDiscarded, Erased: true}: false,
		{State: outbox.StateDiscarded}:               false, // an erased message may have left the message table
		{Erased: true}:                               false,
	} {
		plan := Select([]storage.Outcome{running}, map[int64]Row{1: row}, coverage.Progress{})
		if len(plan.Outcomes) != 1 || (plan.Outcomes[0].GiveUp != nil) != keeps {
			t.Errorf("%+v gets %+v", row, plan.Outcomes)
		}
	}
}
