package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/postgres/pgtx"
)

const (
	largeCheck = "a payload has at most 67108864 bytes"

	// largeCheckSQL says whether the domain $1 has that check, and whether it is validated.
	largeCheckSQL = `SELECT count(*) > 0, coalesce(bool_or(convalidated), false) FROM pg_catalog.pg_constraint
		WHERE contypid = $1::text::regtype AND conname = '` + largeCheck + `'`

	// largePayloadsSQL locks no table and reads no row. All rows pass the new check, because the old
	// one was stricter.
	largePayloadsSQL = `ALTER DOMAIN {s}.message_payload DROP CONSTRAINT IF EXISTS "a payload has at most 16777216 bytes";
		ALTER DOMAIN {s}.message_payload ADD CONSTRAINT "` + largeCheck + `"
			CHECK (pg_catalog.octet_length(value) OPERATOR(pg_catalog.<=) 67108864) NOT VALID`

	validateLargeSQL = `ALTER DOMAIN {s}.message_payload VALIDATE CONSTRAINT "` + largeCheck + `"`
)

// AllowLargePayloads lets the tables accept payloads of up to outbox.MaxLargePayload bytes. Call it
// after Migrate, as the owner of the tables. Applications and relays keep running. It then validates
// the new limit, if that holds them up for at most half a second. A later call only tries that again,
// until it has succeeded. See also outbox.Writer.WithLargePayloads.
func AllowLargePayloads(ctx context.Context, db DB, schema Schema) error {
	if _, err := CheckSchema(ctx, db, schema); err != nil {
		return err
	}
	validated, err := addLargeCheck(ctx, db, schema)
	if err == nil && !validated {
		err = validateLargeCheck(ctx, db, schema)
	}
	if err != nil {
		return fmt.Errorf("allow large payloads in schema %s: %w", schema.Name(), err)
	}
	return nil
}

func addLargeCheck(ctx context.Context, db DB, schema Schema) (validated bool, err error) {
	err = schema.write(ctx, db, pgtx.Write, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, migrateLockSQL, schema.Name()); err != nil {
			return err
		}
		var exists bool
		if err := tx.QueryRow(ctx, largeCheckSQL, schema.Table("message_payload")).Scan(&exists, &validated); err != nil || exists {
			return err
		}
		_, err := tx.Exec(ctx, schema.SQL(largePayloadsSQL), pgx.QueryExecModeSimpleProtocol)
		return err
	})
	return validated, err
}

// validateLargeCheck gives up if it would hold producers up. A dump drops a check that is not validated with a
// statement of its own, on which pg_restore --clean --if-exists fails in an empty database.
func validateLargeCheck(ctx context.Context, db DB, schema Schema) error {
	err := schema.write(ctx, db, pgtx.Write, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, statementTimeoutSQL, milliseconds(lockWait)); err != nil {
			return err
		}
		_, err := tx.Exec(ctx, schema.SQL(validateLargeSQL))
		return err
	})
	if SQLState(err) == queryCanceled || errors.Is(asBusy(err), errBusy) {
		return ctx.Err()
	}
	return err
}
