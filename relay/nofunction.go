package relay

import (
	"errors"
	"math"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/outbox"
)

// In a rolling deploy, an old worker can get a message whose type only the new code handles. The message and its key then
// wait for a new worker. It gets no call, so it splits no batch and takes nothing from a rate limit.
//
// A relay's functions never change. So the function can only come with a later lease, and each new lease recalls the
// messages for which it has one. A left call can park its message after that; see worker.spaced.

const (
	// rolloutTime is how long such a message spends no attempts, as an unknown task of Django does.
	rolloutTime = time.Hour
	// It comes again after a tenth of its age, within these limits. One of a large backlog comes later; see spacing.
	shortestRolloutWait = 10 * time.Second
	longestRolloutWait  = time.Minute
	// listAgainAfter is the pause after the store has failed to list the waiting messages.
	listAgainAfter = time.Second
)

// lacksFunction reports whether the route's handler neither takes nor ignores the message.
func (r *route) lacksFunction(m *outbox.Message) bool { return !r.knows(contract.EventOf(m)) }

func (r *route) knows(event contract.Event) bool {
	return r.events.Takes(event) || r.events.Ignores(event)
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

// spacedSnooze returns a snooze for want of a function with its wait in the backlog. Requires route.mu.
func (w *worker) spacedSnooze(err error) error {
	wait := w.spaced(outbox.SnoozeDelay(err))
	for outbox.SnoozeDelay(err) > 0 { // its text has the usual wait
		err = errors.Unwrap(err)
	}
	return outbox.Snooze(wait, err)
}

// recallWithFunction makes the messages due that earlier leases have parked for want of a function which this relay has.
// It writes nothing for the others. A handler that does not declare its events, as that of Django's tasks, gets them all.
// It works in pages and not while the lease is taken, because a backlog could take longer than a lease lasts.
func (w *worker) recallWithFunction() {
	if _, isHandler := w.r.can.inbox(); !isHandler || !w.lease.HadParked() {
		return
	}
	for {
		var seqs []int64
		complete := w.spill.listParked(outbox.StateRetrying, math.MaxInt, func(row storage.ParkedRow) {
			if row.Wait.Reason == waits.NoFunction && w.r.knows(row.Event) {
				seqs = append(seqs, row.Seq)
			}
		})
		w.settler.awaitRecall(seqs)
		if complete || !backoff.Pause(w.ctx, listAgainAfter) {
			return
		}
	}
}

// awaitRecall returns when the parked messages are due, or the worker ends.
func (s *settler) awaitRecall(seqs []int64) {
	if len(seqs) == 0 {
		return
	}
	pages := slices.Collect(slices.Chunk(seqs, s.w.r.relay.sizes.SettleRows))
	for _, page := range append(pages, nil) { // settleLoop takes the empty page once it has finished the one before
		select {
		case s.recallNext <- page:
		case <-s.w.ctx.Done():
			return
		}
	}
}

func (r *route) newNoFunctionLog() *summaryLog {
	return &summaryLog{
		log:  r.log,
		text: "messages and their keys wait, because the handler has no function for their type; after an hour they begin to fail",
		fix:  "finish the deploy that adds the function, or ignore the type as the error says",
	}
}
