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
	"github.com/jackc/pgx/v5/pgxpool"
	"go.opentelemetry.io/otel/trace"

	"github.com/postrider/postrider/outbox"
)

func takeSteps(name string, pool *pgxpool.Pool) func(context.Context, pgx.Tx, outbox.Message) error {
	return func(ctx context.Context, tx pgx.Tx, m outbox.Message) error {
		var payload struct {
			N     int
			Steps []struct{ Do, Arg string }
		}
		check(json.Unmarshal(m.Payload, &payload))
		fmt.Println("started", name, m.Key)
		defer fmt.Println("ended", name, m.Key)
		for _, step := range payload.Steps {
			var err error
			switch step.Do {
			case "insert":
				_, err = tx.Exec(ctx, "INSERT INTO effects (handler, k, n) VALUES ($1, $2, $3)", name, m.Key, payload.N)
			case "execute":
				_, err = tx.Exec(ctx, step.Arg)
			case "commit":
				err = tx.Commit(ctx)
			case "pool":
				_, err = pool.Exec(ctx, "SELECT 1")
			case "fail":
				err = errors.New(step.Arg)
			case "wait":
				err = waitFor(ctx, step.Arg)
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
				fmt.Println("context", m.Key, trace.SpanContextFromContext(ctx).TraceID(), ctx.Value(valueKey{}))
			default:
				check(fmt.Errorf("unknown step %s", step.Do))
			}
			if err != nil {
				return err
			}
		}
		return nil
	}
}

func waitFor(ctx context.Context, gate string) error {
	for {
		if _, err := os.Stat(filepath.Join(description.Gates, gate)); err == nil {
			return nil
		}
		if err := sleep(ctx, 50*time.Millisecond); err != nil {
			return err
		}
	}
}

func sleep(ctx context.Context, duration time.Duration) error {
	select {
	case <-time.After(duration):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
