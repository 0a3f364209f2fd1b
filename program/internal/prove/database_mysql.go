package prove

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/go-sql-driver/mysql"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/mysqlstore"
)

const (
	// Each table has a primary key, because many servers demand one.
	mysqlTablesSQL = `CREATE TABLE account (name VARBINARY(64) PRIMARY KEY, n BIGINT NOT NULL) ENGINE = InnoDB;
		CREATE TABLE setback (id BIGINT AUTO_INCREMENT PRIMARY KEY, shard INT, was BIGINT, became BIGINT) ENGINE = InnoDB`
	mysqlCountSQL = `INSERT INTO account VALUES (?, ?) ON DUPLICATE KEY UPDATE n = n + ?`
	mysqlSumSQL   = `SELECT n FROM account WHERE name = ?`
	mysqlWatchSQL = `CREATE TRIGGER watch AFTER UPDATE ON postrider_cursor FOR EACH ROW
		IF new.pos < old.pos THEN INSERT INTO setback (shard, was, became) VALUES (old.shard, old.pos, new.pos); END IF`
	mysqlAboutSQL = `SELECT concat(IF(version() LIKE '%MariaDB%', 'MariaDB ', 'MySQL '), substring_index(version(), '-', 1), ', database ', database())`
)

// errNoTriggers is ER_BINLOG_CREATE_ROUTINE_NEED_SUPER. With a binary log, ordinary users cannot create
// triggers: see "Stored Program Binary Logging" in MySQL's manual.
var errNoTriggers = &mysql.MySQLError{Number: 1419}

// CreateMySQL creates an outbox in a new database. server, login and address lead to another database
// of the same server. name must need no quotes. After an error nothing is left.
func CreateMySQL(ctx context.Context, server *sql.DB, login *mysql.Config, address, name string) (*Database, error) {
	_, address, _ = strings.Cut(address, "://") // the scheme may be jdbc:mysql
	forRelays, err := url.Parse("mysql://" + address)
	if err != nil {
		return nil, errors.New("the database's URL is not valid") // err would show the password
	}
	login = login.Clone()
	forRelays.Path, login.DBName, login.MultiStatements = "/"+name, name, true
	connector, err := mysql.NewConnector(login)
	if err != nil {
		return nil, err
	}
	if _, err := server.ExecContext(ctx, `CREATE DATABASE `+name); err != nil {
		return nil, fmt.Errorf("create the database %s: %w", name, err)
	}
	d := &Database{url: forRelays.String(), kind: config.MySQL, sql: sql.OpenDB(connector), writer: outbox.NewWriter(mysqlstore.SQL{})}
	d.sql.SetMaxIdleConns(producers + 2)
	var store *mysqlstore.Store
	d.Delete = func(ctx context.Context) error {
		// A restart may have broken the connections. An error in closing them leaves nothing behind.
		if _ = d.sql.Close(); store != nil {
			_ = store.Close()
		}
		_, err := server.ExecContext(ctx, `DROP DATABASE `+name)
		return err
	}
	if err = d.prepareMySQL(ctx); err == nil {
		store, err = mysqlstore.Open(ctx, login)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("create the tables in database %s: %w", name, err), d.Delete(context.WithoutCancel(ctx)))
	}
	d.admin = admin.New(store.Admin())
	return d, nil
}

func (d *Database) prepareMySQL(ctx context.Context) error {
	if err := mysqlstore.Migrate(ctx, d.sql, mysqlstore.Options{}); err != nil {
		return err
	}
	if err := d.exec(ctx, mysqlWatchSQL); errors.Is(err, errNoTriggers) {
		d.untested = []string{`the rule "stale write" (its trigger needs log_bin_trust_function_creators = ON)`}
	} else if err != nil {
		return err
	}
	return d.prepare(ctx, mysqlTablesSQL, mysqlAboutSQL)
}
