package relay

import (
	"errors"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/db/stored"
	"github.com/postrider/postrider/outbox"
)

// In a rolling deploy, an old worker can get a message whose type only the new code handles. The message and its key then
// wait for a new worker.

// snoozeDuringRollout turns the error of a missing function into a snooze, while the message is young. It returns any
// other error as it is. Requires route.mu.
func (w *worker) snoozeDuringRollout(it *item, err error) error {
	if !errors.Is(err, contract.ErrNoFunction) {
		return err
	}
	m := &it.delivery.Message
	w.r.noFunction.add(1, &Outcome{Delivery: *it.delivery, Error: describe(err)})
	if w.lease.StoreTime().Sub(stored.EarliestSend(m.CreatedAt, m.NotBefore)) >= contract.RolloutTime {
		return err
	}
	return outbox.Snooze(contract.RolloutRetry, err)
}

func (r *route) newNoFunctionLog() *summaryLog {
	return &summaryLog{
		log:  r.log,
		text: "messages and their keys wait, because the handler has no function for their type; after an hour they begin to fail",
		fix:  "finish the deploy that adds the function, or ignore the type as the error says",
	}
}
