package relay

import (
	"maps"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/db/coverage"
	"github.com/postrider/postrider/internal/text/topics"
	"github.com/postrider/postrider/outbox"
)

// While the relays of a route differ in their topics, each lease reads the topics of all. A relay parks
// what it lacks, and leaves its shards to relays that take more.

// leaseTopics are the topics of one lease. If they change, the lease is taken again.
type leaseTopics struct {
	reads     []string // nil: the store does not tell
	readsMore bool     // they include some that this relay lacks
	ordered   []string // those that are not removed; see coverage.Cursor.Ordered
}

// setTopics stores what the store has answered to the lease's request.
func (w *worker) setTopics(granted *coverage.Request) {
	w.topics = leaseTopics{reads: granted.Reads, readsMore: !topics.Covers(w.r.Topics, granted.Reads), ordered: granted.Ordered}
	if w.topics.readsMore {
		signal(w.r.relay.subscriptions.wake)
	}
}

// keepsKeys reports whether the messages of a removed topic are parked like any others: the route holds
// its keys, or has no order in which they could block one.
func (r *route) keepsKeys() bool { return r.OnFailure == Hold || !r.keyed }

// follow acts on a cursor as the store had it after the given time.
func (r *route) follow(c *coverage.Cursor, readAfter time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if c.Shard == 0 {
		r.rivals = c.Subscriptions()
	}
	for _, w := range r.workers {
		if w.shard == c.Shard && w.began.Before(readAfter) && w.outdatedBy(c) {
			w.cancel() // the lease is taken again
		}
	}
}

// outdatedBy reports whether a new lease would have other topics.
func (w *worker) outdatedBy(c *coverage.Cursor) bool {
	switch {
	case w.topics.reads == nil:
		return false
	case c.Outdated():
		return true
	case !w.topics.readsMore || w.r.keepsKeys():
		return false
	}
	return !topics.Same(w.topics.ordered, c.Ordered(w.r.relay.subscriptions.live(w.r.Name)))
}

// quotaOf returns the owner's number of shards. During a rollout, the relays of one subscription get those
// of the others. That is the oldest, because its relays are about to stop, unless another includes its
// topics. The sum stays the same, also beside older versions, which keep their shards.
func (r *route) quotaOf(owner string, quotas map[string]int) int {
	r.mu.Lock()
	rivals := r.rivals
	r.mu.Unlock()
	var chosen, patterns []string
	shards, subscribed, kinds := 0, false, 0
	for _, s := range rivals {
		var serving []string
		for _, relay := range slices.Sorted(maps.Keys(s.Relays)) {
			if quota, serves := quotas[relay]; serves {
				serving, shards, subscribed = append(serving, relay), shards+quota, subscribed || relay == owner
			}
		}
		if serving != nil {
			if kinds++; topics.Covers(s.Topics, patterns) {
				chosen, patterns = serving, s.Topics
			}
		}
	}
	switch rank := slices.Index(chosen, owner); {
	case !subscribed || kinds < 2:
		return quotas[owner]
	case rank < 0:
		return 0
	default:
		return (shards + len(chosen) - 1 - rank) / len(chosen)
	}
}

// lacks reports whether this relay must not send the message.
func (w *worker) lacks(d *Delivery) bool {
	return w.topics.reads != nil && (w.topics.readsMore || d.Parked) && !topics.Match(w.r.Topics, d.Message.Topic)
}

// dropped reports whether no relay of the route takes the message's topic any more.
func (w *worker) dropped(d *Delivery) bool {
	return w.lacks(d) && !topics.Match(w.topics.reads, d.Message.Topic)
}

// parkForOthers leaves a message to a relay that takes its topic. It keeps its place in its key,
// unless its topic is removed.
func (w *worker) parkForOthers(it *item) {
	wait := coverage.GraceLeases * w.r.relay.config.Lease // a new lease makes it due earlier
	o := Outcome{State: outbox.StatePending, Attempts: it.delivery.Attempts, RetryAfter: wait, Error: coverage.WaitsError}
	if w.r.keepsKeys() || topics.Match(w.topics.ordered, it.delivery.Message.Topic) {
		w.refused(it, o)
		return
	}
	// The next message need not wait for the commit: it may overtake this one even if the outcome is lost.
	o.overtaken = true
	w.record(it, o)
	w.follow(it)
}

// failDropped fails a message without blocking its key, whatever on_failure says.
func (w *worker) failDropped(it *item) {
	d := it.delivery
	d.State, d.Error, d.Place = outbox.StateFailed, coverage.DroppedError, PlaceNone
	w.recordGiven(it)
}
