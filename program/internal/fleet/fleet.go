// Package fleet divides databases among relays.
//
// Each relay notes on a roster which databases it knows. From the roster, all relays compute the
// same ranking for each database, and the first in rank serve it. The roster only saves
// connections. If two relays disagree, the leases in the database still keep the order.
package fleet

import (
	"bytes"
	"context"
	"crypto/sha256"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/yield"
)

// Member is a relay on the roster.
type Member struct {
	Name      string
	Databases []string // in order
	Topics    string   // see Config.Topics
	State     yield.State
	Yielded   bool // it cannot send, and lists only the databases that no other relay knows
}

// Roster lists the relays of a fleet.
type Roster interface {
	// Look keeps self on the roster for ttl, and returns all members.
	Look(ctx context.Context, self Member, ttl time.Duration) ([]Member, error)
	// Leave takes a relay off the roster.
	Leave(ctx context.Context, name string) error
}

// Config describes one relay of a fleet. D is what Serve needs to connect to a database. All fields
// but Yield are required.
type Config[D any] struct {
	Name              string // unique in the fleet
	Roster            Roster
	Lease             time.Duration // of the relays in each database
	RelaysPerDatabase int
	// Topics identifies the routes and their topics. While relays differ in it, each database gets
	// relays of each kind, so that it knows all topics that are owed.
	Topics string
	// Databases returns the present databases by name. It must not wait.
	Databases func() map[string]D
	// Same reports whether a database can go on without a restart.
	Same func(a, b D) bool
	// Serve works on a database until ctx ends, also if the database is away.
	Serve func(ctx context.Context, name string, database D)
	// Yield returns how well this relay can send, and whether it leaves its databases to the peers. It
	// must not wait.
	Yield  func(peers []yield.Peer) (state yield.State, yielded bool)
	Logger *slog.Logger
}

// Fleet is one relay's part of a fleet.
type Fleet[D any] struct {
	Config[D]
	// A dead relay is off the roster after half a lease. So its successors are connected by the time
	// that its leases run out.
	ttl, every time.Duration

	// Only Run uses these fields.
	members  []Member   // at the last look that succeeded; nil: none has
	trusting time.Time  // until then, relays count that are missing on the roster
	own      yield.Peer // what the others learn at the next look
	running  map[string]*service[D]
	said     time.Time // when the log last said that home is away

	mu    sync.Mutex
	state State
}

// State is what a relay knows about its fleet.
type State struct {
	Begun     bool      // it has decided which databases it serves
	Relays    int       // on the roster, as last seen
	HomeAway  time.Time // since when the roster cannot be read; zero: it can
	HomeError error
}

// service is a running call of Serve.
type service[D any] struct {
	database D
	stop     context.CancelFunc
	ended    chan struct{}
}

// New returns a Fleet. It does nothing until Run is called.
func New[D any](c Config[D]) *Fleet[D] {
	return &Fleet[D]{Config: c, ttl: c.Lease / 2, every: min(c.Lease/10, time.Second), running: map[string]*service[D]{}}
}

// State is safe for concurrent use.
func (f *Fleet[D]) State() State {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.state
}

// Run serves this relay's databases until ctx ends. It returns when all calls of Serve have.
func (f *Fleet[D]) Run(ctx context.Context) {
	for began := time.Now(); ; {
		databases := f.Databases()
		self := f.self(slices.Sorted(maps.Keys(databases)))
		f.look(ctx, self)
		f.choose(databases)
		// Without any roster, a relay waits for a lease and then serves all databases. Otherwise
		// nothing would flow after all relays were restarted while home is away.
		if ctx.Err() == nil && (f.members != nil || time.Since(began) > f.Lease) {
			f.apply(ctx, self, databases)
		}
		if !backoff.Pause(ctx, f.every) {
			break
		}
	}
	f.leave(ctx)
	for _, s := range f.running {
		<-s.ended
	}
}

// look reads the roster. If that fails, the last one holds.
func (f *Fleet[D]) look(ctx context.Context, self Member) {
	// A stop does not end this call. If it arrived after Leave, this relay would be on the roster again.
	asking, cancel := context.WithTimeout(context.WithoutCancel(ctx), f.ttl)
	defer cancel()
	members, err := f.Roster.Look(asking, self, f.ttl)
	now := time.Now()
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.state.HomeError = err; err != nil {
		if f.state.HomeAway.IsZero() {
			f.state.HomeAway = now
		}
		if now.Sub(f.said) >= time.Minute {
			f.said = now
			f.Logger.Warn("cannot read the fleet's list of relays in the home database; relays keep their databases, but none takes over from another", "error", err,
				"fix", "check the home database; the relay reconnects automatically")
		}
		return
	}
	if !f.state.HomeAway.IsZero() {
		f.Logger.Info("can read the fleet's list of relays again", "after", now.Sub(f.state.HomeAway).Round(time.Second))
		// The entries of the others may have run out, too. They need time to come back.
		f.state.HomeAway, f.said, f.trusting = time.Time{}, time.Time{}, now.Add(f.ttl)
	}
	if now.Before(f.trusting) {
		members = union(members, f.members)
	}
	f.members, f.state.Relays = union([]Member{self}, members), len(members)
}

