package main

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider"
)

type (
	topic    = postrider.Topic[payload]
	received = postrider.Received[payload]
)

func init() { newTypedService = newWorker }

func newWorker(pool *pgxpool.Pool) service {
	topics := map[string]map[string]*topic{}
	var handlers []postrider.Handler
	for _, h := range description.Handlers {
		if topics[h.Topic] == nil {
			topics[h.Topic] = declare(h.Topic)
		}
		handlers = append(handlers, h.typed(topics[h.Topic][h.Event], pool))
	}
	options := postrider.Options{Lease: milliseconds(description.LeaseMS), Drain: milliseconds(description.DrainMS)}
	worker, err := postrider.NewWorker(pool, options, handlers...)
	check(err)
	return service{runs: []func(context.Context) error{worker.Run}, ready: worker.Ready}
}

// declare returns the events of a new topic by their type.
func declare(name string) map[string]*topic {
	own := postrider.NewTopic[payload](name)
	events := map[string]*topic{"": own}
	for _, eventType := range description.Events {
		events[eventType] = postrider.NewEvent[payload](own, eventType)
	}
	return events
}

func (h handler) typed(event *topic, pool *pgxpool.Pool) postrider.Handler {
	options := postrider.HandlerOptions{
		Concurrency:  h.Concurrency,
		Timeout:      milliseconds(h.TimeoutMS),
		MaxAttempts:  h.MaxAttempts,
		RetryInitial: milliseconds(h.RetryMS),
		RetryMax:     milliseconds(h.RetryMS),
	}
	switch h.Kind {
	case "handle":
		handle := func(ctx context.Context, tx pgx.Tx, m received) error { return h.handle(ctx, tx, pool, m) }
		return event.Handle(h.Name, handle, options)
	case "call":
		call := func(ctx context.Context, m received) error { return h.handle(ctx, pool, pool, m) }
		return event.HandleWithoutTx(h.Name, call, options)
	default:
		options.BatchSize = h.BatchSize
		handle := func(ctx context.Context, tx pgx.Tx, ms []received) error { return h.handle(ctx, tx, pool, ms...) }
		return event.HandleBatch(h.Name, handle, options)
	}
}

func (h handler) handle(ctx context.Context, tx executor, pool *pgxpool.Pool, ms ...received) error {
	if len(ms) == 0 {
		fmt.Println("empty batch", h.Name)
	}
	for _, m := range ms {
		receipt, err := json.Marshal(map[string]any{
			"handler":      h.Name,
			"event":        h.Event,
			"id":           m.ID,
			"topic":        m.Topic,
			"key":          m.Key,
			"type":         m.Type,
			"tenant":       m.Headers["tenant"],
			"n":            m.Data.N,
			"attempt":      m.Attempt,
			"last_attempt": m.LastAttempt,
			"enqueued_ms":  m.EnqueuedAt.UnixMilli(),
			"among":        len(ms),
		})
		check(err)
		fmt.Println("received", string(receipt))
	}
	for _, m := range ms {
		if err := takeSteps(ctx, tx, pool, h.Name, m.Key, m.Data); err != nil {
			return err
		}
	}
	return nil
}
