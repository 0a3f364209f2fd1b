package embed_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/mysqlstore"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/store/sqlitestore"
	"github.com/postrider/postrider/test/internal/pgbouncer"
	"github.com/postrider/postrider/test/internal/programs"
)

// anyTx is a handler's transaction, with any driver.
type anyTx struct {
	exec             func(ctx context.Context, statement string) error
	leaveRows        func(ctx context.Context, query string) error
	commit, rollback func() error
}

type anyHandler func(ctx context.Context, tx anyTx) error

// driverFixture is an inbox on a pool of two connections, and a table of effects.
type driverFixture struct {
	publisher func(h anyHandler, around ...inbox.Middleware) outbox.Publisher
	inUse     func() int
	db        *sql.DB // another pool
	log       *programs.Output

	defersCommit bool
	slowSQL      string // runs for an hour; empty if it cannot be interrupted
	idleSetting  string // ends a transaction that is idle for a second
	endedSQL     string // has a row if no other session is in a transaction
}

const effectSQL = `INSERT INTO effects VALUES (1)`

func (f driverFixture) wantEffects(t *testing.T, want int) {
	t.Helper()
	var got int
	must(t, f.db.QueryRowContext(t.Context(), `SELECT count(*) FROM effects`).Scan(&got))
	if got != want {
		t.Errorf("%d effects are committed, want %d", got, want)
	}
}

func (f *driverFixture) options() inbox.Options {
	f.log = new(programs.Output)
	return inbox.Options{Logger: slog.New(slog.NewTextHandler(f.log, nil))}
}

func (f *driverFixture) usePgx(t *testing.T, url string) {
	pool, err := pgxpool.New(t.Context(), url+"&pool_max_conns=2")
	must(t, err)
	t.Cleanup(pool.Close)
	billing := inbox.New(pgstore.Inbox{DB: pool}, "billing", f.options())
	f.defersCommit, f.inUse = true, func() int { return int(pool.Stat().AcquiredConns()) }
	f.publisher = func(h anyHandler, around ...inbox.Middleware) outbox.Publisher {
		return billing.Publisher(func(ctx context.Context, tx pgx.Tx, _ outbox.Message) error {
			return h(ctx, anyTx{
				exec:      func(ctx context.Context, statement string) error { _, err := tx.Exec(ctx, statement); return err },
				leaveRows: func(ctx context.Context, query string) error { _, err := tx.Query(ctx, query); return err },
				commit:    func() error { return tx.Commit(ctx) },
				rollback:  func() error { return tx.Rollback(ctx) },
			})
		}, around...)
	}
}

func (f *driverFixture) useSQL(db *sql.DB, store inbox.Store[*sql.Tx]) {
	db.SetMaxOpenConns(2)
	billing := inbox.New(store, "billing", f.options())
	f.inUse = func() int { return db.Stats().InUse }
	f.publisher = func(h anyHandler, around ...inbox.Middleware) outbox.Publisher {
		return billing.Publisher(func(ctx context.Context, tx *sql.Tx, _ outbox.Message) error {
			exec := func(ctx context.Context, statement string) error {
				_, err := tx.ExecContext(ctx, statement)
				return err
			}
			leaveRows := func(ctx context.Context, query string) error {
				_, err := tx.QueryContext(ctx, query)
				return err
			}
			return h(ctx, anyTx{exec, leaveRows, tx.Commit, tx.Rollback})
		}, around...)
	}
}

func openSQL(t *testing.T, url string) *sql.DB {
	db, err := sql.Open("pgx", url)
	must(t, err)
	t.Cleanup(func() { _ = db.Close() })
	return db
}

func postgresFixture(t *testing.T) (f driverFixture, url string) {
	url = newShop(t, clonedDatabase(t)).url
	return driverFixture{
		db: openSQL(t, url), slowSQL: `SELECT pg_sleep(3600)`, idleSetting: "idle_in_transaction_session_timeout",
		endedSQL: `SELECT 1 WHERE NOT EXISTS (SELECT FROM pg_stat_activity
			WHERE datname = current_database() AND backend_xid IS NOT NULL AND backend_type = 'client backend')`,
	}, url
}

