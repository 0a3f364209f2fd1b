package failover

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/dbgate"
	"github.com/postrider/postrider/test/internal/pgbouncer"
	"github.com/postrider/postrider/test/internal/programs"
)

// What becomes of the old primary.
const (
	killed     = "killed"      // before the promotion
	frozen     = "frozen"      // before the promotion
	switchover = "switchover"  // it shuts down before the promotion
	killedLate = "killed late" // it stays writable for 3 s after the switch
	leftAlone  = "left alone"  // it stays writable
)

// How relays reach the primary.
const (
	twoHosts = "two hosts"
	proxy    = "TCP proxy"
	bouncer  = "PgBouncer"
)

// round is one failover.
type round struct {
	Lagging   bool // otherwise the standby is synchronous
	End, Way  string
	Blocked   bool // the destination takes nothing from before the switch until after it
	Streaming bool
	Relays    int
	Stopped   bool // no relay runs during the switch
	Busy      bool // one key has most messages, and the destination takes runs
	Crowded   bool // relays have more routes, so their leases share statements
	TwoPhase  bool // transactions can be prepared
	OneShard  bool // otherwise there are four
}

func draw(random *rand.Rand) round {
	coin := func() bool { return random.IntN(2) == 0 }
	return round{Lagging: random.IntN(4) > 0, End: []string{killed, frozen, switchover, killedLate}[random.IntN(4)], Way: []string{twoHosts, proxy, bouncer}[random.IntN(3)],
		Blocked: coin(), Streaming: coin(), Relays: 1 + random.IntN(2), Stopped: random.IntN(4) == 0}
}

// pair is a primary with its standby.
type pair struct {
	old, next *server
	to        *receiver
	flags     []string // of a relay
	lead      func()   // sends relays to the next server
}

func newPair(t *testing.T, r round, random *rand.Rand) *pair {
	var settings []string
	if r.TwoPhase {
		settings = append(settings, pgtest.TwoPhase)
	}
	primary := pgtest.Server(t, settings...)
	p := &pair{next: newServer(t, pgtest.Standby(t, primary, nil)), old: newServer(t, primary), to: newReceiver(t), lead: func() {}}
	if r.Busy {
		p.to = newStreamReceiver(t)
	}
	if r.OneShard {
		p.old.postrider(0, "migrate", "up", "--shards", "1")
	} else {
		p.old.postrider(0, "migrate", "up")
	}
	if r.Streaming {
		p.old.exec(`CREATE PUBLICATION postrider FOR TABLE postrider.log_0, postrider.log_1, postrider.log_2, postrider.log_3 WITH (publish = 'insert')`)
	}
	p.next.await(`to_regclass('postrider.cursor') IS NOT NULL`)
	if !r.Lagging {
		p.old.exec(`ALTER SYSTEM SET synchronous_standby_names = '*'`, `SELECT pg_reload_conf()`)
		p.old.await(`EXISTS (SELECT FROM pg_stat_replication WHERE sync_state = 'sync')`)
	}
	second, err := url.Parse(p.next.url)
	must(t, err)
	both := strings.Replace(p.old.url, "/postgres?", ","+second.Host+"/postgres?", 1) + "&target_session_attrs=read-write"
	switch r.Way {
	case twoHosts:
		p.flags = []string{"--db", both}
	case proxy:
		gate := dbgate.New(t, p.old.url)
		p.flags, p.lead = []string{"--db", gate.URL}, func() { gate.LeadTo(t, p.next.url) }
	case bouncer:
		b := pgbouncer.New(t, p.old.url, "server_login_retry=1")
		p.flags, p.lead = []string{"--db", b.URL(), "--direct-database", both}, func() { r.leadBouncer(t, b, p.next, random) }
	}
	return p
}

// lag cuts the standby off, when it has what the primary has now.
func (p *pair) lag() {
	var lsn string
	must(p.old.t, p.old.pool.QueryRow(p.old.t.Context(), `SELECT pg_current_wal_lsn()::text`).Scan(&lsn))
	p.next.await(`pg_last_wal_replay_lsn() >= '` + lsn + `'`)
	must(p.next.t, p.next.EndReplication(p.next.t.Context()))
}

// result is what one round has shown.
type result struct {
	round
	messages, repeats int
	recovery          time.Duration // from the promotion to the arrival of the first message that was enqueued after it
}

