package admin

import (
	"github.com/postrider/postrider/internal/text/phrase"
)

func (r routeCheck) stuck(title string) Finding {
	return Finding{Kind: KindStuck, Bad: true, Since: r.OldestWaiting(), Title: title}
}

func (r routeCheck) catchingUp() Finding {
	f := r.stuck("it is catching up, and will be done in about " + Short(r.Trend.Left()))
	f.CatchingUp = true
	f.describe(r.waiting(), "The backlog "+phrase.Trend(r.Trend.PerSecond)+".")
	f.Next = "Wait. The " + r.sender() + " is working through the backlog."
	return f
}

func (r routeCheck) late() Finding {
	f := r.stuck("messages are late")
	if r.isInterrupted() {
		f.describe(r.waiting(), r.trend(), r.servedBy(), keptUnlessExpired,
			"The route also has an outage. That may be older than reported, because a restart of the "+r.sender()+" resets its clock.")
		f.Next = "Resolve the outage that is reported for this route first."
		return f
	}
	if r.runsHandler() {
		f.describe(r.waiting(), r.trend(), r.servedBy(), "The handler may be slow, or a call may still be running.")
		f.Next = phrase.Steps(
			"Read the worker's log, which reports a hung call or a full connection pool.",
			"In a deploy, the call may be running in a worker that is stopping. The list below then names that worker.",
			"If the handler is expected to take this long, run status with a larger --max-age.",
			r.command("list", "--state pending --wide", "a message without an error is being handled, or is waiting for its turn"))
		return f
	}
	f.describe(r.waiting(), r.trend(), r.servedBy(), keptUnlessExpired)
	f.Next = phrase.Steps(r.whereToLook(),
		r.command("keys", "", "shows whether one key or tenant has most of the backlog"),
		r.command("list", "--state pending --wide", "shows the waiting messages"))
	return f
}

// isInterrupted reports whether a relay reports an outage of the destination or the database.
func (r routeCheck) isInterrupted() bool {
	return len(r.unavailable()) > 0 || len(r.stalledShards()) > 0
}

func (r routeCheck) whereToLook() string {
	switch {
	case r.rejected() > 0:
		return "Fix the error of the messages that are being retried. Failed attempts slow the route down."
	case r.rate() > 0:
		return "The relay is sending, but too slowly. Check the destination's response time and the route's rate limit, or add a relay."
	}
	return r.waitOrRestart()
}

func (r routeCheck) lateBlocked() Finding {
	f := r.stuck("messages are late behind earlier messages of their keys")
	f.describe(r.waiting(), r.trend(), "No error that could block them is that old.", r.servedBy())
	f.Next = phrase.Steps(r.command("keys", "", "shows what each key is waiting for"), r.waitOrRestart())
	return f
}

func (r routeCheck) overdue() Finding {
	f := r.stuck("messages are overdue by " + r.age(r.OldestDue))
	f.describe("Their scheduled time or their next attempt is due, but they have not been sent.", r.servedBy())
	f.Next = phrase.Steps(r.waitOrRestart(), r.command("list", "--state scheduled,retrying --wide", "shows the messages and their due times"))
	return f
}

// waitOrRestart suggests a restart only if nothing shows that messages are being sent.
func (r routeCheck) waitOrRestart() string {
	shrinks := r.Trend != nil && r.Trend.PerSecond < 0
	if shrinks || r.rate() > 0 {
		return "The " + r.sender() + " is at work, so look again in a minute. If the backlog does not shrink, read the " + r.sender() + "'s log."
	}
	return "Read the " + r.sender() + "'s log, and check whether its calls are slow. If it shows no activity, restart the " + r.sender() + "."
}

// trend returns a sentence about the backlog's trend, if that is known.
func (r routeCheck) trend() string {
	if r.Trend == nil {
		return ""
	}
	return "The backlog " + phrase.Trend(r.Trend.PerSecond) + "."
}

func (r routeCheck) servedBy() string {
	owners := r.leaseHolders()
	if owners == nil {
		return "A " + r.sender() + " is running, but has not taken over the messages yet."
	}
	return phrase.Capital(r.sender()) + phrase.Choose(len(owners), " ", "s ") + phrase.List(owners) + phrase.Choose(len(owners), " is", " are") + " running."
}

func (r routeCheck) denied(t Trouble) Finding {
	f := r.stuck("the destination denies some messages")
	f.Bad, f.Error = r.isLate(), t.Error
	f.describe(r.waiting(), "Denied messages are retried automatically, and later messages of their keys wait.",
		"After a day, each denial uses up an attempt, until the message fails.")
	f.Next = phrase.Steps("Fix the credential or the permission at the destination.",
		r.command("list", "--state pending --wide", "the denied messages have an error"))
	return f
}

// stalledHandler returns a Finding if a worker reports that its handler makes no progress.
func (r routeCheck) stalledHandler() []Finding {
	for _, t := range r.Traffic {
		if t.Stalled == "" {
			continue
		}
		f := r.stuck("worker " + t.Relay + " is stalled")
		f.Error = t.Stalled
		f.describe(r.waiting(), keptUnlessExpired)
		f.Next = "Fix the cause that the error names. Restarting the worker is safe: its unfinished messages are handled again."
		return []Finding{f}
	}
	return nil
}
