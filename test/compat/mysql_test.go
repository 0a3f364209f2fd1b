package compat

import (
	"context"
	"database/sql"
	"os"
	"strings"
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/google/uuid"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/connect/mysqlurl"
	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/mysqlstore"
)

func mysqlConfig(t *testing.T, db string) *mysql.Config {
	t.Helper()
	config, err := mysqlurl.Parse(db)
	if err != nil {
		t.Fatal(err)
	}
	return config
}

// releasedMySQL is released for MySQL and MariaDB. Each has its own dump.
func releasedMySQL(t *testing.T, version string, f mysqltest.Flavor) string {
	t.Helper()
	db, dump := mysqltest.URL(mysqltest.Database(t, f)), "/mysql.sql.gz"
	if f == mysqltest.MariaDB {
		dump = "/mariadb.sql.gz"
	}
	if _, err := connect(t, db).ExecContext(t.Context(), string(gunzip(t, version+dump))); err != nil {
		t.Fatal(err)
	}
	return db
}

// releasedMySQLRoles is releasedRoles for MySQL and MariaDB. It creates a user for each role.
func releasedMySQLRoles(t *testing.T, version, db string) (as func(role string) string) {
	t.Helper()
	text, err := os.ReadFile("testdata/" + version + "/roles.mysql.sql")
	if err != nil {
		t.Fatal(err)
	}
	handle, config, to := connect(t, db), mysqlConfig(t, db), " TO "
	if strings.Contains(column(t, handle, `SELECT version()`)[0], "MariaDB") {
		to = " FOR "
	} else {
		mysqltest.LockRoles(t, mysqltest.MySQL8)
	}
	// Roles belong to the whole server, so their names begin with that of the database.
	script := roleNames.ReplaceAllString(strings.ReplaceAll(string(text), "`shop`.", ""), config.DBName+"$1")
	for _, role := range roles {
		role = config.DBName + role
		user := role + "_user"
		script += "\nCREATE USER " + user + "; GRANT " + role + " TO " + user + "; SET DEFAULT ROLE " + role + to + user + ";"
	}
	if _, err := handle.ExecContext(t.Context(), script); err != nil {
		t.Fatal(err)
	}
	return func(role string) string {
		login := config.Clone()
		login.User = config.DBName + role + "_user"
		return mysqltest.URL(login)
	}
}

// writeToMySQL enqueues as the writer, from Go and with SQL, and records a new message as the consumer.
func writeToMySQL(t *testing.T, as func(role string) string) {
	t.Helper()
	ctx, writer, m := t.Context(), outbox.NewWriter(mysqlstore.SQL{}), outbox.Message{ID: uuid.New(), Topic: "other", Key: "k"}
	if err := sqltx.InTx(ctx, connect(t, as("writer")), func(tx *sql.Tx) error {
		if err := writer.LockKeys(ctx, tx, m.Key); err != nil {
			return err
		}
		if _, err := tx.ExecContext(ctx, `INSERT INTO postrider_outbox (topic, payload) VALUES ('other', '{}')`); err != nil {
			return err
		}
		return writer.Enqueue(ctx, tx, m)
	}); err != nil {
		t.Error(err)
	}
	handle := inbox.Once(mysqlstore.Inbox{DB: connect(t, as("consumer"))}, "new", func(context.Context, *sql.Tx, outbox.Message) error { return nil })
	if err := handle(ctx, m); err != nil {
		t.Error(err)
	}
}
