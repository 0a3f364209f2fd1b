package relay

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/postrider/postrider/relay/internal/schedule"
)

// Messages that wait behind a burst of refusals are demoted: later ones pass them, and they can be evicted.

// During an outage, the route searches the backlog for a message that may get through. It does so at once after an
// ambiguous error. Otherwise it begins when the wait between probes has reached its maximum, after about 13 s,
// provided that probes reach the destination. Until then, a route with one destination stops reading.
//
// When the memory is full, all but a few messages of each tenant are evicted, and each probe reloads the newest
// and a random one. This causes writes only for messages that were parked before.

// newestKept is how many of the newest messages of a line stay for probes, at most.
const newestKept = 8

// pooled is the flow of the demoted messages of tenants that are too many to have a share each.
var pooled = schedule.Flow{Class: schedule.Demoted}

// slotsOfUnconfirmed counts the slots of the lines that began to wait before the given time, for destinations whose
// outage is unconfirmed. Requires route.mu.
func (r *route) slotsOfUnconfirmed(since time.Time) (n int) {
	for d := range r.spill.stuck {
		if !d.health.Unconfirmed() {
			continue
		}
		for _, l := range d.lines() {
			if l.Items()[0].page.at.Before(since) {
				n += r.slotsOf(math.MaxInt, l.Items()...)
			}
		}
	}
	return n
}

// demoteWaiting moves the waiting messages into the class schedule.Demoted. The newest are spared, up to about
// the given number of slots. Requires route.mu.
func (d *destination) demoteWaiting(slots int) {
	lines := slices.DeleteFunc(d.lines(), func(l *line) bool { return isDemoted(l) || l.Flow() == suspects })
	slices.SortStableFunc(lines, func(a, b *line) int {
		return lastOf(a).delivery.Message.CreatedAt.Compare(lastOf(b).delivery.Message.CreatedAt)
	})
	demoted := make([]int, len(lines))
	for i, l := range slices.Backward(lines) {
		items := l.Items()
		for spare := min(max(slots/(i+1), 1), newestKept, len(items)); spare > 0 && slots > 0; spare-- {
			slots -= d.r.slotsOf(slots, items[len(items)-1])
			items = items[:len(items)-1]
		}
		demoted[i] = len(items)
	}
	for i, l := range lines {
		amongFirst := func(*item) bool {
			demoted[i]--
			return demoted[i] >= 0
		}
		for _, it := range l.Shard().remove(amongFirst, l) {
			it.classOverride = asDemoted
			l.Shard().push(it)
		}
	}
}

// poolDemoted merges the shortest lines of demoted messages into the flow pooled. An eviction leaves each line some
// messages, so many tenants would fill the room. Requires route.mu.
func (d *destination) poolDemoted() {
	for _, q := range d.queues {
		lines := slices.DeleteFunc(q.lines.Lines(), func(l *line) bool { return !isDemoted(l) || l.Flow() == pooled })
		slices.SortStableFunc(lines, func(a, b *line) int { return cmp.Compare(len(a.Items()), len(b.Items())) })
		excess := max(len(lines)-d.r.spillLimits.MaxLines()/len(d.queues), 0)
		for _, it := range q.remove(func(*item) bool { return true }, lines[:excess]...) {
			it.classOverride = asPooled
			q.push(it)
		}
	}
}

// keepsPool reports whether an evicted message returns into the pool. After a real outage, tenants take
// turns again. Requires route.mu.
func (d *destination) keepsPool() bool { return d.isUnavailable() || d.health.Selective() }

func isDemoted(l *line) bool { return l.Flow().Class == schedule.Demoted }

// demotedCallEnded records the result of a call with demoted messages. Requires route.mu.
func (d *destination) demotedCallEnded(c *call, refused bool) {
	if !c.probesBacklog {
		d.health.DemotedCallEnded(refused)
		return
	}
	d.health.BacklogProbeEnded(refused)
	if d.health.Selective() {
		next, _ := d.health.NextBacklogProbe()
		d.sample(next)
	}
}

func lastOf(l *line) *item { return l.Items()[len(l.Items())-1] }
