package memstore

import (
	"context"
	"fmt"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/text/topics"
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
// storage.Store.
func (s *Store) Before(_ context.Context, route string, patterns []string) (all []storage.Predecessor, err error) {
	match, err := topics.Matcher(patterns)
	if err != nil {
		return nil, fmt.Errorf("memstore: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.begun(route) {
		return nil, nil
	}
	for at, c := range s.cursors {
		p := storage.Predecessor{Route: at.route}
		for _, r := range s.shards[at.shard][c.started:c.pos] {
			if r.tx.state == txCommitted && match(r.message.Topic) && c.takesTopic(r.message.Topic) {
				p.Messages++
			}
		}
		all = p.AddTo(all)
	}
	return all, nil
}
