package sqlite

import (
	"database/sql"
	"path/filepath"
	"sync/atomic"
	"testing"

	driver "modernc.org/sqlite"

	"github.com/postrider/postrider/internal/handler/sideeffect"
	"github.com/postrider/postrider/internal/testkit/recordtest"
	"github.com/postrider/postrider/store/sqlitestore"
)

func TestRecords(t *testing.T) {
	path, statements := filepath.Join(t.TempDir(), "outbox.db"), new(atomic.Int64)
	open := func(pragmas ...string) records {
		connector, err := driver.NewConnector(sqlitestore.DSN(path, pragmas...))
		if err != nil {
			t.Fatal(err)
		}
		return records{sqlitestore.Inbox{DB: recordtest.OpenCounted(t, connector, statements)}}
	}
	store := open()
	if _, err := sqlitestore.MigrateInbox(t.Context(), store.DB); err != nil {
		t.Fatal(err)
	}
	recordtest.Run(t, recordtest.Fixture[*sql.Tx]{
		Store: store, Statements: statements, PerMessage: 6, // a read and an insert, each in a transaction
		Unwritable: map[string]sideeffect.Store[*sql.Tx]{"read-only": open("query_only(1)")},
	})
}
