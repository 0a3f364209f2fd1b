package simulation

import (
	"slices"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// revival is a failed or discarded message that an operator has retried, and that has then arrived.
type revival struct {
	message *message
	retry   *action
	arrived *attempt
}

// retryOrder checks that the messages of a key that one command has retried arrive in their order. Those that
// still hold their key have an order of their own.
func (c *checker) retryOrder(route int, keys map[string][]*message) {
	if c.anyRelay(route, always, keepsNoOrder) {
		return
	}
	for _, messages := range keys {
		var revivals []revival
		for _, m := range messages {
			if r, ok := c.revived(route, m); ok {
				revivals = append(revivals, r)
			}
		}
		for _, r := range revivals {
			for _, later := range revivals {
				together := r.retry.from == later.retry.from && r.retry.held == later.retry.held
				// A new lease learns the order of only as many parked messages as its limit allows.
				forgotten := c.plan.Limits.ParkedPending > 0 && slices.ContainsFunc(later.arrived.by.acquired, span{r.retry.from, later.arrived.from}.contains)
				isExcused := forgotten || parkedFirst(route, later, r) || c.mayWaitForAnotherRelay(route, r)
				if together && !isExcused && r.message.precedes(later.message) && later.arrived.arrival < r.arrived.arrival {
					c.report(violation{rule: ruleRetryOrder, route: route, message: r.message, other: later.message},
						"is overtaken at %v by %s, which was retried with it", later.arrived.to, later.message)
				}
			}
		}
	}
}

// revived returns the last retry of a message, if the message has then arrived with its next attempt. One that is
// refused again or whose call outlives its shard blocks nothing, and a scheduled one has lost its time.
//
// Guarantee 4: "the retry of a message that no longer blocks its key".
func (c *checker) revived(route int, m *message) (revival, bool) {
	d := &m.on[route]
	if len(d.actions) == 0 || d.first == nil || d.first.leftAt > 0 || m.notBefore != 0 {
		return revival{}, false
	}
	last := d.actions[len(d.actions)-1]
	wasEnded := last.was == outbox.StateFailed || last.was == outbox.StateDiscarded
	if last.kind != admin.Retry || !wasEnded || d.first.from < last.from {
		return revival{}, false
	}
	refusedAgain := slices.ContainsFunc(d.attempts, func(a *attempt) bool { return a.to >= last.from && a.from < d.first.from })
	// A relay may not have noticed a discard before it was undone. Then the message never lost its place. A blocked
	// one keeps it throughout a pause, or while it follows a long call.
	unnoticed := slices.ContainsFunc(d.actions, func(a *action) bool {
		return a.kind == admin.Discard && (last.from < a.to+actionDelay || a.was == outbox.StateBlocked)
	})
	stale := d.first.by.faultIn(d.first.span)
	return revival{m, last, d.first}, !refusedAgain && !unnoticed && !stale
}

// parkedFirst reports whether a later message was discarded or had expired while an earlier one of its key was still
// pending. Retried messages keep the order in which they were parked, and both park a message out of turn.
//
// Guarantee 4: "the retry of a message that no longer blocks its key".
func parkedFirst(route int, later, earlier revival) bool {
	parked, d := later.message.on[route].actions[0], &earlier.message.on[route]
	discardedPending := parked.kind == admin.Discard && parked.was == outbox.StatePending
	if !discardedPending && parked.was != outbox.StateExpired {
		return false
	}
	first := d.actions[0]
	if first.was == outbox.StatePending || first.was == outbox.StateExpired {
		expiredFirst := parked.was == outbox.StateExpired && first.was == outbox.StatePending && later.message.mayHaveExpired(first.from)
		return parked.from < first.from || expiredFirst
	}
	return slices.ContainsFunc(d.attempts, func(a *attempt) bool { return a.from < first.from && parked.from < a.to+actionDelay })
}

// mayWaitForAnotherRelay reports whether a relay without the topic may have parked a retried message for the others.
//
// Guarantee 4: "the retry of a message that no longer blocks its key".
func (c *checker) mayWaitForAnotherRelay(index int, r revival) bool {
	return c.anyRelay(index, span{r.retry.from, r.arrived.from}, func(other route) bool { return !other.takes(r.message.topic) })
}

func keepsNoOrder(r route) bool { return r.Settings.Order == relay.OrderNone }
