package mysqlstore_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/erasure"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/mysqlstore"
)

// leaseRig is a store with one shard, for what the conformance suites cannot see.
type leaseRig struct {
	*testing.T
	db    *sql.DB
	store *mysqlstore.Store
}

func newLeaseRig(t *testing.T, config *mysql.Config) *leaseRig {
	r := &leaseRig{T: t, db: mysqltest.Open(t, config)}
	r.check(mysqlstore.Migrate(t.Context(), r.db, mysqlstore.Options{Shards: 1}))
	r.store = openStore(t, config)
	return r
}

func (r *leaseRig) check(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *leaseRig) exec(statement string) {
	r.Helper()
	_, err := r.db.ExecContext(r.Context(), statement)
	r.check(err)
}

// enqueue commits n messages. key is an SQL expression.
func (r *leaseRig) enqueue(n int, key string) {
	r.Helper()
	r.exec(`INSERT INTO postrider_outbox (topic, message_key, payload) VALUES ` + strings.Repeat(`,('orders', `+key+`, 'secret')`, n)[1:])
}

func (r *leaseRig) acquire(route string) storage.Lease {
	r.Helper()
	lease, err := r.store.Acquire(r.Context(), storage.Claim{Route: route, Owner: "test", TTL: time.Hour, Topics: []string{"**"}})
	r.check(err)
	return lease
}

// settleAs receives n messages, and settles them all with one state.
func (r *leaseRig) settleAs(lease storage.Lease, n int, state outbox.State) error {
	ctx, cancel := context.WithTimeout(r.Context(), 2*time.Minute)
	defer cancel()
	var outcomes []storage.Outcome
	for len(outcomes) < n {
		got, err := lease.Receive(ctx, n-len(outcomes))
		if err != nil {
			return err
		}
		for _, d := range got {
			outcomes = append(outcomes, storage.Outcome{Delivery: d, State: state, Attempts: 1, Class: "retryable", Error: "secret'?\\\xff"})
		}
	}
	return lease.Settle(ctx, outcomes)
}

func TestLeasesDoNotDeadlockEachOther(t *testing.T) {
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) {
		r := newLeaseRig(t, mysqltest.Database(t, f))
		rounds := testsize.Pick(10, 300)
		var routes sync.WaitGroup
		for route := range 6 {
			lease := r.acquire(fmt.Sprint("route", route))
			routes.Go(func() {
				for range rounds {
					for _, state := range []outbox.State{outbox.StateBlocked, outbox.StateRetrying, outbox.StateSent} {
						if err := r.settleAs(lease, 3, state); err != nil {
							t.Error(err)
							return
						}
					}
				}
			})
		}
		r.enqueue(3*rounds, "uuid()")
		routes.Wait()
	})
}

// The server has unusual defaults, and nobody else uses it. So its counters show the store's work.
func TestWorkDoesNotGrowWithParkedMessages(t *testing.T) {
	testsize.Slow(t)
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) {
		server := mysqltest.Server(t, f, "--sql-mode=ANSI,NO_BACKSLASH_ESCAPES", "--transaction-isolation=SERIALIZABLE",
			"--character-set-server=latin1", "--default-time-zone=-08:00",
			"--optimizer-switch=index_condition_pushdown=off") // the counters miss the rows that an index filters out
		r := newLeaseRig(t, server.Database(t))
		const parked = 5000
		lease := r.acquire("route")
		r.enqueue(parked, "'busy'")
		r.check(r.settleAs(lease, parked, outbox.StateSent))
		r.exec(`INSERT INTO postrider_parked (route, shard, seq, "key", state, closes, attempts, error, changed_at)
			SELECT 'route', 0, seq, 'busy', if(seq % 2, 'failed', 'blocked'), seq % 2 = 0, 0, '', 0 FROM postrider_log_0`)
		scanned := func() (sum int) {
			r.check(sqltx.EachRow(t.Context(), r.db, `SHOW GLOBAL STATUS WHERE Variable_name IN ('Handler_read_next', 'Handler_read_prev', 'Handler_read_rnd_next')`, nil,
				func(scan func(...any) error) error {
					var n int
					err := scan(new(string), &n)
					sum += n
					return err
				}))
			return sum
		}
		cheap := func(what string, work func() error) {
			before := scanned()
			r.check(work())
			if n := scanned() - before; n >= parked/2 {
				t.Errorf("%s: the server has read %d rows", what, n)
			}
		}
		r.enqueue(1, "'other'")
		for _, state := range []outbox.State{outbox.StateBlocked, outbox.StateRetrying, outbox.StateSent} {
			cheap(string(state), func() error { return r.settleAs(lease, 1, state) })
		}
		cheap("status", func() error {
			_, err := r.store.Admin().Status(t.Context(), admin.StatusOptions{RoutesOnly: true})
			return err
		})
		cheap("blocked keys", func() error {
			r.exec(`INSERT INTO postrider_parked (route, shard, seq, "key", state, closes, attempts, error, changed_at)
				VALUES ('route', 0, 1000000, 'quiet', 'blocked', 1, 0, '', 0)`)
			defer r.exec(`DELETE FROM postrider_parked WHERE route = 'route' AND shard = 0 AND seq = 1000000`)
			_, err := r.store.Admin().BlockedKeys(t.Context(), "route", []string{"quiet", "absent"}, 10)
			return err
		})
		cheap("list", func() error {
			_, err := r.store.Admin().Scan(t.Context(), admin.Scan{Route: "route", After: parked / 2, Look: 10, Limit: 10})
			return err
		})
		cheap("idle poll, and release of the followers", func() error {
			// No settle announces this message, and it is not due soon. So only the idle poll finds it.
			r.exec(`UPDATE postrider_parked SET state = 'retrying', due = 1e6 * (unix_timestamp(now(6)) + 3)
				WHERE route = 'route' AND shard = 0 AND seq = 1`)
			return r.settleAs(lease, 1, outbox.StateFailed)
		})
		cheap("replay", func() error {
			_, err := r.store.Admin().Change(t.Context(), admin.Operation{Action: admin.Replay, Route: "route", Seqs: []int64{parked + 1}}, &admin.Entry{})
			return err
		})
	})
}

