package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"go.opentelemetry.io/otel/trace"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/outbox"
)

type payload struct {
	N      int    `json:"n"`
	Steps  []step `json:"steps"`
	GiveUp []step `json:"give_up"`
	At     string `json:"at"`
}

type step struct {
	Do  string `json:"do"`
	Arg string `json:"arg"`
}

// executor is a handler's transaction, or the pool for a call.
type executor interface {
	Exec(ctx context.Context, statement string, values ...any) (pgconn.CommandTag, error)
}

func untypedHandler[Tx any](h handler, pool *pgxpool.Pool, executorOf func(Tx) executor) func(context.Context, Tx, outbox.Message) error {
	return func(ctx context.Context, tx Tx, m outbox.Message) error {
		var p payload
		check(json.Unmarshal(m.Payload, &p))
		attempt := inbox.AttemptOf(ctx)
		return h.handle(ctx, executorOf(tx), pool, received{
			Data: p, ID: m.ID, Topic: m.Topic, Key: m.Key, Type: m.Type, Headers: m.Headers,
			Attempt: attempt.Number, LastAttempt: attempt.Last, EnqueuedAt: attempt.EnqueuedAt, Failure: attempt.Failure,
		})
	}
}

func takeSteps(ctx context.Context, tx executor, pool *pgxpool.Pool, name, key string, p payload) error {
	fmt.Println("started", name, key)
	defer fmt.Println("ended", name, key)
	for _, step := range p.Steps {
		var err error
		switch step.Do {
		case "insert":
			_, err = tx.Exec(ctx, "INSERT INTO effects (handler, k, n) VALUES ($1, $2, $3)", name, key, p.N)
		case "execute":
			_, err = tx.Exec(ctx, step.Arg)
		case "stream":
			err = sendBatch(ctx, tx, "SELECT 1", func() error { return waitFor(ctx, step.Arg) })
		case "commit":
			err = tx.(pgx.Tx).Commit(ctx)
		case "pool":
			_, err = pool.Exec(ctx, "SELECT 1")
		case "fail":
			err = errors.New(step.Arg)
		case "closed":
			if !isOpen(step.Arg) {
				err = errors.New(step.Arg)
			}
		case "reject":
			err = outbox.Permanent(errors.New(step.Arg))
		case "postpone":
			err = outbox.Snooze(time.Hour, nil)
		case "snooze":
			if !isOpen(step.Arg) {
				err = outbox.Snooze(200*time.Millisecond, nil)
			}
		case "wait":
			err = waitFor(ctx, step.Arg)
		case "outlast":
			<-ctx.Done()
			fmt.Println("cancelled", key)
			fallthrough
		case "hang":
			ctx = context.WithoutCancel(ctx)
			err = waitFor(ctx, step.Arg)
		case "sleep":
			var duration time.Duration
			duration, err = time.ParseDuration(step.Arg + "ms")
			check(err)
			err = sleep(ctx, duration)
		case "kill":
			check(syscall.Kill(os.Getpid(), syscall.SIGKILL))
		case "context":
			fmt.Println("context", key, trace.SpanContextFromContext(ctx).TraceID(), ctx.Value(valueKey{}))
		default:
			check(fmt.Errorf("unknown step %s", step.Do))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func sendBatch(ctx context.Context, tx executor, statement string, callback func() error) error {
	var batch pgx.Batch
	batch.Queue(statement).Exec(func(pgconn.CommandTag) error { return callback() })
	return tx.(pgx.Tx).SendBatch(ctx, &batch).Close()
}

func isOpen(gate string) bool {
	_, err := os.Stat(filepath.Join(description.Gates, gate))
	return err == nil
}

func waitFor(ctx context.Context, gate string) error {
	for !isOpen(gate) {
		if err := sleep(ctx, 50*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

func sleep(ctx context.Context, duration time.Duration) error {
	select {
	case <-time.After(duration):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
