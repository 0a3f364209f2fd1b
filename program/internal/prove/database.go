package prove

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/prove/history"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/store/mysqlstore"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/store/sqlitestore"
)

// In these statements, {s} is the schema with its dot, or nothing on other databases than PostgreSQL.
const (
	tablesSQL = `CREATE TABLE {s}account (key text PRIMARY KEY, n bigint NOT NULL);
		CREATE TABLE {s}setback (shard integer, was bigint, became bigint);`
	countSQL = `INSERT INTO {s}account AS a VALUES ($1, $2) ON CONFLICT (key) DO UPDATE SET n = a.n + excluded.n RETURNING n`

	// A trigger notes each position that goes back. Looking from time to time would miss it,
	// because the shard's owner soon overwrites it.
	setbackSQL       = `BEGIN INSERT INTO {s}setback VALUES (old.shard, old.pos, new.pos); `
	sqliteWatchSQL   = `CREATE TRIGGER watch AFTER UPDATE ON postrider_cursor WHEN new.pos < old.pos ` + setbackSQL + `END;`
	postgresWatchSQL = `CREATE FUNCTION {s}watch() RETURNS trigger LANGUAGE plpgsql AS '` + setbackSQL + `RETURN NULL; END';
		CREATE TRIGGER watch AFTER UPDATE ON {s}cursor FOR EACH ROW WHEN (new.pos < old.pos) EXECUTE FUNCTION {s}watch();`

	// hideSQL uses a view, because row level security does not apply to a superuser.
	hideSQL = `ALTER TABLE {s}log_0 RENAME TO hidden; CREATE VIEW {s}log_0 AS SELECT * FROM {s}hidden WHERE seq % 2 = 0`
	showSQL = `DROP VIEW {s}log_0; ALTER TABLE {s}hidden RENAME TO log_0`
)

// Database is an outbox that was created for one run.
type Database struct {
	// About says for people what it is.
	About string
	// Delete deletes it with everything in it.
	Delete func(ctx context.Context) error

	url      string   // for relays; it may contain a password
	kind     string   // as in config.Database
	untested []string // what the run cannot see on it
	cluster  *cluster // nil unless the run has started the server
	prefix   string
	sql      *sql.DB
	writer   *outbox.Writer[*sql.Tx]
	admin    *admin.Admin
}

func (d *Database) fill(statement string) string {
	return strings.ReplaceAll(statement, "{s}", d.prefix)
}

func (d *Database) exec(ctx context.Context, statements string) error {
	_, err := d.sql.ExecContext(ctx, d.fill(statements))
	return err
}

// CreateSchema creates an outbox in a new schema. name must need no quotes. With stream it also
// creates a publication of that name. After an error nothing is left.
func CreateSchema(ctx context.Context, pool *pgxpool.Pool, url, name string, stream bool) (*Database, error) {
	schema := pgstore.Schema(name)
	d := &Database{
		url: url, kind: config.Postgres, prefix: name + ".", sql: stdlib.OpenDBFromPool(pool),
		writer: outbox.NewWriter(pgstore.SQL{Schema: schema}), admin: admin.New(pgstore.NewAdmin(pool, schema)),
	}
	d.Delete = func(ctx context.Context) error {
		pool.Reset() // a restart may have broken its connections
		return errors.Join(d.exec(ctx, `DROP PUBLICATION IF EXISTS `+name+`; DROP SCHEMA `+name+` CASCADE`), d.sql.Close())
	}
	if err := d.exec(ctx, `CREATE SCHEMA `+name); err != nil {
		return nil, errors.Join(fmt.Errorf("create the schema %s: %w", name, err), d.sql.Close())
	}
	statements := tablesSQL + postgresWatchSQL
	if stream {
		statements += `CREATE PUBLICATION ` + name + ` FOR TABLE {s}log_0, {s}log_1, {s}log_2, {s}log_3 WITH (publish = 'insert')`
	}
	_, err := pgstore.Migrate(ctx, pool, pgstore.Options{Schema: schema, Shards: 4})
	if err == nil {
		err = d.prepare(ctx, statements, `SELECT 'PostgreSQL ' || split_part(current_setting('server_version'), ' ', 1) || ', database ' || current_database()`)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("create the tables in schema %s: %w", name, err), d.Delete(context.WithoutCancel(ctx)))
	}
	d.About += ", schema " + name
	return d, nil
}

