package main

import (
	"context"
	"errors"
	"testing"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"github.com/postrider/postrider/broker/sqsbroker"
	"github.com/postrider/postrider/examples/orders/awsemulator"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/programs"
)

// The released README's consumer takes one effect from a message that comes twice.
func TestReleasedConsumer(t *testing.T) {
	url := pgtest.Database(t)
	pool, err := pgxpool.New(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(pool.Close)
	if _, err := pgstore.Migrate(t.Context(), pool, pgstore.Options{}); err != nil {
		t.Fatal(err)
	}
	if _, err := pool.Exec(t.Context(), `CREATE TABLE invoices (order_id text, event json)`); err != nil {
		t.Fatal(err)
	}
	emulator := awsemulator.Start()
	t.Cleanup(emulator.Close)
	for name, value := range map[string]string{"DATABASE_URL": url, "AWS_ENDPOINT_URL": emulator.Endpoint, "AWS_REGION": awsemulator.Region,
		"AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "test"} {
		t.Setenv(name, value)
	}
	queue, client := "orders", sqs.NewFromConfig(emulator.Config())
	if _, err := client.CreateQueue(t.Context(), &sqs.CreateQueueInput{QueueName: &queue}); err != nil {
		t.Fatal(err)
	}
	publisher, err := sqsbroker.NewPublisher(sqsbroker.PublisherConfig{Client: client, Queue: queue})
	if err != nil {
		t.Fatal(err)
	}
	first := outbox.Message{ID: uuid.New(), Topic: "orders", Key: "4711", Payload: []byte(`{"orderId":"4711"}`)}
	last := outbox.Message{ID: uuid.New(), Topic: "orders", Key: "4712", Payload: []byte(`{"orderId":"4712"}`)}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	ended := make(chan error, 1)
	go func() { ended <- run(ctx) }()
	for _, m := range []outbox.Message{first, first, last} {
		if result := publisher.Publish(t.Context(), []outbox.Message{m})[0]; result.Err != nil {
			t.Fatal(result.Err)
		}
	}
	programs.Eventually(t, "both messages have their effect", nil, func() error {
		var orders string
		err := pool.QueryRow(t.Context(), `SELECT coalesce(string_agg(order_id, ' ' ORDER BY order_id), '') FROM invoices`).Scan(&orders)
		return errors.Join(err, programs.Unless(orders == "4711 4712", "the invoices are of %q", orders))
	})
	stop()
	if err := <-ended; err != nil {
		t.Error(err)
	}
	var n int
	if err := pool.QueryRow(t.Context(), `SELECT count(*) FROM invoices`).Scan(&n); err != nil || n != 2 {
		t.Errorf("%d invoices, want 2; %v", n, err)
	}
}
