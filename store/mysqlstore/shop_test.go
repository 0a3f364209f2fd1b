package mysqlstore_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/mysqlstore"
)

// shop is the database of an application, for tests of producers, consumers and migrations.
type shop struct {
	testing.TB
	ctx    context.Context
	flavor mysqltest.Flavor
	config *mysql.Config
	db     *sql.DB
}

var shopWriter = outbox.NewWriter(mysqlstore.SQL{})

func emptyShop(t testing.TB, f mysqltest.Flavor) *shop { return shopAt(t, f, mysqltest.Database(t, f)) }

func shopAt(t testing.TB, f mysqltest.Flavor, config *mysql.Config) *shop {
	return &shop{t, t.Context(), f, config, mysqltest.Open(t, config)}
}

// eachShop runs test on each server, with migrated tables and the table orders.
func eachShop(t *testing.T, test func(*shop)) {
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) {
		mysqlstore.SetMetMySQL(false)
		s := emptyShop(t, f)
		s.must(s.migrate(1))
		s.run(s.db, "CREATE TABLE orders (id INT PRIMARY KEY)")
		test(s)
	})
}

// with returns the shop with another pool, whose DSN has the options.
func (s *shop) with(options string) *shop {
	config, err := mysql.ParseDSN(s.config.FormatDSN() + "?" + options)
	s.must(err)
	return shopAt(s.TB, s.flavor, config)
}

func (s *shop) migrate(shards int) error {
	return mysqlstore.Migrate(s.ctx, s.db, mysqlstore.Options{Shards: shards})
}

func (s *shop) must(err error) {
	s.Helper()
	s.is(err, nil)
}

func (s *shop) is(err, want error) {
	s.Helper()
	if !errors.Is(err, want) {
		s.Fatalf("got the error %v, want %v", err, want)
	}
}

func (s *shop) fails(err error, text string) {
	s.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		s.Errorf("got %v, want an error with %q", err, text)
	}
}

// shopSession is a pool or a transaction.
type shopSession interface {
	Exec(statement string, args ...any) (sql.Result, error)
}

func (s *shop) try(in shopSession, statement string, args ...any) error {
	_, err := in.Exec(statement, args...)
	return err
}

func (s *shop) run(in shopSession, statement string, args ...any) {
	s.Helper()
	s.must(s.try(in, statement, args...))
}

func (s *shop) script(text string, err error) error {
	s.must(err)
	return s.try(s.with("multiStatements=true").db, text)
}

func (s *shop) value(query string) string {
	s.Helper()
	var v sql.NullString
	s.must(s.db.QueryRow(query).Scan(&v))
	return v.String
}

func (s *shop) has(query, want string) {
	s.Helper()
	if got := s.value(query); got != want {
		s.Errorf("%s: got %q, want %q", query, got, want)
	}
}

// begin returns a transaction that ends with the test at the latest.
func (s *shop) begin() *sql.Tx {
	tx, err := s.db.BeginTx(s.ctx, nil)
	s.must(err)
	return tx
}

func (s *shop) enqueue(tx *sql.Tx) error {
	return shopWriter.Enqueue(s.ctx, tx, outbox.Message{Topic: "orders"})
}

func (s *shop) commit(msgs ...outbox.Message) error {
	return sqltx.Run(s.ctx, s.db, "shop", func(tx *sql.Tx) error { return shopWriter.WithLargePayloads().Enqueue(s.ctx, tx, msgs...) })
}

// start runs fn in the background.
func (s *shop) start(fn func() error) <-chan error {
	done := make(chan error, 1)
	go func() { done <- fn() }()
	return done
}

// until waits until a query's value is true.
func (s *shop) until(query string) {
	s.Helper()
	// The server refreshes innodb_trx only if nobody has read it for 100 ms.
	for end := time.Now().Add(time.Minute); s.value(query) != "1"; time.Sleep(120 * time.Millisecond) {
		if time.Now().After(end) {
			s.Fatalf("never true: %s", query)
		}
	}
}

// untilBlocked waits until n transactions wait for the lock of a row.
func (s *shop) untilBlocked(n int) {
	s.Helper()
	s.until(fmt.Sprintf(`SELECT count(*) = %d FROM information_schema.innodb_trx JOIN information_schema.processlist ON id = trx_mysql_thread_id
		WHERE db = DATABASE() AND trx_state = 'LOCK WAIT'`, n))
}

// loseDeadlock makes the server roll tx back. The server chooses the smaller transaction.
func (s *shop) loseDeadlock(tx *sql.Tx) {
	larger := s.begin()
	s.run(larger, "INSERT INTO orders SELECT 1000 + bucket FROM postrider_key_lock WHERE bucket < 100")
	s.run(tx, "INSERT INTO orders VALUES (999)")
	won := s.start(func() error { return s.try(larger, "INSERT INTO orders VALUES (999)") })
	s.fails(s.try(tx, "INSERT INTO orders VALUES (1000)"), "Deadlock")
	s.must(<-won)
	s.must(larger.Rollback())
}
