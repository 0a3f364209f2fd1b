// Package pools must not compile.
package pools

import (
	"database/sql"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	postrider "github.com/postrider/postrider/clients/go"
)

func outsideATransaction(pgxPool *pgxpool.Pool, pgxConn *pgx.Conn, sqlPool *sql.DB, sqlConn *sql.Conn) {
	postrider.Pgx(pgxPool)
	postrider.Pgx(pgxConn)
	postrider.SQL(sqlPool)
	postrider.SQL(sqlConn)
}
