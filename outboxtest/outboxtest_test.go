package outboxtest_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/outboxtest"
	"github.com/postrider/postrider/store/mysqlstore"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/store/sqlitestore"
)

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// failing is a test that is expected to fail.
type failing struct {
	testing.TB
	text string
}

func (f *failing) Fatalf(format string, args ...any) {
	f.text = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

func wantFailure(t *testing.T, text string, test func(testing.TB)) {
	t.Helper()
	f := &failing{TB: t}
	var running sync.WaitGroup
	running.Go(func() { test(f) })
	running.Wait()
	if !strings.Contains(f.text, text) {
		t.Errorf("the failure is %q, want one with %q", f.text, text)
	}
}

func TestEveryStore(t *testing.T) {
	pool, err := pgxpool.New(t.Context(), pgtest.Database(t))
	check(t, err)
	defer pool.Close()
	wantFailure(t, "Migrate", func(t testing.TB) { outboxtest.Drain(t, pool, nil) })
	for _, schema := range []pgstore.Schema{"", "My Events"} {
		_, err := pgstore.Migrate(t.Context(), pool, pgstore.Options{Schema: schema})
		check(t, err)
	}
	t.Run("pgx", func(t *testing.T) { testStore(t, "", pool, pgstore.Pgx{}, pgstore.Inbox{DB: pool}) })
	t.Run("sql", func(t *testing.T) {
		db := stdlib.OpenDBFromPool(pool)
		defer db.Close()
		testStore(t, "My Events", db, pgstore.SQL{Schema: "My Events"}, pgstore.SQLInbox{DB: db, Schema: "My Events"})
	})
	t.Run("sqlite", func(t *testing.T) {
		db, err := sqlitestore.OpenDB(sqlitestore.DSN(filepath.Join(t.TempDir(), "shop.db")))
		check(t, err)
		defer db.Close()
		db.SetMaxOpenConns(1) // Drain must not hold a connection while the handler runs
		check(t, sqlitestore.Migrate(t.Context(), db, sqlitestore.Options{}))
		testStore(t, "", db, sqlitestore.SQL{}, sqlitestore.Inbox{DB: db})
	})
}

func TestOnMySQL(t *testing.T) {
	mysqltest.One(t, func(t *testing.T, f mysqltest.Flavor) {
		db := mysqltest.Open(t, mysqltest.Database(t, f))
		db.SetMaxOpenConns(1)
		wantFailure(t, "Migrate", func(t testing.TB) { outboxtest.Drain(t, db, nil) })
		check(t, mysqlstore.Migrate(t.Context(), db, mysqlstore.Options{}))
		testStore(t, "", db, mysqlstore.SQL{}, mysqlstore.Inbox{DB: db})
	})
}

func testStore[Tx any](t *testing.T, s outboxtest.Schema, db any, inserter outbox.Inserter[Tx], store inbox.Store[Tx]) {
	defer testReset(t, s, db, inserter, store)
	defer testTimers(t, s, db, inserter, store)
	defer testWorker(t, s, db, inserter, store)
	defer testDeliver(t, s, db, inserter, store)
	ctx, writer, inTx := t.Context(), outbox.NewWriter(inserter), store.InTx
	commit := func(msgs ...outbox.Message) error {
		return inTx(ctx, func(tx Tx) error { return writer.Enqueue(ctx, tx, msgs...) })
	}
	wantTopics := func(want string, got []outbox.Message) {
		t.Helper()
		if !slices.EqualFunc(got, strings.Fields(want), func(m outbox.Message, topic string) bool { return m.Topic == topic }) {
			t.Errorf("drained %v, want the topics %q", got, want)
		}
	}
	check(t, commit(outbox.Message{Topic: "a", Key: "k"}, outbox.Message{Topic: "b", Key: "k"}, outbox.Message{Topic: "expired", Expires: time.Now().Add(-time.Hour)}))
	wantTopics("a b answer", s.Drain(t, db, func(_ context.Context, m outbox.Message) error {
		if m.Topic == "a" {
			return commit(outbox.Message{Topic: "answer"})
		}
		return nil
	}))

	full := outbox.Message{
		ID: uuid.New(), Topic: "full", Key: "1", Type: "t", Payload: []byte{0, 255}, ContentType: "x/y",
		Headers: map[string]string{"h": "ü"}, NotBefore: time.Now().Add(-time.Hour), Expires: time.Now().Add(time.Hour),
	}
	var ended Tx
	rollBack := errors.New("roll back")
	if err := inTx(ctx, func(tx Tx) error {
		s.RequireEnqueued(t, tx)
		check(t, writer.Enqueue(ctx, tx, full))
		s.RequireEnqueued(t, tx, full)
		wantFailure(t, `not wanted: {Topic: "full"`, func(t testing.TB) { s.RequireEnqueued(t, tx) })
		wantFailure(t, `missing:    {Topic: "full"`, func(t testing.TB) { s.RequireEnqueued(t, tx, full, full) })
		ended = tx
		return rollBack
	}); !errors.Is(err, rollBack) {
		t.Fatal(err)
	}
	wantFailure(t, "outboxtest:", func(t testing.TB) { s.RequireEnqueued(t, ended) })
	wantFailure(t, "is not a transaction", func(t testing.TB) { s.RequireEnqueued(t, db) })

	check(t, commit(outbox.Message{Topic: "later", NotBefore: time.Now().Add(time.Hour)}))
	wantTopics("", s.Drain(t, db, nil))

	check(t, commit(full))
	wantFailure(t, "no stock", func(t testing.TB) {
		s.Drain(t, db, func(context.Context, outbox.Message) error { return errors.New("no stock") })
	})
}

// openSQLite returns an empty outbox with one shard.
func openSQLite(t *testing.T) *sql.DB {
	t.Helper()
	store, err := sqlitestore.Open(t.Context(), filepath.Join(t.TempDir(), "shop.db"), sqlitestore.Options{Shards: 1})
	check(t, err)
	t.Cleanup(func() { check(t, store.Close()) })
	return store.DB()
}

func TestWhichMessagesMatch(t *testing.T) {
	tx, err := openSQLite(t).BeginTx(t.Context(), nil)
	check(t, err)
	defer tx.Rollback()
	check(t, outbox.NewWriter(sqlitestore.SQL{}).Enqueue(t.Context(), tx,
		outbox.Message{Topic: "a", Key: "k", Payload: []byte(`{"id":9007199254740993,"n":1}`), Headers: map[string]string{"x": "1", "y": "2"}},
		outbox.Message{Topic: "a", Key: "k"}))
	either := outbox.Message{Topic: "a"}
	outboxtest.RequireEnqueued(t, tx, either, outbox.Message{Payload: []byte(`{"n": 1, "id": 9007199254740993}`), Headers: map[string]string{"x": "1"}})
	for _, wrong := range []outbox.Message{
		{ID: uuid.New()}, {Topic: "b"}, {Key: "b"}, {Type: "b"}, {ContentType: "b"}, {NotBefore: time.Now()}, {Expires: time.Now()},
		{Payload: []byte(`{"id":9007199254740992,"n":1}`)}, {Payload: []byte("b")},
		{Headers: map[string]string{"x": "2"}}, {Headers: map[string]string{"z": ""}},
	} {
		wantFailure(t, "missing", func(t testing.TB) { outboxtest.RequireEnqueued(t, tx, either, wrong) })
	}
}

func TestDrainRefuses(t *testing.T) {
	wantFailure(t, "string has no method QueryContext", func(t testing.TB) { outboxtest.Drain(t, "sqlite:shop.db", nil) })
	db := openSQLite(t)
	echo := func(ctx context.Context, _ outbox.Message) error {
		return sqlitestore.Inbox{DB: db}.InTx(ctx, func(tx *sql.Tx) error {
			return outbox.NewWriter(sqlitestore.SQL{}).Enqueue(ctx, tx, outbox.Message{Topic: "a"})
		})
	}
	check(t, echo(t.Context(), outbox.Message{}))
	wantFailure(t, "its own messages", func(t testing.TB) { outboxtest.Drain(t, db, echo) })
}
