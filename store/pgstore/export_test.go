package pgstore

import "github.com/jackc/pgx/v5"

// AgeLayout makes what Pgx knows about the shards on a connection as old as it can get.
func AgeLayout(conn *pgx.Conn) {
	known := conn.PgConn().CustomData()[Pgx{}.cacheKey()].(*layout)
	known.readAt = known.readAt.Add(-layoutValidFor)
}
