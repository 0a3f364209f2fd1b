package relay

import (
	"cmp"
	"math/rand/v2"
	"slices"

	"github.com/postrider/postrider/relay/internal/aside"
	"github.com/postrider/postrider/relay/internal/health"
)

// This file finds the message at a position of some lines, for probes and the scout. Everything in it needs the
// route's mutex.

// tailLength is how many messages at the end of a line may be its newest one or a sample. Followers and reloaded
// messages join a line behind newer ones.
const tailLength = 32

// spot is where a message waits. The zero value means that there is none.
type spot struct {
	line     *line
	index    int
	position health.Position // that has led to it
}

func (s spot) item() *item { return s.line.Items()[s.index] }

// filter says which messages may be chosen.
type filter func(*item) bool

func anyItem(*item) bool { return true }

// choose returns the eligible message at a position. Each line must have an eligible one.
func choose(lines []*line, at health.Position, eligible filter) (best spot) {
	switch at {
	case health.Random:
		best = chooseRandom(lines, eligible)
	case health.Newest:
		for _, l := range lines {
			best = newer(best, newestEligible(l, eligible))
		}
	case health.Oldest:
		for _, l := range lines {
			first := firstEligible(l, 0, eligible)
			if best.line == nil || first.item().olderThan(best.item()) {
				best = first
			}
		}
	}
	best.position = at
	return best
}

// firstEligible searches a line from an index on, and then from its beginning.
func firstEligible(l *line, from int, eligible filter) spot {
	items := l.Items()
	for n := range items {
		i := (from + n) % len(items)
		if eligible(items[i]) {
			return spot{line: l, index: i}
		}
	}
	return spot{}
}

func newestEligible(l *line, eligible filter) (best spot) {
	seen := 0
	for i, it := range slices.Backward(l.Items()) {
		if !eligible(it) {
			continue
		}
		best = newer(best, spot{line: l, index: i})
		seen++
		if seen == tailLength {
			break
		}
	}
	return best
}

// newer returns the first of two messages, unless the second is newer. The messages of a transaction may have the
// same time, so their numbers decide then.
func newer(a, b spot) spot {
	if a.line == nil || a.item().olderThan(b.item()) {
		return b
	}
	return a
}

func (it *item) olderThan(other *item) bool { return compareAge(it, other) < 0 }

func compareAge(a, b *item) int {
	return cmp.Or(a.delivery.Message.CreatedAt.Compare(b.delivery.Message.CreatedAt), cmp.Compare(a.delivery.Seq, b.delivery.Seq))
}

// chooseRandom gives each waiting message the same chance, including the deferred ones of the lines' flows. A
// sample stands in for those.
func chooseRandom(lines []*line, eligible filter) spot {
	total := 0
	for _, l := range lines {
		total += len(l.Items()) + deferredOf(l)
	}
	n := rand.IntN(total)
	for _, l := range lines {
		inMemory := len(l.Items())
		if n >= inMemory+deferredOf(l) {
			n -= inMemory + deferredOf(l)
			continue
		}
		if n >= inMemory {
			if sample := lastSample(l, eligible); sample.line != nil {
				return sample
			}
		}
		return firstEligible(l, n%inMemory, eligible)
	}
	return spot{}
}

func deferredOf(l *line) int {
	o := l.Shard()
	return o.w.aside.Deferred.Lists()[aside.Owner{Destination: o.to.name, Flow: l.Flow()}].Len()
}

func lastSample(l *line, eligible filter) spot {
	items := l.Items()
	for i := len(items) - 1; i >= max(len(items)-tailLength, 0); i-- {
		if items[i].origin == aside.AsSample && eligible(items[i]) {
			return spot{line: l, index: i}
		}
	}
	return spot{}
}

// samples says which of the deferred messages a probe may want next.
type samples struct{ newest, random bool }

func (s samples) count() (n int) {
	if s.newest {
		n++
	}
	if s.random {
		n++
	}
	return n
}

// sample has each shard reload its doubted messages at these positions, so that probes and the scout also
// reach the deferred ones.
func (d *destination) sample(at ...health.Position) {
	for _, o := range d.outlets {
		w := o.w
		if w.aside.Deferred.Len() == 0 {
			continue
		}
		wanted := &w.aside.wanted
		wanted.newest = wanted.newest || slices.Contains(at, health.Newest)
		wanted.random = wanted.random || slices.Contains(at, health.Random)
		signal(w.mayReload)
	}
}
