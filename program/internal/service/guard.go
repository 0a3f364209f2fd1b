package service

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/internal/storage/routenames"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/database"
	"github.com/postrider/postrider/program/internal/databases"
	"github.com/postrider/postrider/program/internal/display"
	"github.com/postrider/postrider/program/internal/routeguard"
	"github.com/postrider/postrider/relay"
)

const (
	// guardEvery is how often a relay that prints looks for other destinations of its routes.
	guardEvery = 500 * time.Millisecond
	// guardValid is how long one look holds for all leases. Relays need longer to hand a shard over.
	guardValid = 100 * time.Millisecond
	// guardTimeout is how long one look may take.
	guardTimeout = 10 * time.Second
)

// errRefused is in the error of a relay that would change a stored route by accident.
var errRefused = errors.New("refused")

// guard keeps a relay from changing stored routes by accident.
type guard struct {
	insist bool                    // the operator wants the change
	stop   context.CancelCauseFunc // ends the process
}

// admit returns a refusal if the settings conflict with the routes in the database. Otherwise it
// returns the store to use. If a route prints, that is a *printingStore, which goes on looking: the
// relay that should send the route may start at the same moment, or later.
func (g guard) admit(ctx context.Context, c *config.Config, db database.Database, store relay.Store, logger *slog.Logger) (relay.Store, error) {
	prints := routeguard.Prints(c)
	if !prints && !routeguard.FromFlag(c) {
		return store, nil
	}
	conflict, err := findConflictAtStart(ctx, c, db, store)
	switch {
	case err != nil && ctx.Err() == nil && !g.insist: // it could take no lease either, and the next start checks again
		return nil, databases.AdminError(c, fmt.Errorf("compare the configuration with the stored routes: %w", err))
	case conflict != nil && g.insist:
		logger.Info("changing a stored route, as --change-route allows", "change", conflict.Text)
	case conflict != nil:
		return nil, refusal(conflict)
	}
	if !prints || g.insist {
		return store, nil
	}
	return &printingStore{Store: store, config: c, db: db, stop: g.stop}, nil
}

// findConflictAtStart looks for all conflicts that routeguard knows.
func findConflictAtStart(ctx context.Context, c *config.Config, db database.Database, store relay.Store) (*routeguard.Conflict, error) {
	s, err := readRoutes(ctx, db)
	ctx, cancel := context.WithTimeout(ctx, guardTimeout)
	defer cancel()
	if err != nil { // a locked or damaged message table, or a missing privilege, must not stop the relay
		s, err = readCursors(ctx, store.Coverage())
	}
	var adopted map[string]string
	if adopting, ok := db.(database.Adopting); ok && err == nil {
		adopted, err = adopting.AdoptedByRoute(ctx)
	}
	if err != nil {
		return nil, err
	}
	return routeguard.Check(c, &s, adopted), nil
}

// findDiversion returns a conflict if a printed route sends elsewhere.
func findDiversion(ctx context.Context, c *config.Config, db database.Database) (*routeguard.Conflict, error) {
	s, err := readRoutes(ctx, db)
	if err != nil {
		return nil, err
	}
	return routeguard.Diverts(c, &s), nil
}

func readRoutes(ctx context.Context, db database.Database) (admin.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, guardTimeout)
	defer cancel()
	store, err := db.Admin(ctx, false)
	if err != nil {
		return admin.Status{}, err
	}
	return admin.New(store).Status(ctx, admin.StatusOptions{RoutesOnly: true})
}

// readCursors returns the routes with only their topics and destinations. It reads no more than each lease must.
func readCursors(ctx context.Context, tables coverage.Reader) (s admin.Status, err error) {
	names, err := routenames.Read(ctx, tables)
	if err != nil {
		return s, err
	}
	cursors, err := tables.Cursors(ctx, coverage.AllShards, nil)
	for _, c := range cursors {
		name := names.Current(c.Route)
		if s.Route(name) == nil {
			s.Routes = append(s.Routes, admin.RouteStatus{Name: name, EarlierNames: names.Earlier(c.Route)})
		}
		s.Route(name).Add(admin.ShardStatus{Shard: c.Shard, Topics: c.Topics, To: c.To})
	}
	return s, err
}

func refusal(c *routeguard.Conflict) error {
	next := make([]string, len(c.Next))
	for i, step := range c.Next {
		next[i] = display.Safe(step.String())
	}
	return advice.Usage(fmt.Errorf("%w: %s", errRefused, display.Safe(c.Text)), strings.Join(next, "\n  "))
}