func (r round) run(t *testing.T, random *rand.Rand) result {
	t.Logf("%+v", r)
	p := newPair(t, r, random)
	var relays []*programs.Process
	start := func() {
		for range r.Relays {
			relays = append(relays, fairRelay(t, p.to, r.Crowded, p.flags...))
		}
	}
	start()
	stopLoad := p.old.load(random, r.Busy)
	p.old.await(fmt.Sprintf(`(SELECT count(DISTINCT owner) FROM postrider.cursor WHERE pos > 0 AND lease_until > now()) = %d`, r.Relays))
	if r.Streaming && r.Lagging { // there is no stream beside a synchronous standby
		programs.Eventually(t, "a relay streams", nil, func() error {
			return programs.Unless(slices.ContainsFunc(relays, func(p *programs.Process) bool { return said(p, "streaming the write-ahead log") }), "none says so")
		})
	}
	p.old.delivers(p.to)
	p.to.block(r.Blocked)
	if r.Lagging {
		p.lag()
	}
	p.old.enqueueSkewed(400 + random.IntN(1200))
	if r.Stopped {
		for _, running := range relays {
			running.End(syscall.SIGTERM)
		}
	}
	pause(random, time.Second)

	switch r.End {
	case killed:
		must(t, p.old.Kill())
	case frozen:
		p.old.freeze()
	case switchover:
		must(t, p.old.Stop(t.Context()))
	}
	must(t, p.next.Promote(t.Context()))
	promoted := time.Now()
	stopNext := p.next.load(random, r.Busy)
	p.next.enqueueSkewed(1 + random.IntN(400))
	p.lead()
	if r.End == killedLate {
		<-time.After(3 * time.Second)
		must(t, p.old.Kill())
	}
	if r.Stopped {
		start()
	}
	if r.Blocked {
		pause(random, 6*time.Second) // renewals come every 5 s
		p.to.block(false)
	}
	p.next.delivers(p.to)
	stopNext()
	if r.End != frozen { // its writers end with the server
		stopLoad()
	}
	p.next.await(`NOT EXISTS (SELECT FROM pg_stat_activity WHERE application_name = 'test' AND backend_xid IS NOT NULL)`)
	repeats := p.next.delivers(p.to).repeats
	p.next.await(allSent)
	if r.Busy && !p.to.stream.hadRuns() {
		t.Error("the busy key was not sent in runs")
	}
	all := p.next.messages()
	later := slices.DeleteFunc(slices.Clone(all), func(m message) bool { return m.Created.Before(promoted) })
	return result{r, len(all), repeats, p.to.count(later).first.Sub(promoted)}
}

func said(p *programs.Process, text string) bool { return strings.Contains(p.Output.String(), text) }

// pause lets a random time pass, so that the next step meets the relays at any point of their work.
func pause(random *rand.Rand, most time.Duration) {
	<-time.After(time.Duration(random.Int64N(int64(most))))
}

// Every message that exists on the new primary arrives, in the order of its key, without an operator.
// In the full size, rounds go on for POSTRIDER_TEST_DURATION.
func TestRandomFailovers(t *testing.T) {
	t.Parallel()
	seed := testsize.Seed(t)
	var mu sync.Mutex
	var results []result
	var next atomic.Int64
	duration, err := time.ParseDuration(cmp.Or(os.Getenv("POSTRIDER_TEST_DURATION"), "30m"))
	must(t, err)
	end, rounds := time.Now().Add(duration), int64(testsize.Pick(2, 1_000_000))
	var lanes sync.WaitGroup
	for range testsize.Pick(2, 4) {
		lanes.Go(func() {
			for n := next.Add(1); n <= rounds && time.Now().Before(end); n = next.Add(1) {
				t.Run(fmt.Sprint(n), func(t *testing.T) {
					random := testsize.Rand(seed, t.Name())
					round := draw(random)
					round.Busy, round.Crowded = n%2 == 0, n%4 < 2
					r := round.run(t, random)
					t.Logf("%d messages, %d repeats, the first new one after %v", r.messages, r.repeats, r.recovery.Round(time.Millisecond))
					mu.Lock()
					defer mu.Unlock()
					results = append(results, r)
				})
			}
		})
	}
	lanes.Wait()
	report(t, results)
}

// report logs the sums, and the time to the first message where nothing but the failover delayed it.
func report(t *testing.T, results []result) {
	var messages, repeats int
	times := map[string][]time.Duration{}
	for _, r := range results {
		messages, repeats = messages+r.messages, repeats+r.repeats
		if !r.Blocked && !r.Stopped {
			times[r.End] = append(times[r.End], r.recovery.Round(10*time.Millisecond))
		}
	}
	t.Logf("%d failovers, %d messages, %d repeats", len(results), messages, repeats)
	for end, all := range times {
		slices.Sort(all)
		t.Logf("%s, %d times: the first message came after %v (median), and %v at most", end, len(all), all[len(all)/2], all[len(all)-1])
	}
}

// A relay goes on with its lease while its statements begin to reach the new primary.
func TestASwitchThatRelaysDoNotNotice(t *testing.T) {
	t.Parallel()
	for _, r := range []round{
		{Lagging: true, End: killedLate, Way: bouncer, Relays: 1},
		{Lagging: true, End: leftAlone, Way: proxy, Relays: 1},
	} {
		t.Run(r.Way+", "+r.End, func(t *testing.T) {
			t.Parallel()
			if took := r.run(t, testsize.Rand(testsize.Seed(t), "round")).recovery; took > time.Minute {
				t.Errorf("the relay followed after %v", took)
			}
		})
	}
}

