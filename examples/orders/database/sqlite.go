package database

import (
	"context"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/sqlitestore"
)

func openSQLite(ctx context.Context, path string) (*Database, error) {
	store, err := sqlitestore.Open(ctx, path, sqlitestore.Options{})
	if err != nil {
		return nil, err
	}
	return &Database{
		DB:       store.DB(),
		Inserter: sqlitestore.SQL{},
		newRelay: func(c relay.Config) (*relay.Relay, error) {
			c.Store = store
			return relay.New(c)
		},
		newAdmin: func() (admin.Store, error) { return sqlitestore.NewAdmin(store.DB()), nil },
		closers:  []func() error{store.Close},
	}, nil
}
