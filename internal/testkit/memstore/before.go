package memstore

import (
	"context"
	"fmt"

	"github.com/postrider/postrider/relay"
)

// begun reports whether the route has a cursor. The caller holds mu.
func (s *Store) begun(route string) bool {
	for at := range s.cursors {
		if at.route == route {
			return true
		}
	}
	return false
}

// Before returns the other routes that have already read messages with these topics, which the new
// route would read again. It returns nothing if route has already started reading. It implements
// relay.Store.
func (s *Store) Before(_ context.Context, route string, topics []string) (all []relay.Predecessor, err error) {
	match, err := relay.Matcher(topics)
	if err != nil {
		return nil, fmt.Errorf("memstore: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.begun(route) {
		return nil, nil
	}
	for at, c := range s.cursors {
		p := relay.Predecessor{Route: at.route}
		for _, r := range s.shards[at.shard][c.started:c.pos] {
			if r.tx.state == txCommitted && match(r.message.Topic) && c.takesTopic(r.message.Topic) {
				p.Messages++
			}
		}
		all = p.AddTo(all)
	}
	return all, nil
}
