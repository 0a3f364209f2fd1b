package poll

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres"
)

// checkAddressEvery is the shortest pause between two checks of followAddress. The longest is half
// as long again. It also limits one check.
const checkAddressEvery = 20 * time.Second

// primaryStartSQL returns no row on a standby.
const primaryStartSQL = `SELECT pg_postmaster_start_time() WHERE NOT pg_is_in_recovery()`

// followAddress makes the pool follow an address that has moved. A proxy or DNS may lead new
// connections to a new primary, while the old one still answers on the open connections.
//
// The check runs in the background, because a host that does not answer delays each connect. It
// ends by itself. If it cannot connect, the open connections go on working.
func (s *Store) followAddress(ctx context.Context) {
	pool, ok := s.cfg.Pool.(postgres.ConfiguredPool)
	now, due := time.Now(), s.nextAddressCheck.Load()
	if !ok || now.UnixNano() < due {
		return
	}
	next := now.Add(checkAddressEvery + rand.N(checkAddressEvery/2))
	if !s.nextAddressCheck.CompareAndSwap(due, next.UnixNano()) || due == 0 { // at first all connections are new
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), checkAddressEvery)
	go func() {
		defer cancel()
		var ours time.Time
		theirs, err := startOfPrimary(ctx, pool.Config())
		if err == nil && s.cfg.Pool.QueryRow(ctx, primaryStartSQL).Scan(&ours) == nil && !ours.Equal(theirs) {
			resetPool(s.cfg.Pool)
		}
	}()
}

// startOfPrimary returns the start time of the server that a new connection reaches.
func startOfPrimary(ctx context.Context, c *pgxpool.Config) (started time.Time, err error) {
	if c.BeforeConnect != nil {
		if err := c.BeforeConnect(ctx, c.ConnConfig); err != nil {
			return started, err
		}
	}
	conn, err := pgx.ConnectConfig(ctx, c.ConnConfig)
	if err != nil {
		return started, err
	}
	defer conn.Close(ctx) //nolint:errcheck // the connection was only for this question
	err = conn.QueryRow(ctx, primaryStartSQL).Scan(&started)
	return started, err
}

// resetPool makes new statements run on new connections, if the pool can do that.
func resetPool(db postgres.DB) {
	if pool, ok := db.(postgres.ResettablePool); ok {
		pool.Reset()
	}
}
