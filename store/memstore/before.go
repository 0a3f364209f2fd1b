package memstore

import (
	"context"
	"fmt"
	"time"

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

// Continue moves all stored state of the old route, from, to the new one, route. moved is false if
// the new route has already started reading, or if the old one does not exist. The error wraps
// relay.ErrHeld while the old route is paused or a relay serves it. It implements relay.Store.
func (s *Store) Continue(_ context.Context, route, from string) (moved bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.begun(route) || !s.begun(from) {
		return false, nil
	}
	if owner := s.servedBy(from, time.Now()); owner != "" {
		return false, fmt.Errorf("memstore: relay %s still serves route %s: %w", owner, from, relay.ErrHeld)
	}
	if _, paused := s.paused[from]; paused {
		return false, fmt.Errorf("memstore: route %s is paused: %w", from, relay.ErrHeld)
	}
	for shard := range s.shards {
		if c := s.cursors[cursorKey{from, shard}]; c != nil {
			c.token++
			s.cursors[cursorKey{route, shard}] = c
			delete(s.cursors, cursorKey{from, shard})
		}
	}
	return true, nil
}
