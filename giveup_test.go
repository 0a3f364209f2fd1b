package postrider_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
)

var errDeclined = postrider.Permanent(errors.New("declined"))

// charge declines the order "bad", and says what to record of any other message.
func charge(id string, failure *postrider.Failure) (what string, err error) {
	switch {
	case failure != nil:
		return fmt.Sprintf("(%s %s: %s)", id, failure.State, failure.Error), nil
	case id == "bad":
		return "", errDeclined
	}
	return id, nil
}

func TestEachKindGivesUp(t *testing.T) {
	f := newFixture(t)
	late := order("k", "late")
	late.Expires = time.Now().Add(-time.Minute)
	f.enqueue(order("k", "1"), order("k", "bad"), late, order("k", "2"))

	const insert = `INSERT INTO effects (handler, what) VALUES ($1, $2)`
	withPgx := func(name string) func(context.Context, pgx.Tx, postrider.Received[Order]) error {
		return func(ctx context.Context, tx pgx.Tx, m postrider.Received[Order]) error {
			what, err := charge(m.Data.ID, m.Failure)
			return errors.Join(err, write(ctx, tx, name, what))
		}
	}
	withSQL := func(ctx context.Context, tx *sql.Tx, m postrider.Received[Order]) error {
		what, err := charge(m.Data.ID, m.Failure)
		_, writeErr := tx.ExecContext(ctx, insert, "sql", what)
		return errors.Join(err, writeErr)
	}
	withoutTx := func(ctx context.Context, m postrider.Received[Order]) error {
		what, err := charge(m.Data.ID, m.Failure)
		if err == nil {
			_, err = f.pool.Exec(ctx, insert, "call", what)
		}
		return err
	}
	inBatches := func(ctx context.Context, tx pgx.Tx, ms []postrider.Received[Order]) (err error) {
		for _, m := range ms {
			err = errors.Join(err, withPgx("batch")(ctx, tx, m))
		}
		return err
	}
	untyped := func(ctx context.Context, tx pgx.Tx, m outbox.Message) error {
		data, _ := Orders.Decode(m)
		return withPgx("untyped")(ctx, tx, postrider.Received[Order]{Data: data, Failure: inbox.AttemptOf(ctx).Failure})
	}
	publisher := inbox.New(pgstore.Inbox{DB: f.pool}, "untyped", inbox.Options{}).GiveUp(untyped).Publisher(untyped)
	w, _ := f.start(
		Orders.GiveUp("pgx", withPgx("pgx")), Orders.Handle("pgx", withPgx("pgx")),
		Orders.HandleSQL("sql", withSQL), Orders.GiveUpSQL("sql", withSQL),
		Orders.HandleWithoutTx("call", withoutTx), Orders.GiveUpWithoutTx("call", withoutTx),
		Orders.HandleBatch("batch", inBatches), Orders.GiveUp("batch", withPgx("batch")),
		postrider.Route(relay.Route{Name: "untyped", Topics: []string{"orders"}, Publisher: publisher}),
	)
	f.awaitOutcomes(w, 20, 0)
	for _, route := range w.Stats().Routes {
		f.wantEffects(route.Name, "1 (bad failed: declined) (late expired: the message expired before it was handled) 2")
		if route.GivenUp != 2 {
			t.Errorf("%s counts %d messages as given up, want 2", route.Name, route.GivenUp)
		}
	}
	if n := strings.Count(f.log.String(), "a message was given up"); n != 10 || !strings.Contains(f.log.String(), late.ID.String()) {
		t.Errorf("the log names %d messages that were given up, want all 10:\n%s", n, &f.log)
	}
}

func TestAHandledMessageIsNotGivenUp(t *testing.T) {
	f := newFixture(t)
	m := order("k", "1")
	expiredCopy := m
	expiredCopy.Expires = time.Now().Add(-time.Minute)
	f.enqueue(m, expiredCopy)
	w, _ := f.start(Orders.Handle("billing", bill), Orders.GiveUp("billing", bill))
	f.awaitOutcomes(w, 2, 0)
	f.wantEffects("billing", "1")
	if n := w.Stats().Routes[0].GivenUp; n != 0 {
		t.Errorf("%d messages count as given up", n)
	}
}

func TestMessagesThatFailDespiteAGiveUpFunction(t *testing.T) {
	f := newFixture(t)
	undecodable := outbox.Message{Topic: "orders", Key: "a", Payload: []byte(`[]`)}
	f.enqueue(undecodable, order("b", "halfway"), order("c", "twice"), refund("d", "no function for it"))
	handle := func(_ context.Context, tx *sql.Tx, m postrider.Received[Order]) error {
		if m.Data.ID == "halfway" {
			f.check(tx.Commit())
		}
		return errors.New(strings.Repeat("long ", 300))
	}
	giveUp := func(ctx context.Context, tx *sql.Tx, m postrider.Received[Order]) error {
		if m.Data.ID != "twice" {
			t.Errorf("%q is given up", m.Data.ID)
		}
		_, err := tx.ExecContext(ctx, `INSERT INTO effects (handler, what) VALUES ('billing', 'rolled back')`)
		return errors.Join(err, errors.New("no such order"))
	}
	refuse := func(context.Context, *sql.Tx, postrider.Received[Refund]) error { return errDeclined }
	w, _ := f.start(
		Orders.HandleSQL("billing", handle, postrider.HandlerOptions{MaxAttempts: 1}), Orders.GiveUpSQL("billing", giveUp),
		Refunds.HandleSQL("billing", refuse),
	)
	f.awaitOutcomes(w, 0, 4)
	f.wantEffects("billing", "")
	for key, want := range map[string]string{
		"a": `topic "orders"%`, "b": "%a retry will skip it%", "c": "long long %; then its give-up function failed: no such order", "d": "declined",
	} {
		var text string
		var fits bool
		f.eventually("the failure is stored", func() bool {
			const query = `SELECT error, error LIKE $2 FROM postrider.parked WHERE key = $1 AND state = 'failed'`
			return f.pool.QueryRow(t.Context(), query, key, want).Scan(&text, &fits) == nil
		})
		if !fits || strings.Contains(text, "give-up") != (key == "c") {
			t.Errorf("the error of key %s is %q, want %q", key, text, want)
		}
	}
}

func TestMisplacedGiveUpAndIgnoring(t *testing.T) {
	f := newFixture(t)
	withoutTx := func(context.Context, postrider.Received[Order]) error { return nil }
	publisher := &membroker.Publisher{Broker: membroker.New()}
	billing, giveUp := Orders.Handle("billing", bill), Orders.GiveUp("billing", bill)
	for want, handlers := range map[string][]postrider.Handler{
		`handler "biling": it has a give-up function for topic "orders", but no function`: {billing, Orders.GiveUp("biling", bill)},
		`give-up function for topic "orders", type "order.refunded", but no function`:     {billing, Refunds.GiveUp("billing", payBack)},
		"GiveUp does not fit a handler from HandleWithoutTx: use GiveUpWithoutTx":         {giveUp, Orders.HandleWithoutTx("billing", withoutTx)},

		"two give-up functions":              {billing, giveUp, giveUp},
		"is nil":                             {billing, Orders.GiveUp("billing", nil)},
		"does not apply with From":           {giveUp, billing.From(&membroker.Consumer{})},
		"Ignoring does not apply to Publish": {Orders.Publish("broker", publisher).Ignoring("*")},
		"Ignoring does not apply to Route":   {postrider.Route(relay.Route{Name: "broker"}).Ignoring("*")},
	} {
		_, err := postrider.NewWorker(f.pool, postrider.Options{}, handlers...)
		wantError(t, err, want)
	}
}
