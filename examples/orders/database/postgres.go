package database

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/pgrelay"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
)

// Connections of the service's and of the relay's pool. The relay uses up to
// two for each shard and one more.
const (
	serviceConnections = 16
	relayConnections   = 2*pgstore.DefaultShards + 2
)

func openPostgres(ctx context.Context, url, schema string) (*Database, error) {
	d := &Database{Inserter: pgstore.SQL{Schema: pgstore.Schema(schema)}}
	pool, err := d.openPool(url, serviceConnections)
	if err != nil {
		return nil, err
	}
	if _, err := pgstore.Migrate(ctx, pool, pgstore.Options{Schema: pgstore.Schema(schema)}); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	d.DB = stdlib.OpenDBFromPool(pool)
	d.closers = append(d.closers, d.DB.Close)
	d.newRelay = func(c relay.Config) (*relay.Relay, error) {
		own, err := d.openPool(url, relayConnections)
		if err != nil {
			return nil, err
		}
		return pgrelay.New(own, pgstore.Schema(schema), c)
	}
	d.newAdmin = func() (admin.Store, error) { return pgstore.NewAdmin(pool, pgstore.Schema(schema)), nil }
	return d, nil
}

// openPool makes a pool that d closes. It does not connect yet.
func (d *Database) openPool(url string, connections int32) (*pgxpool.Pool, error) {
	cfg, err := pgxpool.ParseConfig(url)
	if err != nil {
		return nil, err
	}
	cfg.MaxConns = connections
	cfg.ConnConfig.ConnectTimeout = cmp.Or(cfg.ConnConfig.ConnectTimeout, 10*time.Second) // for each host of the URL
	pool, err := pgxpool.NewWithConfig(context.Background(), cfg)
	if err != nil {
		return nil, err
	}
	d.closers = append(d.closers, func() error { pool.Close(); return nil })
	return pool, nil
}