// After a failover, the number that an operator has seen may belong to another message.
func TestActionsCheckTheMessagesID(t *testing.T) {
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) {
		r := newLeaseRig(t, mysqltest.Database(t, f))
		r.enqueue(1, "'k'")
		r.check(r.settleAs(r.acquire("route"), 1, outbox.StateFailed))
		op := admin.Operation{Action: admin.Discard, Route: "route", Seqs: []int64{1}, IDs: []uuid.UUID{uuid.New()}}
		if changed, err := r.store.Admin().Change(t.Context(), op, &admin.Entry{}); len(changed) > 0 || err != nil {
			t.Errorf("discarded %v, %v", changed, err)
		}
		if _, err := r.eraser().Erase(t.Context(), erasure.Page{Seqs: op.Seqs, IDs: op.IDs}, false, &admin.Entry{}, 1); err == nil || !strings.Contains(err.Error(), "failed over") {
			t.Errorf("erase: %v", err)
		}
	})
}

func (r *leaseRig) eraser() erasure.Store {
	return r.store.Admin().(interface{ Eraser() erasure.Store }).Eraser()
}

// MySQL has no triggers that keep an erased message erased.
func TestErasedMessagesStayErased(t *testing.T) {
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) {
		r, ctx := newLeaseRig(t, mysqltest.Database(t, f)), t.Context()
		_, err := r.store.Look(ctx, storage.Member{Owner: "test", Routes: []string{"route"}}, time.Hour)
		r.check(err)
		lease := r.acquire("route")
		r.enqueue(4, "'secret'")
		for _, state := range []outbox.State{outbox.StateSent, outbox.StateFailed, outbox.StateBlocked} {
			r.check(r.settleAs(lease, 1, state))
		}
		r.check(lease.Close(ctx))
		r.exec(`INSERT INTO postrider_audit (at, who, action, route, filter, count, note) VALUES (0, '', 'retry', '', '{"key":"secret"}', 0, '')`)
		report := storage.Report{Troubles: []storage.Trouble{{Error: "secret", LastAt: time.Now()}}}

		plan, err := erasure.NewPlan(ctx, r.eraser(), erasure.Selection{Key: new("secret")}, 1)
		r.check(err)
		_, err = plan.Run(ctx, erasure.Options{Keys: true, Progress: func(string, ...any) {}})
		r.check(err)

		report.At = time.Now()
		r.check(r.store.Report(ctx, "test", report))
		lease = r.acquire("route")
		got, err := lease.Receive(ctx, 4)
		if err != nil || len(got) != 1 || got[0].State != outbox.StateExpired {
			t.Fatalf("received %+v, %v", got, err)
		}
		r.check(lease.Settle(ctx, []storage.Outcome{{Delivery: got[0], State: outbox.StateExpired}}))
		for _, action := range []admin.Action{admin.Retry, admin.Replay, admin.Discard} {
			op := admin.Operation{Action: action, Route: "route", Seqs: []int64{1, 2, 3, 4}}
			if changed, err := r.store.Admin().Change(ctx, op, &admin.Entry{}); len(changed) > 0 || err != nil {
				t.Errorf("%s has changed %v, %v", action, changed, err)
			}
		}
		for table, columns := range map[string]string{"log_0": "t.key, payload", "parked": "t.key, payload, error, history", "audit": "filter", "member": "report"} {
			var n int
			r.check(r.db.QueryRow(`SELECT count(*) FROM postrider_` + table + ` AS t WHERE concat_ws('', ` + columns + `) LIKE '%secret%'`).Scan(&n))
			if n > 0 {
				t.Errorf("%d traces in %s", n, table)
			}
		}
	})
}

