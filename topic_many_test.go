package postrider_test

import (
	"context"
	"database/sql"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/postrider/postrider"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/outboxtest"
)

// inEachTransaction runs test with EnqueueMany and with EnqueueManySQL, each in its own transaction.
func inEachTransaction(t *testing.T, f *fixture, test func(t *testing.T, tx any, enqueue func([]postrider.Item[Order]) error)) {
	t.Run("pgx", func(t *testing.T) {
		tx, err := f.pool.Begin(t.Context())
		f.check(err)
		defer tx.Rollback(context.Background())
		test(t, tx, func(items []postrider.Item[Order]) error { return Orders.EnqueueMany(t.Context(), tx, items) })
	})
	t.Run("database/sql", func(t *testing.T) {
		db := stdlib.OpenDBFromPool(f.pool)
		defer db.Close()
		tx, err := db.Begin()
		f.check(err)
		defer tx.Rollback()
		test(t, tx, func(items []postrider.Item[Order]) error { return Orders.EnqueueManySQL(t.Context(), tx, items) })
	})
}

// manyOrders has one key, and needs several statements.
func manyOrders() []postrider.Item[Order] {
	items := make([]postrider.Item[Order], 2100)
	for i := range items {
		items[i] = postrider.Item[Order]{Key: `k "é" \`, Data: Order{ID: fmt.Sprint(i)}}
	}
	items[5].Data.ID = strings.Repeat("large ", 100_000)
	return items
}

func TestEnqueueManyKeepsOrderAndFields(t *testing.T) {
	soon := time.Now().Add(time.Hour).Truncate(time.Microsecond)
	items := manyOrders()
	items[7].EnqueueOptions = postrider.EnqueueOptions{
		ID: uuid.New(), NotBefore: soon, Expires: soon.Add(time.Hour), Headers: map[string]string{"tenant": "<a>\\\"\u2028"},
	}
	items[8].Expires = time.Date(9999, 12, 31, 23, 59, 59, 0, time.FixedZone("west", -5*3600))
	items[20].Expires = time.Date(9999, 12, 31, 23, 59, 59, 999_999_999, time.UTC)
	inEachTransaction(t, newFixture(t), func(t *testing.T, tx any, enqueue func([]postrider.Item[Order]) error) {
		if err := enqueue(items); err != nil {
			t.Fatal(err)
		}
		var want []outbox.Message
		for _, item := range items {
			m, err := Orders.Encode(item.Key, item.Data, item.EnqueueOptions)
			if err != nil {
				t.Fatal(err)
			}
			want = append(want, m)
		}
		outboxtest.RequireEnqueued(t, tx, want...)

		const orderSQL = `SELECT string_agg(convert_from(payload, 'UTF8'), '') FROM postrider.enqueued()`
		var row pgx.Row
		switch tx := tx.(type) {
		case pgx.Tx:
			row = tx.QueryRow(t.Context(), orderSQL)
		case *sql.Tx:
			row = tx.QueryRow(orderSQL)
		}
		var payloads string
		if err := row.Scan(&payloads); err != nil {
			t.Fatal(err)
		}
		for i, m := range want {
			var isNext bool
			if payloads, isNext = strings.CutPrefix(payloads, string(m.Payload)); !isNext {
				t.Fatalf("message %d is out of order", i)
			}
		}
	})
}

func TestEnqueueManyWritesNothingIfOneItemIsInvalid(t *testing.T) {
	badData, badKey := manyOrders(), manyOrders()
	badData[2050].Data.Total = math.NaN()
	badKey[2050].Key = "\x00"
	inEachTransaction(t, newFixture(t), func(t *testing.T, tx any, enqueue func([]postrider.Item[Order]) error) {
		wantError(t, enqueue(badData), "nothing enqueued", "message 2050", "total")
		wantError(t, enqueue(badKey), "nothing enqueued", "message 2050", "key")
		if err := enqueue(nil); err != nil {
			t.Error(err)
		}
		outboxtest.RequireEnqueued(t, tx)
	})
}

func TestEnqueueManyCommitsNothingAfterAnErrorOfTheDatabase(t *testing.T) {
	f := newFixture(t)
	f.commit(func(ctx context.Context, tx pgx.Tx) error {
		_, err := tx.Exec(ctx, `DO $$ DECLARE log text; BEGIN
			FOR log IN SELECT tablename FROM pg_tables WHERE schemaname = 'postrider' AND tablename ~ '^log_\d+$' LOOP
				EXECUTE format('ALTER TABLE postrider.%I ADD CHECK (key <> ''refused'')', log);
			END LOOP; END $$`)
		return err
	})
	items := manyOrders()
	items[2050].Key = "refused"
	inEachTransaction(t, f, func(t *testing.T, tx any, enqueue func([]postrider.Item[Order]) error) {
		wantError(t, enqueue(items), "check constraint")
		var err error
		switch tx := tx.(type) {
		case pgx.Tx:
			err = tx.Commit(t.Context())
		case *sql.Tx:
			err = tx.Commit()
		}
		if err == nil {
			t.Error("the transaction has committed")
		}
	})
}
