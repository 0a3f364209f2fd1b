package admin

import (
	"slices"
	"strings"
	"time"

	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/internal/text/shellword"
	"github.com/postrider/postrider/outbox"
)

// keptUnlessExpired says what happens to waiting messages.
const keptUnlessExpired = "Waiting messages are kept, unless their expiry time passes."

// routeCheck finds what is wrong with one route.
type routeCheck struct {
	*RouteStatus
	now      time.Time // by the database's clock
	maxAge   time.Duration
	diskFull bool
	noRelays bool // none runs, for any route
}

// findings returns the route's findings, without its name.
func (r routeCheck) findings() []Finding {
	return slices.Concat(r.delays(), r.differentTopics(), r.failed(), r.retrying(), r.expired())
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
	denial := slices.IndexFunc(r.Troubles, func(t Trouble) bool { return t.Alarm && !t.Stops() })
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
	mayBlock := func(c StateCount) bool { return c.Oldest.Sub(since) <= r.maxAge }
	retrying := r.parked(outbox.StateRetrying)
	behindRetry := retrying.Count > retrying.Queued && r.tooOld(retrying.Oldest) && mayBlock(retrying)
	behindFailure := r.failuresHold() && mayBlock(r.parked(outbox.StateFailed))
	return r.tooOld(since) && !behindRetry && !behindFailure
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
func (r routeCheck) waiting() string {
	n, oldest := r.backlog(), r.OldestWaiting()
	size := phrase.Capital(r.backlogSize())
	switch {
	case n == 0 && oldest.IsZero():
		return "No messages are waiting."
	case n == 0: // the count has timed out
		return "The oldest message has been waiting for " + r.age(oldest) + "."
	case oldest.IsZero():
		return size + phrase.Choose(n, " is", " are") + " waiting."
	case n == 1:
		return size + " has been waiting for " + r.age(oldest) + "."
	}
	return size + " are waiting, the oldest for " + r.age(oldest) + "."
}

// scheduledLater returns a sentence about the messages that are not due yet, if there are any.
func (r routeCheck) scheduledLater() string {
	c := r.parked(outbox.StateScheduled)
	if c.Count <= c.Due {
		return ""
	}
	return phrase.Capital(messagesAre(c.Count-c.Due, c.AtLeast)) + " scheduled for later."
}

// command returns a step with a command for this route. flags may be empty.
func (r routeCheck) command(name, flags, comment string) string {
	return strings.TrimSpace("postrider "+name+" "+shellword.Flag("route", r.Name)+" "+flags) + "    # " + comment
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
