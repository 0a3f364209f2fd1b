package database

import (
	"context"
	"errors"

	"github.com/postrider/postrider/examples/orders/mysqlpool"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/mysqlstore"
)

func openMySQL(ctx context.Context, url string) (*Database, error) {
	db, cfg, err := mysqlpool.Open(ctx, url, serviceConnections)
	if err != nil {
		return nil, err
	}
	d := &Database{DB: db, Inserter: mysqlstore.SQL{}, closers: []func() error{db.Close}}
	if err := mysqlstore.Migrate(ctx, db, mysqlstore.Options{}); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	d.newRelay = func(c relay.Config) (*relay.Relay, error) {
		store, err := mysqlstore.Open(ctx, cfg)
		if err != nil {
			return nil, err
		}
		d.closers = append(d.closers, store.Close)
		c.Store = store
		return relay.New(c)
	}
	d.newAdmin = func() (admin.Store, error) {
		store, err := mysqlstore.Open(ctx, cfg)
		if err != nil {
			return nil, err
		}
		d.closers = append(d.closers, store.Close)
		return store.Admin(), nil
	}
	return d, nil
}