// CreateFile creates an outbox on SQLite, in the new folder dir. After an error nothing is left.
func CreateFile(ctx context.Context, dir string) (*Database, error) {
	if err := os.Mkdir(dir, 0o700); err != nil {
		return nil, fmt.Errorf("create a folder for the database: %w", err)
	}
	path := filepath.Join(dir, "outbox.db")
	db, err := sqlitestore.OpenDB(sqlitestore.DSN(path))
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	db.SetMaxOpenConns(1) // producers then queue up here, and do not poll for the file's lock
	d := &Database{
		url: "sqlite:" + path, kind: config.SQLite, sql: db, writer: outbox.NewWriter(sqlitestore.SQL{}), admin: admin.New(sqlitestore.NewAdmin(db)),
		Delete: func(context.Context) error { return errors.Join(db.Close(), os.RemoveAll(dir)) },
	}
	if err = sqlitestore.Migrate(ctx, db, sqlitestore.Options{}); err == nil {
		err = d.prepare(ctx, tablesSQL+sqliteWatchSQL, `SELECT 'SQLite ' || sqlite_version()`)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("create %s: %w", path, err), d.Delete(ctx))
	}
	d.About += ", folder " + dir
	return d, nil
}

func (d *Database) prepare(ctx context.Context, statements, aboutSQL string) error {
	if err := d.exec(ctx, statements); err != nil {
		return err
	}
	return d.sql.QueryRowContext(ctx, aboutSQL).Scan(&d.About)
}

// count adds n to the count of a key, and returns the sum. It locks the key's row.
func (d *Database) count(ctx context.Context, tx *sql.Tx, key string, n int) (sum int64, err error) {
	if d.kind != config.MySQL {
		err = tx.QueryRowContext(ctx, d.fill(countSQL), key, n).Scan(&sum)
	} else if _, err = tx.ExecContext(ctx, mysqlCountSQL, key, n, n); err == nil {
		err = tx.QueryRowContext(ctx, mysqlSumSQL, key).Scan(&sum)
	}
	return sum, err
}

// unsent returns the messages that the outbox does not count as sent.
func (d *Database) unsent(ctx context.Context) (all []admin.Item, err error) {
	q := admin.Query{Limit: 1000, Filter: admin.Filter{States: []outbox.State{outbox.StatePending, outbox.StateRetrying, outbox.StateBlocked, outbox.StateFailed}}}
	for {
		page, err := d.admin.List(ctx, q)
		if err != nil {
			return nil, fmt.Errorf("list the messages that are not sent: %w", err)
		}
		if all, q.After = append(all, page.Messages...), page.Next; q.After == nil {
			return all, nil
		}
	}
}

// recordEvidence records what only the database knows.
func (d *Database) recordEvidence(ctx context.Context, r *recorder) error {
	kept, err := d.unsent(ctx)
	if err != nil {
		return err
	}
	for _, m := range kept {
		text := strings.TrimSuffix(string(m.State)+": "+m.Error, ": ")
		if m.Type == "" { // its row is gone, so the outbox does not have it any more
			r.trouble(0, fmt.Sprintf("outbox: message %d of shard %d is %s", m.Seq, m.Shard, text))
			continue
		}
		r.add(history.Event{Event: history.Kept, ID: m.Type, Text: text})
	}
	rows, err := d.sql.QueryContext(ctx, d.fill(`SELECT shard, was, became FROM {s}setback`))
	if err != nil {
		return fmt.Errorf("look for positions that went back: %w", err)
	}
	defer rows.Close()
	for rows.Next() {
		var shard, was, became int64
		if err := rows.Scan(&shard, &was, &became); err != nil {
			return err
		}
		r.add(history.Event{Event: history.Setback, Text: fmt.Sprintf("the position in shard %d went from %d back to %d", shard, was, became)})
	}
	return rows.Err()
}

// ServerTimeout is how long a server may take to create or delete what a run needs.
const ServerTimeout = 30 * time.Second

// CannotCreate returns the failure of a run that could not create its database or its target.
func CannotCreate(err error, next string) error {
	if errors.Is(err, syscall.ECONNREFUSED) {
		next = "start the server, or correct the host and port in its URL"
	}
	return &advice.Failure{Code: advice.ExitUnfinished, Err: err, Next: next}
}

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
