package service

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/database"
	"github.com/postrider/postrider/program/internal/databases"
	"github.com/postrider/postrider/program/internal/doctor"
	"github.com/postrider/postrider/program/internal/fleet"
	"github.com/postrider/postrider/program/internal/publishers"
)

// Examine runs the checks on connections of its own. If the database cannot be reached, it returns a
// report and an error. patient has the options of the examination, and Examine fills in the rest.
func Examine(ctx context.Context, settings config.Config, patient doctor.Patient, testUpload bool) (*doctor.Report, error) {
	c := &settings
	own := settings
	own.Limits.Connections = min(c.Limits.Connections, 2)
	var known publishers.Set
	patient.Config, patient.Open, patient.QueueKeeps, patient.Close = c, known.Open, known.QueueKeeps, known.Close
	if testUpload {
		patient.Upload = known.CheckUpload
	}
	db, err := databases.Open(ctx, &own, database.Opening{})
	if err == nil {
		defer db.Close()
		err = db.Examine(ctx, &patient)
	}
	if f, ok := errors.AsType[*advice.Failure](err); err != nil && !(ok && f.Code == advice.ExitConnect) {
		return nil, err
	}
	patient.Unreachable = err // the settings and the destinations can still be checked
	return doctor.Examine(ctx, patient), err
}

// BudgetCheck checks whether a fleet fits into the connection budget of its servers. It is safe for
// concurrent use.
type BudgetCheck struct {
	Config *config.Config // of the fleet

	mu      sync.Mutex
	servers map[string]serverFacts
	relays  int // on the roster
}

type serverFacts struct {
	census fleet.Census
	pooled bool
	err    error
}

// counter is a database that can belong to a fleet.
type counter interface {
	Census(context.Context) (_ fleet.Census, pooled bool, err error)
	Roster() fleet.Table
}

// Ask asks one database of the fleet, if it can tell something new.
func (b *BudgetCheck) Ask(ctx context.Context, c *config.Config) {
	server, home := ServerOf(c.Database), c.Database.URL.Reveal() == b.Config.Fleet.Databases[b.Config.Fleet.Home].URL.Reveal()
	b.mu.Lock()
	facts, known := b.servers[server]
	b.mu.Unlock()
	if known && facts.err == nil && !home {
		return
	}
	var members []fleet.Member
	db, err := databases.Open(ctx, c, database.Opening{})
	if facts.err = err; err == nil {
		defer db.Close()
		facts.census, facts.pooled, facts.err = db.(counter).Census(ctx)
		if home {
			members, _ = db.(counter).Roster().Members(ctx) // the role may not be a relay's
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.servers == nil {
		b.servers = map[string]serverFacts{}
	}
	b.servers[server], b.relays = facts, max(b.relays, len(members))
}

// Findings returns one finding for each server that has answered. Its name is the server's.
func (b *BudgetCheck) Findings() []doctor.Result {
	b.mu.Lock()
	defer b.mu.Unlock()
	c, found := b.Config, []doctor.Result{}
	counts, relays := countByServer(c.Fleet.Databases), b.relays
	if relays == 0 {
		relays = max(c.Fleet.RelaysPerDatabase, 2)
	}
	for _, server := range slices.Sorted(maps.Keys(b.servers)) {
		facts := b.servers[server]
		budget := doctor.Budget{
			Server: server, Err: facts.err, Pooled: facts.pooled, Databases: counts[server], Relays: relays,
			Need:    demandOf(c.Fleet, counts[server], relays).Need(),
			Allowed: facts.census.Budget(c.Limits.ServerConnections),
			Max:     facts.census.Max, Usable: facts.census.Max - facts.census.Reserved, Others: facts.census.All - facts.census.Ours,
		}
		found = append(found, budget.Check())
	}
	return found
}