// eachDriver runs a test with each database and driver. limitIdle turns driverFixture.idleSetting on.
func eachDriver(t *testing.T, limitIdle bool, test func(*testing.T, driverFixture)) {
	run := func(t *testing.T, f driverFixture) {
		_, err := f.db.ExecContext(t.Context(), `CREATE TABLE effects (n integer)`)
		must(t, err)
		test(t, f)
	}
	pgLimit, bouncerLimit := "", "idle_transaction_timeout = 0"
	if limitIdle {
		pgLimit, bouncerLimit = "&idle_in_transaction_session_timeout=1000", "idle_transaction_timeout = 1"
	}
	t.Run("pgx", func(t *testing.T) {
		t.Parallel()
		f, url := postgresFixture(t)
		f.usePgx(t, url+pgLimit)
		run(t, f)
	})
	t.Run("pgbouncer", func(t *testing.T) {
		t.Parallel()
		f, url := postgresFixture(t)
		f.idleSetting = "idle_transaction_timeout"
		f.usePgx(t, pgbouncer.New(t, url, bouncerLimit).URL("default_query_exec_mode=exec"))
		run(t, f)
	})
	t.Run("postgres-sql", func(t *testing.T) {
		t.Parallel()
		f, url := postgresFixture(t)
		db := openSQL(t, url+pgLimit)
		f.useSQL(db, pgstore.SQLInbox{DB: db})
		run(t, f)
	})
	t.Run("mysql", func(t *testing.T) {
		t.Parallel()
		mysqltest.One(t, func(t *testing.T, flavor mysqltest.Flavor) {
			config := mysqltest.Database(t, flavor)
			f := driverFixture{
				db: mysqltest.Open(t, config), idleSetting: "wait_timeout",
				slowSQL:  `SELECT BENCHMARK(100000000000, SHA2('x', 256))`, // unlike SLEEP, it does not notice a closed socket
				endedSQL: `SELECT 1 FROM information_schema.processlist WHERE db = DATABASE() HAVING COUNT(*) = SUM(id = CONNECTION_ID())`,
			}
			f.db.SetMaxOpenConns(1)
			_, err := mysqlstore.MigrateInbox(t.Context(), f.db)
			must(t, err)
			if config = config.Clone(); limitIdle {
				config.Params = map[string]string{"wait_timeout": "1"}
			}
			db := mysqltest.Open(t, config)
			f.useSQL(db, mysqlstore.Inbox{DB: db})
			run(t, f)
		})
	})
	if limitIdle {
		return // SQLite has no such setting
	}
	t.Run("sqlite", func(t *testing.T) {
		t.Parallel()
		store, err := sqlitestore.Open(t.Context(), filepath.Join(t.TempDir(), "shop.db"), sqlitestore.Options{})
		must(t, err)
		t.Cleanup(func() { _ = store.Close() })
		f := driverFixture{db: store.DB()}
		f.useSQL(f.db, sqlitestore.Inbox{DB: f.db})
		run(t, f)
	})
}

// deliver makes one attempt. It fails the test if that does not end.
func deliver(t *testing.T, p outbox.Publisher, id uuid.UUID) error {
	t.Helper()
	result := make(chan error, 1)
	go func() { result <- p.Publish(t.Context(), []outbox.Message{{ID: id}})[0].Err }()
	select {
	case err := <-result:
		return err
	case <-time.After(programs.Patience):
		t.Fatal("the attempt has not ended")
		return nil
	}
}

func wantAttemptSpent(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || outbox.ClassOf(err) != outbox.ClassRetryable || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v (%v), want a retryable error with %q", err, outbox.ClassOf(err), text)
	}
}

