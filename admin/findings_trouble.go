package admin

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/postrider/postrider/internal/db/erased"
)

// mostAway is the maximum number of destinations that get a Finding each. If more are away,
// they share one.
const mostAway = 3

// stopped returns the reasons that relays report for waiting messages: one Finding for each
// destination that is away, and one for all shards that stand still.
func (r *RouteStatus) stopped(now time.Time, maxAge time.Duration, waits string) (all []Finding) {
	var away, shards []Trouble
	for _, t := range r.Troubles {
		switch {
		case !t.Stops():
		case t.Shard != nil && t.Error == erased.Error && Age(t.Since, now) <= maxAge: // the erasure has ended the lease
		case t.Shard != nil:
			shards = append(shards, t)
		default:
			away = merge(away, t)
		}
	}
	older := func(a, b Trouble) int { return a.Since.Compare(b.Since) }
	slices.SortStableFunc(away, older)
	if len(away) > mostAway {
		first := away[0]
		first.Destination = fmt.Sprintf("%d destinations are away; %s has been away", len(away), first.Destination)
		first.Alarm = slices.ContainsFunc(away, func(t Trouble) bool { return t.Alarm })
		away = []Trouble{first}
	} else {
		for i := range away {
			away[i].Destination = strings.TrimSpace("its destination "+away[i].Destination) + " has been away"
		}
	}
	for _, t := range away {
		text := fmt.Sprintf("%s for %s, %s; %s; %s reports: %s", t.Destination, Short(Age(t.Since, now)), tries(t.Count), waits, t.Relay, t.Error)
		if t.Alarm {
			text = "action needed: " + text
		}
		all = append(all, Finding{Kind: KindAway, Bad: t.Alarm || Age(t.Since, now) > maxAge, Text: text, Since: t.Since, Error: t.Error,
			Next: "fix what the error says; the relay then sends the messages by itself"})
	}
	if len(shards) > 0 {
		first, word := slices.MinFunc(shards, older), "shard "
		slices.SortFunc(shards, func(a, b Trouble) int { return *a.Shard - *b.Shard })
		var numbers []string
		for _, t := range shards {
			if n := strconv.Itoa(*t.Shard); !slices.Contains(numbers, n) {
				numbers = append(numbers, n)
			}
		}
		if len(numbers) > 1 {
			word = "shards "
		}
		all = append(all, Finding{Kind: KindStopped, Since: first.Since, Error: first.Error, Bad: Age(first.Since, now) > maxAge, Text: fmt.Sprintf("%s%s could not be read for %s; %s; %s reports: %s",
			word, strings.Join(numbers, ", "), Short(Age(first.Since, now)), waits, first.Relay, first.Error)})
	}
	return all
}

// merge adds a destination's trouble to all. If another relay has reported the same
// destination, it joins the two reports.
func merge(all []Trouble, t Trouble) []Trouble {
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
		return all
	}
	return append(all, t)
}

func tries(n int) string {
	if n == 1 {
		return "after 1 try"
	}
	return fmt.Sprintf("after %d tries", n)
}
