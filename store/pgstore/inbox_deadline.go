package pgstore

import (
	"context"
	"database/sql"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/postgres/pginbox"
	"github.com/postrider/postrider/internal/postgres/pgtx"
	"github.com/postrider/postrider/outbox"
)

// A route gives a connection contract.ClaimTimeout for what precedes its handler: the pool's ping, BEGIN and the inbox
// record. After that it also discards the pool's idle connections, because each might cost the same wait.

var errClaimTimeout = outbox.Unsent(outbox.Unavailable(contract.ErrSilent))

// acquire calls take, which acquires a connection of the pool. A wait for a free connection has no limit.
func acquire[Conn any](ctx context.Context, pool *pgxpool.Pool, take func(context.Context) (Conn, error)) (Conn, error) {
	waiting, cancel := context.WithCancel(ctx)
	defer cancel()
	timer := time.AfterFunc(contract.ClaimTimeout, func() {
		// If connections are free and none is being opened, only a ping can take this long.
		if stat := pool.Stat(); stat.IdleConns() > 0 && stat.ConstructingConns() == 0 {
			pool.Reset()
			cancel()
		}
	})
	defer timer.Stop()
	conn, err := take(pingLimited{waiting})
	if err != nil && waiting.Err() != nil && ctx.Err() == nil {
		err = errClaimTimeout
	}
	return conn, err
}

// pingLimited limits each ping of pgxpool, which takes its deadline from the context of Acquire. A real
// deadline would also cost a call its turn in the pool's queue. The limit ends after the timer of acquire.
type pingLimited struct{ context.Context }

func (pingLimited) Deadline() (time.Time, bool) {
	return time.Now().Add(contract.ClaimTimeout + time.Second), true
}

// claimDeadline closes a connection after contract.ClaimTimeout. The zero value has not started.
type claimDeadline struct {
	pool     *pgxpool.Pool
	timer    *time.Timer
	expired  atomic.Bool
	from, to time.Time // the transaction began in between
}

func (d *claimDeadline) start(pool *pgxpool.Pool, conn *pgconn.PgConn) {
	d.stop()
	d.pool, d.from = pool, time.Now()
	d.to = d.from.Add(contract.ClaimTimeout)
	socket := conn.Conn()
	d.timer = time.AfterFunc(contract.ClaimTimeout, func() {
		d.expired.Store(true)
		pool.Reset()
		_ = socket.Close() // pgx then cancels the statement, unless it is a commit; see pgtx.DisableCancel
	})
}

func (d *claimDeadline) stop() {
	if d.timer != nil && d.timer.Stop() {
		d.to = time.Now()
	}
}

// endLeftSession ends the transaction's session after its connection was closed. If that connection was dead, the
// server has not noticed, and keeps the record locked. Call it after stop.
func (d *claimDeadline) endLeftSession(schema Schema, message *contract.Transaction) {
	if d.pool != nil {
		pginbox.EndLeftSession(d.pool, schema.Name(), message.Consumer, []uuid.UUID{message.ID}, d.from, d.to)
	}
}

// explain makes an error that the deadline has caused spend no attempt.
func (d *claimDeadline) explain(err error) error {
	if err == nil || !d.expired.Load() {
		return err
	}
	return fmt.Errorf("%w: %w", errClaimTimeout, err)
}

// runBrief runs a transaction that only checks or writes a record, for a route. The server ends it if its
// connection dies, so that the record does not stay held.
func runBrief(ctx context.Context, pool *pgxpool.Pool, fn func(pgx.Tx) error) error {
	return useBriefly(ctx, pool, func(conn *pgx.Conn) error { return pgtx.Run(ctx, conn, pgtx.Write, pgtx.Patience, fn) })
}

// useBriefly calls use with a connection, which it closes after contract.ClaimTimeout.
func useBriefly(ctx context.Context, pool *pgxpool.Pool, use func(*pgx.Conn) error) error {
	pooled, err := acquire(ctx, pool, pool.Acquire)
	if err != nil {
		return err
	}
	defer pooled.Release()
	var deadline claimDeadline
	deadline.start(pool, pooled.Conn().PgConn())
	defer deadline.stop()
	return deadline.explain(use(pooled.Conn()))
}

// connectWithin returns a sqltx.Handler.Connect that starts the deadline. pool is behind DB.
func (i SQLInbox) connectWithin(deadline *claimDeadline, pool *pgxpool.Pool) func(context.Context) (*sql.Conn, error) {
	return func(ctx context.Context) (*sql.Conn, error) {
		deadline.stop() // of a connection that has turned out to be broken
		conn, err := acquire(ctx, pool, i.DB.Conn)
		if err != nil {
			return nil, err
		}
		_ = conn.Raw(func(driverConn any) error {
			if raw := pgConnOf(driverConn); raw != nil {
				deadline.start(pool, raw)
			}
			return nil
		})
		return conn, nil
	}
}

// poolBehind returns the pool of pgx that the store of a route's handler uses, or nil.
func poolBehind(message *contract.Transaction) *pgxpool.Pool {
	if message == nil || !message.InRelay {
		return nil
	}
	limiter, ok := message.Store.(contract.PoolLimiter)
	if !ok {
		return nil
	}
	id, _, _ := limiter.PoolLimit()
	pool, _ := id.(*pgxpool.Pool)
	return pool
}
