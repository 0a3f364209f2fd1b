package admin

import (
	"slices"
	"strconv"
	"strings"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/internal/text/phrase"
)

// mostAway is the maximum number of unavailable destinations that get a Finding each. More share one.
const mostAway = 3

func olderTrouble(a, b storage.Trouble) int { return a.Since.Compare(b.Since) }

// lasted returns for how long a Trouble is known to have lasted. It may be older, because a relay knows only of the errors
// since it started or took the work over.
func (r routeCheck) lasted(t storage.Trouble) string { return "at least " + r.age(t.Since) }

// unavailable returns a Finding for each destination that relays report as unavailable.
func (r routeCheck) unavailable() (all []Finding) {
	var away []storage.Trouble
	for _, t := range r.Troubles {
		if t.Stops() && t.Shard == nil {
			away = merge(away, t)
		}
	}
	away = r.withIntermittent(away)
	slices.SortStableFunc(away, olderTrouble)
	if len(away) > mostAway {
		first := away[0]
		first.Alarm = slices.ContainsFunc(away, func(t storage.Trouble) bool { return t.Alarm })
		title := r.countAway(away) + " are unavailable, " + first.Destination + " for " + r.lasted(first)
		return []Finding{r.outage(title, first)}
	}
	for _, t := range away {
		what := strings.TrimSpace("the destination " + t.Destination)
		if r.runsHandler() {
			what = "a service that the handler needs"
		}
		state := " has been unavailable for "
		if t.Class == stored.ClassIntermittent {
			state = " has been unavailable repeatedly for "
		}
		all = append(all, r.outage(what+state+r.lasted(t), t))
	}
	return all
}

// countAway includes the destinations that relays have only counted. Those of two relays may be the same.
func (r routeCheck) countAway(away []storage.Trouble) string {
	total := slices.MaxFunc(away, func(a, b storage.Trouble) int { return a.Total - b.Total }).Total
	count := phrase.Count(max(len(away), total), "destination")
	if total > 0 && slices.ContainsFunc(r.Troubles, func(t storage.Trouble) bool { return t.Relay != away[0].Relay }) {
		return "at least " + count
	}
	return count
}

// withIntermittent replaces outages by the incidents that they belong to, once messages are late. While the backlog
// shrinks, a few short outages do not explain it.
func (r routeCheck) withIntermittent(away []storage.Trouble) []storage.Trouble {
	if !r.isLate() || r.Trend.Left() > 0 {
		return away
	}
	var all []storage.Trouble
	for _, t := range r.Troubles {
		if t.Class == stored.ClassIntermittent {
			all = merge(all, t)
		}
	}
	for _, t := range away {
		all = merge(all, t)
	}
	return all
}

func (r routeCheck) outage(title string, t storage.Trouble) Finding {
	f := Finding{Kind: KindAway, Bad: t.Alarm || r.tooOld(t.Since), Since: t.Since, Error: t.Error, Title: title}
	advice := "Restore the service that the error names, or wait for it. Delivery resumes automatically, so do not retry or discard the waiting messages."
	if t.Alarm {
		f.Title = title + " (action needed)"
		advice = "Waiting will not help. Fix the password, permission or missing resource that the error names. Delivery then resumes automatically."
	}
	probes := phrase.Capital(r.sender()) + " " + t.Relay + " keeps probing, and " + phrase.Count(t.Count, "probe") + phrase.Choose(t.Count, " has", " have") + " failed."
	if t.Class == stored.ClassIntermittent {
		probes = "It answered some requests between the outages. The latest failure was reported " + r.age(t.LastAt) + " ago."
	}
	f.describe(r.waiting(), keptUnlessExpired, phrase.Figure(probes))
	f.advise(phrase.Say(advice))
	if !r.runsHandler() {
		f.advise(phrase.Run("doctor", "on the relay's machine, with its configuration: tests the connection, but sends no message"))
	}
	return f
}

