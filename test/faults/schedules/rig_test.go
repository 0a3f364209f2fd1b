// Package schedules runs relays with schedules on each SQL database: after an absence, through deploys, and at a real
// minute. The relays run in the test's process.
package schedules

import (
	"context"
	"database/sql"
	"flag"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/internal/storage/schedules"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/mysqlstore"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/store/sqlitestore"
	"github.com/postrider/postrider/test/internal/pgbouncer"
	"github.com/postrider/postrider/test/internal/programs"
)

func TestMain(m *testing.M) {
	_ = flag.Set("test.parallel", "32") // all tests that wait for a minute share it
	_ = mysql.SetLogger(&mysql.NopLogger{})
	os.Exit(m.Run())
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// rig is an outbox, and the destination of its relays.
type rig struct {
	*testing.T
	store relay.Store
	db    *sql.DB
	// setBackSQL moves all schedules three days back.
	setBackSQL string

	mu      sync.Mutex
	arrived []run
}

// run is a run that has arrived.
type run struct {
	id      uuid.UUID
	topic   string
	at      time.Time
	arrival time.Time
}

// each runs a test on an empty outbox of each kind.
func each(t *testing.T, test func(*rig)) {
	testsize.Slow(t)
	t.Parallel()
	t.Run("postgres", func(t *testing.T) { t.Parallel(); test(onPostgres(t, pgtest.Database(t))) })
	t.Run("pgbouncer", func(t *testing.T) {
		t.Parallel()
		test(onPostgres(t, pgbouncer.New(t, pgtest.Database(t)).URL("default_query_exec_mode=exec")))
	})
	t.Run("sqlite", func(t *testing.T) { t.Parallel(); test(onSQLite(t)) })
	mysqltest.Either(t, func(t *testing.T, f mysqltest.Flavor) { t.Parallel(); test(onMySQL(t, f)) })
}

func onPostgres(t *testing.T, url string) *rig {
	const schema = "Out box"
	pool, err := pgxpool.New(t.Context(), url)
	must(t, err)
	t.Cleanup(pool.Close)
	_, err = pgstore.Migrate(t.Context(), pool, pgstore.Options{Schema: schema})
	must(t, err)
	store, err := poll.New(poll.Config{Pool: pool, Schema: schema})
	must(t, err)
	db := stdlib.OpenDBFromPool(pool)
	t.Cleanup(func() { _ = db.Close() })
	return &rig{T: t, store: store, db: db, setBackSQL: `UPDATE "Out box".cron SET reached = reached - interval '72 hours'`}
}

const setBackMicrosSQL = `UPDATE postrider_cron SET reached = reached - 72 * 3600 * 1000000`

func onSQLite(t *testing.T) *rig {
	store, err := sqlitestore.Open(t.Context(), filepath.Join(t.TempDir(), "outbox.db"), sqlitestore.Options{})
	must(t, err)
	t.Cleanup(func() { _ = store.Close() })
	return &rig{T: t, store: store, db: store.DB(), setBackSQL: setBackMicrosSQL}
}

func onMySQL(t *testing.T, f mysqltest.Flavor) *rig {
	login := mysqltest.Database(t, f)
	db := mysqltest.Open(t, login)
	must(t, mysqlstore.Migrate(t.Context(), db, mysqlstore.Options{}))
	store, err := mysqlstore.Open(t.Context(), login)
	must(t, err)
	t.Cleanup(func() { _ = store.Close() })
	return &rig{T: t, store: store, db: db, setBackSQL: setBackMicrosSQL}
}

// Publish implements outbox.Publisher.
func (r *rig) Publish(_ context.Context, msgs []outbox.Message) []outbox.Result {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range msgs {
		at, isRun := schedules.TimeOf(&m)
		if !isRun {
			r.Errorf("%+v is no run", m)
		}
		r.arrived = append(r.arrived, run{m.ID, m.Topic, at, time.Now()})
	}
	return make([]outbox.Result, len(msgs))
}

func (r *rig) runs() []run {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.arrived)
}

func (r *rig) newRelay(own []relay.Schedule) *relay.Relay {
	r.Helper()
	made, err := relay.New(relay.Config{
		Store: r.store, Owner: uuid.NewString(), Schedules: own, Routes: []relay.Route{{Name: "all", Topics: []string{"**"}, Publisher: r}},
		Logger: slog.New(slog.NewTextHandler(r.Output(), &slog.HandlerOptions{Level: slog.LevelWarn})),
	})
	must(r, err)
	return made
}

// runOnce runs a relay once, and checks how many messages it has sent.
func (r *rig) runOnce(sent uint64, own ...relay.Schedule) relay.Result {
	r.Helper()
	result, err := r.newRelay(own).RunOnce(r.Context())
	must(r, err)
	if result.Sent != sent || result.More {
		r.Fatalf("the result is %+v, want %d sent and no more", result, sent)
	}
	return result
}

// start runs a relay until stop is called, or the test ends.
func (r *rig) start(own ...relay.Schedule) (stop func()) {
	made := r.newRelay(own)
	ctx, cancel := context.WithCancel(r.Context())
	var running sync.WaitGroup
	running.Go(func() {
		if err := made.Run(ctx); err != nil {
			r.Error(err)
		}
	})
	stop = func() { cancel(); running.Wait() }
	r.Cleanup(stop)
	return stop
}

// beDownForThreeDays makes the table look as if no relay had run for so long.
func (r *rig) beDownForThreeDays() {
	r.Helper()
	_, err := r.db.ExecContext(r.Context(), r.setBackSQL)
	must(r, err)
}

func (r *rig) rows() []schedules.Row {
	r.Helper()
	rows, _, err := r.store.Schedules().Read(r.Context())
	must(r, err)
	return rows
}

func (r *rig) await(what string, holds func() bool) {
	r.Helper()
	programs.Within(r, 3*time.Minute, what, nil, func() error { return programs.Unless(holds(), "not yet") })
}
