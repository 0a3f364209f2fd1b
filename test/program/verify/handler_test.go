package verify

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider"
	"github.com/postrider/postrider/internal/testkit/pgtemplate"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/programs"
)

var (
	placed   = postrider.NewTopic[struct{}]("orders", postrider.TopicOptions{Type: "order.placed"})
	refunded = postrider.NewEvent[struct{}](placed, "order.refunded")
)

func succeed(context.Context, pgx.Tx, postrider.Received[struct{}]) error { return nil }

// openHandlersShop returns a shop without a broker, whose inbox is in its own database.
func openHandlersShop(t *testing.T) *shop {
	t.Parallel()
	s := &shop{T: t, db: pgtemplate.Migrated(t, pgstore.Options{}), env: programs.Environment(t)}
	s.inbox, s.pool = s.db, s.connect(s.db)
	return s
}

// work runs a worker until the test ends, or stop is called.
func (s *shop) work(handlers ...postrider.Handler) (stop func()) {
	ctx, cancel := context.WithCancel(s.Context())
	var running sync.WaitGroup
	running.Go(func() {
		if err := postrider.Work(ctx, s.pool, postrider.Options{Logger: slog.New(slog.DiscardHandler)}, handlers...); err != nil {
			s.Error(err)
		}
	})
	stop = func() { cancel(); running.Wait() }
	s.Cleanup(stop)
	return stop
}

func (s *shop) emit(event *postrider.Topic[struct{}], key string) uuid.UUID {
	m, err := event.Encode(key, struct{}{})
	s.must(err)
	m.ID = uuid.New()
	s.must(pgx.BeginFunc(s.Context(), s.pool, func(tx pgx.Tx) error { return outbox.NewWriter(pgstore.Pgx{}).Enqueue(s.Context(), tx, m) }))
	return m.ID
}

// prints waits until a command prints all the parts, because workers report only every few seconds.
func (s *shop) prints(command string, parts ...string) (stdout string) {
	s.Helper()
	args := append(strings.Fields(command), "--db", s.db)
	if args[0] == "verify" {
		args = append(args, "--consumer", consumer, "--inbox", s.inbox, "--grace", "10ms")
	}
	programs.Eventually(s, command, nil, func() error {
		var stderr string
		_, stdout, stderr = programs.Run(s, s.env, programs.Postrider, args...)
		for _, part := range parts {
			if !strings.Contains(strings.Join(strings.Fields(stdout), " "), part) {
				return programs.Unless(false, "%q is not in:\n%s%s", part, stdout, stderr)
			}
		}
		return nil
	})
	return stdout
}

func TestIgnoredMessagesAreMissingOnlyOnceTheyHaveAFunction(t *testing.T) {
	s := openHandlersShop(t)
	stop := s.work(placed.Handle(consumer, succeed).Ignoring("order.refunded"))
	s.prints("status", consumer)
	order, refund := s.emit(placed, "1"), s.emit(refunded, "1")
	s.prints("verify", "except the types that it ignores", "1 handled 1 ignored")
	s.run(0, "--check")
	s.prints("show "+order.String(), "billing sent - - -", "the handler's inbox recorded it at 2")
	s.prints("show "+refund.String(), "the handler ignores its type")
	s.prints("list", "order.refunded - "+refund.String())
	s.prints("show --json "+refund.String(), `"ignored"`)

	stop()
	s.run(0, "--check")
	s.prints("show "+refund.String(), "the handler ignores its type")

	s.work(placed.Handle(consumer, succeed), refunded.Handle(consumer, succeed))
	s.prints("verify", "has not handled 1 message", "may have ignored their types")
	s.run(1, "--check")
	s.run(0, "--check", "--ignore", "order.refunded")
	s.prints("show "+refund.String(), "has no record of it", "A replay reaches the handler")
	s.finds([]uuid.UUID{refund}, "--replay", "--yes")
	s.prints("verify", "2 handled")
}

func TestStatusNamesAMissingFunctionAndMessagesThatWereGivenUp(t *testing.T) {
	s := openHandlersShop(t)
	decline := func(context.Context, pgx.Tx, postrider.Received[struct{}]) error {
		return postrider.Permanent(errors.New("the card is declined"))
	}
	s.work(placed.Handle(consumer, decline), placed.GiveUp(consumer, succeed))
	s.prints("status", consumer)
	s.emit(placed, "1")
	s.emit(refunded, "1")
	s.prints("status", "NOTE: handler billing: 1 message was given up",
		"NOTE: handler billing: messages wait, because it has no function for their type", `Ignoring("order.refunded")`)
	s.prints("status --json", `"given_up_at"`, `"no_function"`)
}
