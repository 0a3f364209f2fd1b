package main

import (
	"context"
	"database/sql"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/postrider/postrider"
	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/outboxtest"
	"github.com/postrider/postrider/store/pgstore"
)

// shopOnPool returns a shop whose connections come from the pool of its handlers.
func shopOnPool(t *testing.T) (*shop, *pgxpool.Pool) {
	url := pgtest.Database(t)
	s := *newShop(t, url)
	pool, err := pgxpool.New(t.Context(), url)
	check(t, err)
	t.Cleanup(pool.Close)
	s.db = stdlib.OpenDBFromPool(pool)
	t.Cleanup(func() { check(t, s.db.Close()) })
	return &s, pool
}

func TestHandlersWriteInTheirTransaction(t *testing.T) {
	for _, name := range []string{"gorm", "gorm with PrepareStmt", "sqlc"} {
		t.Run(name, func(t *testing.T) {
			s, pool := shopOnPool(t)
			handler := sqlcHandler()
			if name != "sqlc" {
				db, err := openGORM(s, name != "gorm")
				check(t, err)
				handler = gormHandler(db)
			}
			check(t, sqltx.InTx(t.Context(), s.db, func(tx *sql.Tx) error {
				return s.writer.Enqueue(t.Context(), tx, orderCreated("1"), orderCreated("2"))
			}))
			outboxtest.NewWorker(t, pool, handler).Deliver()
			const withRecordSQL = `SELECT count(*) FROM orders AS o WHERE EXISTS (SELECT FROM postrider.inbox AS i WHERE i.xmin = o.xmin)`
			if n := count(t, s.db, withRecordSQL); n != 2 {
				t.Errorf("%d orders were written together with an inbox record, want 2", n)
			}
		})
	}
}

func TestADeferredConstraintFailsAHandlerInATest(t *testing.T) {
	s, pool := shopOnPool(t)
	_, err := s.db.Exec(`CREATE TABLE invoices (order_id varchar(64) REFERENCES orders DEFERRABLE INITIALLY DEFERRED)`)
	check(t, err)
	check(t, sqltx.InTx(t.Context(), s.db, func(tx *sql.Tx) error { return s.writer.Enqueue(t.Context(), tx, orderCreated("1")) }))
	const insertSQL = `INSERT INTO invoices VALUES ('missing')`
	failures := outboxtest.NewWorker(t, pool,
		placedOrders.Handle("pgx", func(ctx context.Context, tx pgx.Tx, _ postrider.Received[OrderPlaced]) error {
			_, err := tx.Exec(ctx, insertSQL)
			return err
		}, postrider.HandlerOptions{MaxAttempts: 1}),
		placedOrders.HandleSQL("sql", func(ctx context.Context, tx *sql.Tx, _ postrider.Received[OrderPlaced]) error {
			_, err := tx.ExecContext(ctx, insertSQL)
			return err
		}, postrider.HandlerOptions{MaxAttempts: 1}),
	).DeliverWithRetries()
	if len(failures) != 2 {
		t.Fatalf("the failures are %v, want two", failures)
	}
	for _, failure := range failures {
		wantError(t, failure.Err, "foreign key")
	}
}

func TestPostgresCallsAreRefusedOnSQLite(t *testing.T) {
	testPostgresCallsAreRefused(t, newShop(t, sqliteURL(t)), "sqlitestore.AnySQL")
}

// testPostgresCallsAreRefused checks the advice of the errors, and follows it.
func testPostgresCallsAreRefused(t *testing.T, s *shop, advice string) {
	ctx, order := t.Context(), OrderPlaced{OrderID: "1"}
	tx, err := s.db.BeginTx(ctx, nil)
	check(t, err)
	defer tx.Rollback()
	m, err := placedOrders.Encode("1", order)
	check(t, err)
	wantError(t, placedOrders.EnqueueSQL(ctx, tx, "1", order), advice)
	wantError(t, placedOrders.ScheduleSQL(ctx, tx, "1", order, time.Now()), advice)
	_, err = placedOrders.CancelSQL(ctx, tx, "1")
	wantError(t, err, advice)
	wantError(t, outbox.NewWriter(pgstore.DirectSQL{Shards: 4}).Enqueue(ctx, tx, m), advice)
	check(t, s.writer.Enqueue(ctx, tx, m))
}