// union adds the members of more whose names are not in first.
func union(first, more []Member) []Member {
	for _, m := range more {
		if !slices.ContainsFunc(first, func(have Member) bool { return have.Name == m.Name }) {
			first = append(first, m)
		}
	}
	return first
}

// apply starts and stops the calls of Serve. It waits for none of them.
func (f *Fleet[D]) apply(ctx context.Context, self Member, databases map[string]D) {
	members := slices.DeleteFunc(union([]Member{self}, f.members), func(m Member) bool { return m.Topics != f.Topics })
	ours := func(name string) bool { return slices.Contains(Rank(members, name, f.RelaysPerDatabase), f.Name) }
	for name, s := range f.running {
		select {
		case <-s.ended:
			delete(f.running, name)
		default:
			if d, known := databases[name]; !known || !f.Same(d, s.database) || !ours(name) {
				s.stop()
			}
		}
	}
	for name, d := range databases {
		if f.running[name] == nil && ours(name) {
			f.running[name] = f.start(ctx, name, d)
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.state.Begun = true
}

func (f *Fleet[D]) start(ctx context.Context, name string, d D) *service[D] {
	ctx, stop := context.WithCancel(ctx)
	s := &service[D]{database: d, stop: stop, ended: make(chan struct{})}
	go func() {
		defer close(s.ended)
		defer stop()
		f.Serve(ctx, name, d)
	}()
	return s
}

// leave lets the others take over at their next look.
func (f *Fleet[D]) leave(ctx context.Context) {
	if f.State().HomeError != nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), min(f.ttl, 5*time.Second))
	defer cancel()
	if err := f.Roster.Leave(ctx, f.Name); err != nil {
		f.Logger.Info("could not deregister this relay from the fleet; other relays take over when its lease expires", "error", err)
	}
}

// Rank returns the names of the first n relays for a database. Only relays that know the database
// count.
//
// This is rendezvous hashing: a relay's rank depends only on its own name and that of the database.
// So if a relay comes or goes, only its own databases move. All versions must compute the same ranks.
func Rank(members []Member, database string, n int) []string {
	type candidate struct {
		name  string
		score [sha256.Size]byte
	}
	var all []candidate
	for _, m := range members {
		if m.knows(database) {
			all = append(all, candidate{m.Name, sha256.Sum256([]byte(database + "\x00" + m.Name))})
		}
	}
	slices.SortFunc(all, func(a, b candidate) int { return bytes.Compare(a.score[:], b.score[:]) })
	names := make([]string, min(n, len(all)))
	for i := range names {
		names[i] = all[i].name
	}
	return names
}

// choose decides after a look whether this relay yields.
func (f *Fleet[D]) choose(databases map[string]D) {
	if f.Yield == nil {
		return
	}
	var peers []yield.Peer
	blind := f.State().HomeError != nil // then nobody would learn that this relay yields
	known := func(name string) bool { _, ok := databases[name]; return ok }
	for _, m := range f.members {
		if !blind && m.Name != f.Name && (m.Yielded || slices.ContainsFunc(m.Databases, known)) {
			peers = append(peers, yield.Peer{State: m.State, Yielded: m.Yielded})
		}
	}
	f.own.State, f.own.Yielded = f.Yield(peers)
}

// self returns this relay's entry on the roster. databases must be in order.
//
// A relay that yields lists only the databases that no working relay knows. So all relays rank
// without it.
func (f *Fleet[D]) self(databases []string) Member {
	if f.own.Yielded {
		databases = slices.DeleteFunc(databases, func(name string) bool {
			return slices.ContainsFunc(f.members, func(m Member) bool { return m.Name != f.Name && !m.Yielded && m.knows(name) })
		})
	}
	return Member{Name: f.Name, Databases: databases, Topics: f.Topics, State: f.own.State, Yielded: f.own.Yielded}
}

func (m Member) knows(database string) bool {
	_, found := slices.BinarySearch(m.Databases, database)
	return found
}
