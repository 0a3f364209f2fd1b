package relay

import (
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/outbox"
)

// In a rolling deploy, an old worker can get a message whose type only the new code handles. The message and its key then
// wait for a new worker. It gets no call, so it splits no batch and takes nothing from a rate limit.

const (
	// rolloutTime is how long such a message spends no attempts, as an unknown task of Django does.
	rolloutTime = time.Hour
	// It comes again after a tenth of its age, within these limits. So a large backlog costs the store little.
	shortestRolloutWait = 10 * time.Second
	longestRolloutWait  = time.Minute
)

// lacksFunction reports whether the route's handler neither takes nor ignores the message.
func (r *route) lacksFunction(m *outbox.Message) bool {
	event := contract.EventOf(m)
	return !r.events.Takes(event) && !r.events.Ignores(event)
}

// awaitFunction snoozes a message without a function, or spends an attempt once the time of a rollout has passed. That time
// begins with the relay's start at the earliest, so that an old backlog has it too. Requires route.mu.
func (w *worker) awaitFunction(it *item) {
	if w.endIfObsolete(it) {
		return
	}
	m := &it.delivery.Message
	err := w.r.events.NoFunction(contract.EventOf(m))
	text := w.r.counters.noteError(err, time.Now())
	w.r.noFunction.add(1, &storage.Outcome{Delivery: *it.delivery, Error: text})
	age := min(w.lease.StoreTime().Sub(stored.EarliestSend(m.CreatedAt, m.NotBefore)), time.Since(w.r.relay.began))
	if age >= rolloutTime {
		w.retry(it, err)
		return
	}
	wait := min(max(age/10, shortestRolloutWait), longestRolloutWait)
	w.snooze(it, outbox.Snooze(wait.Truncate(time.Second), err))
}

func (r *route) newNoFunctionLog() *summaryLog {
	return &summaryLog{
		log:  r.log,
		text: "messages and their keys wait, because the handler has no function for their type; after an hour they begin to fail",
		fix:  "finish the deploy that adds the function, or ignore the type as the error says",
	}
}
