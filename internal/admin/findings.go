package admin

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/internal/text/phrase"
)

// Kind says what a Finding is about.
type Kind string

const (
	KindLog      Kind = "log"      // a message table was changed by hand
	KindDisk     Kind = "disk"     // the database's disk is full
	KindLocked   Kind = "locked"   // a session of the database holds a lock that relays need
	KindUnknown  Kind = "unknown"  // parts of the Status took too long to read
	KindStuck    Kind = "stuck"    // messages wait although a relay serves the route
	KindAway     Kind = "away"     // a relay reports that a destination is unavailable
	KindStopped  Kind = "stopped"  // a relay reports that shards are stalled by database errors
	KindOrphaned Kind = "orphaned" // no relay serves the route
	KindFailed   Kind = "failed"   // messages have failed
	KindMixed    Kind = "mixed"    // the relays of the route have different settings
	KindUnrouted Kind = "unrouted" // no route matches a topic
	KindPaused   Kind = "paused"   // an operator has paused the route
	KindRetrying Kind = "retrying" // messages wait for another attempt

	KindDuplicate Kind = "duplicate" // two routes send a topic to the same destination
	KindFairness  Kind = "fairness"  // a relay cannot set more of a backlog aside
	KindUndecided Kind = "undecided" // a new route may be an old one under a new name, and waits for continue or start
	KindInbox     Kind = "inbox"     // a consumer's transaction holds an inbox record for a long time, or waits for a lock

	KindNoFunction Kind = "no_function" // a handler neither takes nor ignores the type of some messages
	KindGivenUp    Kind = "given_up"    // a handler's give-up function has ended messages

	KindTimersOverdue Kind = "timers_overdue" // timers are due, but have not fired
	KindTimersBroken  Kind = "timers_broken"  // the messages of timers cannot be enqueued

	KindSchedulesOverdue Kind = "schedules_overdue" // the times of schedules have come, but their runs were not enqueued
	KindSchedulesFailing Kind = "schedules_failing" // a relay reports that it cannot enqueue runs
	KindSchedulesMixed   Kind = "schedules_mixed"   // relays have different schedules for one topic
)

// Finding is a fact about a store that an operator should know.
type Finding struct {
	Kind Kind `json:"kind"`
	// Bad means that an operator must act. Otherwise the cause may resolve on its own, or is
	// intended.
	Bad   bool   `json:"bad"`
	Route string `json:"route,omitempty"`
	// CatchingUp means that the backlog of a late route, or of overdue timers, is shrinking. The
	// Finding is still Bad, because the messages are late.
	CatchingUp bool `json:"catching_up,omitempty"`
	// Topic is the topic that no route matches. Only KindUnrouted has it.
	Topic string `json:"topic,omitempty"`
	// Title says what happened, as a short sentence without a final period and without the route.
	Title string `json:"title,omitempty"`
	// Text is the full human-readable description: the Title, the numbers and the effect, and the
	// Error. Both can contain text from the database, so escape them.
	Text string `json:"text"`
	// Since is when the problem began, or when the oldest affected message was enqueued. It is
	// zero if that is not known.
	// For KindAway and KindStopped it is when a running relay first saw the problem.
	Since time.Time `json:"since,omitzero"`
	// Error is the error message from the broker or the database. Text ends with them. It may be
	// empty.
	Error string `json:"error,omitempty"`
	// Reason is that of the Error, if it is a message's.
	Reason waits.Reason `json:"-"`
	// Mend is the SQL statement that fixes the problem. It is empty if there is none.
	Mend string `json:"mend,omitempty"`
	// Sentences are the part of Text between the Title and the Error. ErrorLabel introduces the Error there.
	// It is empty for the plain label.
	Sentences  []phrase.Sentence `json:"-"`
	ErrorLabel string            `json:"-"`
	// Next lists the next steps for an operator. The method String of each returns a sentence, a command or
	// an SQL statement. Mend is shown after the first sentences.
	Next []phrase.Step `json:"-"`
}

// DefaultMaxAge is how long a message may wait before Findings reports it.
const DefaultMaxAge = time.Minute

// Findings returns what is wrong, the worst first. If messages that could be sent have
// waited for longer than maxAge, at least one Finding is Bad. Those that wait only for a handler's
// long call get its timeout in addition, and those that wait for a handler's function get at least
// 10 minutes. The default of maxAge is DefaultMaxAge, 1 minute.
func (s *Status) Findings(maxAge time.Duration) []Finding {
	if maxAge <= 0 {
		maxAge = DefaultMaxAge
	}
	bad, other := []Finding{}, []Finding{}
	add := func(f Finding) {
		if f.Bad {
			bad = append(bad, f)
		} else {
			other = append(other, f)
		}
	}
	for _, p := range s.Log {
		add(p.finding())
	}
	if slow := s.slowFigures(); len(slow) > 0 {
		add(slowDatabase(slow))
	}
	for _, f := range slices.Concat(s.Found, s.undecided(), s.fullDisk(), s.duplicates(), s.fairnessLimits(maxAge)) {
		if !namesTimerHolder(f) {
			add(f)
		}
	}
	diskFull := slices.ContainsFunc(s.Found, func(f Finding) bool { return f.Kind == KindDisk })
	wouldClean := s.wouldClean()
	for i := range s.Routes {
		check := routeCheck{RouteStatus: &s.Routes[i], now: s.At, maxAge: maxAge, diskFull: diskFull, noRelays: len(s.Relays) == 0}
		check.hasSpares = s.hasSpares(s.Routes[i].Name)
		check.wouldClean = wouldClean
		check.mayBeRenamed = s.mayBeRenamed(s.Routes[i].Name)
		for _, f := range check.findings() {
			f.Route = s.Routes[i].Name
			if f.Kind != KindStopped || !s.locked(f.Route) { // a relay sees only that it gets no answer
				add(f)
			}
		}
		for _, f := range s.disagreements(&s.Routes[i]) {
			add(f)
		}
	}
	for _, f := range slices.Concat(s.timerFindings(maxAge), s.scheduleFindings(maxAge)) {
		add(f)
	}
	for _, u := range s.Unrouted {
		add(s.unroutedFinding(u))
	}
	return append(bad, other...)
}

