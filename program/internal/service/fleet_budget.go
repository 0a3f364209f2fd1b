package service

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/program/internal/database"
	"github.com/postrider/postrider/program/internal/databases"
	"github.com/postrider/postrider/program/internal/doctor"
	"github.com/postrider/postrider/program/internal/fleet"
	"github.com/postrider/postrider/program/internal/texts"
)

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
func (b *BudgetCheck) Findings() []doctor.Finding {
	b.mu.Lock()
	defer b.mu.Unlock()
	c, found := b.Config, []doctor.Finding{}
	counts, relays := countByServer(c.Fleet.Databases), b.relays
	if relays == 0 {
		relays = max(c.Fleet.RelaysPerDatabase, 2)
	}
	for _, server := range slices.Sorted(maps.Keys(b.servers)) {
		facts := b.servers[server]
		need := demandOf(c.Fleet, counts[server], relays).Need()
		budget, usable := facts.census.Budget(c.Limits.ServerConnections), facts.census.Max-facts.census.Reserved
		others := facts.census.All - facts.census.Ours
		f := doctor.Finding{Name: server, Level: "warning", Mend: []string{}, Text: fmt.Sprintf("the fleet needs %d connections for %s and %s, and its budget is %d (max_connections is %d, other clients have %d)",
			need, texts.Count(counts[server], "database"), texts.Count(relays, "relay"), budget, facts.census.Max, others)}
		switch {
		case facts.err != nil:
			f.Text = "cannot count the connections: " + texts.Error(facts.err)
		case facts.pooled:
			f.Level, f.Text = "ok", "it is a pooler, so its own limits replace the connection budget"
		case budget < need:
			f.Text = "the fleet is too large for its budget, so its databases take turns and messages wait longer: " + f.Text
			f.Mend = []string{"raise max_connections, use a pooler, or move databases to another server", fmt.Sprintf("limits: {server_connections: %d}    # if the applications can spare them", need)}
		case budget > usable-others:
			f.Text = "the budget can leave no connection for the applications: " + f.Text
			f.Mend = []string{"lower or remove limits.server_connections"}
		default:
			f.Level = "ok"
		}
		found = append(found, f)
	}
	return found
}