func TestHandlerEndsItsOwnTransaction(t *testing.T) {
	eachDriver(t, false, func(t *testing.T, f driverFixture) {
		attempt := func(then func(anyTx) error) error {
			return deliver(t, f.publisher(func(ctx context.Context, tx anyTx) error {
				defer func() { _ = tx.rollback() }()
				return errors.Join(tx.exec(ctx, effectSQL), then(tx))
			}), uuid.New())
		}
		wantAttemptSpent(t, attempt(func(anyTx) error { return nil }), "rolled its transaction back")
		wantAttemptSpent(t, attempt(func(anyTx) error { return errors.New("no stock") }), "no stock")
		f.wantEffects(t, 0)

		must(t, attempt(func(tx anyTx) error { return tx.commit() }))
		f.wantEffects(t, 1)
		has(t, f.log, "remove the")

		err := attempt(func(tx anyTx) error { return errors.Join(tx.commit(), errors.New("second half")) })
		if f.defersCommit {
			wantAttemptSpent(t, err, "second half")
			f.wantEffects(t, 1)
			return
		}
		if outbox.ClassOf(err) != outbox.ClassPermanent || !strings.Contains(err.Error(), "second half") {
			t.Errorf("got %v (%v), want a permanent error with the handler's", err, outbox.ClassOf(err))
		}
		f.wantEffects(t, 2)
	})
}

// The next attempt would find the inbox record, and count the message as done.
func TestHandlerFailsAfterACommitThatItsTxDoesNotShow(t *testing.T) {
	eachDriver(t, false, func(t *testing.T, f driverFixture) {
		handlers := map[string]anyHandler{
			"statement": func(ctx context.Context, tx anyTx) error {
				return errors.Join(tx.exec(ctx, "COMMIT"), errors.New("second half"))
			},
			"panic": func(ctx context.Context, tx anyTx) error {
				_ = tx.exec(ctx, "COMMIT")
				panic("second half")
			},
		}
		for name, h := range handlers {
			err := deliver(t, f.publisher(h), uuid.New())
			if outbox.ClassOf(err) != outbox.ClassPermanent || !strings.Contains(err.Error(), "second half") || !strings.Contains(err.Error(), "a retry will skip it") {
				t.Errorf("%s: got %v (%v), want a permanent error with the handler's", name, err, outbox.ClassOf(err))
			}
		}
		wantAttemptSpent(t, deliver(t, f.publisher(func(context.Context, anyTx) error { panic("no commit") }), uuid.New()), "no commit")
	})
}

func TestHungHandlerIsAbandoned(t *testing.T) {
	eachDriver(t, false, func(t *testing.T, f driverFixture) {
		for _, hang := range []string{"outside the database", "in a statement", "in a statement with its context"} {
			if f.slowSQL == "" && hang != "outside the database" {
				continue
			}
			id, resume, lateWrite := uuid.New(), make(chan struct{}), make(chan error, 1)
			hung := f.publisher(func(ctx context.Context, tx anyTx) error {
				endless := context.WithoutCancel(ctx)
				_ = tx.exec(endless, effectSQL)
				switch hang {
				case "in a statement":
					_ = tx.exec(endless, f.slowSQL)
				case "in a statement with its context":
					_ = tx.exec(ctx, f.slowSQL)
				}
				<-resume
				lateWrite <- tx.exec(endless, effectSQL)
				return nil
			}, inbox.Timeout(200*time.Millisecond))
			wantAttemptSpent(t, deliver(t, hung, id), "took longer than 200ms")
			programs.Eventually(t, "the pool has its connection back", nil, func() error { return programs.Unless(f.inUse() == 0, "%s", hang) })
			// Only the end of the first transaction at the server frees the inbox record.
			healthy := f.publisher(func(context.Context, anyTx) error { return nil })
			programs.Eventually(t, "the next attempt commits", nil, func() error { return deliver(t, healthy, id) })
			close(resume)
			if <-lateWrite == nil {
				t.Errorf("%s: the abandoned handler can still write", hang)
			}
			f.wantEffects(t, 0)
		}
	})
}

func TestHandlerExceedsTheServersIdleLimit(t *testing.T) {
	eachDriver(t, true, func(t *testing.T, f driverFixture) {
		idle := func(ctx context.Context, tx anyTx) {
			_ = tx.exec(ctx, effectSQL)
			for ctx.Err() == nil && f.db.QueryRowContext(ctx, f.endedSQL).Scan(new(int)) != nil {
				time.Sleep(20 * time.Millisecond)
			}
		}
		handlers := []anyHandler{
			func(ctx context.Context, tx anyTx) error { idle(ctx, tx); return nil },
			func(ctx context.Context, tx anyTx) error { idle(ctx, tx); return tx.exec(ctx, effectSQL) },
			func(ctx context.Context, tx anyTx) error {
				idle(ctx, tx)
				return errors.New(fmt.Sprint("not wrapped: ", tx.exec(ctx, effectSQL)))
			},
		}
		for _, h := range handlers {
			wantAttemptSpent(t, deliver(t, f.publisher(h), uuid.New()), f.idleSetting)
		}
	})
}