// hasSpares reports whether the route has more relays than shards.
func (s *Status) hasSpares(route string) bool {
	relays := 0
	for _, relay := range s.Relays {
		if slices.Contains(relay.Routes, route) {
			relays++
		}
	}
	return relays > s.Shards && s.Shards > 0
}

// locked reports whether a Bad finding names a session that blocks the route.
func (s *Status) locked(route string) bool {
	return slices.ContainsFunc(s.Found, func(f Finding) bool { return f.Kind == KindLocked && f.Bad && (f.Route == route || f.Route == "") })
}

// describe sets the Text. Title and Error must be set before.
func (f *Finding) describe(sentences ...phrase.Sentence) {
	f.Text, f.Sentences = phrase.Describe(phrase.Description{Title: f.Title, Sentences: sentences, Error: f.Error})
}

// advise adds steps to Next.
func (f *Finding) advise(steps ...phrase.Step) { f.Next = phrase.Advise(f.Next, steps...) }

func messages(n int64, more bool) string {
	if more {
		return "more than " + phrase.Count(n, "message")
	}
	return phrase.Count(n, "message")
}

func messagesAre(n int64, more bool) string {
	return messages(n, more) + phrase.Choose(n, " is", " are")
}

// Short formats a duration for display, with at most two units and without units that are zero,
// such as 3m12s, 59m or 1.5s.
func Short(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d >= 2*day:
		return twoUnits(d/day, "d", d%day/time.Hour, "h")
	case d >= time.Hour:
		return twoUnits(d/time.Hour, "h", d%time.Hour/time.Minute, "m")
	case d >= time.Minute:
		return twoUnits(d/time.Minute, "m", d%time.Minute/time.Second, "s")
	case d >= 10*time.Second:
		return fmt.Sprintf("%ds", d/time.Second)
	case d >= time.Second:
		return d.Round(100 * time.Millisecond).String()
	}
	return fmt.Sprintf("%dms", d.Milliseconds())
}

func twoUnits(large time.Duration, largeUnit string, small time.Duration, smallUnit string) string {
	if small == 0 {
		return fmt.Sprintf("%d%s", large, largeUnit)
	}
	return fmt.Sprintf("%d%s%d%s", large, largeUnit, small, smallUnit)
}

func (p Damage) finding() Finding {
	f := Finding{Kind: KindLog, Bad: true, Route: p.Route, Mend: p.Mend, Title: p.Text, Next: p.Next}
	effect, details := "", ""
	if p.Title != "" {
		f.Title, details = p.Title, "Details: "+p.Text+"."
	}
	if p.Stops {
		effect = "Relays do not read shard " + strconv.Itoa(p.Shard) + " until it is repaired, because they could miss messages."
	}
	f.describe(phrase.Figure(effect), phrase.Figure(details))
	if f.Next == nil && p.Mend != "" {
		f.advise(phrase.Say("Run this SQL as the owner of the tables."))
	}
	return f
}

var figureNames = map[Figure]string{
	FigureOldestPending: "the age of the backlog",
	FigureParked:        "the counts by state",
	FigureLastError:     "the latest errors",
	FigureUnrouted:      "the unrouted messages",
	FigureStored:        "the size of the stored messages",
	FigureTimers:        "the timers",
	FigureProblems:      "the checks for other problems",
}

// slowFigures returns the unknown figures that have timed out.
func (s *Status) slowFigures() []Figure {
	return slices.DeleteFunc(slices.Clone(s.Unknown), func(f Figure) bool { return f == FigureTimers && s.Timers.Error != "" })
}

func slowDatabase(figures []Figure) Finding {
	names := make([]string, len(figures))
	for i, figure := range figures {
		if names[i] = figureNames[figure]; names[i] == "" {
			names[i] = string(figure)
		}
	}
	f := Finding{Kind: KindUnknown, Bad: true, Title: "the database was too slow to report the whole status"}
	f.describe(phrase.Fact("These queries timed out: "+strings.Join(names, ", ")+"."), phrase.Fact("Their values are shown as ?, and other problems may be hidden."))
	f.advise(phrase.Say("Look for load, locks or long transactions in the database."), phrase.Run("doctor", "checks for common causes"))
	return f
}