// The relay's memory is full, so it does not poll. Its first statement on the new primary is a renewal,
// with a position far above what that server has.
func TestARenewalReachesTheNewPrimary(t *testing.T) {
	t.Parallel()
	p := newPair(t, round{Lagging: true, Way: twoHosts}, nil)
	relay(t, p.to, append(p.flags, "--limits-in-flight-messages", "1000")...)
	p.old.enqueue(20)
	p.old.await(allSent)
	p.lag()
	p.to.block(true)
	p.old.enqueue(5000)
	p.old.await(`(SELECT min(pos) FROM postrider.cursor) > 100`)
	must(t, p.old.Kill())
	must(t, p.next.Promote(t.Context()))
	p.next.enqueue(100)
	p.next.await(`(SELECT min(lease_until) FROM postrider.cursor) > (SELECT max(created_at) FROM postrider.log_0) + interval '15 s'`)
	p.to.block(false)
	p.next.delivers(p.to)
}

// A prepared transaction has drawn its number before the failover, and commits after it.
func TestAPreparedTransactionCommitsOnTheNewPrimary(t *testing.T) {
	t.Parallel()
	p := newPair(t, round{Lagging: true, Way: twoHosts, TwoPhase: true}, nil)
	relay(t, p.to, p.flags...)
	p.old.exec(`BEGIN; SELECT postrider.enqueue('orders', '{}', 'prepared'); PREPARE TRANSACTION 'order'`)
	p.old.enqueue(100)
	p.old.await(allSent)
	p.lag()
	must(t, p.old.Kill())
	must(t, p.next.Promote(t.Context()))
	p.next.enqueue(100)
	p.next.await(allSent)
	p.next.exec(`COMMIT PREPARED 'order'`)
	p.next.delivers(p.to)
}

// An earlier version has skipped messages. The changelog's commands find them, and send them.
func TestSkippedMessagesAreReplayed(t *testing.T) {
	t.Parallel()
	s, to := newServer(t, pgtest.Server(t)), newReceiver(t)
	s.postrider(0, "migrate", "up")
	first := relay(t, to, "--db", s.url, "--route", "orders")
	s.await(allSent)
	first.Stop()
	from := time.Now()
	s.enqueue(20)
	s.exec(`UPDATE postrider.cursor SET pos = coalesce(pg_sequence_last_value(format('postrider.log_%s_seq', shard)::regclass), 0), seen = pg_current_xact_id()`)
	s.await(allSent)

	shell := exec.CommandContext(t.Context(), "sh", "-ec", block(t, "../CHANGELOG.md", "Messages that an earlier version has skipped", "sh"))
	shell.Env = programs.Environment(t, "POSTRIDER_DATABASE="+s.url, "FROM="+from.Format(time.RFC3339), "UNTIL="+time.Now().Add(time.Minute).Format(time.RFC3339),
		"PATH="+filepath.Dir(programs.Path(programs.Postrider))+":"+os.Getenv("PATH"))
	if out, err := shell.CombinedOutput(); err != nil || !strings.Contains(string(out), s.messages()[0].ID) {
		t.Fatalf("%v\n%s", err, out)
	}
	relay(t, to, "--db", s.url, "--route", "orders")
	s.delivers(to)
}

// To make the role writable would let relays write to the old primary.
func TestDoctorBlamesNoRoleForAReadOnlyServer(t *testing.T) {
	t.Parallel()
	whole, database := newServer(t, pgtest.Server(t)), newServer(t, pgtest.Server(t))
	whole.exec(`ALTER SYSTEM SET default_transaction_read_only = on`, `SELECT pg_reload_conf()`)
	whole.await(`current_setting('default_transaction_read_only')::boolean`)
	database.postrider(0, "migrate", "up")
	database.exec(`ALTER DATABASE postgres SET default_transaction_read_only = on`)
	for scope, s := range map[string]*server{"server": whole, "database": database} {
		out := s.postrider(1, "doctor")
		if strings.Contains(out, "ALTER ROLE") || strings.Contains(out, "writable primary") || !strings.Contains(out, "After a switchover") {
			t.Errorf("on a read-only %s, doctor says %s", scope, out)
		}
	}
}

// The old primary of a switchover was made read-only. Relays cannot report that, so status does.
func TestStatusNamesAReadOnlyPrimary(t *testing.T) {
	t.Parallel()
	s := newServer(t, pgtest.Server(t))
	s.postrider(0, "migrate", "up")
	s.exec(`ALTER DATABASE postgres SET default_transaction_read_only = on`)
	if out := s.postrider(1, "status", "--check"); !strings.Contains(out, "the database is read-only") {
		t.Errorf("status says %s", out)
	}
}
