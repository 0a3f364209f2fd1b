package admin

import (
	"slices"

	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/outbox"
)

// kindExpired means that messages have recently expired before they were sent.
const kindExpired Kind = "expired"

func (r routeCheck) failed() []Finding {
	c := r.parked(outbox.StateFailed)
	if c.Count == 0 {
		return nil
	}
	f := Finding{Kind: KindFailed, Bad: true, Since: c.Oldest}
	f.Error, f.Reason = r.lastErrorOf(outbox.StateFailed)
	f.Title = messages(c.Count, c.AtLeast) + " failed" + r.Held.titleEnd(c.Count)
	f.describe(r.Held.waiting(), phrase.Fact("Failed messages are kept, but are not retried automatically."), phrase.Figure(r.Dropped.text()))
	if r.Held.Messages > 0 {
		f.advise(r.command("keys", "", "shows the blocked keys, and how to free a single one"))
	}
	switch {
	case r.Dropped != nil:
		f.advise(r.droppedSteps(c.Count)...)
	case f.Reason == waits.TopicDropped: // the store could not count them in time
		f.advise(phrase.Say("Their topic was removed from the route. Find out which of them still have to be sent."),
			r.command("list", "--state failed --group", "shows which of them no route has sent"))
	case f.Reason == waits.Incomplete: // once these are gone, the other failures get their steps
		selection := "--state failed " + cmdline.Flag("error", errortext.PartlyCommitted)
		f.advise(r.command("list", selection, "shows the messages whose handler has committed only a part of its work"),
			r.command("discard", selection, "after you have completed their work by hand: they are never handled again, and the later messages of their keys continue"))
	case r.Held.Keys > 0:
		f.advise(
			r.command("list", "--state failed", "shows the messages and their errors"),
			r.command("retry", "", "after you have fixed the cause: a message that blocks its key is sent first, which keeps the order"),
			r.command("release", "", "instead, if the later messages cannot wait: they overtake the failed ones, which stay failed"),
			r.command("discard", "--state failed", "instead, if nobody needs them: they are never sent, and the later messages of their keys continue"))
	default:
		f.advise(
			r.command("list", "--state failed", "shows the messages and their errors"),
			r.command("retry", "", "after you have fixed the cause: one with a key may overwrite newer data, which --dry-run tells"),
			r.command("discard", "--state failed", "instead, if nobody needs them: they are never sent"))
	}
	return []Finding{f}
}

// blocked returns a sentence about the blocked messages, if there are any.
func (r routeCheck) blocked() phrase.Sentence {
	c := r.parked(outbox.StateBlocked)
	if c.Count == 0 {
		return phrase.Sentence{}
	}
	return phrase.Figure(phrase.Capital(messagesAre(c.Count, c.AtLeast)) + " blocked behind an earlier message of the same key.")
}

// retrying returns a Finding for the retrying messages that have an error or are snoozed, and one for
// those that an operator has queued.
func (r routeCheck) retrying() (all []Finding) {
	c := r.parked(outbox.StateRetrying)
	switch {
	case r.rejected() > 0:
		all = append(all, r.retriedAfterError(c))
	case c.Snoozed > 0 && c.LastReason != waits.NoFunction: // noFunction reports that
		all = append(all, r.snoozed(c))
	}
	if c.Queued > 0 {
		all = append(all, r.queued(c))
	}
	return all
}

