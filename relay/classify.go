package relay

import (
	"errors"
	"fmt"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/prove/planted"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay/internal/health"
	"github.com/postrider/postrider/relay/internal/schedule"
)

// classify decides what each result means for its message, and for the destination. The error's class decides, even if
// the call was cancelled or is overdue. A context's own error has outbox.ClassUnavailable. Requires route.mu.
func (d *destination) classify(c *call, results []outbox.Result, now time.Time) {
	r, q, w := d.r, c.queue, c.queue.w
	if err := r.batchError(c, results); err != nil {
		if incomplete, ok := errors.AsType[*contract.IncompleteBatch](err); ok {
			d.failBatch(c, incomplete, now)
		} else {
			d.split(c, err)
		}
		return
	}
	isProbe := d.health.IsCurrent(c.probe) // of the present outage
	var unavailable []int
	first := 0
	if c.run {
		first = d.endRun(c, results, now)
	}
	for i := first; i < len(results); i++ {
		it, err := c.items[i], results[i].Err
		if err == nil || planted.Is(planted.SentEarly) {
			d.accepted(c, it, now)
			w.sent(it, results[i].BrokerID)
			continue
		}
		if c.timing == withdrawn && outbox.ClassOf(err) == outbox.ClassUnavailable {
			d.withdraw(c, err)
			return // the call has no other message
		}
		if outbox.SnoozeDelay(err) > 0 {
			d.health.Answered()
			w.snooze(it, err)
			continue
		}
		r.counters.noteError(err, now)
		if outbox.IsFenced(err) {
			q.requeue([]*item{it}) // the next lease hands it out again
			w.endAsFenced(fmt.Errorf("publish: %w", err))
			continue
		}
		r.errors.Add(d.name, err, now)
		switch outbox.ClassOf(err) {
		case outbox.ClassPermanent:
			d.health.Answered()
			w.fail(it, err)
		case outbox.ClassUnavailable:
			r.counters.unavailable.Add(1)
			unavailable = append(unavailable, i)
		default:
			if it.delivery.Attempts == 0 {
				r.rejected++
			}
			d.health.Answered()
			d.logRejection(it, err, now)
			w.retry(it, err)
		}
	}
	seen := d.assignBlame(c, unavailable, results, now)

	// What follows concerns the destination.
	hasRefusals := len(unavailable) > 0
	if !seen[health.CauseDestination] && !isProbe && c.timing.hadFullTime() && !c.run {
		d.adaptBatchSize(len(c.items), seen[health.CauseTimeout])
	}
	if c.flow.Class == schedule.Demoted && c.probe == nil {
		d.demotedCallEnded(c, hasRefusals)
	}
	// Any clear answer ends an outage that the destination has not confirmed. Only a probe ends the others.
	disprovesOutage := d.health.Unconfirmed() && d.health.Answers() != c.answers
	switch {
	case !hasRefusals && (isProbe || disprovesOutage):
		d.recovered(c, now)
	case isProbe:
		d.health.ProbeFailed(c.probe, health.Failure{Causes: seen, Unsent: outbox.IsUnsent(results[0].Err)}, now)
		d.wakeForProbe(now)
		d.sample(health.Newest, health.Random)
	}
}

// logRejection logs an error that no other line reports: outages, failed messages and the errors of
// handlers have their own. Requires route.mu.
func (d *destination) logRejection(it *item, err error, now time.Time) {
	retryable := outbox.ClassOf(err) != outbox.ClassUnavailable
	if d.isUnavailable() || (retryable && (d.r.isLastAttempt(it) || d.r.can.handler != nil)) {
		return
	}
	d.r.outages.Rejected(d.name, it.delivery.Message.ID, err, now)
}

// accepted notes that a message of the call got through. Requires route.mu.
func (d *destination) accepted(c *call, it *item, now time.Time) {
	s := c.queue.w.suspects[it.delivery.Seq]
	d.r.rejected = 0
	d.health.Accepted(s, c.number, now)
	if s.WasUnprepared() && !d.isUnavailable() {
		d.r.errors.End(d.name) // its alarm is over
	}
}
