package relay

import (
	"github.com/postrider/postrider/internal/defaults"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/outbox"
)

// A key waits for its retrying message just as for its failed one, but only the first ends without an operator. So
// by default, a message whose failure would block its key is retried for hours.

// retriesLong reports whether the route has that default.
func (r *route) retriesLong() bool {
	return r.keyed && r.OnFailure == Hold && !r.explicit.retry
}

// retryPolicyOf returns the attempts and waits of one message.
func (r *route) retryPolicyOf(d *storage.Delivery) RetryPolicy {
	policy := r.Retry
	if !r.retriesLong() || r.endsInGiveUp(d) {
		return policy
	}
	if failure := (storage.Outcome{Delivery: *d, State: outbox.StateFailed}); failure.Closes(true) {
		policy.MaxAttempts, policy.Max = defaults.BlockingMaxAttempts, defaults.BlockingRetryMax
	}
	return policy
}

func (r *route) newLongRetryLog() *summaryLog {
	return &summaryLog{
		log:  r.log,
		text: "messages keep failing their attempts, and block their keys; they are still retried, with long waits",
		fix: "fix the cause, then retry them, so that they need not wait; release or discard sends the later messages first; to see them, run " +
			r.relay.config.Command("keys "+cmdline.Flag("route", r.Name)),
	}
}

// logLongRetries counts the messages in a long retry among outcomes that were committed.
func (r *route) logLongRetries(outcomes []storage.Outcome) {
	for i := range outcomes {
		o := &outcomes[i]
		if o.State == outbox.StateRetrying && r.keyed && o.Closes(true) && waits.IsLongRetry(o.Attempts, o.RetryAfter) {
			r.longRetries.add(1, o)
		}
	}
}
