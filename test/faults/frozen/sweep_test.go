package frozen

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/programs"
)

// subject is something that a sweep freezes.
type subject struct {
	name string
	role string // empty: that of the relays
	// prepare sets the database up.
	prepare func(*rig)
	// act runs it on db. It calls until to wait, and returns early if until says that it is frozen.
	act func(r *rig, db string, until func(func() bool) (frozen bool))
	// after runs once it is frozen. Messages must flow then. It may be nil.
	after func(*rig)
	// verdict is how it freezes. The default is freezeAfter.
	verdict verdict
}

// command is a command that runs beside a relay, after those in before.
func command(words string, before ...string) subject {
	return subject{name: words, role: "operator", prepare: func(r *rig) {
		r.busy()
		r.exec(`CREATE TABLE outbox (id uuid PRIMARY KEY DEFAULT gen_random_uuid(), event_type text, payload jsonb, status text DEFAULT 'pending', created_at timestamptz DEFAULT now())`)
		r.addRoute("other")
		for _, words := range before {
			r.run(words)
		}
	}, act: func(r *rig, db string, until func(func() bool) bool) {
		p := r.command(db, words)
		if !until(p.Ended) && p.Code() != 0 {
			r.Fatal("the command has failed")
		}
	}}
}

// migration runs before any relay. It starts from the first version of the tables if upgrade is true.
func migration(name string, upgrade bool) subject {
	s := command("migrate up --shards 1")
	s.name, s.prepare = name, func(r *rig) {
		if upgrade {
			script := must(pgstore.Script(pgstore.Options{Shards: 1}))(r)
			script, _, _ = strings.Cut(script, "-- Each of these adds one missing trigger.")
			first, later, _ := strings.Cut(script, "\n-- 0002")
			skipLater := strings.NewReplacer("\nIF version < ", "\nIF false AND version < ", "schema_id || '.commit_install()'", "'1'")
			r.exec(first + "\n-- 0002" + skipLater.Replace(later))
			r.exec(`UPDATE postrider.meta SET value = '1'`)
		}
	}
	s.after = func(r *rig) {
		r.await(`NOT EXISTS (` + frozenLocks + ` AND locktype = 'advisory')`)
		r.run("migrate up --shards 1")
		startRelay(r)
	}
	return s
}

func startRelay(r *rig) { r.relay(r.url, "--source", "poll") }

// aRelay renames a route, takes the lease, enqueues a run, settles with and without rows, cleans, and stops.
func aRelay(name, source string, v verdict) subject {
	return subject{name: name, verdict: v, after: startRelay, prepare: func(r *rig) {
		r.run("migrate up --shards 1")
		r.addRoute("main")
		r.traffic()
		r.exec(saveDueSchedule)
	}, act: func(r *rig, db string, until func(func() bool) bool) {
		p := r.relay(db, "--source", source, "--retention-sent", "1s")
		p.End(0)
		const gapIsClosed = `NOT EXISTS (SELECT FROM postrider.gap) AND NOT EXISTS (SELECT FROM postrider.cursor WHERE NOT isempty(unsettled))`
		if until(func() bool { return r.holds(trafficIsParked + ` WHERE ` + gapIsClosed + ` AND ` + runIsEnqueued) }) {
			return
		}
		r.exec(`SELECT postrider.enqueue('t', 'sent')`) // its settle writes no rows
		if !until(func() bool { return r.holds(`NOT EXISTS (SELECT FROM postrider.log_0 WHERE payload = 'sent')`) }) {
			p.End(syscall.SIGTERM)
			until(p.Ended)
		}
	}}
}

// healing takes the first lease of a route, and does what a relay does only after a minute.
var healing = subject{name: "heal", after: startRelay, prepare: func(r *rig) { r.busy().Stop() }, act: func(r *rig, db string, until func(func() bool) bool) {
	done := make(chan error, 1)
	go func() {
		done <- func(ctx context.Context) error {
			conn, err := pgx.Connect(ctx, db)
			if err != nil {
				return err
			}
			defer conn.Close(ctx)
			c, err := postgres.Acquire(ctx, conn, "", storage.Claim{Route: "main", Topics: []string{"**"}, Owner: "healer", TTL: lease, Hold: true}, nil)
			if err == nil {
				_, err = c.Heal(ctx, "")
			}
			return err
		}(r.Context())
	}()
	if !until(func() bool { return len(done) > 0 }) {
		must(0, <-done)(r)
	}
}}

const adopt = "adopt --table outbox --yes"

var subjects = []subject{
	aRelay("relay", "poll", freezeAfter), aRelay("relay within a request", "poll", freezeWithin), aRelay("streaming relay", "wal", freezeAfter), healing,
	command("retry --route main --yes"), command("release --route main --yes"), command("discard --route main --yes"), command("replay --route main --yes"),
	command("pause other"), command("resume other", "pause other"), command("route remove other --yes"),
	migration("first migration", false), migration("upgrade", true), command("migrate up --large-payloads"),
	command(adopt), command(adopt + " --move"), command(adopt+" --switch --unsent false", adopt), command(adopt+" --undo", adopt),
}

