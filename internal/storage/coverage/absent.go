package coverage

import "slices"

// Cleanup waits for a route that is at work, because that will soon have read on. It passes an absent route, and keeps
// only the messages of its topics. The route's cursor stays as it is, so to a relay of any release that comes back,
// the deleted messages look like rollbacks.

// absent returns the cursors that cleanup passes: they have no lease, and another route has read further. So one
// route always remains, which knows at which numbers a message may still appear. A route that takes every
// topic is never absent, because nothing beyond its position could be deleted.
func (s *Shard) absent() (absent, present []*Cursor) {
	var furthest int64
	for _, c := range s.Cursors {
		furthest = max(furthest, c.Pos)
	}
	for _, c := range s.Cursors {
		if c.Held || c.Pos == furthest || len(c.Topics) == 0 || matches(c.Topics, EveryTopic) {
			present = append(present, c)
		} else {
			absent = append(absent, c)
		}
	}
	return absent, present
}

// Absent returns the names of the routes that cleanup passes. It is never nil.
func (s *Shard) Absent() []string {
	routes := []string{}
	absent, _ := s.absent()
	for _, c := range absent {
		routes = append(routes, c.Route)
	}
	return routes
}

// HasReturned reports whether a route that was absent has a lease or another record in a later state of the shard.
// It may want more topics then.
func (s *Shard) HasReturned(later *Shard) bool {
	absent, _ := s.absent()
	return slices.ContainsFunc(absent, func(was *Cursor) bool {
		return slices.ContainsFunc(later.Cursors, func(c *Cursor) bool { return c.Route == was.Route && (c.Held || c.Stored != was.Stored) })
	})
}

// Needed returns the numbers at which a message of the topic must stay, because a route has yet to read or settle it.
func (s *Shard) Needed(topic string) Set {
	var numbers Set
	absent, present := s.absent()
	for _, c := range present {
		numbers = append(numbers, c.open...)
	}
	for _, c := range absent {
		if topic == EveryTopic || c.Takes(topic) {
			numbers = append(numbers, c.open...)
		}
	}
	return Set(nil).Union(numbers)
}

// ReadByPresent returns the lowest position of the routes that are not absent, or 0 without a route.
func (s *Shard) ReadByPresent() int64 {
	_, present := s.absent()
	if len(present) == 0 {
		return 0
	}
	lowest := present[0].Pos
	for _, c := range present {
		lowest = min(lowest, c.Pos)
	}
	return lowest
}
