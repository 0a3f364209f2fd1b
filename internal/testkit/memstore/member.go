package memstore

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/storage"
)

// member is a relay on the roster. The Store's mutex guards it.
type member struct {
	routes    []string
	joinOrder int // a relay that joined later has a greater number
	joinedAt  time.Time
	expires   time.Time

	report     []byte // what the relay reported last, as JSON
	reportedAt time.Time
}

// Look registers the relay or renews its registration, and returns the roster: the running relays
// and the paused routes. It implements storage.Store.
func (s *Store) Look(ctx context.Context, self storage.Member, ttl time.Duration) (storage.Roster, error) {
	if err := ctx.Err(); err != nil {
		return storage.Roster{}, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(s.members, func(_ string, m member) bool { return !now.Before(m.expires) })
	me, ok := s.members[self.Owner]
	if !ok {
		s.joinCount++
		me.joinOrder, me.joinedAt = s.joinCount, now
	}
	me.routes, me.expires = slices.Clone(self.Routes), now.Add(ttl)
	s.members[self.Owner] = me

	var roster storage.Roster
	owners := slices.SortedFunc(maps.Keys(s.members), func(a, b string) int { return s.members[a].joinOrder - s.members[b].joinOrder })
	for _, owner := range owners {
		roster.Members = append(roster.Members, storage.Member{Owner: owner, Routes: slices.Clone(s.members[owner].routes)})
	}
	roster.Paused = slices.Sorted(maps.Keys(s.paused))
	return roster, nil
}

// Report stores the relay's report of its current problems and traffic. It implements
// storage.Store.
func (s *Store) Report(_ context.Context, owner string, r storage.Report) error {
	text, err := json.Marshal(r)
	if err != nil {
		return fmt.Errorf("memstore: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if m, ok := s.members[owner]; ok {
		m.report, m.reportedAt = text, time.Now()
		s.members[owner] = m
	}
	return nil
}

// Reports returns the latest report of each running relay as JSON, keyed by owner.
func (s *Store) Reports(context.Context) (map[string][]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := map[string][]byte{}
	for owner, m := range s.members {
		if m.report != nil && time.Now().Before(m.expires) {
			all[owner] = slices.Clone(m.report)
		}
	}
	return all, nil
}

// Leave removes the relay's registration. It implements storage.Store.
func (s *Store) Leave(_ context.Context, owner string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.members, owner)
	return nil
}

// pause tells when, by whom and why a route was paused.
type pause struct {
	at       time.Time
	by, note string
}

// setPaused pauses a route, or lets it go on. It returns false if nothing had to be changed. The
// caller holds mu.
func (s *Store) setPaused(route string, paused bool, p pause) bool {
	if _, was := s.paused[route]; was == paused {
		return false
	}
	if paused {
		s.paused[route] = p
	} else {
		delete(s.paused, route)
	}
	return true
}

// SetPaused pauses or resumes a route. No relay reads a paused route.
func (s *Store) SetPaused(route string, paused bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.setPaused(route, paused, pause{at: time.Now()})
}
