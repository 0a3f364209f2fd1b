// Package database opens the order service's database, PostgreSQL, MySQL or SQLite,
// with the service's own tables and Postrider's beside them.
package database

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/examples/orders/order"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// Database is an open database. The order service uses its fields; only
// the demo uses NewRelay and NewAdmin.
type Database struct {
	DB       *sql.DB
	Dialect  order.Dialect
	Inserter outbox.Inserter[*sql.Tx]

	newRelay func(relay.Config) (*relay.Relay, error)
	newAdmin func() (admin.Store, error)
	closers  []func() error
}

// Open connects to the database and creates what is missing in it. The schema
// is that of Postrider's tables in PostgreSQL; empty for the default.
func Open(ctx context.Context, where config.Database, schema string) (*Database, error) {
	var d *Database
	var dialect order.Dialect
	var err error
	switch where.Kind {
	case config.Postgres:
		dialect = order.PostgreSQL
		d, err = openPostgres(ctx, where.URL.Reveal(), schema)
	case config.MySQL:
		dialect = order.MySQL
		d, err = openMySQL(ctx, where.URL.Reveal())
	case config.SQLite:
		dialect = order.SQLite
		d, err = openSQLite(ctx, where.Path)
	default:
		return nil, errors.New("open the database: none is named")
	}
	if err != nil {
		return nil, fmt.Errorf("open the database %s: %w", where, err)
	}
	d.Dialect = dialect
	if err := order.Migrate(ctx, d.DB, dialect); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

// NewRelay returns a relay for the database. Its connections are closed with d.
func (d *Database) NewRelay(c relay.Config) (*relay.Relay, error) { return d.newRelay(c) }

// NewAdmin returns the outbox as a dashboard needs it. Its connections are closed with d.
func (d *Database) NewAdmin() (admin.Store, error) { return d.newAdmin() }

// Close closes everything that d has opened.
func (d *Database) Close() error {
	var errs []error
	for i := len(d.closers) - 1; i >= 0; i-- {
		errs = append(errs, d.closers[i]())
	}
	d.closers = nil
	return errors.Join(errs...)
}
