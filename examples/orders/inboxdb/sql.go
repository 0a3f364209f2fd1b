package inboxdb

import (
	"context"
	"database/sql"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/outbox"
)

// sqlInbox is an inbox that works with database/sql.
type sqlInbox interface {
	inbox.Store[*sql.Tx]
	inbox.Forgetter
}

// useSQL makes store the inbox, and creates the service's own tables.
func (d *DB) useSQL(ctx context.Context, o Options, write *sql.DB, store sqlInbox) error {
	d.records = store
	d.once = func(consumer string, effect Effect) inbox.Handler {
		return inbox.Once(store, consumer, func(ctx context.Context, tx *sql.Tx, m outbox.Message) error {
			return effect(ctx, sqlTx{tx}, m)
		})
	}
	return migrate(o.Migrations, d.Kind(), func(script string) error {
		_, err := write.ExecContext(ctx, script)
		return err
	})
}

type sqlTx struct{ tx *sql.Tx }

func (t sqlTx) Exec(ctx context.Context, statement string, args ...any) error {
	_, err := t.tx.ExecContext(ctx, statement, args...)
	return err
}
