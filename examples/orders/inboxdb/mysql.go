package inboxdb

import (
	"context"

	"github.com/postrider/postrider/examples/orders/mysqlpool"
	"github.com/postrider/postrider/store/mysqlstore"
)

func (d *DB) openMySQL(ctx context.Context, o Options) error {
	db, _, err := mysqlpool.Open(ctx, d.where.URL.Reveal(), o.Connections)
	if err != nil {
		return err
	}
	d.read, d.closers = db, append(d.closers, db.Close)
	if _, err := mysqlstore.MigrateInbox(ctx, db); err != nil {
		return err
	}
	return d.useSQL(ctx, o, db, mysqlstore.Inbox{DB: db})
}