// play runs the subject through a proxy, and reports whether judge has frozen it.
func (s subject) play(r *rig, judge func(statement) verdict) (frozen bool) {
	s.prepare(r)
	db := r.url
	if s.role != "" {
		db = r.as(s.role)
	}
	p := newProxy(r.T, with(r, db, "application_name", "frozen"), judge)
	s.act(r, p.url, func(done func() bool) bool {
		programs.Eventually(r, "it goes on", nil, func() error { return programs.Unless(p.frozen.Load() || done(), "it waits") })
		return p.frozen.Load()
	})
	return p.frozen.Load()
}

// A first run lists the statements of each subject. Then each statement gets a run that freezes
// after it. The smaller sizes list every subject too, but draw a few subjects and statements to freeze.
func TestFreezeAfterEachStatement(t *testing.T) {
	t.Parallel()
	server, seed := newServer(t), testsize.Seed(t)
	drawn := slices.Clone(subjects)
	testsize.Rand(seed, "subjects").Shuffle(len(drawn), func(i, j int) { drawn[i], drawn[j] = drawn[j], drawn[i] })
	for place, s := range drawn {
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			var mu sync.Mutex
			var all []statement
			listed := t.Run("list", func(t *testing.T) {
				s.play(newRig(t, server), func(st statement) verdict {
					mu.Lock()
					defer mu.Unlock()
					if !slices.Contains(all, st) {
						all = append(all, st)
					}
					return pass
				})
			})
			if !listed || place >= testsize.Pick(4, len(drawn)) {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			var freezes atomic.Int64
			t.Cleanup(func() {
				if freezes.Load() == 0 {
					t.Fatal("it was never frozen")
				}
				t.Logf("%d statements, frozen after %d", len(all), freezes.Load())
			})
			// The first statement comes in every run. Some others depend on the timing.
			order := testsize.Rand(seed, s.name).Perm(len(all))
			order[slices.Index(order, 0)], order[0] = order[0], 0
			for _, i := range order[:testsize.Pick(4, len(order))] {
				at := all[i]
				t.Run(fmt.Sprint(i), func(t *testing.T) {
					t.Parallel()
					if s.freezeAt(newRig(t, server), at) {
						freezes.Add(1)
					}
				})
			}
		})
	}
}

// freezeAt reports whether the statement came. If it did, messages must flow again.
func (s subject) freezeAt(r *rig, at statement) (frozen bool) {
	r.Cleanup(func() {
		if r.Failed() {
			r.Logf("frozen after: %s\nbefore that: %s", at.text, at.before)
		}
	})
	if !s.play(r, func(st statement) verdict {
		if st != at {
			return pass
		}
		return max(s.verdict, freezeAfter)
	}) {
		return false
	}
	isCommand := s.role != ""
	leaseEnd := noLease
	if !isCommand {
		leaseEnd = r.leaseEnd()
	}
	r.withinTwoLeases(leaseEnd, func() {
		if s.after != nil {
			s.after(r)
		}
		r.flows()
		if isCommand { // its locks may be in the way of another route, or of an application
			r.await(`NOT EXISTS (` + frozenWriteLocks + `)`)
		}
	})
	return true
}

// The server has no limit for a client that stops within a request, so the next relay ends its session.
func TestRelayFreezesWithinARequest(t *testing.T) {
	t.Parallel()
	server := newServer(t)
	for name, c := range map[string]struct {
		text     string
		verdict  verdict
		withRows bool
		moved    bool // the cursor's row moves just before, so the relay must search it by its key
	}{
		"with rows":            {text: "WITH f AS (UPDATE", verdict: freezeIfFound, withRows: true},
		"with rows, row moved": {text: "WITH f AS (UPDATE", verdict: freezeIfFound, withRows: true, moved: true},
		"plain":                {text: "SET pos =", verdict: freezeIfFound},
		"close":                {text: "SET lease_until = '-infinity'", verdict: freezeWithin},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, server)
			mover := must(pgx.Connect(t.Context(), r.url))(t)
			defer mover.Close(t.Context())
			if !aRelay("", "poll", 0).play(r, func(st statement) verdict {
				if !strings.Contains(st.text, c.text) || strings.HasPrefix(st.text, "WITH f") != c.withRows {
					return pass
				}
				if c.moved && strings.Contains(st.text, "AND ctid =") {
					// A session that has locked the row moves it, too. It may be waiting for this call.
					const move = `UPDATE postrider.cursor SET pos = pos WHERE ctid IN (SELECT ctid FROM postrider.cursor FOR UPDATE SKIP LOCKED)`
					if _, err := mover.Exec(t.Context(), move); err != nil {
						t.Error(err)
					}
				}
				return c.verdict
			}) {
				t.Fatal("no statement has " + c.text)
			}
			r.await(`EXISTS (` + frozenLocks + ` AND locktype = 'transactionid')`)
			leaseEnd := r.leaseEnd()
			startRelay(r)
			r.withinTwoLeases(leaseEnd, r.flows)
		})
	}
}
