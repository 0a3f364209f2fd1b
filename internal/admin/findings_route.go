package admin

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/outbox"
)

// keptUnlessExpired says what happens to waiting messages.
var keptUnlessExpired = phrase.Fact("Waiting messages are kept, unless their expiry time passes.")

// routeCheck finds what is wrong with one route.
type routeCheck struct {
	*RouteStatus
	now      time.Time // by the database's clock
	maxAge   time.Duration
	diskFull bool
	noRelays bool // none runs, for any route

	hasSpares    bool // it has more relays than shards
	mayBeRenamed bool // a new route waits, which may continue this one
	wouldClean   bool // see Status.wouldClean
}

// findings returns the route's findings, without its name.
func (r routeCheck) findings() []Finding {
	rest := r.withoutHeld()
	return slices.Concat(rest.delays(), rest.noFunction(), r.failed(), rest.retrying(), r.expired(), r.givenUp())
}

// delays returns why the route's messages wait. The first reason that applies hides the others, so each
// must be Bad if isLate.
func (r routeCheck) delays() []Finding {
	if r.Paused {
		return []Finding{r.paused()}
	}
	if r.Orphaned {
		return []Finding{r.orphaned()}
	}
	if outages := slices.Concat(r.unavailable(), r.stalledShards(), r.stalledHandler()); len(outages) > 0 {
		if r.isLate() && !slices.ContainsFunc(outages, func(f Finding) bool { return f.Bad }) {
			return append(outages, r.late()) // the messages are older than the outage
		}
		return outages
	}
	denial := slices.IndexFunc(r.Troubles, func(t storage.Trouble) bool { return t.Alarm && !t.Stops() })
	switch {
	case denial >= 0 && r.Pending > 0:
		return []Finding{r.denied(r.Troubles[denial])}
	case !r.isLate():
		return nil
	case r.Trend.Left() > 0:
		return []Finding{r.catchingUp()}
	case r.pendingAreLate():
		return []Finding{r.late()}
	case r.blockedAreLate():
		return []Finding{r.lateBlocked()}
	}
	return []Finding{r.overdue()}
}

func (r routeCheck) tooOld(at time.Time) bool { return Age(at, r.now) > r.maxAge }

// age returns how long ago a time was, for people.
func (r routeCheck) age(at time.Time) string { return Short(Age(at, r.now)) }

// isLate reports whether a message that could be sent has waited for too long.
func (r routeCheck) isLate() bool {
	r.maxAge += r.explainedByLongCalls()
	return r.pendingAreLate() || r.blockedAreLate() || r.tooOld(r.OldestDue)
}

// pendingAreLate includes the messages that an operator has retried.
func (r routeCheck) pendingAreLate() bool {
	return r.tooOld(r.OldestPending) || r.tooOld(r.parked(outbox.StateRetrying).QueuedAt)
}

// blockedAreLate reports whether blocked messages have waited for too long, and no Bad finding explains it.
// The counts do not say what each waits for, but that cannot be a much younger message.
func (r routeCheck) blockedAreLate() bool {
	since := r.parked(outbox.StateBlocked).Oldest
	retrying := r.parked(outbox.StateRetrying)
	behindRetry := retrying.Count > retrying.Queued && r.tooOld(retrying.Oldest) && retrying.Oldest.Sub(since) <= r.maxAge
	return r.tooOld(since) && !behindRetry
}

// hasParkedWork reports whether parked messages need a relay, now or later.
func (r routeCheck) hasParkedWork() bool {
	return r.parked(outbox.StateRetrying).Count+r.parked(outbox.StateBlocked).Count+r.parked(outbox.StateScheduled).Count > 0
}

// backlogSize returns the backlog in words, such as "about 1,200 messages".
func (r routeCheck) backlogSize() string {
	size := messages(r.backlog(), r.backlogCapped())
	if r.PendingEstimated > 0 && !r.backlogCapped() {
		return "about " + size
	}
	return size
}

// waiting returns a sentence with the size and the age of the backlog.
func (r routeCheck) waiting() phrase.Sentence {
	n, oldest := r.backlog(), r.OldestWaiting()
	size := phrase.Capital(r.backlogSize())
	switch {
	case n == 0 && oldest.IsZero():
		return r.noneWaiting()
	case n == 0: // the count has timed out
		return phrase.Figure("The oldest message has been waiting for " + r.age(oldest) + ".")
	case oldest.IsZero():
		return phrase.Figure(size + phrase.Choose(n, " is", " are") + " waiting.")
	case n == 1:
		return phrase.Figure(size + " has been waiting for " + r.age(oldest) + ".")
	}
	return phrase.Figure(size + " are waiting, the oldest for " + r.age(oldest) + ".")
}

