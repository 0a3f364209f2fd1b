package mysqlstore_test

import (
	"errors"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/mysqlstore"
)

func TestEnqueueRefusesAnEndedTransaction(t *testing.T) {
	eachShop(t, func(s *shop) {
		tx := s.begin()
		s.must(s.enqueue(tx))
		s.loseDeadlock(tx)
		s.is(s.enqueue(tx), mysqlstore.ErrTransactionEnded)
		s.must(tx.Rollback())

		tx = s.with("sql_mode=''&interpolateParams=true").begin()
		s.run(tx, "CREATE TABLE invoices (id INT)")
		s.is(s.enqueue(tx), mysqlstore.ErrTransactionEnded)
		s.has("SELECT count(*) FROM postrider_outbox", "0")
	})
}

func TestEnqueueTakesFewStatements(t *testing.T) {
	eachShop(t, func(s *shop) {
		tx := s.begin()
		statements := func() (n int) {
			s.must(tx.QueryRow("SHOW SESSION STATUS LIKE 'Questions'").Scan(new(string), &n))
			return n
		}
		s.must(s.enqueue(tx))
		before, want := statements()+1, 3
		if s.flavor == mysqltest.MariaDB {
			want = 1
		}
		s.must(shopWriter.Enqueue(s.ctx, tx, outbox.Message{Topic: "a"}, outbox.Message{Topic: "b"}))
		if got := statements() - before; got != want {
			s.Errorf("%d statements, want %d", got, want)
		}
	})
}

func TestEnqueueLetsNoSessionLockTheEmptyTable(t *testing.T) {
	eachShop(t, func(s *shop) {
		if err := s.enqueue(s.with("unique_checks=0&foreign_key_checks=0").begin()); s.flavor == mysqltest.MariaDB {
			s.fails(err, "unique_checks")
		} else {
			s.must(err)
		}
		for _, option := range []string{"unique_checks=0", "foreign_key_checks=0"} {
			s.must(s.enqueue(s.with(option + "&innodb_lock_wait_timeout=1").begin()))
		}
	})
}

// The manual names this limit of MySQL, and READ COMMITTED as the remedy.
func TestEnqueueAfterAnothersRollbackToSavepoint(t *testing.T) {
	eachShop(t, func(s *shop) {
		for _, level := range []string{"READ COMMITTED", "REPEATABLE READ"} {
			own := s.with("")
			own.run(own.db, "SET SESSION TRANSACTION ISOLATION LEVEL "+level)
			tx := own.begin()
			s.run(tx, "INSERT INTO orders VALUES (1)")
			s.run(tx, "SAVEPOINT a")
			s.must(s.enqueue(tx))
			s.run(tx, "ROLLBACK TO a")
			other := s.start(func() error { return s.commit(outbox.Message{Topic: "other"}) })
			if level == "REPEATABLE READ" && s.flavor != mysqltest.MariaDB {
				s.untilBlocked(1)
				s.must(tx.Rollback())
			}
			s.must(<-other)
			_ = tx.Rollback()
		}
		s.has("SELECT GROUP_CONCAT(topic) FROM postrider_outbox", "other,other")
	})
}

func TestEnqueueKeepsBytesWithEveryDSN(t *testing.T) {
	m := outbox.Message{
		ID: uuid.New(), Topic: "Ö ", Key: `🐎'\? `, Payload: []byte("\x00\xff'\\"), ContentType: "x/y",
		Headers: map[string]string{"aa": "🐎\x00", "b": ""}, NotBefore: time.Date(1, 1, 1, 0, 0, 1, 0, time.UTC),
		Expires: time.Date(9999, 12, 31, 23, 59, 59, 999999999, time.UTC).In(time.FixedZone("", -3600)),
	}
	want := fmt.Sprintf(`%X|%X|%X||%X|%X|0001-01-01 00:00:01.000000|9999-12-31 23:59:59.999999|1`, m.ID[:], m.Topic, m.Key, m.Payload, `{"aa":"🐎\u0000","b":""}`)
	eachShop(t, func(s *shop) {
		for _, options := range []string{
			"charset=latin1&autocommit=0", "charset=utf8mb3&sql_mode='ANSI,NO_BACKSLASH_ESCAPES'",
			"parseTime=true&loc=Asia%2FTokyo&time_zone='-08:00'&sql_mode='TRADITIONAL'&clientFoundRows=true",
		} {
			for _, interpolate := range []string{"true", "false"} {
				s.must(s.with(options + "&interpolateParams=" + interpolate).commit(m))
				s.has(`SELECT CONCAT_WS('|', HEX(id), HEX(topic), HEX(message_key), type, HEX(payload), HEX(headers), not_before, expires,
					TIMESTAMPDIFF(HOUR, created_at, UTC_TIMESTAMP()) = 0) FROM postrider_outbox ORDER BY arrival DESC LIMIT 1`, want)
			}
		}
	})
}

