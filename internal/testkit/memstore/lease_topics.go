package memstore

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/outbox"
)

// chooseTopics sets the topics of a new lease. It returns what the route has passed if they change.
func (s *Store) chooseTopics(ctx context.Context, c *cursor, claim storage.Claim) (passed storage.Passed, err error) {
	v := c.covered(cursorKey{claim.Route, claim.Shard})
	v.To, v.New = claim.To, c.coverage == ""
	request := claim.Request
	if _, err := v.Acquire(request, slices.Clone(claim.Topics)); err != nil {
		return passed, err
	}
	if _, err := v.InheritDiscards(ctx, request, &coverage.Discards{Writer: s.coverage()}); err != nil {
		return passed, err
	}
	if _, err := v.ArrangeKeys(ctx, request, parkedKeys{c}); err != nil {
		return passed, err
	}
	if !slices.Equal(c.topics, v.Topics) {
		passed = s.countPassed(claim.Shard, c)
	}
	c.topics, c.topicsFrom, c.coverage, c.outdated = v.Topics, v.TopicsFrom, v.Stored, false
	for _, p := range c.parked {
		if p.waitsForTopic() {
			c.recall(p)
		}
	}
	request.Grant(c.topics)
	return passed, nil
}

// parkedKeys implements coverage.Keys, for a caller that holds mu.
type parkedKeys struct{ cursor *cursor }

func (p *parked) ordered() bool { return p.message.Key != "" && p.message.Replay == 0 }

func (p *parked) waitsForTopic() bool {
	return p.state == outbox.StatePending && p.err.Reason == waits.Topic
}

func (p *parked) closesUntilDue() bool {
	return p.closesKey && (p.state == outbox.StatePending || p.state == outbox.StateRetrying)
}

func (k parkedKeys) topics(fits func(*parked) bool) []string {
	found := map[string]bool{}
	for _, p := range k.cursor.parked {
		if p.ordered() && fits(p) {
			found[p.message.Topic] = true
		}
	}
	return slices.Collect(maps.Keys(found))
}

func (k parkedKeys) OvertakenTopics(context.Context) ([]string, error) {
	return k.topics(func(p *parked) bool { return p.waitsForTopic() && !p.closesKey }), nil
}

func (k parkedKeys) Rejoin(context.Context) error {
	for _, p := range slices.SortedFunc(maps.Values(k.cursor.parked), byArrival) {
		switch {
		case !p.ordered():
		case p.waitsForTopic():
			p.setError(errortext.Write(waits.Facts{GiveUp: p.err.GiveUp}, ""))
			k.cursor.setState(p, outbox.StateBlocked, true, time.Time{})
		case p.state == outbox.StateBlocked:
			k.cursor.setDue(p, time.Time{})
		}
	}
	return nil
}

func (k parkedKeys) ClosingTopics(context.Context) ([]string, error) {
	return k.topics((*parked).closesUntilDue), nil
}

func (k parkedKeys) Recall(_ context.Context, topic string) error {
	for _, p := range k.cursor.parked {
		if p.closesUntilDue() && p.message.Topic == topic && !p.isInCall() {
			k.cursor.setDue(p, atOnce)
		}
	}
	return nil
}

// Passed returns what the route had passed when this lease changed its topics. It implements
// storage.Lease.
func (l *lease) Passed(context.Context) (storage.Passed, error) { return l.passed, nil }

// countPassed counts what the cursor has passed, before its topics change. The caller holds mu.
func (s *Store) countPassed(shard int, c *cursor) storage.Passed {
	passed := storage.Passed{Topics: c.topics, Messages: map[string]int64{}}
	for n := c.started + 1; n <= c.pos; n++ {
		if r := &s.shards[shard][n-1]; r.tx.state == txCommitted && !c.unsettled.Has(n) {
			passed.Messages[r.message.Topic]++
		}
	}
	return passed
}
