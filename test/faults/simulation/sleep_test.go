package simulation

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/timers"
)

// sleepingPause is the pause between two polls of a sleeping relay on PostgreSQL.
const sleepingPause = 950 * time.Millisecond

// AwaitChange is PostgreSQL's own. For some plans in fake time it imitates those polls, and is as late as they may be. So a relay
// that relies on it breaks the rules for timers, pauses or joining if it waits when it should not.
func (s *store) AwaitChange(ctx context.Context, since time.Time) {
	s.inner.AwaitChange(ctx, since)
	imitates := s.p.w.fakeTime && s.p.w.plan.Seed%8 == 0 // it nearly doubles the time of a plan
	for imitates && s.p.connected() && s.isCalm() && backoff.Pause(ctx, sleepingPause) {
		s.p.w.note("AwaitChange", true)
	}
}

// isCalm reports whether the roster is as the relay last saw it, and no timer is due soon.
func (s *store) isCalm() bool {
	w := s.p.w
	waiting, err := w.db.admin.TimerTable().Scan(w.ctx, timers.Query{Limit: admin.MaxLimit})
	if err != nil || slices.ContainsFunc(waiting, func(t timers.Timer) bool { return time.Until(t.NotBefore) < 2*time.Second }) {
		return false
	}
	status, err := w.db.admin.Status(w.ctx, admin.StatusOptions{})
	var roster storage.Roster
	for _, r := range status.Relays {
		roster.Members = append(roster.Members, storage.Member{Owner: r.Owner, Routes: r.Routes})
	}
	for _, r := range status.Routes {
		if r.Paused {
			roster.Paused = append(roster.Paused, r.Name)
		}
	}
	return err == nil && describeRoster(roster) == s.lastRoster.Load()
}

func describeRoster(roster storage.Roster) string {
	parts := slices.Clone(roster.Paused)
	for _, m := range roster.Members {
		parts = append(parts, fmt.Sprint(m.Owner, m.Routes))
	}
	slices.Sort(parts)
	return fmt.Sprint(parts)
}
