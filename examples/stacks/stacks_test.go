package main

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/google/uuid"
	"github.com/jmoiron/sqlx"
	"github.com/uptrace/bun"
	"github.com/uptrace/bun/dialect/pgdialect"
	"github.com/uptrace/bun/driver/pgdriver"
	"gorm.io/gorm"

	"github.com/postrider/postrider/examples/stacks/ent"
	"github.com/postrider/postrider/examples/stacks/sqlc"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/outboxtest"
	"github.com/postrider/postrider/pgrelay"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
)

func TestCommittedIsSentAndRolledBackIsNot(t *testing.T) {
	for driver, url := range map[string]string{"pgx": pgtest.Database(t), "pgdriver": pgtest.Database(t), "sqlite": sqliteURL(t)} {
		t.Run(driver, func(t *testing.T) {
			s := newShop(t, url)
			if driver == "pgdriver" {
				check(t, s.db.Close())
				s.db = sql.OpenDB(pgdriver.NewConnector(pgdriver.WithDSN(url)))
			}
			next := startRelay(t, url)
			for name := range stacks {
				if driver != "pgdriver" || name == "bun" { // pgdriver is bun's own driver
					t.Run(name, func(t *testing.T) { testStack(t, s, name, next) })
					if s.kind == onPostgres {
						direct := *s
						direct.writer = outbox.NewWriter(pgstore.DirectSQL{Shards: pgstore.DefaultShards})
						_, err := s.db.ExecContext(t.Context(), "DELETE FROM orders")
						check(t, err)
						t.Run(name+" with Shards", func(t *testing.T) { testStack(t, &direct, name, next) })
					}
				}
			}
		})
	}
}

func TestOnMySQL(t *testing.T) {
	mysqltest.One(t, func(t *testing.T, f mysqltest.Flavor) {
		url := mysqltest.URL(mysqltest.Database(t, f))
		s := newShop(t, url)
		next := startRelay(t, url)
		for name := range stacks {
			if name != "sqlc" {
				t.Run(name, func(t *testing.T) { testStack(t, s, name, next) })
			}
		}
		wantError(t, withSQLC(t.Context(), s, "1"), "run the example sql")
		testPostgresCallsAreRefused(t, s, "mysqlstore.AnySQL")
	})
}