// noneWaiting returns the sentence for a route that has nothing to send.
func (r routeCheck) noneWaiting() phrase.Sentence {
	if r.Held.Messages > 0 {
		return phrase.Fact("Only messages behind failed ones are waiting.")
	}
	return phrase.Fact("No messages are waiting.")
}

// scheduledLater returns a sentence about the messages that are not due yet, if there are any.
func (r routeCheck) scheduledLater() phrase.Sentence {
	c := r.parked(outbox.StateScheduled)
	if c.Count <= c.Due {
		return phrase.Sentence{}
	}
	return phrase.Figure(phrase.Capital(messagesAre(c.Count-c.Due, c.AtLeast)) + " scheduled for later.")
}

// command returns a step with a command for this route. flags may be empty.
func (r routeCheck) command(name, flags, comment string) phrase.Step {
	return phrase.Run(strings.TrimSpace(name+" "+cmdline.Flag("route", r.Name)+" "+flags), comment)
}

// sender returns what the user calls the process that serves the route.
func (r *RouteStatus) sender() string {
	if r.runsHandler() {
		return "worker"
	}
	return "relay"
}

// runsHandler reports whether the route's destination is a handler in the relay's program.
func (r *RouteStatus) runsHandler() bool {
	return slices.ContainsFunc(r.Destinations, func(to string) bool { return strings.HasPrefix(to, "handler:") })
}

// OldestWaiting returns the time since which the oldest pending, retrying, blocked or overdue
// message has been waiting. It is zero if none is waiting.
func (r *RouteStatus) OldestWaiting() time.Time {
	all := []time.Time{r.OldestPending, r.OldestDue, r.parked(outbox.StateRetrying).Oldest, r.parked(outbox.StateBlocked).Oldest}
	all = slices.DeleteFunc(all, time.Time.IsZero)
	if len(all) == 0 {
		return time.Time{}
	}
	return slices.MinFunc(all, time.Time.Compare)
}

// Owners returns the relays that have a lease on the route, without duplicates. If there are
// none, it returns a single placeholder string that says so.
func (r *RouteStatus) Owners() []string {
	if owners := r.leaseHolders(); owners != nil {
		return owners
	}
	return []string{"none has a lease now"}
}

func (r *RouteStatus) leaseHolders() (owners []string) {
	for _, s := range r.Shards {
		if s.Owner != "" && !slices.Contains(owners, s.Owner) {
			owners = append(owners, s.Owner)
		}
	}
	return owners
}

// PausedByAdopt is the PausedBy of a route that `postrider adopt` has created and not started yet.
const PausedByAdopt = "postrider adopt"

func (r routeCheck) paused() Finding {
	forgotten := r.tooOld(r.PausedAt) && r.hasParkedWork()
	f := Finding{Kind: KindPaused, Bad: r.isLate() || forgotten, Since: r.PausedAt}
	f.Title = "paused by " + r.PausedBy + " " + r.age(r.PausedAt) + " ago"
	if r.PausedBy == PausedByAdopt {
		f.describe(r.waiting(), phrase.Fact("It was created to take over your existing outbox table, whose messages your old relay still sends."))
		f.advise(phrase.Say("Do not resume the route by hand. It starts when the person who runs the migration finishes it, with adopt --switch or adopt --move."))
		return f
	}
	effect := []phrase.Sentence{phrase.Fact("No messages are waiting yet. New ones will wait until you resume it.")}
	if oldest := r.OldestWaiting(); !oldest.IsZero() {
		effect[0] = phrase.Figure(phrase.Capital(r.backlogSize()) + " will wait until you resume it. The oldest has been waiting for " + r.age(oldest) + ".")
	} else if r.Held.Messages > 0 {
		effect[0] = phrase.Fact("No messages are sent until you resume it.")
	}
	effect = append(effect, r.scheduledLater())
	if r.PausedNote != "" {
		effect = append(effect, phrase.About(r.PausedNote, "The reason given is "+strconv.Quote(r.PausedNote)+"."))
	}
	steps := []phrase.Step{phrase.Run("resume "+cmdline.Operand(r.Name), "when the reason for the pause is over")}
	if r.stopsCleanup() {
		f.Bad, effect = true, append(effect, keepsAllTopics)
	}
	if f.Bad && r.Orphaned && !r.mayBeRenamed {
		steps = append(steps, r.howToRemove())
	}
	f.describe(effect...)
	f.advise(steps...)
	return f
}