// describeLate describes late messages, and adds the longest series of retryable errors. A destination
// can fail most requests without an outage, and without using up an attempt.
func (r routeCheck) describeLate(f *Finding, sentences ...phrase.Sentence) {
	var most storage.Trouble
	for _, t := range r.Troubles {
		if t.Class == "retryable" && t.Count > most.Count {
			most = t
		}
	}
	if most.Count > 0 {
		f.Error = most.Error
		count := phrase.Count(most.Count, "error") + " in the last " + r.age(most.Since)
		sentences = append(sentences, phrase.Figure("A "+r.sender()+" reports "+count+", the latest "+r.age(most.LastAt)+" ago."))
		f.advise(phrase.Say("If the errors continue, fix their cause: they slow the route down. The messages are retried automatically."))
	}
	f.describe(sentences...)
}

// stalledShards returns one Finding for all shards on which relays report database errors.
func (r routeCheck) stalledShards() []Finding {
	var troubles []storage.Trouble
	var shards []int
	for _, t := range r.Troubles {
		afterErasure := errortext.IsErased(t.Error) && !r.tooOld(t.Since) // an erasure ends the lease on purpose
		if t.Stops() && t.Shard != nil && !afterErasure {
			troubles, shards = append(troubles, t), append(shards, *t.Shard)
		}
	}
	if troubles == nil {
		return nil
	}
	slices.Sort(shards)
	var numbers []string
	for _, shard := range slices.Compact(shards) {
		numbers = append(numbers, strconv.Itoa(shard))
	}
	first := slices.MinFunc(troubles, olderTrouble)
	f := Finding{Kind: KindStopped, Bad: r.tooOld(first.Since), Since: first.Since, Error: first.Error}
	f.Title = "a database error has stalled " + phrase.Choose(len(numbers), "shard ", "shards ") + phrase.List(numbers) + " for " + r.lasted(first)
	effect := " cannot send the messages in that part of the outbox."
	if first.Recording {
		effect = " cannot record which messages it has sent, so some may be sent again."
	}
	f.describe(r.waiting(), keptUnlessExpired, phrase.About(first.Relay, phrase.Capital(r.sender())+" "+first.Relay+effect))
	f.advise(phrase.Say("Fix the error in the database. Delivery then resumes automatically, without a restart."),
		phrase.Run("doctor", "as the "+r.sender()+"'s database user: checks privileges, tables and the server"))
	return []Finding{f}
}

// fullDisk returns one Finding for the latest error about a full disk that any relay reports.
func (s *Status) fullDisk() []Finding {
	var last storage.Trouble
	for i := range s.Routes {
		for _, t := range s.Routes[i].Troubles {
			if t.Class == stored.ClassDisk && t.LastAt.After(last.LastAt) {
				last = t
			}
		}
	}
	if last.Class == "" {
		return nil
	}
	f := Finding{Kind: KindDisk, Bad: true, Since: last.LastAt, Error: last.Error}
	f.Title = "the database had no space left " + Short(Age(last.LastAt, s.At)) + " ago"
	f.describe(phrase.Fact("Enqueues can fail, even while other writes succeed. This is reported for " + Short(stored.ReportDiskFor) + " after a relay's last such error."))
	f.advise(phrase.Say("Free space on the database's disk, or enlarge it. If the error names shared memory, enlarge the server's /dev/shm instead. Do not delete messages by hand."))
	return []Finding{f}
}

// merge adds a destination's trouble to all. If another relay has reported the same
// destination, it joins the two reports.
func merge(all []storage.Trouble, t storage.Trouble) []storage.Trouble {
	for i := range all {
		known := &all[i]
		if known.Destination != t.Destination {
			continue
		}
		if t.LastAt.After(known.LastAt) {
			known.Error, known.LastAt, known.Relay = t.Error, t.LastAt, t.Relay
		}
		if t.Since.Before(known.Since) {
			known.Since = t.Since
		}
		known.Alarm = known.Alarm || t.Alarm
		known.Count += t.Count
		known.Total = max(known.Total, t.Total)
		return all
	}
	return append(all, t)
}
