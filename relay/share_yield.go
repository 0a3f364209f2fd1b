package relay

import (
	"context"
	"encoding/json"
	"time"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/yield"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay/internal/health"
)

// A relay that cannot send on a route takes the route out of its entry on the roster. All relays then
// divide the shards without it. Package yield decides when. The relays learn each other's states from their reports.

// A rate limit is never a reason to yield. Ambiguous errors are a reason once 16 messages in a row are refused. If
// the destination has never given this relay a clear answer, two refused messages suffice, or one error that
// raises an alarm, such as a 401 or 404. A relay that has never sent is also stuck after 16 messages have spent
// their first attempt, or 16 destinations have failed.
//
// A relay does not yield if only a shard, or one of several destinations, fails.

// readReportsEvery is how often a relay reads the reports of the others, if there are others.
const readReportsEvery = 2 * time.Second

// readReports refreshes l.reports at most once per readReportsEvery. After an error nothing is known about the others.
func (l *rosterWatch) readReports(ctx context.Context, roster storage.Roster) {
	if l.relay.once != nil || len(roster.Members) < 2 || time.Since(l.readAt) < readReportsEvery {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, l.relay.config.Lease/3)
	defer cancel()
	texts, err := l.store.Reports(ctx)
	if err != nil {
		l.relay.config.Logger.Debug("cannot read the reports of other relays", "error", describe(err))
	}
	l.readAt = time.Now()
	l.reports = make(map[string]*storage.Report, len(texts))
	for owner, text := range texts {
		report := new(storage.Report)
		if err := json.Unmarshal(text, report); err == nil {
			l.reports[owner] = report
		}
	}
	l.relay.mu.Lock()
	defer l.relay.mu.Unlock()
	l.relay.reports = l.reports
}

// peers returns the other relays by route.
func (l *rosterWatch) peers(members []storage.Member) map[string][]yield.Peer {
	all := map[string][]yield.Peer{}
	for _, m := range members {
		if m.Owner == l.self.Owner {
			continue
		}
		report := l.reports[m.Owner]
		for _, route := range m.Routes {
			all[route] = append(all[route], yield.Peer{State: stateIn(report, route)})
		}
		if report == nil || len(report.Sending) == 0 {
			continue
		}
		serves := setOf(m.Routes)
		for route, state := range report.Sending {
			if !serves[route] {
				all[route] = append(all[route], yield.Peer{State: yield.State(state), Yielded: true})
			}
		}
	}
	return all
}

// chooseRoutes decides which routes this relay offers to serve at its next heartbeat.
func (l *rosterWatch) chooseRoutes(members []storage.Member, isPaused map[string]bool) {
	if l.relay.once != nil {
		return
	}
	peers := l.peers(members)
	l.self.Routes = []string{}
	l.sending = map[string]string{}
	for _, r := range l.relay.running() {
		if r.undecided.Load() != nil { // it would keep shards from a relay that has start
			continue
		}
		if r.isBlocked() {
			continue
		}
		if isPaused[r.storedName] {
			if !r.choice.Status().Yielded || len(peers[r.storedName]) == 0 {
				l.self.Routes = append(l.self.Routes, r.storedName)
			}
			continue
		}
		own := r.health.Observe(r.facts(), peers[r.storedName])
		yielded, recovered := r.choice.Step(own, peers[r.storedName], r.log)
		if recovered {
			r.checkPassed()
		}
		if !yielded {
			l.self.Routes = append(l.self.Routes, r.storedName)
		}
		if own.State != yield.Unknown {
			l.sending[r.storedName] = string(own.State)
		}
	}
}

// facts returns what publishing has shown. Only the rosterWatch calls it.
func (r *route) facts() yield.Facts {
	r.mu.Lock()
	defer r.mu.Unlock()
	sent := r.counters.sent.Load()
	f := yield.Facts{Sent: sent != r.sentSeen, Troubled: len(r.failing.list()) > 0}
	r.sentSeen = sent
	f.Away, f.Stuck = r.outageState()
	if last := r.counters.lastError.Load(); last != nil {
		f.Error, f.ErrorAt = last.text, last.at
	}
	if sinceError := time.Since(f.ErrorAt); sinceError > health.OutageLifetime {
		servedByOthers := len(r.workers) == 0 && !r.choice.Yielded()
		retriesAreOver := sinceError/2 > r.Retry.Max
		if servedByOthers || retriesAreOver {
			r.rejected = 0 // none of the rejected messages will be retried here
		}
	}
	// Among very many destinations, some are always untried or forgotten.
	if sent == 0 && r.tripped.Many() && time.Since(f.ErrorAt) < outageTick {
		f.Stuck = true
	}
	if r.rejected.Many() {
		f.Troubled = true
		if sent == 0 { // a relay that has sent before has more likely met bad messages
			f.Stuck = true
		}
	}
	return f
}

// outageState reports whether some destination may be unavailable, and whether all certainly are. A rate limit is
// no outage: it would hold for another relay, too. Requires route.mu.
func (r *route) outageState() (some, all bool) {
	certain := 0
	for _, d := range r.destinations {
		switch d.health.State() {
		case health.Down:
			some = true
			certain++
		case health.Uncertain:
			some = true
		}
	}
	return some, certain > 0 && certain == r.destinationsWithEvidence()
}

// destinationsWithEvidence counts the destinations that have shown something about this relay, or
// are about to. Parked messages may be waiting behind another destination's. Requires route.mu.
func (r *route) destinationsWithEvidence() (n int) {
	for _, d := range r.destinations {
		if d.health.Answers() > 0 || d.isUnavailable() || d.inFlight() {
			n++
		}
	}
	return n
}

// checkPassed tells the destinations that the publisher's check works again.
func (r *route) checkPassed() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, d := range r.destinations {
		d.expireOutage(0)
	}
}

// checker returns the check of the route's destination, or nil if the publisher has none. Only one
// goroutine may call it.
//
// The first check that passes logs a warning if the destination does not keep the messages that it
// acknowledges. An unavailable destination gets no warning: the first Publish call logs that. But the
// first error that somebody must fix is logged, because the first message may come much later.
func (r *route) checker() func(context.Context) error {
	checker := r.can.checker
	if checker == nil {
		return nil
	}
	passed, alarmed := false, false
	return func(ctx context.Context) error {
		found, err := checker.Check(ctx)
		switch {
		case err == nil && !passed:
			passed = true
			for _, w := range found.Warnings {
				r.log.Warn("destination does not keep messages that it acknowledges, so they can be lost", "problem", w.Problem, "fix", w.Mend)
			}
		case err == nil:
		case outbox.IsAlarm(err) && !alarmed && !passed:
			alarmed = true
			r.log.Error("the destination cannot be used; its messages are kept until this is fixed", "error", describe(err),
				"fix", "check the destination's URL, credentials and permissions")
		default:
			r.log.Debug("cannot check the destination", "error", describe(err))
		}
		return err
	}
}

// stateIn returns the relay's state on a route. r is nil if the relay has no report.
func stateIn(r *storage.Report, route string) yield.State {
	if r == nil {
		return yield.Unknown
	}
	return yield.State(r.Sending[route])
}
