package pgstore

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// ErrStandby means that the server is a standby. A relay cannot write there, and would treat every
// message that the standby has not replayed yet as rolled back. Applications do not need it.
var ErrStandby = errors.New("the database is a standby, but Postrider needs the primary")

// serverSQL also returns the first table in which a policy hides rows from the session.
const serverSQL = `SELECT pg_is_in_recovery(), (SELECT min(relname::text) FROM pg_catalog.pg_class
	WHERE relnamespace = $1::text::regnamespace AND relrowsecurity AND row_security_active(oid))`

// CheckServer returns an error if a relay cannot trust what it reads on this server. On a standby
// the error is ErrStandby. It also fails if a row-level security policy hides rows of any table
// from this role, because a message that the role cannot see counts as rolled back.
// Applications do not need it.
func CheckServer(ctx context.Context, db Querier, schema Schema) error {
	return schema.scanServer(db.QueryRow(ctx, serverSQL, schema.quoted()))
}

func (s Schema) scanServer(row pgx.Row) error {
	var standby bool
	var hidden *string
	if err := row.Scan(&standby, &hidden); err != nil {
		return fmt.Errorf("check whether this role sees all rows: %w", err)
	}
	if standby {
		return ErrStandby
	}
	if hidden != nil {
		return fmt.Errorf("row level security hides rows of table %[1]s from this role, so relays can miss messages: run ALTER TABLE %[1]s DISABLE ROW LEVEL SECURITY, or give the role BYPASSRLS",
			s.Table(*hidden))
	}
	return nil
}
