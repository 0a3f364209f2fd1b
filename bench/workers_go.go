package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider"
	"github.com/postrider/postrider/bench/contender"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
)

// workerCommand makes this program the counterpart in Go of bench/workers/worker.js.
const workerCommand = "run-worker"

// workerPoolSize allows HandlerTransactions at once, because handlers leave a quarter of a pool free.
const workerPoolSize = contender.HandlerTransactions * 4 / 3

// sourceOrder is a row of the table source.
type sourceOrder struct {
	N    int    `json:"n"`
	ID   string `json:"id"`
	Key  string `json:"key"`
	Note string `json:"note"`
}

var sourceOrders = postrider.NewTopic[sourceOrder]("orders")

// runGoWorker runs the contender "single", "batches", "calls" or bulkContender.
func runGoWorker(ctx context.Context, name string, stdin io.Reader, stdout io.Writer) error {
	config, configErr := pgxpool.ParseConfig(os.Getenv("DATABASE_URL"))
	batchSize, sizeErr := strconv.Atoi(os.Getenv("BATCH_SIZE"))
	total, totalErr := strconv.Atoi(os.Getenv("MESSAGES"))
	if err := errors.Join(configErr, sizeErr, totalErr); err != nil {
		return err
	}
	config.MaxConns = workerPoolSize
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return err
	}
	defer pool.Close()

	if name == bulkContender {
		return timeBulk(ctx, pool, total, stdout)
	}
	if err := enqueueSource(ctx, pool); err != nil {
		return err
	}
	fmt.Fprintln(stdout, "filled")
	if _, err := bufio.NewReader(stdin).ReadString('\n'); err != nil {
		return err
	}

	handler := sourceOrders.Handle("billing", writeInvoice)
	switch name {
	case "batches":
		handler = sourceOrders.HandleBatch("billing", writeInvoices, postrider.HandlerOptions{BatchSize: batchSize})
	case "calls":
		handler = sourceOrders.HandleWithoutTx("mail", noteOrders(pool, total), postrider.HandlerOptions{Concurrency: contender.HandlerTransactions})
	}
	return postrider.Work(ctx, pool, postrider.Options{}, handler)
}

func enqueueSource(ctx context.Context, pool *pgxpool.Pool) error {
	rows, _ := pool.Query(ctx, `SELECT key, to_json(source)::text FROM source ORDER BY n`)
	messages, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (outbox.Message, error) {
		m := outbox.Message{Topic: "orders"}
		err := row.Scan(&m.Key, &m.Payload)
		return m, err
	})
	if err != nil {
		return err
	}
	return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		return outbox.NewWriter(pgstore.Pgx{}).Enqueue(ctx, tx, messages...)
	})
}

func writeInvoice(ctx context.Context, tx pgx.Tx, m postrider.Received[sourceOrder]) error {
	_, err := tx.Exec(ctx, `INSERT INTO invoices (order_id, n) VALUES ($1, $2)`, m.Data.Key, m.Data.N)
	return err
}

func writeInvoices(ctx context.Context, tx pgx.Tx, messages []postrider.Received[sourceOrder]) error {
	keys, numbers := make([]string, len(messages)), make([]int, len(messages))
	for i, m := range messages {
		keys[i], numbers[i] = m.Data.Key, m.Data.N
	}
	_, err := tx.Exec(ctx, `INSERT INTO invoices (order_id, n) SELECT * FROM unnest($1::text[], $2::integer[])`, keys, numbers)
	return err
}

// noteOrders returns a handler that only notes its order. The last call writes all invoices, with the times of their calls.
func noteOrders(pool *pgxpool.Pool, total int) func(context.Context, postrider.Received[sourceOrder]) error {
	var mu sync.Mutex
	var noted [][]any
	return func(ctx context.Context, m postrider.Received[sourceOrder]) error {
		mu.Lock()
		defer mu.Unlock()
		if noted = append(noted, []any{m.Data.Key, m.Data.N, time.Now()}); len(noted) < total {
			return nil
		}
		_, err := pool.CopyFrom(ctx, pgx.Identifier{"invoices"}, []string{"order_id", "n", "at"}, pgx.CopyFromRows(noted))
		return err
	}
}
