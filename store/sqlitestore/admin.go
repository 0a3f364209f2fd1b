package sqlitestore

import (
	"context"
	"database/sql"
	"errors"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/store/internal/sqlstore"
)

// Admin lets operators read and change the messages in a file. It implements admin.Store and its
// optional interfaces. Errors wrap ErrNoTables if the tables are missing. Admin is safe for
// concurrent use.
type Admin struct {
	*sharedAdmin
	db *sql.DB
}

type sharedAdmin = sqlstore.Admin

var _ admin.Store = (*Admin)(nil)

// NewAdmin returns an Admin for a database that was opened with DSN. If the Admin only reads, the
// database may be opened in any other way. NewAdmin does not create or migrate tables.
func NewAdmin(db *sql.DB) *Admin { return &Admin{sqlstore.NewAdmin(database{}, db), db} }

// ErrNoTables means that the tables, or some of them, are missing.
var ErrNoTables = errors.New("the outbox tables are missing: create them with 'postrider migrate up'")

// Operate applies an operator's action in the transaction tx. It returns the sequence numbers of
// the messages that it changed. See admin.Operate. Applications do not need it.
func Operate(ctx context.Context, tx *sql.Tx, op admin.Operation) (changed []int64, err error) {
	return sqlstore.Operate(ctx, sqlstore.SQLite, tx, op)
}

// Members returns the running relays, sorted by owner. It omits relays that have sent no heartbeat
// for the duration of a lease. Members also works with tables that lack migrations.
// Applications do not need it.
func Members(ctx context.Context, db *sql.DB) (members []admin.RelayStatus, err error) {
	return sqlstore.Members(ctx, sqlstore.SQLite, db)
}
