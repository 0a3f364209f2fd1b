package main

import (
	"context"
	"database/sql"
	"testing"

	"github.com/aws/aws-lambda-go/events"
	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/postrider/postrider/broker/sqsbroker"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/outboxtest"
	"github.com/postrider/postrider/store/pgstore"
)

type requestID struct{}

// An order goes from the shop to a consumer whose database has only the inbox. The guide shows
// pieces of this test, and test/docs compares them.
func TestFromShopToBilling(t *testing.T) {
	s := newShop(t, pgtest.Database(t))
	s.writer = s.writer.WithHeaders(func(ctx context.Context, headers map[string]string) {
		if id, ok := ctx.Value(requestID{}).(string); ok {
			headers["request-id"] = id
		}
	})
	check(t, withSQL(context.WithValue(t.Context(), requestID{}, "r-1"), afterEnqueue(s, func(tx outbox.SQLTx) error {
		outboxtest.RequireEnqueued(t, tx, outbox.Message{Type: "order.created", Payload: []byte(`{"orderId": "42"}`)})
		return nil
	}), "42"))

	db := billingDatabase(t)
	billing := inbox.New(pgstore.SQLInbox{DB: db}, "billing", inbox.Options{})
	bill := func(ctx context.Context, tx *sql.Tx, m outbox.Message) error {
		_, err := tx.ExecContext(ctx, `INSERT INTO invoices (order_id) VALUES ($1)`, m.Key)
		return err
	}
	messages := outboxtest.Drain(t, s.db, billing.Handler(bill))
	if len(messages) != 1 || messages[0].Headers["request-id"] != "r-1" {
		t.Fatalf("drained %v", messages)
	}

	// Lambda gets the same message again, a new one, and one that the table refuses.
	function := sqsbroker.Lambda{Handler: billing.Handler(bill)}
	function.ReportBatchItemFailures = true
	answer, err := function.Handle(t.Context(), events.SQSEvent{Records: []events.SQSMessage{
		record(messages[0].ID, "42"), record(uuid.New(), "refused"), record(uuid.New(), "43"),
	}})
	check(t, err)
	if failed := answer.BatchItemFailures; len(failed) != 1 || failed[0].ItemIdentifier != "sqs-refused" {
		t.Errorf("failed: %v", failed)
	}
	for _, table := range []string{"invoices", "postrider.inbox"} {
		if n := count(t, db, `SELECT count(*) FROM `+table); n != 2 {
			t.Errorf("%s has %d rows, want 2", table, n)
		}
	}
}

func billingDatabase(t *testing.T) *sql.DB {
	pool, err := pgxpool.New(t.Context(), pgtest.Database(t))
	check(t, err)
	t.Cleanup(pool.Close)
	_, err = pgstore.MigrateInbox(t.Context(), pool, pgstore.Options{})
	check(t, err)
	_, err = pool.Exec(t.Context(), `CREATE TABLE invoices (order_id text CHECK (order_id <> 'refused'))`)
	check(t, err)
	db := stdlib.OpenDBFromPool(pool)
	t.Cleanup(func() { check(t, db.Close()) })
	return db
}

func record(id uuid.UUID, key string) events.SQSMessage {
	return events.SQSMessage{
		MessageId: "sqs-" + key, Body: "{}", EventSourceARN: "arn:aws:sqs:us-east-1:123456789012:orders",
		MessageAttributes: map[string]events.SQSMessageAttribute{
			"postrider-id":  {DataType: "String", StringValue: new(id.String())},
			"postrider-key": {DataType: "String", StringValue: &key},
		},
	}
}
