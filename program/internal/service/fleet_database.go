package service

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/metrics"
	"github.com/postrider/postrider/internal/transport/wrap"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/database"
	"github.com/postrider/postrider/program/internal/display"
	"github.com/postrider/postrider/relay"
)

// servedDatabase is a database that this relay of a fleet should serve.
type servedDatabase struct {
	name   string
	config *config.Config
	logger *slog.Logger

	mu    sync.Mutex
	relay *relay.Relay // nil until it has started
	err   error        // why it has not
}

func (s *servedDatabase) set(r *relay.Relay, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.relay, s.err = r, err
}

func (s *servedDatabase) state() (*relay.Relay, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.relay, s.err
}

// serve works on a database until ctx ends. While it cannot start, it tries again.
func (f *fleetRelay) serve(ctx context.Context, name string, d config.Database) {
	s := &servedDatabase{name: name, config: f.config.ForDatabase(name, d), logger: f.Logger.With("database", name)}
	f.note(name, s)
	defer f.note(name, nil)
	budget, leave := f.budgets.Join(ServerOf(d))
	defer leave()
	opening := database.Opening{Budget: budget, Latest: func() config.Database {
		if now := f.current()[name]; sameDatabase(now, d) {
			return f.config.ForDatabase(name, now).Database
		}
		return s.config.Database
	}}
	var said time.Time
	for wait := (backoff.Backoff{Most: 4 * time.Second}); ; {
		err := f.relayMember(ctx, s, opening)
		if u, ok := errors.AsType[*relay.UnsettledError](err); ok {
			s.logger.Warn("stopped serving the database before all results were recorded; some messages may be sent again", "messages", u.Messages)
			if f.stopping() {
				f.unsettled.Add(int64(u.Messages))
			}
		}
		if ctx.Err() != nil {
			return
		}
		if errors.Is(err, errRefused) {
			f.refuse(name, err)
			return
		}
		err = advice.InText(err)
		s.set(nil, err)
		if time.Since(said) >= time.Minute {
			said = time.Now()
			s.logger.Warn("cannot serve the database, so its messages wait; retrying automatically", "error", err,
				"fix", "if this persists, run "+s.config.Command("doctor"))
		}
		if !wait.Sleep(ctx) {
			return
		}
	}
}

// note adds a database to those that are served. With nil it removes it.
func (f *fleetRelay) note(name string, s *servedDatabase) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.served[name] = s; s == nil {
		delete(f.served, name)
	}
	if f.Serving != nil {
		f.Serving(len(f.served))
	}
}

// relayMember connects, and relays messages until ctx ends.
func (f *fleetRelay) relayMember(ctx context.Context, s *servedDatabase, o database.Opening) error {
	c := f.config.ForDatabase(s.name, o.Latest())
	return f.assemble(ctx, c, s.name, o, s.logger, func(a assembly) error {
		s.set(a.relay, nil)
		s.logger.Info("this relay serves the database", "url", c.Database)
		defer s.logger.Info("this relay no longer serves the database")
		a.db.Report(ctx, s.logger)
		return a.run(ctx)
	})
}

// fencedApart gives each database its own fences at the broker. Otherwise the relays of two
// databases would shut each other out.
func fencedApart(p outbox.Publisher, database string) outbox.Publisher {
	if fencer, ok := wrap.As[outbox.Fencer](p); ok {
		return &databaseFencer{p, fencer, database}
	}
	return p
}

type databaseFencer struct {
	outbox.Publisher
	fencer   outbox.Fencer
	database string
}

func (d *databaseFencer) Unwrap() outbox.Publisher { return d.Publisher }

func (d *databaseFencer) Pipeline(outbox.Publisher) func(context.Context, []outbox.Message) []outbox.Result {
	return wrap.RunOf(d.Publisher)
}

func (d *databaseFencer) Fence(route string, shard int) (outbox.Publisher, func()) {
	return d.fencer.Fence(d.database+"/"+route, shard)
}

// list returns the databases that this relay should serve, in order.
func (f *fleetRelay) list() []*servedDatabase {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.SortedFunc(maps.Values(f.served), func(a, b *servedDatabase) int { return strings.Compare(a.name, b.name) })
}

// readiness is like readiness.ask. The trouble of a database is only a note, because one team's
// outage must not hold up a rollout of the fleet. The relay is not ready if none of its databases works.
func (f *fleetRelay) readiness() (reasons, notes []string) {
	if f.stopping() {
		return []string{"stopping"}, nil
	}
	state := f.fleet.State()
	if state.HomeError != nil {
		notes = append(notes, "the home database has been unreachable since "+since(state.HomeAway)+": "+display.OneText(state.HomeError))
	}
	if !state.Begun {
		return []string{"starting"}, notes
	}
	notes = append(notes, f.refusals()...)
	all, working := f.list(), 0
	for _, s := range all {
		bad, more := s.readiness()
		if bad == nil {
			working++
		}
		for _, text := range append(bad, more...) {
			notes = append(notes, "database "+s.name+": "+text)
		}
	}
	if working == 0 && len(all) > 0 {
		reasons = []string{"no database of this relay works"}
	}
	if problem := f.yield.choice.Status().Problem; problem != "" {
		reasons = append(reasons, public(problem))
	}
	return reasons, notes
}

func (s *servedDatabase) readiness() (reasons, notes []string) {
	switch r, err := s.state(); {
	case err != nil:
		return []string{display.OneText(err)}, nil
	case r == nil:
		return []string{"starting"}, nil
	default:
		return (&readiness{relay: r, command: s.config.Command}).ofRoutes(nil)
	}
}

func (f *fleetRelay) stats() metrics.FleetStats {
	state := f.fleet.State()
	stats := metrics.FleetStats{Relays: state.Relays, HomeUp: state.Begun && state.HomeError == nil, Started: map[string]bool{}}
	stats.Yielded = f.yield.choice.Status().Yielded
	for _, s := range f.list() {
		r, _ := s.state()
		stats.Started[s.name] = r != nil
	}
	return stats
}
