package pgstore

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/db/pgtx"
)

// largePayloadsSQL locks no table and reads no row. All rows pass the new check, because the old
// one was stricter.
const largePayloadsSQL = `ALTER DOMAIN {s}.message_payload DROP CONSTRAINT IF EXISTS "a payload has at most 16777216 bytes";
ALTER DOMAIN {s}.message_payload DROP CONSTRAINT IF EXISTS "a payload has at most 67108864 bytes";
ALTER DOMAIN {s}.message_payload ADD CONSTRAINT "a payload has at most 67108864 bytes" CHECK (pg_catalog.octet_length(value) OPERATOR(pg_catalog.<=) 67108864) NOT VALID`

// AllowLargePayloads lets the tables accept payloads of up to outbox.MaxLargePayload bytes. Call it
// after Migrate, as the owner of the tables. Applications and relays keep running. A second call
// changes nothing. See also outbox.Writer.WithLargePayloads.
func AllowLargePayloads(ctx context.Context, db DB, schema Schema) error {
	if _, err := CheckSchema(ctx, db, schema); err != nil {
		return err
	}
	err := schema.write(ctx, db, pgtx.Write, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, migrateLockSQL, schema.Name()); err != nil {
			return err
		}
		_, err := tx.Exec(ctx, schema.sql(largePayloadsSQL), pgx.QueryExecModeSimpleProtocol)
		return err
	})
	if err == nil {
		err = validateLargePayloads(ctx, db, schema)
	}
	if err != nil {
		return fmt.Errorf("allow large payloads in schema %s: %w", schema.Name(), err)
	}
	return nil
}

const validateLargeSQL = `ALTER DOMAIN {s}.message_payload VALIDATE CONSTRAINT "a payload has at most 67108864 bytes"`

// validateLargePayloads validates the check, unless that would hold producers up. A dump drops a check that is not
// validated with a statement of its own, on which pg_restore --clean --if-exists fails in an empty database.
func validateLargePayloads(ctx context.Context, db DB, schema Schema) error {
	err := schema.write(ctx, db, pgtx.Write, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, statementTimeoutSQL, milliseconds(lockWait)); err != nil {
			return err
		}
		_, err := tx.Exec(ctx, schema.sql(validateLargeSQL))
		return err
	})
	if sqlState(err) == queryCanceled || errors.Is(asBusy(err), errBusy) {
		return ctx.Err()
	}
	return err
}
