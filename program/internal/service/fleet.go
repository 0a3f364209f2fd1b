package service

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/metrics"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/database"
	"github.com/postrider/postrider/program/internal/database/pgdb"
	"github.com/postrider/postrider/program/internal/databases"
	"github.com/postrider/postrider/program/internal/fleet"
	"github.com/postrider/postrider/program/internal/routeguard"
	"github.com/postrider/postrider/relay"
)

// reloadEvery is how often a fleet reads its list of databases again.
const reloadEvery = 2 * time.Second

// fleetRelay is a relay that serves some of the databases of a fleet.
type fleetRelay struct {
	*shared
	config   *config.Config
	fleet    *fleet.Fleet[config.Database]
	budgets  *fleet.Budgets
	stopping func() bool
	yield    fleetYield

	servers   atomic.Pointer[map[string]int] // how many databases each server has
	databases atomic.Pointer[map[string]config.Database]
	unsettled atomic.Int64 // messages that the stop has left without a recorded outcome

	mu      sync.Mutex
	served  map[string]*servedDatabase
	refused map[string]error // by database: why the guard has refused it
}

// relayFleet runs the relay until ctx ends.
func (s *shared) relayFleet(ctx context.Context, c *config.Config) error {
	f := &fleetRelay{shared: s, config: c, served: map[string]*servedDatabase{}, refused: map[string]error{}}
	logger, listener := s.Logger, s.listener
	f.stopping = func() bool { return ctx.Err() != nil }
	f.keep(c.Fleet.Databases)
	f.budgets = &fleet.Budgets{Setting: c.Limits.ServerConnections, Demand: f.demand, Logger: logger}
	home := &homeRoster{settings: func() *config.Config { return c.ForDatabase(c.Fleet.Home, f.current()[c.Fleet.Home]) }}
	defer home.end()
	f.fleet = fleet.New(fleet.Config[config.Database]{
		Name: stored.NewOwner(), Roster: home, Lease: c.Lease, RelaysPerDatabase: c.Fleet.RelaysPerDatabase, Topics: topicsOf(c.Routes),
		Databases: f.offered, Same: sameDatabase, Serve: f.serve, Yield: f.decide, Logger: logger,
	})
	announce(logger, c, listener, "databases", len(c.Fleet.Databases), "home_database", c.Fleet.Home, "name", f.fleet.Name, "schema", c.Schema)

	f.registry.MustRegister(metrics.NewFleetCollector(f.stats))
	mux := healthAndMetrics(f.registry, f.readiness, logger)
	mux.HandleFunc("/dashboard/", func(w http.ResponseWriter, _ *http.Request) {
		respond(w, http.StatusNotFound, "no dashboard: this relay serves several databases", "run postrider dashboard with its settings")
	})
	defer serve(listener, mux, logger).close(ctx)

	var background sync.WaitGroup
	f.watchDestinations(ctx, &background)
	if s.Reload != nil {
		background.Go(func() { f.follow(ctx) })
	}
	if routeguard.Prints(c) && !s.guard.insist {
		background.Go(func() { f.guardOthers(ctx) })
	}
	f.fleet.Run(contract.WithYield(ctx, f.yield.choice.Yielded))
	background.Wait()
	if n := f.unsettled.Load(); n > 0 {
		return &relay.UnsettledError{Messages: int(n)}
	}
	return nil
}

// topicsOf returns a hash of the routes' names and topics, whatever their order is.
func topicsOf(routes []config.Route) string {
	var sum uint64
	for i := range routes {
		h := fnv.New64a()
		fmt.Fprintf(h, "%q %q", routes[i].Name, slices.Sorted(slices.Values(routes[i].Topics)))
		sum += h.Sum64()
	}
	return strconv.FormatUint(sum, 16)
}

func (f *fleetRelay) current() map[string]config.Database { return *f.databases.Load() }

func (f *fleetRelay) keep(all map[string]config.Database) {
	servers := countByServer(all)
	f.servers.Store(&servers)
	f.databases.Store(&all)
}

func countByServer(all map[string]config.Database) map[string]int {
	servers := map[string]int{}
	for _, d := range all {
		servers[ServerOf(d)]++
	}
	return servers
}

// ServerOf names the server of a fleet's database.
func ServerOf(d config.Database) string { return fleet.Server(d.URL.Reveal()) }

