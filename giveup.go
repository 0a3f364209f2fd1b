package postrider

import (
	"context"
	"database/sql"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/handler/typed"
)

// Failure says why a message is given up.
type Failure = inbox.Failure

// GiveUp returns the give-up function of the handler with this name, for this topic and type. Pass both to [Work].
// The handler must come from [Topic.Handle] or [Topic.HandleBatch], without From.
//
// When a message would fail or expire, giveUp gets one attempt in the handler's place, and Received.Failure says why.
// The two functions have the same inbox record, so only one of them commits. If giveUp returns nil, the message counts as
// sent, and its key goes on. [Snooze] and [Unavailable] postpone it. After any other error, the message fails with both errors.
//
// Giving up is final, so the handler should report an outage with [Unavailable].
func (t *Topic[T]) GiveUp(name string, giveUp func(ctx context.Context, tx pgx.Tx, m Received[T]) error) Handler {
	return asGiveUp(t.Handle(name, giveUp))
}

// GiveUpSQL is [Topic.GiveUp] for a handler from [Topic.HandleSQL] or [Topic.HandleBatchSQL].
func (t *Topic[T]) GiveUpSQL(name string, giveUp func(ctx context.Context, tx *sql.Tx, m Received[T]) error) Handler {
	return asGiveUp(t.HandleSQL(name, giveUp))
}

// GiveUpWithoutTx is [Topic.GiveUp] for a handler from [Topic.HandleWithoutTx]. giveUp runs at least once, and can follow
// a failed call whose effect has happened.
func (t *Topic[T]) GiveUpWithoutTx(name string, giveUp func(ctx context.Context, m Received[T]) error) Handler {
	return asGiveUp(t.HandleWithoutTx(name, giveUp))
}

func asGiveUp(h Handler) Handler {
	d, _ := typed.Open(h)
	d.IsGiveUp = true
	return Handler{typed.Seal(d)}
}
