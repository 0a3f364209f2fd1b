package sqlitestore

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/erasure"
	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/storage/sqlstore"
)

// Admin lets operators read and change the messages in a file. Pass it on in dashboard.Config. Errors wrap
// ErrNoTables if the tables are missing. Admin is safe for concurrent use.
type Admin struct {
	*sharedAdmin
	db *sql.DB
}

type sharedAdmin = sqlstore.Admin

var _ admin.Store = (*Admin)(nil)

// NewAdmin returns an Admin for a database that was opened with DSN. If the Admin only reads, the
// database may be opened in any other way. NewAdmin does not create or migrate tables.
func NewAdmin(db *sql.DB) *Admin { return &Admin{sqlstore.NewAdmin(database{}, db), db} }

// Members returns the running relays, sorted by owner. It omits relays that have sent no heartbeat
// for the duration of a lease. Members also works with tables that lack migrations.
// Applications do not need it.
func Members(ctx context.Context, db *sql.DB) (members []admin.RelayStatus, err error) {
	return sqlstore.Members(ctx, sqlstore.SQLite, db)
}

// MayAct returns true, because SQLite has no roles.
func (*Admin) MayAct(context.Context) (bool, error) { return true, nil }

// Eraser returns the operations behind `postrider erase`. Applications do not need it.
func (a *Admin) Eraser() erasure.Store { return eraser{a.sharedAdmin.Eraser(), a.db} }

type eraser struct {
	erasure.Store
	db *sql.DB
}

// renumberedSQL finds the tables that have neither a primary key nor an index. SQLite's manual lets
// VACUUM renumber all tables without an INTEGER PRIMARY KEY. But the version that we embed copies
// indexes as they are, so it keeps the rowids of a table with any index. A test of erase checks that.
const renumberedSQL = `SELECT json_group_array(name) FROM sqlite_schema AS t
	WHERE type = 'table' AND rootpage > 0 AND name NOT GLOB 'sqlite_*'
		AND NOT EXISTS (SELECT 1 FROM pragma_index_list(t.name))
		AND NOT EXISTS (SELECT 1 FROM pragma_table_info(t.name) WHERE pk)`

// PlanVacuum implements erasure.Store.
func (e eraser) PlanVacuum(ctx context.Context) (needed bool, renumbered []string, err error) {
	var list []byte
	if err := e.db.QueryRowContext(ctx, renumberedSQL).Scan(&list); err != nil {
		return true, nil, fmt.Errorf("list the tables without an index: %w", err)
	}
	err = json.Unmarshal(list, &renumbered)
	return true, renumbered, err
}

// Vacuum writes the file anew and empties its write-ahead log. Until then, both keep old versions of
// rows. The pragma secure_delete would miss those that other connections have left.
func (e eraser) Vacuum(ctx context.Context) error {
	if _, tables, err := e.PlanVacuum(ctx); err != nil {
		return err
	} else if len(tables) > 0 { // created during the erasure
		return fmt.Errorf("VACUUM would change the rowids of table %q", tables[0])
	}
	if _, err := e.db.ExecContext(ctx, "VACUUM"); err != nil {
		return fmt.Errorf("vacuum the file: %w", err)
	}
	// A checkpoint waits for readers and writers, but not for another checkpoint.
	for range 5 {
		var busy bool
		if err := e.db.QueryRowContext(ctx, "PRAGMA wal_checkpoint(TRUNCATE)").Scan(&busy, new(int), new(int)); err != nil {
			return fmt.Errorf("empty the write-ahead log: %w", err)
		}
		if !busy {
			return nil
		}
		backoff.Pause(ctx, time.Second)
	}
	return errors.New("an open transaction of another program keeps old data in the file: end it")
}