// printingStore is the store of a relay that prints. It stops the process as soon as one of the
// printed routes has another destination.
type printingStore struct {
	relay.Store
	config *config.Config
	db     database.Database
	stop   context.CancelCauseFunc

	mu      sync.Mutex
	looked  time.Time // when the last look began; the process may have been frozen before it ended
	refused bool
	doubt   error // why the last look has shown nothing, if another look may
}

// Acquire takes no shard that another relay has sent to a broker, and none while that is in doubt.
func (s *printingStore) Acquire(ctx context.Context, claim storage.Claim) (storage.Lease, error) {
	if s.diverts(ctx) {
		return nil, context.Canceled
	}
	s.mu.Lock()
	doubt := s.doubt
	s.mu.Unlock()
	if doubt != nil {
		return nil, fmt.Errorf("check that no printed route has another destination: %w", doubt)
	}
	return s.Store.Acquire(ctx, claim)
}

// watch looks regularly until end is called. A relay that is alone need not: it takes all shards, and
// Acquire looks at what others have done with them.
func (s *printingStore) watch(ctx context.Context, r *relay.Relay) (end func()) {
	ctx, cancel := context.WithCancel(ctx)
	var looking sync.WaitGroup
	looking.Go(func() {
		for backoff.Pause(ctx, guardEvery) {
			if r.Stats().Members != 1 && s.diverts(ctx) {
				return
			}
		}
	})
	return func() { cancel(); looking.Wait() }
}

// diverts stops the process and returns true if a printed route sends elsewhere. If it cannot tell,
// it returns false. The relay logs the troubles of the database anyway.
func (s *printingStore) diverts(ctx context.Context) bool {
	asked := time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.refused && asked.Sub(s.looked) > guardValid {
		s.looked = time.Now()
		conflict, err := findDiversion(ctx, s.config, s.db)
		s.doubt = nil
		if databases.FaultOf(err) == 0 { // a known fault lasts, such as a missing privilege, or the store reports it too
			s.doubt = err
		}
		if conflict != nil {
			s.refused = true
			s.stop(refusal(conflict))
		}
	}
	return s.refused
}

// offered returns the databases that this relay offers to serve: those that it has not refused.
func (f *fleetRelay) offered() map[string]config.Database {
	f.mu.Lock()
	defer f.mu.Unlock()
	all := maps.Clone(f.current())
	maps.DeleteFunc(all, func(name string, _ config.Database) bool { return f.refused[name] != nil })
	return all
}

// refuse leaves a database to the other relays, until this one is restarted. One database must not
// stop the rest. So the process ends only if it prints, or if no database is left.
func (f *fleetRelay) refuse(name string, err error) {
	f.mu.Lock()
	f.refused[name] = err
	f.mu.Unlock()
	if routeguard.Prints(f.config) || len(f.offered()) == 0 {
		f.guard.stop(fmt.Errorf("database %s: %w", name, err))
		return
	}
	f.Logger.Error("this relay leaves the database to the others, because its routes conflict with the stored ones", "database", name, "error", advice.InText(err),
		"fix", "follow the advice in the error, then restart this relay")
}

// refusals returns a note for each database that this relay has refused.
func (f *fleetRelay) refusals() (notes []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(f.refused)) {
		notes = append(notes, "database "+name+": "+display.OneText(f.refused[name]))
	}
	return notes
}

// guardOthers looks at the databases of the other relays, one after the other, until ctx ends. It is
// for a relay that prints. The relays of a fleet divide the databases, so this one would not meet a
// relay that sends in any of its own.
func (f *fleetRelay) guardOthers(ctx context.Context) {
	for backoff.Pause(ctx, guardEvery) {
		for name, d := range f.current() {
			if slices.ContainsFunc(f.list(), func(s *servedDatabase) bool { return s.name == name }) {
				continue
			}
			c := f.config.ForDatabase(name, d)
			if db, _, err := open(ctx, c, database.Opening{}); err == nil { // the relay that serves it logs its troubles
				conflict, _ := findDiversion(ctx, c, db)
				_ = db.Close() // it has only read
				if conflict != nil {
					f.refuse(name, refusal(conflict))
				}
			}
			if !backoff.Pause(ctx, guardEvery) {
				return
			}
		}
	}
}