func (f *fleetRelay) demand(server string) fleet.Demand {
	return demandOf(f.config.Fleet, (*f.servers.Load())[server], max(f.fleet.State().Relays, 1))
}

// demandOf returns what so many relays ask of a server with so many databases.
func demandOf(c *config.Fleet, databases, relays int) fleet.Demand {
	return fleet.Demand{Databases: databases * min(c.RelaysPerDatabase, relays), Relays: relays}
}

// sameDatabase is true after a new user or password. So the working connections stay, even if the
// server does not know the new login yet.
func sameDatabase(a, b config.Database) bool {
	return a.Kind == b.Kind && fleet.SameButLogin(a.URL.Reveal(), b.URL.Reveal())
}

// follow reads the list of databases again and again, until ctx ends. A mistake in the settings
// changes nothing, and is logged once.
func (f *fleetRelay) follow(ctx context.Context) {
	warned, failed := f.config.Warnings, ""
	for backoff.Pause(ctx, reloadEvery) {
		c, err := f.Reload()
		if err == nil && (c == nil || c.Fleet == nil || c.Fleet.Home != f.config.Fleet.Home) {
			err = errors.New("home_database has changed, which needs a restart of all relays")
		}
		if err != nil {
			if err.Error() != failed {
				f.Logger.Warn("cannot reload the list of databases; the relay keeps the previous list", "error", err,
					"fix", "correct the configuration that the error names")
			}
			failed = err.Error()
			continue
		}
		Warn(f.Logger, slices.DeleteFunc(slices.Clone(c.Warnings), func(p config.Problem) bool { return slices.Contains(warned, p) }))
		warned, failed = c.Warnings, ""
		next := maps.Clone(c.Fleet.Databases)
		for name, before := range f.current() {
			if now, listed := next[name]; listed && now.Kind == "" { // its file is broken
				next[name] = before
			}
		}
		f.keep(next)
	}
}

// homeRoster is the roster in the home database. It connects when it is first used, and again after
// an error.
type homeRoster struct {
	settings func() *config.Config
	db       *pgdb.DB // nil: not connected
	// connecting gets the result of the connect that is under way. It is nil if there is none.
	connecting chan connected
	giveUp     context.CancelFunc // ends that connect
}

type connected struct {
	db  *pgdb.DB
	err error
}

// connect waits until ctx ends, but the connect itself goes on for the next call. Each host of the
// URL has its own time limit, and one such limit may be longer than a look at the roster may take.
func (h *homeRoster) connect(ctx context.Context, c *config.Config) error {
	if h.connecting == nil {
		result := make(chan connected, 1)
		h.connecting = result
		c.Limits.Connections = 1
		lasting, giveUp := context.WithCancel(context.WithoutCancel(ctx))
		h.giveUp = giveUp
		go func() {
			defer giveUp()
			db, _, err := open(lasting, c, database.Opening{})
			p, ok := db.(*pgdb.DB)
			if err == nil && !ok {
				err = errors.Join(errors.New("a fleet works only on PostgreSQL"), db.Close())
			}
			result <- connected{p, err}
		}()
	}
	select {
	case r := <-h.connecting:
		h.db, h.connecting = r.db, nil
		return r.err
	case <-ctx.Done():
		return pgdb.CannotConnect(c, errors.New("no host has answered yet"))
	}
}

func (h *homeRoster) table() fleet.Table { return h.db.Roster() }

func (h *homeRoster) Look(ctx context.Context, self fleet.Member, ttl time.Duration) ([]fleet.Member, error) {
	c := h.settings()
	if h.db == nil {
		if err := h.connect(ctx, c); err != nil {
			return nil, advice.InText(err)
		}
	}
	members, err := h.table().Look(ctx, self, ttl)
	if err != nil {
		h.close()
	}
	if databases.IsDenied(err) {
		err = fmt.Errorf("%w: run the SQL of %s again", err, c.Command("migrate print --roles"))
	}
	return members, err
}

// Leave is called only after a Look that has succeeded.
func (h *homeRoster) Leave(ctx context.Context, name string) error { return h.table().Leave(ctx, name) }

func (h *homeRoster) close() {
	if h.db != nil {
		h.db.Pool.Close()
		h.db = nil
	}
}

// end also ends a connect that is under way.
func (h *homeRoster) end() {
	if h.connecting != nil {
		h.giveUp()
		h.db = (<-h.connecting).db
	}
	h.close()
}
