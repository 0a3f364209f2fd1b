package admin

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/postrider/postrider/internal/text/shellword"
	"github.com/postrider/postrider/outbox"
)

// PausedByAdopt is the PausedBy of a route that `postrider adopt` has created and not started yet.
const PausedByAdopt = "postrider adopt"

// findings returns what is wrong with the route, without the route's name. now is the
// present time by the database's clock.
func (r *RouteStatus) findings(now time.Time, maxAge time.Duration) (all []Finding) {
	add := func(kind Kind, bad bool, format string, args ...any) {
		all = append(all, Finding{Kind: kind, Bad: bad, Text: fmt.Sprintf(format, args...), Since: r.since(kind)})
		if kind == KindOrphaned {
			all[len(all)-1].Next = r.howToStart()
		}
		if kind == KindStuck && r.runsHandler() {
			all[len(all)-1].Text += "; a handler may still be running"
			all[len(all)-1].Next = "read the log of the program that runs the handler, which names a hung call or a full pool; if it may take that long, give status a larger --max-age\n" +
				"postrider list --route " + shellword.Quote(r.Name) + " --state pending --wide    # a message without an error is being handled, or waits for its turn"
		}
	}
	waits, aside := r.waits(now)
	stopped := r.stopped(now, maxAge, waits)
	late := Age(r.OldestPending, now) > maxAge
	denied := slices.IndexFunc(r.Troubles, func(t Trouble) bool { return t.Alarm && !t.Stops() })
	overdue := Age(r.OldestDue, now)
	switch {
	case r.Paused:
		age, note := Age(r.PausedAt, now), ""
		if r.PausedNote != "" {
			note = " (" + r.PausedNote + ")"
		}
		add(KindPaused, late || age > maxAge && aside != "", "paused %s ago by %s, at %s%s; %s", Short(age), r.PausedBy, r.PausedAt.UTC().Format(time.RFC3339), note, waits+aside)
		if r.PausedBy == PausedByAdopt {
			all[0].Next = "do not resume it by hand: adopt starts it with --switch or --move"
		}
	case r.Orphaned && (!r.OldestPending.IsZero() || aside != ""):
		add(KindOrphaned, true, "no relay serves it; %s", waits+aside)
	case r.Orphaned:
		add(KindOrphaned, false, "no relay serves it; no messages wait")
	case stopped != nil:
		all = append(all, stopped...)
		if late && !slices.ContainsFunc(stopped, func(f Finding) bool { return f.Bad }) {
			add(KindStuck, true, "%s", waits)
		}
	case denied >= 0 && r.Pending > 0:
		add(KindStuck, late || overdue > maxAge, "its destination denies some messages, and their keys wait: %s; %s", r.Troubles[denied].Error, waits+aside)
		all[0].Next = "fix the credential or permission at the receiver, or discard these messages; after a day they spend attempts\n" +
			"postrider list --route " + shellword.Quote(r.Name) + " --state pending --wide    # the denied messages have an error"
	case late && r.Trend.Left() > 0:
		all = append(all, Finding{Kind: KindStuck, Bad: true, CatchingUp: true, Since: r.since(KindStuck),
			Text: waits + "; it is catching up, and will be done in about " + Short(r.Trend.Left()), Next: "wait: its relays are sending the backlog"})
	case late:
		add(KindStuck, true, "%s, although a relay serves it: %s", waits, strings.Join(r.Owners(), ", "))
	case Age(r.oldest(outbox.StateBlocked), now) > maxAge && r.oldest(outbox.StateFailed).IsZero() && r.oldest(outbox.StateRetrying).IsZero():
		add(KindStuck, true, "%s, although a relay serves it: %s", waits+aside, strings.Join(r.Owners(), ", "))
	case overdue > maxAge:
		add(KindStuck, true, "parked messages are overdue by %s, although a relay serves it: %s", Short(overdue), strings.Join(r.Owners(), ", "))
	}
	if relays := r.mixed(); relays != "" {
		add(KindMixed, true, "its relays take different topics, so each skips what the others take: %s", relays)
	}
	if n, more := r.Count(outbox.StateFailed); n > 0 {
		text, lastError := messages(n, more)+" failed", r.lastErrorOf(outbox.StateFailed)
		if b, more := r.Count(outbox.StateBlocked); b > 0 {
			text += ", " + messages(b, more) + " blocked"
		}
		if r.Dropped != nil {
			text += r.Dropped.text()
		}
		add(KindFailed, true, "%s; the latest error: %s", text, orUnknown(lastError))
		all[len(all)-1].Error = lastError
		all[len(all)-1].Next = r.droppedSteps(n, lastError)
	}
	if n, more := r.Count(outbox.StateRetrying); n > 0 {
		text, lastError := messages(n, more)+" refused", r.lastErrorOf(outbox.StateRetrying)
		if strings.Contains(lastError, "snoozed for ") { // see outbox.Snooze
			text = messages(n, more) + " snoozed or refused"
		} else if lastError == "" && Age(r.oldest(outbox.StateRetrying), now) > maxAge {
			text = messages(n, more) + " retried by an operator or refused"
		}
		if !r.Orphaned && !r.Paused {
			text += ", retried automatically"
		}
		if b, more := r.Count(outbox.StateBlocked); b > 0 {
			text += ", " + messages(b, more) + " blocked"
		}
		age := Age(r.oldest(outbox.StateRetrying), now)
		if age > maxAge {
			text += ", the oldest waiting for " + Short(age)
		}
		add(KindRetrying, age > maxAge, "%s; the latest error: %s", text, orUnknown(lastError))
		all[len(all)-1].Error = lastError
	}
	return all
}

