package pgstore

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/db/pgtx"
)

// largePayloadsSQL locks no table and reads no row. The new check need not be validated, because
// the old one was stricter.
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
	if err != nil {
		return fmt.Errorf("allow large payloads in schema %s: %w", schema.Name(), err)
	}
	return nil
}