func TestMessagesThatGetNoNumber(t *testing.T) {
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) {
		r := newLeaseRig(t, mysqltest.Database(t, f))
		r.exec(`CREATE TRIGGER refuse BEFORE DELETE ON postrider_outbox FOR EACH ROW SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'refused by the test'`)
		r.enqueue(3, "'k'")
		if err := r.settleAs(r.acquire("route"), 1, outbox.StateSent); err == nil || !strings.Contains(err.Error(), "refused by the test") {
			t.Errorf("the lease says: %v", err)
		}
		s, err := r.store.Admin().Status(t.Context(), admin.StatusOptions{})
		r.check(err)
		if route := s.Route("route"); route.Pending != 3 || s.Stored.Oldest.IsZero() || time.Since(route.OldestPending).Abs() > 10*time.Minute {
			t.Errorf("%d are pending, since %v", route.Pending, route.OldestPending)
		}
	})
}

// A dump that is restored on a running server has the lease's token, and the origin stays.
func TestLeaseEndsIfItsCursorWentBack(t *testing.T) {
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) {
		r := newLeaseRig(t, mysqltest.Database(t, f))
		lease := r.acquire("route")
		r.enqueue(2, "'k'")
		r.check(r.settleAs(lease, 2, outbox.StateSent))
		r.exec(`UPDATE postrider_cursor SET pos = 1`)
		if err := lease.Settle(t.Context(), nil); !errors.Is(err, storage.ErrFenced) {
			t.Errorf("settle: %v", err)
		}
	})
}

func TestARestoreGivesNoTokenTwice(t *testing.T) {
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) {
		r := newLeaseRig(t, mysqltest.Database(t, f))
		r.acquire("route")
		r.exec(`CREATE TABLE dump AS SELECT * FROM postrider_cursor`)
		before := r.acquire("route")
		r.exec(`REPLACE INTO postrider_cursor SELECT * FROM dump`)
		r.acquire("route")
		if err := before.Settle(t.Context(), nil); !errors.Is(err, storage.ErrFenced) {
			t.Errorf("two leases have the shard: %v", err)
		}
	})
}

// In doubt, repeat: a dump without one snapshot can have a cursor that is ahead of the messages.
func TestCursorAheadOfTheMessages(t *testing.T) {
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) {
		r := newLeaseRig(t, mysqltest.Database(t, f))
		lease := r.acquire("route")
		r.enqueue(2, "'k'")
		r.check(r.settleAs(lease, 1, outbox.StateFailed))
		r.exec(`UPDATE postrider_cursor SET pos = 100`)
		_, err := r.store.Acquire(t.Context(), storage.Claim{Route: "route", Owner: "test", TTL: time.Hour, Topics: []string{"**"}})
		if err == nil || !strings.Contains(err.Error(), "has repaired this") {
			t.Fatalf("acquire: %v", err)
		}
		r.enqueue(1, "'k'")
		r.check(r.settleAs(r.acquire("route"), 2, outbox.StateSent))
	})
}

// Only new connections follow a proxy or a DNS name to the new primary.
func TestConnectionsToAReadOnlyDatabaseAreDropped(t *testing.T) {
	config := mysqltest.Database(t, mysqltest.MySQL8)
	old, next := newLeaseRig(t, config), mysqltest.Database(t, mysqltest.MySQL8)
	newLeaseRig(t, next)
	target := config.DBName
	config = config.Clone()
	old.check(config.Apply(mysql.BeforeConnect(func(_ context.Context, c *mysql.Config) error {
		c.DBName = target
		return nil
	})))
	store, inbox := openStore(t, config), mysqlstore.Inbox{DB: mysqltest.Open(t, config)}
	old.check(inbox.DB.Ping())
	old.exec(`ALTER DATABASE READ ONLY = 1`)
	defer old.exec(`ALTER DATABASE READ ONLY = 0`)
	target = next.DBName
	record := func(tx *sql.Tx) error {
		_, err := inbox.Record(t.Context(), tx, "billing", uuid.New())
		return err
	}
	if store.Leave(t.Context(), "test") == nil || inbox.InTx(t.Context(), record) == nil {
		t.Fatal("the old database has taken a write")
	}
	old.check(store.Leave(t.Context(), "test"))
	old.check(inbox.InTx(t.Context(), record))
}
