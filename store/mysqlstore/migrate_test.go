package mysqlstore_test

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/mysqlstore"
)

func (s *shop) usable() error {
	v, err := mysqlstore.Status(s.ctx, s.db)
	s.must(err)
	return v.Usable()
}

// isComplete checks the tables of a migration with two shards.
func (s *shop) isComplete() {
	s.Helper()
	s.must(s.usable())
	s.has("SELECT count(*) FROM information_schema.tables WHERE table_schema = DATABASE() AND engine = 'InnoDB'", "17")
	s.has("SELECT count(*) FROM postrider_counter", "2")
	s.has("SELECT count(*) FROM postrider_inbox_lock", "4096")
}

// watched returns the shop with a pool that calls before with each packet that it is about to send.
// An error breaks the connection.
func (s *shop) watched(before func(packet string) error) *shop {
	config := s.config.Clone()
	config.Logger = &mysql.NopLogger{}
	config.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return watchedConn{conn, before}, err
	}
	return shopAt(s.TB, s.flavor, config)
}

type watchedConn struct {
	net.Conn
	before func(packet string) error
}

func (c watchedConn) Write(p []byte) (int, error) {
	if err := c.before(string(p)); err != nil {
		return 0, err
	}
	return c.Conn.Write(p)
}

func TestMigrateFromSeveralProcesses(t *testing.T) {
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) {
		s := emptyShop(t, f)
		for _, err := range []error{s.usable(), s.commit(outbox.Message{Topic: "a"}), s.handle(s.ctx, uuid.New(), s.order), mysqlstore.AllowLargePayloads(s.ctx, s.db)} {
			s.is(err, mysqlstore.ErrNoTables)
		}
		odd := s.with("default_storage_engine=MyISAM&autocommit=0&sql_mode='ANSI'&sql_safe_updates=1&wait_timeout=777")
		migrate := func() error { return odd.migrate(2) }
		a, b, c := s.start(migrate), s.start(migrate), s.start(migrate)
		s.must(errors.Join(<-a, <-b, <-c))
		s.isComplete()
		odd.has("SELECT @@wait_timeout", "777")

		s.fails(s.migrate(3), "created with 2 shards")
		s.fails(s.migrate(65), "between 1 and 64")
		s.run(s.db, "UPDATE postrider_meta SET value = 99 WHERE name = 'version'")
		s.must(s.migrate(0))
		s.run(s.db, "UPDATE postrider_meta SET value = 99 WHERE name = 'compatible_from'")
		s.is(s.migrate(0), mysqlstore.ErrNewer)
		s.config.DBName = ""
		s.fails(s.with("").migrate(0), "has no database")
	})
}

func TestMigrateAfterAKillAtEachStatement(t *testing.T) {
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) {
		s := emptyShop(t, f)
		for allowed := range 200 {
			killed := s.watched(func(string) error {
				if allowed--; allowed < 0 {
					return net.ErrClosed
				}
				return nil
			})
			if killed.migrate(2) == nil {
				break
			}
			s.is(s.usable(), mysqlstore.ErrNoTables)
		}
		s.isComplete()
	})
}

func TestMigratePassesAFrozenClient(t *testing.T) {
	t.Parallel()
	mysqltest.Either(t, func(t *testing.T, f mysqltest.Flavor) {
		t.Parallel()
		s := emptyShop(t, f)
		frozen := make(chan struct{})
		thawed, thaw := context.WithCancel(s.ctx)
		defer thaw()
		client := s.watched(func(packet string) error {
			if strings.HasSuffix(packet, "COMMIT") {
				close(frozen)
				<-thawed.Done()
			}
			return nil
		})
		first := s.start(func() error { return client.migrate(2) })
		<-frozen
		s.must(s.migrate(0))
		thaw()
		s.fails(<-first, "connect")
		s.isComplete()
	})
}

func TestMigrateLetsProducersPassAWaitingAlter(t *testing.T) {
	eachShop(t, func(s *shop) {
		open := s.begin()
		s.must(s.enqueue(open))
		altering := make(chan struct{})
		began := sync.OnceFunc(func() { close(altering) })
		client := s.watched(func(packet string) error {
			if strings.Contains(packet, "ALTER") {
				began()
			}
			return nil
		})
		altered := s.start(func() error { return mysqlstore.AllowLargePayloads(s.ctx, client.db) })
		<-altering
		producer := s.with("lock_wait_timeout=20")
		for range 50 {
			s.must(producer.commit(outbox.Message{Topic: "a"}))
		}
		s.must(open.Commit())
		s.must(<-altered)
	})
}

func TestMigrateInboxAndThenTheRest(t *testing.T) {
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) {
		s := emptyShop(t, f)
		for _, want := range []bool{true, false} {
			if created, err := mysqlstore.MigrateInbox(s.ctx, s.db); created != want || err != nil {
				t.Fatalf("created: %t (%v), want %t", created, err, want)
			}
		}
		s.has("SELECT count(*) FROM information_schema.tables WHERE table_schema = DATABASE()", "2")
		handler := s.hold(uuid.New())
		s.must(s.migrate(2))
		s.must(handler.Commit())
		s.isComplete()
		s.has("SELECT count(*) FROM postrider_inbox", "1")
	})
}

func TestMigrateWithTheScript(t *testing.T) {
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) {
		s := emptyShop(t, f)
		s.must(s.script(mysqlstore.Script(0, 2)))
		s.fails(s.script(mysqlstore.Script(0, 3)), "created with 2 shards")
		s.must(s.script(mysqlstore.Script(0, 2)))
		s.isComplete()
		_, err := mysqlstore.Script(99, 2)
		s.fails(err, "no version 99")
	})
}
