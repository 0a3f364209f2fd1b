package mysql

import (
	"crypto/rand"
	"database/sql"
	"errors"
	"maps"
	"sync/atomic"
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/handler/sideeffect"
	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/recordtest"
	"github.com/postrider/postrider/store/mysqlstore"
)

func TestRecords(t *testing.T) {
	mysqltest.Each(t, func(t *testing.T, flavor mysqltest.Flavor) {
		must := func(_ any, err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		login, statements := mysqltest.Database(t, flavor), new(atomic.Int64)
		root := mysqltest.Open(t, login)
		must(mysqlstore.MigrateInbox(t.Context(), root))
		open := func(rights string, settings map[string]string) records {
			user := recordsSettings(login)
			user.User, user.Passwd = "u"+rand.Text(), rand.Text()
			maps.Copy(user.Params, settings)
			must(root.Exec(`CREATE USER ` + user.User + ` IDENTIFIED BY '` + user.Passwd + `'`))
			must(root.Exec(`GRANT ` + rights + ` ON postrider_inbox TO ` + user.User))
			connector, err := mysql.NewConnector(user)
			must(connector, err)
			return records{mysqlstore.Inbox{DB: recordtest.OpenCounted(t, connector, statements)}}
		}
		readOnly := map[string]string{"transaction_read_only": "1"}
		if flavor == mysqltest.MariaDB {
			readOnly = map[string]string{"tx_read_only": "1"}
		}
		recordtest.Run(t, recordtest.Fixture[*sql.Tx]{
			Store: open("SELECT, INSERT, DELETE", nil), Statements: statements, PerMessage: 5, // SET TRANSACTION, BEGIN, INSERT and ROLLBACK; then INSERT
			Hold: func(t *testing.T, id uuid.UUID) func() {
				tx, err := root.BeginTx(t.Context(), nil)
				must(tx, err)
				must(tx.Exec(`INSERT INTO postrider_inbox (consumer, id) VALUES (?, ?)`, []byte(recordtest.Consumer), id[:]))
				return func() { must(nil, tx.Commit()) }
			},
			Unwritable: map[string]sideeffect.Store[*sql.Tx]{
				"read-only":          open("SELECT, INSERT, DELETE", readOnly),
				"no right to insert": open("SELECT, DELETE", nil),
			},
		})

		t.Run("no call starts while a gap is locked", func(t *testing.T) {
			tx, err := root.BeginTx(t.Context(), &sql.TxOptions{Isolation: sql.LevelRepeatableRead})
			must(tx, err)
			defer tx.Rollback()
			must(tx.Exec(`DELETE FROM postrider_inbox WHERE consumer = 'mail'`))
			before := statements.Load()
			_, err = sideeffect.NewRecords(open("SELECT, INSERT, DELETE", nil)).Known(t.Context(), "mail", uuid.New())
			if !errors.Is(err, contract.ErrRecordHeld) {
				t.Errorf("the error is %v", err)
			}
			if n := statements.Load() - before; n != 5 { // the check, and its ROLLBACK again
				t.Errorf("it took %d statements, so it has waited more than once", n)
			}
		})

		t.Run("a client that freezes after a duplicate blocks no other record", func(t *testing.T) {
			store, ids := open("SELECT, INSERT, DELETE", nil), []uuid.UUID{{1}, {2}, {9}}
			must(nil, store.RecordAll(t.Context(), "frozen", ids[2:]))
			frozen, err := store.DB.Conn(t.Context())
			must(frozen, err)
			defer sqltx.Discard(frozen)
			if _, err := frozen.ExecContext(t.Context(), checkRecordsSQL("frozen", ids)); codeOf(err) != codeDuplicate {
				t.Fatal(err)
			}
			must(nil, store.RecordAll(t.Context(), "frozen", []uuid.UUID{{3}}))
		})

		t.Run("the right to insert is enough", func(t *testing.T) {
			if known, err := sideeffect.NewRecords(open("INSERT", nil)).Known(t.Context(), "mail", uuid.New()); known || err != nil {
				t.Errorf("known: %t, error: %v", known, err)
			}
		})
	})
}
