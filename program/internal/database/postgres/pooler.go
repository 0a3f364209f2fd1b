package postgres

import (
	"context"
	"errors"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// refused reports whether a pooler has rejected a setting of the session. It knows the
// errors of PgBouncer and of Amazon RDS Proxy ("Feature not supported: RDS Proxy currently
// doesn’t support the option …").
func refused(err error) bool {
	pgErr, ok := errors.AsType[*pgconn.PgError](err)
	return ok && (pgErr.Code == "08P01" && strings.Contains(pgErr.Message, "startup parameter") || strings.Contains(pgErr.Message, "RDS Proxy"))
}

// shares reports whether a pooler shares the server's processes among connections. pid is
// the process that answered conn last. With a pooler, it may also answer another connection
// while conn is open. A proxy such as Neon's only passes connections on, and does not do
// this, although it also shows the client a different process number.
func shares(ctx context.Context, conn *pgx.Conn, pid uint32) bool {
	c := conn.Config()
	c.Tracer = nil // in a fleet, connections would otherwise wait for each other's place in the budget
	other, err := pgx.ConnectConfig(ctx, c)
	if err != nil {
		return true // assume a pooler: its statements always work
	}
	defer other.Close(context.WithoutCancel(ctx)) //nolint:errcheck // the connection was only for this question
	const ask = `SELECT pg_catalog.pg_backend_pid()`
	tx, err := other.Begin(ctx) // the transaction keeps its process until conn is asked again
	var others, again uint32
	if err == nil {
		err = tx.QueryRow(ctx, ask, pgx.QueryExecModeSimpleProtocol).Scan(&others)
	}
	if err != nil || others == pid { // conn may have to wait for this process
		return true
	}
	err = conn.QueryRow(ctx, ask, pgx.QueryExecModeSimpleProtocol).Scan(&again)
	return err != nil || again != pid
}
