package postrider

import (
	"context"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
)

// ScheduleOptions are the optional fields of a timer.
type ScheduleOptions struct {
	// Latest limits how far replacements can postpone the timer: it is due at this time at the
	// latest. A replacement can move the limit earlier, but cannot extend or remove it. The default
	// is no limit.
	Latest time.Time
	// ID is the ID of the timer's message, as in EnqueueOptions. The default is a new one.
	ID uuid.UUID
	// Expires is the time after which no attempt begins, by the database's clock. The default is never.
	Expires time.Time
	// Headers travel with the message.
	Headers map[string]string
}

// Schedule sets a timer in tx: a message that is enqueued at notBefore, by the database's clock, unless it
// is replaced or cancelled first. Each key has one timer of this topic and event type, so Schedule replaces
// the one that is waiting. The key must not be empty. If tx rolls back, nothing changes.
//
// Schedule accepts at most one ScheduleOptions. Its errors are like those of Enqueue.
func (t *Topic[T]) Schedule(ctx context.Context, tx pgx.Tx, key string, data T, notBefore time.Time, options ...ScheduleOptions) error {
	return scheduleTimer(ctx, t, pgstore.Pgx{Schema: t.shared.Schema}, tx, key, data, notBefore, options)
}

// ScheduleSQL is Schedule for a *sql.Tx, and for the transactions of libraries such as sqlx and bun.
func (t *Topic[T]) ScheduleSQL(ctx context.Context, tx outbox.SQLTx, key string, data T, notBefore time.Time, options ...ScheduleOptions) error {
	return scheduleTimer(ctx, t, pgstore.AnySQL{Schema: t.shared.Schema}, tx, key, data, notBefore, options)
}

// Cancel deletes the key's timer of this topic and event type in tx. If it returns true and tx commits, the
// timer's message is never sent. If tx rolls back, the timer stays. False means that no timer was waiting:
// it has fired, or was never scheduled.
func (t *Topic[T]) Cancel(ctx context.Context, tx pgx.Tx, key string) (bool, error) {
	return cancelTimer(ctx, t, pgstore.Pgx{Schema: t.shared.Schema}, tx, key)
}

// CancelSQL is Cancel for a *sql.Tx, and for the transactions of libraries such as sqlx and bun.
func (t *Topic[T]) CancelSQL(ctx context.Context, tx outbox.SQLTx, key string) (bool, error) {
	return cancelTimer(ctx, t, pgstore.AnySQL{Schema: t.shared.Schema}, tx, key)
}

func scheduleTimer[T, Tx any](
	ctx context.Context, t *Topic[T], inserter outbox.Inserter[Tx], tx Tx,
	key string, data T, notBefore time.Time, options []ScheduleOptions,
) error {
	if isNil(tx) {
		return t.wrap(errNilTx)
	}
	o, err := atMostOne(options)
	if err != nil {
		return t.wrap(err)
	}
	m, err := t.Encode(key, data, EnqueueOptions{ID: o.ID, NotBefore: notBefore, Expires: o.Expires, Headers: o.Headers})
	if err != nil {
		return err
	}
	writer := outbox.NewWriter(inserter).WithHeaders(t.headers)
	return t.wrap(writer.Schedule(ctx, tx, outbox.Timer{Message: m, Latest: o.Latest}))
}

func cancelTimer[T, Tx any](ctx context.Context, t *Topic[T], inserter outbox.Inserter[Tx], tx Tx, key string) (bool, error) {
	if isNil(tx) {
		return false, t.wrap(errNilTx)
	}
	cancelled, err := outbox.NewWriter(inserter).Cancel(ctx, tx, t.event.Topic, key, t.event.Type)
	return cancelled, t.wrap(err)
}