func (r routeCheck) retriedAfterError(c StateCount) Finding {
	f := Finding{Kind: KindRetrying, Bad: r.tooOld(c.Oldest), Since: c.Oldest}
	f.Error, f.Reason = r.lastErrorOf(outbox.StateRetrying)
	f.Title = messagesAre(r.rejected(), c.AtLeast) + " being retried after an error"
	if r.Paused || r.Orphaned {
		f.Title = messagesAre(r.rejected(), c.AtLeast) + " waiting to be retried after an error"
	}
	f.Title += r.HeldByRetries.titleEnd(r.rejected())
	snoozed := ""
	if c.Snoozed > 0 {
		snoozed = phrase.Number(c.Snoozed) + phrase.Choose(c.Snoozed, " more is", " more are") + " snoozed."
	}
	f.describe(r.oldestWaits(c), phrase.Figure(snoozed), r.blocked(), phrase.Fact("A message that uses up its attempts is kept as failed."))
	if r.HeldByRetries.Keys > 0 {
		f.Bad = true
		f.advise(
			r.command("keys", "", "shows the blocked keys, and how to free a single one"),
			r.command("list", "--state retrying", "shows the messages, their errors and their next attempts"),
			r.command("retry", "--state retrying", "after you have fixed the cause: makes the next attempts now, which keeps the order"),
			r.command("release", "--state retrying", "instead, if the later messages cannot wait: those that block them fail, and are overtaken"))
		return f
	}
	f.advise(phrase.Say("If the error persists, fix its cause. The next attempt is automatic."),
		r.command("list", "--state retrying", "shows the messages and their errors"))
	return f
}

func (r routeCheck) snoozed(c StateCount) Finding {
	f := Finding{Kind: KindRetrying, Bad: r.tooOld(c.Oldest), Since: c.Oldest}
	f.Error, f.Reason = r.lastErrorOf(outbox.StateRetrying)
	f.Title = messagesAre(c.Snoozed, c.AtLeast) + " snoozed"
	who := "destination"
	if r.runsHandler() {
		who = "handler"
	}
	f.describe(r.oldestWaits(c), r.blocked(), phrase.Fact("The "+who+" has asked to get them later, which uses up no attempt."))
	f.advise(phrase.Say("Wait. If such long delays are expected, run status with a larger --max-age."),
		r.command("list", "--state retrying --wide", "shows the messages and why they are snoozed"))
	return f
}

// queued is never Bad. If the messages wait for too long, delays says why.
func (r routeCheck) queued(c StateCount) Finding {
	f := Finding{Kind: KindRetrying, Since: c.QueuedAt}
	f.Title = messages(c.Queued, c.AtLeast) + phrase.Choose(c.Queued, " was", " were") + " queued by an operator"
	f.describe(phrase.Figure("The retry was requested "+r.age(c.QueuedAt)+" ago."), phrase.Fact("This count falls as the "+r.sender()+" works through the queued messages."))
	if r.tooOld(c.QueuedAt) || r.Paused || r.Orphaned {
		f.advise(phrase.Say("Do not retry them again. They are sent once the route's other problem is resolved."))
	} else {
		f.advise(phrase.Say("Wait. The " + r.sender() + " picks up queued messages automatically."))
	}
	return f
}

func (r routeCheck) oldestWaits(c StateCount) phrase.Sentence {
	if c.Oldest.IsZero() {
		return phrase.Sentence{}
	}
	return phrase.Figure(phrase.Choose(c.Count, "It", "The oldest") + " has been waiting for " + r.age(c.Oldest) + ".")
}

// expired is never Bad, because the application has asked for the expiry, or a newer run does the work.
func (r routeCheck) expired() []Finding {
	c := r.parked(outbox.StateExpired)
	if c.Recent == 0 {
		return nil
	}
	f := Finding{Kind: kindExpired, Title: messages(c.Recent, false) + " expired in the last hour"}
	if c.RecentAtLeast {
		f.Title = "at least " + f.Title
	}
	f.describe(phrase.Figure("The "+r.sender()+" found the latest "+r.age(c.LastAt)+" ago."), phrase.Fact("It finds them when their turn comes, so a backlog can hold more."),
		phrase.Fact("An expired message was not sent before its expiry time, or before its schedule's next run, and will not be sent automatically."))
	f.advise(
		r.command("list", "--state expired", "shows the expired messages"),
		r.command("retry", "--state expired", "only if they are still useful: sends every stored expired message of the route, also those that expired over an hour ago"))
	return []Finding{f}
}

// lastErrorOf returns the route's last error if the store gives none by state.
func (r *RouteStatus) lastErrorOf(state outbox.State) (string, waits.Reason) {
	if slices.ContainsFunc(r.Parked, func(c StateCount) bool { return c.LastError != "" }) {
		c := r.parked(state)
		return c.LastError, c.LastReason
	}
	return r.LastError, r.LastReason
}