// lastErrorOf returns the route's last error if the store gives none by state.
func (r *RouteStatus) lastErrorOf(state outbox.State) string {
	fallback := r.LastError
	for _, c := range r.Parked {
		if c.LastError == "" {
			continue
		}
		if c.State == state {
			return c.LastError
		}
		fallback = ""
	}
	return fallback
}

// runsHandler reports whether the route's destination is a handler in the relay's program.
func (r *RouteStatus) runsHandler() bool {
	return slices.ContainsFunc(r.Destinations, func(to string) bool { return strings.HasPrefix(to, "handler:") })
}

// since returns the Since of a Finding.
func (r *RouteStatus) since(kind Kind) time.Time {
	switch kind {
	case KindPaused:
		return r.PausedAt
	case KindFailed:
		return r.oldest(outbox.StateFailed)
	case KindRetrying:
		return r.oldest(outbox.StateRetrying)
	case KindMixed:
		return time.Time{}
	}
	return r.OldestWaiting()
}

// OldestWaiting returns since when the oldest message waits that is pending, retrying, blocked or
// overdue. It is zero if none waits.
func (r *RouteStatus) OldestWaiting() time.Time {
	all := slices.DeleteFunc([]time.Time{r.OldestPending, r.OldestDue, r.oldest(outbox.StateRetrying), r.oldest(outbox.StateBlocked)}, time.Time.IsZero)
	if len(all) == 0 {
		return time.Time{}
	}
	return slices.MinFunc(all, time.Time.Compare)
}

// waits describes the messages that wait. waits is about those without an outcome. aside is
// about the parked ones that wait for a relay, too.
func (r *RouteStatus) waits(now time.Time) (waits, aside string) {
	waits = "about " + messages(r.Pending, false) + " pending"
	if !r.OldestPending.IsZero() {
		waits += ", the oldest for " + Short(Age(r.OldestPending, now))
	}
	for _, state := range []outbox.State{outbox.StateRetrying, outbox.StateBlocked, outbox.StateScheduled} {
		if n, more := r.Count(state); n > 0 {
			aside += "; " + messages(n, more) + " " + string(state)
		}
	}
	return waits, aside
}

// oldest returns when the oldest parked message of a state was enqueued. It is zero if
// there is none.
func (r *RouteStatus) oldest(s outbox.State) time.Time {
	for _, c := range r.Parked {
		if c.State == s {
			return c.Oldest
		}
	}
	return time.Time{}
}

// Owners returns the relays that have a lease on the route, without duplicates. If there
// are none, it returns one text that says so.
func (r *RouteStatus) Owners() []string {
	var owners []string
	for _, s := range r.Shards {
		if s.Owner != "" && !slices.Contains(owners, s.Owner) {
			owners = append(owners, s.Owner)
		}
	}
	if owners == nil {
		return []string{"none has a lease now"}
	}
	return owners
}

// mixed says which relay takes which topics. It returns an empty string if all take the
// same.
func (r *RouteStatus) mixed() string {
	var relays, different []string
	for _, s := range r.Shards {
		if s.Owner == "" {
			continue
		}
		topics := strings.Join(s.Topics, ",")
		if relay := s.Owner + " takes " + topics; !slices.Contains(relays, relay) {
			relays = append(relays, relay)
		}
		if !slices.Contains(different, topics) {
			different = append(different, topics)
		}
	}
	if len(different) < 2 {
		return ""
	}
	return strings.Join(relays, ", ")
}

func orUnknown(text string) string {
	if text == "" {
		return "not recorded"
	}
	return text
}
