package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/postrider/postrider"
)

// bulkContender makes workerCommand the counterpart in Go of bench/workers/bulk.js.
const bulkContender = "bulk"

// timeBulk prints the median microseconds of each way to enqueue n messages.
func timeBulk(ctx context.Context, pool *pgxpool.Pool, n int, stdout io.Writer) error {
	seconds, err := strconv.ParseFloat(os.Getenv("SECONDS_TO_RUN"), 64)
	if err != nil {
		return err
	}
	items := make([]postrider.Item[sourceOrder], n)
	for i := range items {
		key := fmt.Sprint("order-", i%1000)
		items[i] = postrider.Item[sourceOrder]{Key: key, Data: sourceOrder{N: i, Key: key, Note: strings.Repeat(".", 155)}}
	}
	db := stdlib.OpenDBFromPool(pool)
	defer db.Close()
	inTx := func(enqueue func(pgx.Tx) error) func() error {
		return func() error {
			tx, err := pool.Begin(ctx)
			if err != nil {
				return err
			}
			return errors.Join(enqueue(tx), tx.Rollback(ctx))
		}
	}
	kinds := []func() error{
		inTx(func(tx pgx.Tx) error { return insertByHand(ctx, tx, items) }),
		inTx(func(tx pgx.Tx) error { return sourceOrders.EnqueueMany(ctx, tx, items) }),
		inTx(func(tx pgx.Tx) (err error) {
			for i := 0; err == nil && i < len(items); i++ {
				err = sourceOrders.Enqueue(ctx, tx, items[i].Key, items[i].Data)
			}
			return err
		}),
		func() error {
			tx, err := db.BeginTx(ctx, nil)
			if err != nil {
				return err
			}
			return errors.Join(sourceOrders.EnqueueManySQL(ctx, tx, items), tx.Rollback())
		},
	}
	times := make([]spread, len(kinds))
	for start := time.Now(); times[0] == nil || time.Since(start).Seconds() < seconds; {
		for i, run := range kinds {
			began := time.Now()
			if err := run(); err != nil {
				return err
			}
			times[i] = append(times[i], float64(time.Since(began).Microseconds()))
		}
	}
	medians := make([]float64, len(times))
	for i := range times {
		medians[i] = times[i].median()
	}
	return json.NewEncoder(stdout).Encode(medians)
}

func insertByHand(ctx context.Context, tx pgx.Tx, items []postrider.Item[sourceOrder]) error {
	keys, payloads := make([]string, len(items)), make([][]byte, len(items))
	for i, item := range items {
		payload, err := json.Marshal(item.Data)
		if err != nil {
			return err
		}
		keys[i], payloads[i] = item.Key, payload
	}
	_, err := tx.Exec(ctx, `INSERT INTO plain_outbox (topic, key, payload) SELECT 'orders', * FROM unnest($1::text[], $2::jsonb[])`, keys, payloads)
	return err
}
