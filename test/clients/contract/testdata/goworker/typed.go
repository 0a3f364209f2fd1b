package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/tracing"
)

type (
	topic    = postrider.Topic[payload]
	received = postrider.Received[payload]
)

func newWorker(pool *pgxpool.Pool) service {
	topics := map[string]map[string]*topic{}
	var handlers []postrider.Handler
	for _, h := range description.Handlers {
		if topics[h.Topic] == nil {
			topics[h.Topic] = declare(h.Topic)
		}
		event := topics[h.Topic][h.Event]
		declared := h.typed(event, pool)
		if len(h.Ignore) > 0 {
			declared = declared.Ignoring(h.Ignore...)
		}
		if h.Cron != "" {
			declared = declared.Cron(h.Cron, h.TimeZone)
		}
		handlers = append(handlers, declared)
		if h.GiveUp {
			handlers = append(handlers, h.typedGiveUp(event, pool))
		}
	}
	options := postrider.Options{
		Lease:      milliseconds(description.LeaseMS),
		Drain:      milliseconds(description.DrainMS),
		Middleware: []inbox.Middleware{tracing.Process(tracing.Config{})},
	}
	perWorker := len(handlers)
	if description.Separate {
		perWorker = 1
	}
	var s service
	for group := range slices.Chunk(handlers, perWorker) {
		worker, err := postrider.NewWorker(pool, options, group...)
		check(err)
		s.runs = append(s.runs, worker.Run)
		if s.ready == nil { // the first gets the port
			s.ready = worker.Ready
		}
	}
	return s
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

type sqlExecutor struct{ tx *sql.Tx }

func (e sqlExecutor) Exec(ctx context.Context, statement string, values ...any) (pgconn.CommandTag, error) {
	_, err := e.tx.ExecContext(ctx, statement, values...)
	return pgconn.CommandTag{}, err
}

func (h handler) typed(event *topic, pool *pgxpool.Pool) postrider.Handler {
	options := postrider.HandlerOptions{
		Continue:     h.Continue,
		Concurrency:  h.Concurrency,
		Timeout:      milliseconds(h.TimeoutMS),
		MaxAttempts:  h.MaxAttempts,
		RetryInitial: milliseconds(h.RetryMS),
		RetryMax:     milliseconds(h.RetryMS),
	}
	switch h.Kind {
	case "handle":
		if description.SQL {
			handle := func(ctx context.Context, tx *sql.Tx, m received) error {
				return h.handle(ctx, sqlExecutor{tx}, pool, m)
			}
			return event.HandleSQL(h.Name, handle, options)
		}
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

func (h handler) typedGiveUp(event *topic, pool *pgxpool.Pool) postrider.Handler {
	handle := h.givingUp().handle
	switch {
	case h.Kind == "call":
		return event.GiveUpWithoutTx(h.Name, func(ctx context.Context, m received) error { return handle(ctx, pool, pool, m) })
	case h.Kind == "handle" && description.SQL:
		return event.GiveUpSQL(h.Name, func(ctx context.Context, tx *sql.Tx, m received) error { return handle(ctx, sqlExecutor{tx}, pool, m) })
	default:
		return event.GiveUp(h.Name, func(ctx context.Context, tx pgx.Tx, m received) error { return handle(ctx, tx, pool, m) })
	}
}

func (h handler) handle(ctx context.Context, tx executor, pool *pgxpool.Pool, ms ...received) error {
	h.report(ms...)
	for _, m := range ms {
		if m.Data.At != "" {
			m.Data.Steps = description.RunSteps
		}
		if m.Failure != nil {
			m.Data.Steps = m.Data.GiveUp
		}
		if err := takeSteps(ctx, tx, pool, h.Name, m.Key, m.Data); err != nil {
			return err
		}
	}
	return nil
}

func (h handler) report(ms ...received) {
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
			"at":           m.Data.At,
			"attempt":      m.Attempt,
			"last_attempt": m.LastAttempt,
			"enqueued_ms":  m.EnqueuedAt.UnixMilli(),
			"among":        len(ms),
			"failure":      m.Failure,
		})
		check(err)
		fmt.Println("received", string(receipt))
	}
}