func (r routeCheck) orphaned() Finding {
	f := Finding{Kind: KindOrphaned, Bad: !r.OldestPending.IsZero() || r.hasParkedWork(), Since: r.OldestWaiting()}
	f.Title = "no " + r.sender() + " is running for it"
	effect := []phrase.Sentence{r.noneWaiting(), phrase.Fact("New ones will wait until a " + r.sender() + " starts.")}
	if f.Bad {
		effect = []phrase.Sentence{r.waiting(), phrase.Fact("Nothing is sent until a " + r.sender() + " starts."), keptUnlessExpired}
	}
	if r.stopsCleanup() {
		f.Bad, effect = true, append(effect, keepsAllTopics)
	}
	if r.diskFull {
		f.describe(append(effect, phrase.Fact("A "+r.sender()+" that cannot write to the full disk also appears to be stopped."))...)
		f.advise(phrase.Say("Free disk space first."))
		return f
	}
	f.describe(append(effect, r.scheduledLater(), phrase.Fact("If a "+r.sender()+" should be running, look for database errors in its log."))...)
	if r.mayBeRenamed { // a removal would delete what continue needs
		f.advise(phrase.Say("Resolve the problem of the new name first. With continue, it takes these messages over."))
		return f
	}
	f.advise(append(r.howToStart(), r.howToRemove())...)
	return f
}

// keepsAllTopics says what follows from stopsCleanup.
var keepsAllTopics = phrase.Fact("Its last relay had retention.sent: keep, so no message of any topic is deleted. " +
	"If that is intended, give the other relays the same setting.")

// stopsCleanup reports whether the outbox grows forever, only because of this route, which nobody serves.
func (r routeCheck) stopsCleanup() bool {
	return r.Orphaned && r.RetentionSent == "keep" && r.wouldClean
}

// wouldClean reports whether routes have relays, and all of those take their retention from the other routes.
func (s *Status) wouldClean() bool {
	isServed := func(r RouteStatus) bool { return !r.Orphaned }
	hasOwn := func(r RouteStatus) bool { return isServed(r) && r.RetentionSent != "" }
	return slices.ContainsFunc(s.Routes, isServed) && !slices.ContainsFunc(s.Routes, hasOwn)
}

// howToRemove returns the step for a route that is no longer needed. It is empty if no relay runs at
// all, because that is an outage.
func (r routeCheck) howToRemove() phrase.Step {
	if r.noRelays {
		return phrase.Step{}
	}
	unsent := "its unsent messages"
	if r.backlog() > 0 && r.Held.Messages == 0 { // the backlog lacks the held messages
		unsent += " (" + r.backlogSize() + " waiting now)"
	}
	return phrase.Run("route remove "+cmdline.Operand(r.Name), "only if the route is retired for good: it never sends "+unsent+
		", and they become unrouted unless another route has them")
}

// howToStart returns the steps that start a relay for the route.
func (r *RouteStatus) howToStart() []phrase.Step {
	if r.runsHandler() {
		return []phrase.Step{phrase.Say("Start the worker, or the application that runs this handler.")}
	}
	hasTopics := slices.ContainsFunc(r.Shards, func(s ShardStatus) bool { return len(s.Topics) > 0 && !slices.Contains(s.Topics, "**") })
	if hasTopics {
		return []phrase.Step{phrase.Say("Start a relay with the configuration file that has this route. Do not use --to, which would not keep its topics.")}
	}
	to, comment := "DESTINATION", "if the route has a configuration file, use --config instead"
	if len(r.Destinations) == 1 {
		switch known := r.Destinations[0]; {
		case strings.HasPrefix(known, "http"): // a webhook's options, such as its signing key, are not recorded
			comment = "DESTINATION is " + known + " with the options that it had; " + comment
		case isComplete(known):
			to = known
		}
	}
	return []phrase.Step{phrase.Say(phrase.RestartRelay), phrase.Run("relay "+cmdline.Flag("to", to)+" "+cmdline.Flag("route", r.Name), comment)}
}

// isComplete reports whether a recorded destination is a URL that has lost neither a secret nor its host.
func isComplete(to string) bool {
	hasHost := strings.Contains(to, "://") && !strings.Contains(to, ":///")
	return hasHost && !strings.Contains(to, "[redacted]") && !strings.Contains(to, "@")
}

func (r routeCheck) stuck(title string) Finding {
	return Finding{Kind: KindStuck, Bad: true, Since: r.OldestWaiting(), Title: title}
}

func (r routeCheck) catchingUp() Finding {
	f := r.stuck("it is catching up, and will be done in about " + Short(r.Trend.Left()))
	f.CatchingUp = true
	r.describeLate(&f, r.waiting(), r.trend())
	if f.Error == "" {
		f.advise(r.useSpares(), phrase.Say("Wait. The "+r.sender()+" is working through the backlog."))
	}
	return f
}

