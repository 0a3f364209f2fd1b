package relay

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/schedules"
	"github.com/postrider/postrider/internal/text/topics"
)

// Each handler of a topic gets all its runs. So a relay whose schedule contradicts that of a running one must neither
// enqueue runs nor take a lease. Only a relay that starts checks this, so it never stops one that is running.

// admit completes the relay's schedules with their routes. It returns false if it has set Relay.refusal. Call it after
// resolveNames.
func (l *scheduleLoop) admit(ctx context.Context, shards int) bool {
	if len(l.own) == 0 {
		return true
	}
	for i := range l.own {
		l.findRoutes(&l.own[i])
	}
	r := l.relay
	reports, err := l.exchangeReports(shards)
	if err != nil { // a relay works without the roster, and status finds the contradiction too
		r.config.Logger.Debug("cannot compare the schedules with those of other relays", "error", describe(err))
	}
	if err := l.contradiction(ctx, reports); err != nil {
		r.refusal = fmt.Errorf("relay: %w", err)
		r.leaveRoster()
	}
	return r.refusal == nil
}

// findRoutes sets the route that a schedule belongs to, as Schedule.Route says, and lists those that get its runs.
func (l *scheduleLoop) findRoutes(s *recurrence) {
	r := l.relay
	getsRuns := func(route Route) bool { return topics.Match(route.Topics, s.Topic) }
	rank := func(route Route) int {
		return slices.Index([]bool{route.Name == s.route, slices.Contains(route.Topics, s.Topic), getsRuns(route), true}, true)
	}
	ranked := slices.SortedStableFunc(slices.Values(r.config.Routes), func(a, b Route) int { return rank(a) - rank(b) })
	s.route = r.names.Stored(ranked[0].Name)
	for _, route := range ranked {
		if getsRuns(route) {
			s.Routes = append(s.Routes, r.names.Stored(route.Name))
		}
	}
}

// exchangeReports joins the roster without routes. It writes before it reads, so of two relays that start together, at
// least one sees the other. A stop does not end it, for the same reason as a heartbeat.
func (l *scheduleLoop) exchangeReports(shards int) (map[string][]byte, error) {
	config := &l.relay.config
	ctx, cancel := context.WithTimeout(contract.WithShards(l.relay.recording, shards), config.Lease)
	defer cancel()
	if _, err := config.Store.Look(ctx, storage.Member{Owner: config.Owner, Routes: []string{}}, config.Lease); err != nil {
		return nil, err
	}
	report := storage.Report{At: time.Now(), Troubles: []storage.Trouble{}, Schedules: l.reports()}
	if err := config.Store.Report(ctx, config.Owner, report); err != nil {
		return nil, err
	}
	return config.Store.Reports(ctx)
}

// contradiction returns a *schedules.ConflictError about the first schedule that another relay contradicts, or nil.
func (l *scheduleLoop) contradiction(ctx context.Context, reports map[string][]byte) error {
	declared := func(s schedules.Report, where string) schedules.Declared {
		return schedules.Declared{Definition: s.Definition(), Origin: fmt.Sprintf("of %q %s", l.relay.currentName(ctx, s.Routes[0]), where)}
	}
	for _, owner := range slices.Sorted(maps.Keys(reports)) {
		var report storage.Report
		if json.Unmarshal(reports[owner], &report) != nil {
			continue
		}
		for _, theirs := range report.Schedules {
			if own := l.ownOf(theirs.Topic); own != nil && own.Contradicts(theirs) {
				return &schedules.ConflictError{First: declared(theirs, "in the running relay "+owner), Second: declared(own.Report, "in this one")}
			}
		}
	}
	return nil
}
