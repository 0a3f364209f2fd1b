package inboxdb

import (
	"context"
	"database/sql"

	"github.com/postrider/postrider/store/sqlitestore"
)

// openSQLite opens two pools. The one that writes has a single connection:
// SQLite has one writer at a time, and those who wait for a connection are
// served in turn, which those who wait for the file's lock are not.
func (d *DB) openSQLite(ctx context.Context, o Options) error {
	write, err := d.openPool()
	if err != nil {
		return err
	}
	write.SetMaxOpenConns(1)
	if err := sqlitestore.Migrate(ctx, write, sqlitestore.Options{}); err != nil {
		return err
	}
	if d.read, err = d.openPool("query_only(1)"); err != nil {
		return err
	}
	return d.useSQL(ctx, o, write, sqlitestore.Inbox{DB: write})
}

func (d *DB) openPool(pragmas ...string) (*sql.DB, error) {
	db, err := sqlitestore.OpenDB(sqlitestore.DSN(d.where.Path, pragmas...))
	if err != nil {
		return nil, err
	}
	db.SetMaxOpenConns(8)
	db.SetMaxIdleConns(8)
	d.closers = append(d.closers, db.Close)
	return db, nil
}
