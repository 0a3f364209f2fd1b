package memstore

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/db/coverage"
	"github.com/postrider/postrider/outbox"
)

// parkedKeys implements coverage.Keys, for a caller that holds mu.
type parkedKeys struct{ cursor *cursor }

func (p *parked) ordered() bool { return p.message.Key != "" && p.message.Replay == 0 }

func (p *parked) waitsForTopic() bool {
	return p.state == outbox.StatePending && p.err == coverage.WaitsError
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
			p.err = ""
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
		if p.closesUntilDue() && p.message.Topic == topic {
			k.cursor.setDue(p, atOnce)
		}
	}
	return nil
}
