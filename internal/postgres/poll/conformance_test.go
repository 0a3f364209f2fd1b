package poll_test

import (
	"context"
	"database/sql"
	"fmt"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/internal/postgres/wal"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/conformance"
	"github.com/postrider/postrider/internal/testkit/pgtemplate"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/pooltest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/store/pgstore"
)

func TestStoreWithPgx(t *testing.T) {
	t.Parallel()
	conformance.Store(t, pgxHarness(clonedOutbox))
}

var readsMessages = regexp.MustCompile(`^\w+/(source|enqueue|late_commits|model)/`)

// The same holds while a stream feeds the leases.
func TestStoreWithAStream(t *testing.T) {
	testsize.Slow(t)
	server := pgtest.Server(t, "max_replication_slots=400", "max_wal_senders=200", "max_connections=400")
	pool := poolAt(t, server.URL("postgres"))
	var schemas atomic.Int64
	var begun atomic.Uint64
	conformance.Store(t, pgxHarness(func(t testing.TB, shards int) testOutbox {
		// A stream changes how messages are read. TestStoreWithPgx has all other cases, so a quarter of them will do.
		if !readsMessages.MatchString(t.Name()) && !slices.Contains(testsize.OneOf(t.Name(), true, false, false, false), true) {
			testsize.Matrix(t)
		}
		schema := postgres.Schema(fmt.Sprint(quotedSchema, schemas.Add(1)))
		if _, err := postgres.Migrate(t.Context(), pool, postgres.Options{Schema: schema, Shards: shards}); err != nil {
			t.Fatal(err)
		}
		stream, err := wal.New(wal.Config{Pool: pool, Conn: &pool.Config().ConnConfig.Config, Schema: schema})
		if err != nil {
			t.Fatal(err)
		}
		ctx, stop := context.WithCancel(context.WithoutCancel(t.Context()))
		var running sync.WaitGroup
		running.Go(func() { stream.Run(ctx) })
		t.Cleanup(func() {
			stop()
			running.Wait()
			begun.Add(stream.Status().Begun)
		})
		return testOutbox{pool: pool, schema: schema, stream: stream}
	}))
	if begun.Load() == 0 {
		t.Error("nothing was streamed")
	}
}

func TestSharing(t *testing.T) {
	t.Parallel()
	conformance.Sharing(t, pgxHarness(clonedOutbox))
}

func TestRetention(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	conformance.Retention(t, pgxHarness(clonedOutbox))
}

func TestAdmin(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	conformance.Admin(t, pgxHarness(clonedOutbox))
}

func TestAdminHistory(t *testing.T) {
	t.Parallel()
	conformance.AdminHistory(t, pgxHarness(clonedOutbox))
	conformance.Receipts(t, pgxHarness(clonedOutbox))
}

// quotedSchema is a schema's name that needs quoting.
const quotedSchema = `Out"box 1`

// testOutbox is a migrated schema without messages.
type testOutbox struct {
	pool   *pgxpool.Pool
	schema postgres.Schema
	stream postgres.Stream // nil: the store only polls
}

// clonedOutbox returns an outbox in a new database.
func clonedOutbox(t testing.TB, shards int) testOutbox {
	url := pgtemplate.Migrated(t, postgres.Options{Schema: quotedSchema, Shards: shards})
	return testOutbox{pool: poolAt(t, url), schema: quotedSchema}
}

func pgxHarness(newOutbox func(t testing.TB, shards int) testOutbox) conformance.Factory[pgx.Tx] {
	return func(t testing.TB, shards int) conformance.Harness[pgx.Tx] {
		o := newOutbox(t, shards)
		h := harness[pgx.Tx](t, o)
		h.Inserter = pgstore.Pgx{Schema: o.schema}
		h.Begin = o.pool.Begin
		h.Commit = func(ctx context.Context, tx pgx.Tx) error { return tx.Commit(ctx) }
		h.Rollback = func(ctx context.Context, tx pgx.Tx) error { return tx.Rollback(ctx) }
		h.Savepoint = func(ctx context.Context, tx pgx.Tx, name string) error {
			_, err := tx.Exec(ctx, "SAVEPOINT "+name)
			return err
		}
		h.RollbackTo = func(ctx context.Context, tx pgx.Tx, name string) error {
			_, err := tx.Exec(ctx, "ROLLBACK TO SAVEPOINT "+name)
			return err
		}
		return h
	}
}

func TestEnqueueWithDatabaseSQL(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	conformance.Enqueue(t, func(t testing.TB, shards int) conformance.Harness[*sql.Tx] {
		o := clonedOutbox(t, shards)
		db := stdlib.OpenDBFromPool(o.pool)
		t.Cleanup(func() { db.Close() })
		h := harness[*sql.Tx](t, o)
		h.Inserter = pgstore.SQL{Schema: o.schema}
		h.Begin = func(ctx context.Context) (*sql.Tx, error) { return db.BeginTx(context.WithoutCancel(ctx), nil) }
		h.Commit = func(_ context.Context, tx *sql.Tx) error { return tx.Commit() }
		h.Rollback = func(_ context.Context, tx *sql.Tx) error { return tx.Rollback() }
		return h
	})
}

// openPool returns a pool on a database of the test's own.
func openPool(t testing.TB) *pgxpool.Pool {
	t.Helper()
	return poolAt(t, pgtest.Database(t))
}

func poolAt(t testing.TB, url string) *pgxpool.Pool {
	t.Helper()
	pool, err := pgxpool.New(t.Context(), url+"&pool_max_conns=40")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if pooltest.Returned(t, func() int { return int(pool.Stat().AcquiredConns()) }) {
			pool.Close() // it would wait forever for a leaked connection
		}
	})
	return pool
}

// harness returns the parts of a harness that do not depend on the application's driver.
func harness[Tx any](t testing.TB, o testOutbox) conformance.Harness[Tx] {
	t.Helper()
	pool, schema := o.pool, o.schema
	store := func() storage.Store {
		s, err := poll.New(poll.Config{Pool: pool, Schema: schema, Stream: o.stream})
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	return conformance.Harness[Tx]{
		Store:             store(),
		Second:            func(testing.TB) storage.Store { return store() },
		ConcurrentWriters: true,
		Admin:             postgres.NewAdmin(pool, schema),
		SetPaused: func(ctx context.Context, route string, paused bool) error {
			_, err := pool.Exec(ctx, `INSERT INTO `+schema.Table("route")+` (name, paused_at) VALUES ($1, CASE WHEN $2 THEN now() END)
				ON CONFLICT (name) DO UPDATE SET paused_at = excluded.paused_at`, route, paused)
			return err
		},
		Now: func(ctx context.Context) (now time.Time, err error) {
			err = pool.QueryRow(ctx, "SELECT clock_timestamp()").Scan(&now)
			return now, err
		},
	}
}
