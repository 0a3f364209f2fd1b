package pgstore

import (
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres"
)

// DB is a pgx connection or pool, such as *pgx.Conn or *pgxpool.Pool.
type DB = postgres.DB

// DefaultSchema is the schema of the tables, unless a setting names another one.
const DefaultSchema = postgres.DefaultSchema

// Schema is a string: the name of the schema that holds the tables. The name is case-sensitive. The zero
// value means [DefaultSchema].
type Schema = postgres.Schema

// Watchful configures a pool to close unresponsive connections, so that a relay quickly notices
// that its database is unavailable or has been replaced, as in a failover. Call it after all other
// settings, and before creating the pool. silence is how long a connection waits for any data from
// the server. 0 means 5 s.
//
// A connection that is waiting for a response and receives nothing for that long is closed. So are
// the pool's other connections that have received nothing for half of that time, because nothing
// else reports them as dead when an address moves or the network drops packets.
//
// If the relay can reconnect but the new connection times out too, the server is slow rather than
// unavailable. The timeout then grows to up to four times silence, until no response has been slow
// for a minute.
//
// A connection is also discarded when a statement fails because of statement_timeout, lock_timeout
// or a read-only transaction. A session keeps the settings that its role or database had when it
// began, so only a new session picks up corrected ones.
//
// A connection that a route's handler acquires with the handler's context has no timeout, and stays
// open after these errors. It is still closed with the others when one of them times out.
//
// Each connection attempt is limited to 5 s, or to connect_timeout if the URL sets it. On Linux, a
// connection breaks once its packets have been lost for 2 minutes, or for the URL's tcp_user_timeout.
func Watchful(config *pgxpool.Config, silence time.Duration) { postgres.Watchful(config, silence) }