// testStack rolls an order back, and then commits it. All messages have one key. So the relay
// would send a message of the first transaction before those of the second.
func testStack(t *testing.T, s *shop, name string, next func(*testing.T) outbox.Message) {
	ctx, place, id := t.Context(), stacks[name], name
	ordersSQL := `SELECT count(*) FROM orders WHERE id = '` + id + `'`

	declined := errors.New("the card was declined")
	if err := place(ctx, afterEnqueue(s, func(outbox.SQLTx) error { return declined }), id); !errors.Is(err, declined) {
		t.Fatal(err)
	}
	if orders, messages := count(t, s.db, ordersSQL), outboxtest.Drain(t, s.db, nil); orders != 0 || len(messages) != 0 {
		t.Fatalf("the rollback left %d orders and %d messages", orders, len(messages))
	}

	// A library that fills in arguments itself could change these values.
	awkward := outbox.Message{
		ID: uuid.New(), Topic: "orders", Key: id, Type: `it's ? $1 \`, Payload: []byte("\x00\xff'?\\"), ContentType: "x/y",
		Headers: map[string]string{"?0": "ü'\\\x00"}, Expires: time.Date(2200, 1, 2, 3, 4, 5, 6000, time.UTC),
	}
	empty := outbox.Message{Topic: "orders", Key: id}
	check(t, place(ctx, afterEnqueue(s, func(tx outbox.SQLTx) error {
		check(t, s.writer.LockKeys(ctx, tx, id))
		check(t, s.writer.Enqueue(ctx, tx, awkward, empty))
		outboxtest.RequireEnqueued(t, tx, orderCreated(id), awkward, empty)
		return nil
	}), id))
	sent := []outbox.Message{next(t), next(t), next(t)}
	if count(t, s.db, ordersSQL) != 1 || !bytes.Equal(sent[0].Payload, orderCreated(id).Payload) {
		t.Errorf("the order or its message is missing; sent: %v", sent)
	}
	noCreatedAt := cmpopts.IgnoreFields(outbox.Message{}, "CreatedAt")
	if diff := cmp.Diff(awkward, sent[1], noCreatedAt); diff != "" {
		t.Errorf("-enqueued +sent:\n%s", diff)
	}
	if diff := cmp.Diff(sent, outboxtest.Drain(t, s.db, nil), noCreatedAt, cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("-sent +drained:\n%s", diff)
	}
}

// The compiler accepts a type for Enqueue only if it implements outbox.SQLTx.
func TestPoolsAreNotTransactions(t *testing.T) {
	for _, pool := range []any{&sql.DB{}, &sql.Conn{}, &sqlx.DB{}, &bun.DB{}, bun.Conn{}, &gorm.DB{}, &ent.Client{}, &sqlc.Queries{}} {
		if _, ok := pool.(outbox.SQLTx); ok {
			t.Errorf("Enqueue takes a %T", pool)
		}
	}
}

func TestGORMOutsideATransactionIsRefused(t *testing.T) {
	for _, s := range []*shop{newShop(t, pgtest.Database(t)), newShop(t, sqliteURL(t))} {
		for _, prepare := range []bool{false, true} {
			db, err := openGORM(s, prepare)
			check(t, err)
			sqlTx, _ := db.Statement.ConnPool.(outbox.SQLTx)
			wantError(t, s.writer.Enqueue(t.Context(), sqlTx, orderCreated("1")), "inside DB.Transaction")
			wantError(t, s.writer.LockKeys(t.Context(), sqlTx, "1"), "inside DB.Transaction")
		}
	}
}

// unitOfWork is an application's own type. It has only the three methods.
type unitOfWork struct{ outbox.SQLTx }

func TestOwnTypeAroundATransaction(t *testing.T) {
	placeWrapped := func(s *shop, name string) error {
		return stacks[name](t.Context(), afterEnqueue(s, func(tx outbox.SQLTx) error {
			return s.writer.Enqueue(t.Context(), &unitOfWork{tx}, orderCreated(name))
		}), name)
	}
	s := newShop(t, pgtest.Database(t))
	for name := range stacks {
		check(t, placeWrapped(s, name))
		if got := outboxtest.Drain(t, s.db, nil); len(got) != 2 {
			t.Errorf("%s enqueued %d messages, want 2", name, len(got))
		}
	}
	wantError(t, placeWrapped(newShop(t, sqliteURL(t)), "sql"), "add the method QueryContext")
}

func TestMissingTablesWithBunsDriver(t *testing.T) {
	db := sql.OpenDB(pgdriver.NewConnector(pgdriver.WithDSN(pgtest.Database(t))))
	defer db.Close()
	err := bun.NewDB(db, pgdialect.New()).RunInTx(t.Context(), nil, func(ctx context.Context, tx bun.Tx) error {
		return outbox.NewWriter(pgstore.AnySQL{}).Enqueue(ctx, tx, orderCreated("1"))
	})
	if !errors.Is(err, pgstore.ErrNoSchema) {
		t.Error(err)
	}
}

func TestCommand(t *testing.T) {
	url := sqliteURL(t)
	check(t, run(t.Context(), []string{"gorm", url}, "1"))
	if got := outboxtest.Drain(t, newShop(t, url).db, nil); len(got) != 1 {
		t.Errorf("%d messages, want 1", len(got))
	}
	wantError(t, run(t.Context(), []string{"xorm", url}, "2"), "bun|ent|gorm")
	wantError(t, run(t.Context(), []string{"gorm", "shop.db"}, "2"), "sqlite:shop.db")
}

func TestRelayNamesAllMistakes(t *testing.T) {
	_, err := pgrelay.New(nil, "pg_outbox", relay.Config{Store: memstore.New(memstore.Options{})})
	wantError(t, err, "the pool is nil", "Store is set", "pg_outbox", "route")
}
