package pgstore

import (
	"context"
	"crypto/tls"
	"net"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/contract"
)

// exemptHandlers lifts the limits of Watchful from a connection while a route's handler has it.
// Each acquire decides anew, because a hook for the release would cost a goroutine per statement.
func exemptHandlers(config *pgxpool.Config) {
	shouldPing, prepare := config.ShouldPing, config.PrepareConn
	//lint:ignore SA1019 the pool ignores the caller's hook once PrepareConn is set
	beforeAcquire := config.BeforeAcquire
	config.ShouldPing = func(ctx context.Context, p pgxpool.ShouldPingParams) bool {
		setExempt(p.Conn, false) // the pool's ping always has the limit
		if shouldPing != nil {
			return shouldPing(ctx, p)
		}
		return p.IdleDuration > time.Second // the default of pgxpool
	}
	config.PrepareConn = func(ctx context.Context, conn *pgx.Conn) (bool, error) {
		setExempt(conn, contract.IsHandler(ctx))
		if prepare != nil {
			return prepare(ctx, conn)
		}
		return beforeAcquire == nil || beforeAcquire(ctx, conn), nil
	}
}

func setExempt(conn *pgx.Conn, exempt bool) {
	if c := findWatched(conn.PgConn().Conn()); c != nil {
		c.exempt.Store(exempt)
	}
}

func isExempt(conn *pgconn.PgConn) bool {
	c := findWatched(conn.Conn())
	return c != nil && c.exempt.Load()
}

// findWatched looks through TLS. It returns nil if another wrapper hides the connection.
func findWatched(conn net.Conn) *watchedConn {
	if wrapper, ok := conn.(*tls.Conn); ok {
		return findWatched(wrapper.NetConn())
	}
	c, _ := conn.(*watchedConn)
	return c
}
