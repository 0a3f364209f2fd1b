package pginbox

import (
	"context"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// A commit keeps the lock, and is active, until it has ended. The statement waits up to a second for the session's end.
const endIdleSQL = `SELECT pg_catalog.pg_terminate_backend(pid, 1000)
	FROM pg_catalog.pg_locks AS l JOIN pg_catalog.pg_stat_activity AS a USING (pid)
	WHERE l.granted AND l.locktype = 'advisory' AND a.datname = pg_catalog.current_database()
		AND (l.classid::bigint << 32 | l.objid::bigint) IN (SELECT pg_catalog.hashtextextended(name, 0) FROM pg_catalog.unnest($1::text[]) AS name)
		AND a.state LIKE 'idle%'
		AND pg_catalog.clock_timestamp() - a.xact_start BETWEEN $2::bigint * interval '1 millisecond' AND $3::bigint * interval '1 millisecond'`

const (
	// slack allows for the time that the statement takes to reach the server, and for the drift of its clock.
	slack = 250 * time.Millisecond
	// endTimeout limits EndLeftSession, because the server may be unavailable.
	endTimeout = 2 * time.Second
)

// connections limits the extra connections of this process, because many calls can fail at once.
var connections = make(chan struct{}, 4)

// EndLeftSession ends an idle session that holds the record of one of ids, because a stalled proxy may keep it open after
// its call has closed the connection. It spares a transaction that did not begin between from and to: that is another worker's.
// It opens a connection with the settings of pool, because the pool's own may be dead or in use.
func EndLeftSession(pool *pgxpool.Pool, schema, consumer string, ids []uuid.UUID, from, to time.Time) {
	locks := make([]string, len(ids)) // a batch locks the first message that its handler does not skip
	for i, id := range ids {
		locks[i] = LockName(schema, consumer, id)
	}
	ctx, cancel := context.WithTimeout(context.Background(), endTimeout)
	defer cancel()
	// If this fails, the next delivery finds the record held, and says what to do.
	_ = connected(ctx, pool, func(conn *pgx.Conn) error {
		minAge, maxAge := time.Since(to)-slack, time.Since(from)+slack
		_, err := conn.Exec(ctx, endIdleSQL, locks, minAge.Milliseconds(), maxAge.Milliseconds())
		return err
	})
}

// LockName returns the text whose hash is the key of a record's lock.
func LockName(schema, consumer string, id uuid.UUID) string {
	return "postrider inbox " + schema + " " + consumer + " " + id.String()
}

// connected runs ask with a new connection.
func connected(ctx context.Context, pool *pgxpool.Pool, ask func(*pgx.Conn) error) error {
	select {
	case connections <- struct{}{}:
		defer func() { <-connections }()
	case <-ctx.Done():
		return ctx.Err()
	}
	config := pool.Config()
	config.ConnConfig.Tracer = nil
	config.ConnConfig.DefaultQueryExecMode = pgx.QueryExecModeExec // one round trip, which works behind a pooler
	if config.BeforeConnect != nil {
		if err := config.BeforeConnect(ctx, config.ConnConfig); err != nil {
			return err
		}
	}
	conn, err := pgx.ConnectConfig(ctx, config.ConnConfig)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	return ask(conn)
}