func TestHandlerReturnsWithAnUnfinishedQuery(t *testing.T) {
	s := newShop(t, clonedDatabase(t))
	p := inbox.New(pgstore.Inbox{DB: s.pool}, "billing", inbox.Options{Logger: quiet}).Publisher(func(ctx context.Context, tx pgx.Tx, _ outbox.Message) error {
		_, err := tx.Query(ctx, `SELECT generate_series(1, 3)`)
		return err
	})
	wantAttemptSpent(t, deliver(t, p, uuid.New()), "unfinished")
}

func TestHandlerFailsWithOpenRows(t *testing.T) {
	eachDriver(t, false, func(t *testing.T, f driverFixture) {
		const query = `WITH RECURSIVE r (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r WHERE n < 300) SELECT a.n FROM r AS a, r AS b`
		p := f.publisher(func(ctx context.Context, tx anyTx) error {
			return errors.Join(tx.exec(ctx, effectSQL), tx.leaveRows(ctx, query), errors.New("no stock"))
		})
		for range 3 { // more than the pool has connections
			wantAttemptSpent(t, deliver(t, p, uuid.New()), "no stock")
		}
		f.wantEffects(t, 0)
	})
}

// tripCounter counts what pgx sends: each query and each batch is one round trip.
type tripCounter struct{ trips int }

func (c *tripCounter) TraceQueryStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceQueryStartData) context.Context {
	c.trips++
	return ctx
}

func (c *tripCounter) TraceBatchStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceBatchStartData) context.Context {
	c.trips++
	return ctx
}

func (*tripCounter) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData)     {}
func (*tripCounter) TraceBatchQuery(context.Context, *pgx.Conn, pgx.TraceBatchQueryData) {}
func (*tripCounter) TraceBatchEnd(context.Context, *pgx.Conn, pgx.TraceBatchEndData)     {}

func TestRecordIsSentWithBeginInEachQueryMode(t *testing.T) {
	s := newShop(t, clonedDatabase(t))
	bouncer := pgbouncer.New(t, s.url)
	const name = `it's \ "$2"; -- 100%`
	for _, mode := range []string{"cache_statement", "cache_describe", "describe_exec", "exec", "simple_protocol"} {
		parameter := "default_query_exec_mode=" + mode
		urls := []string{s.url + "&" + parameter}
		if mode != "cache_statement" || bouncer.KeepsStatements() {
			urls = append(urls, bouncer.URL(parameter))
		}
		for _, url := range urls {
			config, err := pgxpool.ParseConfig(url)
			must(t, err)
			var counter tripCounter
			config.ConnConfig.Tracer = &counter
			pool, err := pgxpool.NewWithConfig(t.Context(), config)
			must(t, err)
			t.Cleanup(pool.Close)
			id, runs := uuid.New(), 0
			p := inbox.New(pgstore.Inbox{DB: pool}, name, inbox.Options{Logger: quiet}).Publisher(func(context.Context, pgx.Tx, outbox.Message) error {
				if runs++; runs == 1 {
					return errors.New("roll back")
				}
				return nil
			})
			wantAttemptSpent(t, deliver(t, p, id), "roll back")
			counter.trips = 0
			must(t, deliver(t, p, id))
			must(t, deliver(t, p, id))
			if runs != 2 || counter.trips != 4 {
				t.Errorf("%s: %d runs and %d round trips, want 2 and 4", mode, runs, counter.trips)
			}
			must(t, s.pool.QueryRow(t.Context(), `SELECT 1 FROM postrider.inbox WHERE consumer = $1 AND id = $2`, name, id).Scan(new(int)))
		}
	}
}