func TestEnqueueMoreThanOneStatementTakes(t *testing.T) {
	eachShop(t, func(s *shop) {
		msgs := make([]outbox.Message, 7400) // a statement has at most 65,535 arguments
		for i := range msgs {
			msgs[i].Topic = strconv.Itoa(i + 1)
		}
		s.must(s.commit(msgs...))
		s.has("SELECT SUM(topic = n) FROM (SELECT topic, ROW_NUMBER() OVER (ORDER BY arrival) AS n FROM postrider_outbox) AS o", "7400")
	})
}

func TestOutboxTableRefusesWhatCannotBeDelivered(t *testing.T) {
	eachShop(t, func(s *shop) {
		for _, s := range []*shop{s, s.with("sql_mode=''"), s.with("sql_mode='ALLOW_INVALID_DATES'")} {
			s.run(s.db, `INSERT INTO postrider_outbox SET topic = REPEAT('a', 255), message_key = REPEAT('ä', 512), payload = '', headers = ' {"b":1, "a":""}'`)
			s.fails(s.try(s.db, "INSERT INTO postrider_outbox SET topic = '', payload = ''"), "topic_is_text_of_1_to_255")
			for _, wrong := range []string{
				"id = UUID()", "id = 'short'", "message_key = REPEAT('a', 2000)", "message_key = x'61ff'", "message_key = x'6100'",
				"type = REPEAT(' ', 300)", "content_type = REPEAT('a', 256)", "headers = ''", "headers = '[]'", "headers = '{'", "headers = x'7b22ff223a317d'",
				"headers = JSON_OBJECT('a', REPEAT('a', 1048576))",
				"expires = 'soon'", "expires = '2030-02-31'", "expires = '2030-00-01'", "not_before = '0000-06-01'", "created_at = 0",
			} {
				if s.try(s.db, "INSERT INTO postrider_outbox SET topic = 'a', payload = '', "+wrong) == nil {
					s.Errorf("with %v the table takes %s", s.config.Params, wrong)
				}
			}
		}
		s.has(`SELECT count(DISTINCT id) FROM postrider_outbox WHERE headers = ' {"b":1, "a":""}'`, "3")
	})
}

func TestEnqueueLargePayloads(t *testing.T) {
	testsize.Slow(t)
	mysqltest.Either(t, func(t *testing.T, f mysqltest.Flavor) {
		s := shopAt(t, f, mysqltest.Server(t, f, "--max-allowed-packet=1M", "--skip-log-bin", "--innodb-flush-method=nosync").Database(t))
		s.must(s.migrate(1))
		sized := func(n int) outbox.Message { return outbox.Message{Topic: "a", Payload: make([]byte, n)} }
		for _, options := range []string{"", "interpolateParams=true", "maxAllowedPacket=0"} {
			s.must(s.with(options).commit(sized(400<<10), sized(400<<10), sized(400<<10)))
			s.fails(s.with(options).commit(sized(2<<20)), "max_allowed_packet should be at least 6M")
		}
		s.run(s.db, "SET GLOBAL max_allowed_packet = 130 << 20")
		s = s.with("interpolateParams=true")
		tx := s.begin()
		s.fails(shopWriter.WithLargePayloads().Enqueue(s.ctx, tx, sized(1), sized(outbox.MaxPayload+1)), "--large-payloads")
		s.must(s.commit(sized(1))) // the transaction that failed blocks nobody
		s.must(tx.Rollback())
		for range 2 {
			s.must(mysqlstore.AllowLargePayloads(s.ctx, s.db))
		}
		largest := testsize.Pick(outbox.MaxPayload+1, outbox.MaxLargePayload)
		s.must(s.commit(sized(largest)))
		s.has("SELECT max(LENGTH(payload)) FROM postrider_outbox", strconv.Itoa(largest))
	})
}

func TestLockKeysUntilTheTransactionEnds(t *testing.T) {
	eachShop(t, func(s *shop) {
		s.has("SELECT CONCAT_WS(' ', count(*), min(bucket), max(bucket)) FROM postrider_key_lock", "16384 0 16383")
		first := s.begin()
		s.must(shopWriter.LockKeys(s.ctx, first, "a", "b", "a"))
		s.must(shopWriter.LockKeys(s.ctx, s.begin(), "A", "a "))
		lock := func(keys ...string) <-chan error {
			tx := s.begin()
			return s.start(func() error { return errors.Join(shopWriter.LockKeys(s.ctx, tx, keys...), tx.Commit()) })
		}
		second, third := lock("a", "b"), lock("b", "a")
		s.untilBlocked(2)
		s.must(first.Rollback())
		s.must(errors.Join(<-second, <-third))
	})
}

// Tools for tests empty all tables, and a dump of the schema has no rows.
func TestLockKeysWithAnEmptiedTable(t *testing.T) {
	eachShop(t, func(s *shop) {
		s.run(s.db, "TRUNCATE postrider_key_lock")
		first, second := s.begin(), s.begin()
		s.must(shopWriter.LockKeys(s.ctx, first, "a"))
		locked := s.start(func() error { return shopWriter.LockKeys(s.ctx, second, "a") })
		s.untilBlocked(1)
		s.must(first.Commit())
		s.must(<-locked)
	})
}
