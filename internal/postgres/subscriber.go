package postgres

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"
)

const isSubscriberSQL = `SELECT EXISTS (SELECT FROM pg_catalog.pg_subscription_rel
	WHERE srrelid IN (pg_catalog.to_regclass($1::text), pg_catalog.to_regclass($2::text)))`

var errSubscriber = errors.New("a subscription writes to the outbox's tables, and would stop at a row that a relay adds: " +
	"drop the subscription once the move is complete")

// refuseSubscriber returns an error if a logical subscription writes to the message tables, or to the given table. It
// is for what a relay enqueues without a lease.
func refuseSubscriber(ctx context.Context, tx pgx.Tx, schema Schema, table string) error {
	var is bool
	if err := tx.QueryRow(ctx, isSubscriberSQL, schema.Table(LogName(0)), schema.Table(table)).Scan(&is); err != nil || !is {
		return err
	}
	return errSubscriber
}
