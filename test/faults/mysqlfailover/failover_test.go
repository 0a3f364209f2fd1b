package mysqlfailover

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"sync"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/postrider/postrider/internal/defaults"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/test/internal/dbgate"
)

const shards, burst = 2, 100

// scene has relays behind a TCP proxy, with two routes. The destination of one is blocked while the
// server changes, so the relays still hold the old server's messages afterwards. Another relay has a
// slow route and little memory, so it holds only the numbers of deferred messages.
type scene struct {
	*testing.T
	old                    database
	gate                   *dbgate.Gate
	login                  *mysql.Config // through the gate
	queue                  sync.RWMutex  // new connections wait while it is locked
	relays                 []*running
	healthy, blocked, slow destination
}

// newScene returns when the relays have divided the shards, and have sent messages.
func newScene(t *testing.T, old database, relays int, lease time.Duration) *scene {
	s := &scene{T: t, old: old}
	s.gate = dbgate.New(t, mysqltest.URL(s.old.login))
	proxy, err := url.Parse(s.gate.URL)
	must(t, err)
	login := s.old.login.Clone()
	login.Addr = proxy.Host
	login.DialFunc = func(_ context.Context, network, address string) (net.Conn, error) {
		s.queue.RLock()
		defer s.queue.RUnlock()
		return net.Dial(network, address)
	}
	s.login = login
	for i := range relays {
		s.relays = append(s.relays, start(t, relay.Config{
			Store: open(t, login), Owner: fmt.Sprint(i), Lease: lease, Retention: relay.Retention{Sent: time.Nanosecond},
			Routes: []relay.Route{s.healthy.route("healthy"), s.blocked.route("blocked")},
		}))
	}
	start(t, relay.Config{
		Store: open(t, login), Owner: "small", Lease: lease, Retention: relay.Retention{Sent: time.Nanosecond},
		Routes: []relay.Route{s.slow.route("slow")}, Limits: relay.Limits{InFlightMessages: burst / 3},
	})
	await(t, "the slow route begins", func() bool { return old.number(`SELECT count(*) FROM postrider_cursor WHERE route = 'slow'`) == shards })
	for _, r := range s.relays {
		await(t, "the relays divide the shards", func() bool {
			routes := r.Stats().Routes
			return len(routes) > 0 && routes[0].ShardsHeld == shards/relays && routes[1].ShardsHeld == shards/relays
		})
	}
	s.old.write(burst)
	s.old.arrived(&s.healthy)
	s.old.arrived(&s.blocked)
	s.blocked.blocked.Store(true)
	return s
}

// writeInVain lets all routes read messages that the next server will lack. It returns how many
// the old server has in all.
func (s *scene) writeInVain() int {
	s.old.arrived(&s.slow)
	s.slow.slow.Store(true)
	s.old.write(burst)
	s.old.arrived(&s.healthy)
	written := s.old.number(`SELECT count(*) FROM written`)
	await(s.T, "the blocked route reads, and the healthy one settles", func() bool {
		read, unsettled := 0, 0
		for _, r := range s.relays {
			routes := r.Stats().Routes
			read, unsettled = read+int(routes[1].Received), unsettled+routes[0].InFlight
		}
		return read >= written && unsettled == 0
	})
	await(s.T, "the slow route reads past its hot key", func() bool { return s.slow.hasOtherKeys(s.old.written()) })
	return written
}

// reuseNumbers writes messages on the next server, which get the numbers of the lost ones and more.
func (s *scene) reuseNumbers(server *mysqltest.OwnServer, written int) database {
	login := server.Config()
	login.DBName = s.old.login.DBName
	next := connect(s.T, login)
	if numbered := next.number(`SELECT sum(last_seq) FROM postrider_counter`); numbered > written-burst {
		s.Fatalf("the server has kept %d of %d numbers", numbered, written)
	}
	next.write(3 * burst)
	return next
}

func (s *scene) check(next database) {
	began := time.Now()
	next.arrived(&s.healthy)
	s.Logf("the healthy destination had everything after %v", time.Since(began).Round(time.Millisecond))
	s.blocked.blocked.Store(false)
	s.slow.slow.Store(false)
	next.write(burst)
	next.arrived(&s.blocked)
	next.arrived(&s.slow)
	next.arrived(&s.healthy)
}

// The lease outlasts the restart, and the server still has its token. New connections wait for the
// server, as behind some proxies, so no error warns the lease.
func TestCrashThatLosesCommits(t *testing.T) {
	t.Parallel()
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) {
		t.Parallel()
		server := newServer(t, f)
		s := newScene(t, migrated(t, server.Database(t), shards), 1, time.Minute)
		s.old.write(burst)
		released, err := open(t, s.old.login).Acquire(t.Context(), storage.Claim{Route: "released", Owner: "test", TTL: time.Hour, Topics: []string{"none"}})
		must(t, err)
		must(t, released.Close(t.Context()))
		if changed, err := released.ServerChanged(t.Context()); changed || err != nil {
			t.Errorf("before the crash, ServerChanged returns %v, %v", changed, err)
		}
		crash := loseFromNow(t, server)
		written := s.writeInVain()
		s.queue.Lock()
		release := sync.OnceFunc(s.queue.Unlock)
		defer release()
		crash()
		next := s.reuseNumbers(server, written)
		release()
		s.check(next)
		await(t, "a released lease finds that the server has changed", func() bool {
			changed, _ := released.ServerChanged(t.Context())
			return changed
		})
	})
}

// A replica that lags is promoted while the leases run. Every message that it has arrives, in the
// order of its key.
func TestFailoverToALaggingReplica(t *testing.T) {
	t.Parallel()
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) {
		t.Parallel()
		primary, replica := newServer(t, f), newServer(t, f)
		// demote runs when the proxy leads new connections to the replica.
		failover := func(name string, relays int, lease time.Duration, demote func(*scene)) {
			t.Run(name, func(t *testing.T) {
				r := replicate(t, f, primary, replica)
				old := migrated(t, primary.Database(t), shards)
				r.catchUp()
				s := newScene(t, old, relays, lease)
				s.old.write(burst)
				s.old.exec(dueScheduleSQL)
				r.catchUp()
				s.old.write(burst) // the replica may get it, with or without its numbers
				r.lag()
				written := s.writeInVain()
				runs := s.sendARun()
				r.promote()
				next := s.reuseNumbers(replica, written)
				s.gate.LeadTo(t, mysqltest.URL(next.login))
				demote(s)
				s.check(next)
				runs.expectRepeat(t)
			})
		}
		readOnly := func(s *scene) {
			s.old.exec(`SET GLOBAL read_only = 1`)
		}
		// With a long lease, the blocked route saves nothing during the lag. So its cursor is the same
		// on both servers, and only the origin tells them apart.
		failover("the old primary stays, read-only", 1, 30*time.Second, readOnly)
		failover("the same with two relays", 2, 4*time.Second, readOnly)
		for round := range testsize.Pick(0, 2) {
			failover("the old primary hangs", 1+round, defaults.Lease, func(s *scene) { s.gate.Deaden() })
			failover("the proxy closes its connections", 1+round, defaults.Lease, func(s *scene) { s.gate.Cut() })
		}
		failover("the old primary is killed", 1, time.Minute, func(*scene) { primary.Kill() })
	})
}