func (r routeCheck) late() Finding {
	f := r.stuck("messages are late")
	if r.isInterrupted() {
		f.describe(r.waiting(), r.trend(), r.servedBy(), keptUnlessExpired,
			phrase.Fact("The route also has an outage. Its cause may be older than reported."))
		f.advise(phrase.Say("Resolve the outage that is reported for this route first."))
		return f
	}
	if r.runsHandler() {
		r.describeLate(&f, r.waiting(), r.trend(), r.servedBy(), phrase.Fact("The handler may be slow, or a call may still be running."))
		f.advise(
			r.useSpares(),
			phrase.Say("Read the worker's log, which reports a hung call or a full connection pool."),
			phrase.Say("After a deploy or a rebalance, the call may be running in a worker that has handed its shard over. The list below then names that worker."),
			phrase.Say("If calls are expected to take this long, give the handler a timeout above that, and enough concurrency."),
			r.command("list", "--state pending --wide", "a message without an error is being handled, or is waiting for its turn"))
		return f
	}
	r.describeLate(&f, r.waiting(), r.trend(), r.servedBy(), keptUnlessExpired)
	f.advise(r.whereToLook(), r.useSpares(),
		r.command("keys", "", "shows whether one key or tenant has most of the backlog"),
		r.command("list", "--state pending --wide", "shows the waiting messages"))
	return f
}

// useSpares returns an empty step if no relay stands by.
func (r routeCheck) useSpares() phrase.Step {
	if !r.hasSpares {
		return phrase.Step{}
	}
	return phrase.Say("There are more " + r.sender() + "s than shards, so some stand by. To go faster, raise concurrency or, on PostgreSQL, add shards with reshard.")
}

// isInterrupted reports whether a relay reports an outage of the destination or the database.
func (r routeCheck) isInterrupted() bool {
	return len(r.unavailable()) > 0 || len(r.stalledShards()) > 0
}

func (r routeCheck) whereToLook() phrase.Step {
	switch {
	case r.rejected() > 0:
		return phrase.Say("Fix the error of the messages that are being retried. Failed attempts slow the route down.")
	case r.rate() > 0:
		return phrase.Say("The relay is sending, but too slowly. Check the destination's response time and the route's rate limit, or add a relay.")
	}
	return r.waitOrRestart()
}

func (r routeCheck) lateBlocked() Finding {
	f := r.stuck("messages are late behind earlier messages of their keys")
	r.describeLate(&f, r.waiting(), r.trend(), phrase.Fact("No error that could block them is that old."), r.servedBy())
	f.advise(r.command("keys", "", "shows what each key is waiting for"), r.waitOrRestart())
	return f
}

func (r routeCheck) overdue() Finding {
	f := r.stuck("messages are overdue by " + r.age(r.OldestDue))
	r.describeLate(&f, phrase.Fact("Their scheduled time or their next attempt is due, but they have not been sent."), r.servedBy())
	f.advise(r.waitOrRestart(), r.command("list", "--state scheduled,retrying --wide", "shows the messages and their due times"))
	return f
}

// waitOrRestart suggests a restart only if nothing shows that messages are being sent.
func (r routeCheck) waitOrRestart() phrase.Step {
	shrinks := r.Trend != nil && r.Trend.PerSecond < 0
	if shrinks || r.rate() > 0 {
		return phrase.Say("The " + r.sender() + " is at work, so look again in a minute. If the backlog does not shrink, read the " + r.sender() + "'s log.")
	}
	return phrase.Say("Read the " + r.sender() + "'s log, and check whether its calls are slow. If it shows no activity, restart the " + r.sender() + ".")
}

// trend returns a sentence about the backlog's trend, if that is known.
func (r routeCheck) trend() phrase.Sentence {
	if r.Trend == nil {
		return phrase.Sentence{}
	}
	return phrase.Sentence{Text: "The backlog " + phrase.Trend(r.Trend.PerSecond) + ".", Own: r.Trend.PerSecond != 0}
}

func (r routeCheck) servedBy() phrase.Sentence {
	owners := r.leaseHolders()
	if owners == nil {
		return phrase.Fact("A " + r.sender() + " is running, but has not taken over the messages yet.")
	}
	names := phrase.List(owners)
	return phrase.About(names, phrase.Capital(r.sender())+phrase.Choose(len(owners), " ", "s ")+names+phrase.Choose(len(owners), " is", " are")+" running.")
}

func (r routeCheck) denied(t storage.Trouble) Finding {
	f := r.stuck("the destination denies some messages")
	f.Bad, f.Error = r.isLate(), t.Error
	f.describe(r.waiting(), phrase.Fact("Denied messages are retried automatically, and later messages of their keys wait."),
		phrase.Fact("After a day, each denial uses up an attempt, until the message fails."))
	f.advise(phrase.Say("Fix the credential or the permission at the destination."),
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
		f.advise(phrase.Say("Fix the cause that the error names. Restarting the worker is safe: its unfinished messages are handled again."))
		return []Finding{f}
	}
	return nil
}
